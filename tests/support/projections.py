"""What tests of projections share: how one is made, and what it has computed."""

import json
import urllib.parse

from events import ADMIN
from node import wait_until

COUNT = """.when({$init: function () { return {n: 0} },
  $any: function (s, e) { s.n++ }})"""
SECONDS = 60


def as_projector(key, owner="$projector"):
    """The credentials of rill-projector, for itself or for a projection's owner."""
    return {"Authorization": f"Rill-Projector {key} {owner}"}


def quote(name):
    return urllib.parse.quote(name, safe="")


def make(node, name, source, kind="continuous", headers=ADMIN, **query):
    query = urllib.parse.urlencode({"name": name, **query})
    return node.request("POST", f"/projections/{kind}?{query}", source,
                        {"Content-Type": "application/javascript", **headers})


def try_out(node, source, headers=ADMIN, emit="no"):
    return node.request("POST", f"/projections/dry-run?emit={emit}", source,
                        {"Content-Type": "application/javascript", **headers})


def command(node, name, word, headers=ADMIN):
    return node.request("POST", f"/projection/{name}/command/{word}", "", headers)


def status(node, name):
    return node.request("GET", f"/projection/{name}", headers=ADMIN).json()


def state(node, name, partition="", what="state"):
    body = node.request(
        "GET", f"/projection/{name}/{what}?partition={quote(partition)}",
        headers=ADMIN).body
    return json.loads(body) if body else None


def await_state(node, name, wanted, **more):
    wait_until(lambda: state(node, name, **more) == wanted, SECONDS,
               f"{name} is {wanted}")


def await_fault(node, name):
    wait_until(lambda: status(node, name)["status"].startswith("Faulted"),
               SECONDS, f"{name} is faulted")
    return status(node, name)["stateReason"]


def data_of(node, stream):
    """That of all events, the oldest first."""
    answer = node.request("GET", f"/streams/{quote(stream)}/0/forward/1000",
                          headers={"Accept": "application/x-ndjson", **ADMIN})
    return [json.loads(line)["data"] for line in answer.body.splitlines()]
