"""A replica reads as a lone node does."""

import json

from events import ADMIN, basic, event, write
from node import START_SECONDS, wait_until

JSON = {"Content-Type": "application/json"}


def test_what_a_replica_shows_may_be_cached_at_once(cluster):
    replica = cluster.followers[0]
    for number in range(20):
        cluster.master.store_event("cached", number)
        path = f"/streams/cached/{number}"
        shown = wait_until(
            lambda path=path: (got := replica.request("GET", path)).status == 200 and got,
            START_SECONDS, "the replica has the event")
        assert shown.headers["cache-control"] == "max-age=31536000, public"
        tag = replica.request("GET", "/streams/cached").headers["etag"]
        assert replica.request(
            "GET", "/streams/cached", headers={"If-None-Match": tag}).status == 304


def test_a_replica_forgets_a_password_that_was_changed_at_the_master(cluster):
    replica = cluster.followers[0]

    def status_with(password):
        return replica.request(
            "GET", "/users/%24current", headers=basic("ann", password)).status

    def tell_master(path, **body):
        assert cluster.master.request(
            "POST", path, json.dumps(body), {**JSON, **ADMIN}).status in (200, 201)

    tell_master("/users/", loginName="ann", fullName="Ann", groups=[], password="the first")
    wait_until(lambda: status_with("the first") == 200, START_SECONDS, "it knows her")
    tell_master("/users/ann/command/reset-password", newPassword="the second")
    wait_until(lambda: status_with("the first") == 401, START_SECONDS,
               "it refuses the old password")
    assert status_with("the second") == 200


def test_a_replica_follows_the_retention_of_a_category(cluster):
    def first_status():
        return cluster.followers[0].request("GET", "/streams/retained-1/0").status

    for number in range(2):
        cluster.master.store_event("retained-1", number)
    for limits, status in ({}, 200), ({"$maxCount": 1}, 404), (None, 200):
        write(cluster.master, "$settings",
              [event({"$categoryRetention": {"retained": limits}})], ADMIN)
        wait_until(lambda status=status: first_status() == status, START_SECONDS,
                   "the replica has the settings")
