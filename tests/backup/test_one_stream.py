"""rillctl restore --stream brings one stream back into the running store."""

import base64
import datetime
import json
import re
import shutil
import subprocess

import pytest

import stream_policies
from connectors import FILTER, Connector
from erasing import erase
from events import ADMIN, JSON, event, new_id, path, post
from node import Node, free_port, wait_until
from rillctl_client import rillctl
from shipping import SECONDS, Site, await_master, await_shipped, ctl, read, succeeded, values, write

ORDER = "order-1"


def set_metadata(node: Node, stream: str, document: dict) -> None:
    assert node.request("POST", path(stream, "metadata"), json.dumps(document), {
        "Content-Type": JSON, "ES-EventId": new_id(), **ADMIN}).status == 201


def metadata(node: Node, stream: str) -> dict:
    return node.request("GET", path(stream, "metadata"), headers={"Accept": JSON, **ADMIN}).json()


def delete(node: Node, stream: str, is_hard: bool = False) -> None:
    assert node.request("DELETE", path(stream), headers={"ES-HardDelete": str(is_hard), **ADMIN}).status == 204


def define(node: Node, stream: str, event_type: str, data: dict) -> None:
    assert post(node, path(stream), [event(data, event_type)], ADMIN).status == 201


def scavenge(node: Node) -> None:
    succeeded(ctl(node, "scavenge"))


def attempt(node: Node, moment: int | str, *options: object, stream: str = ORDER) -> subprocess.CompletedProcess:
    return ctl(node, "restore", node.settings["backup_url"], "--stream", stream, "--until", moment, *options)


def restore(node: Node, moment: int | str, *options: object) -> dict:
    return json.loads(succeeded(attempt(node, moment, "--json", *options)))


def assert_refused(done: subprocess.CompletedProcess, sentence: str, status: int = 65) -> None:
    assert (done.returncode, done.stdout) == (status, "") and sentence in done.stderr, done.stderr


def contents(node: Node, stream: str) -> list[dict]:
    """All but what a copy gets anew."""
    return [{name: value for name, value in line.items() if name not in ("streamId", "number", "eventNumber", "position", "updated")}
            for line in read(node, stream)]


def start_with_order(site: Site) -> tuple[Node, int]:
    node = site.shipper()
    moment = write(node, ORDER, 1, 2, 3)
    await_shipped(node)
    return node, moment


def expire(node: Node) -> None:
    set_metadata(node, ORDER, {"$maxAge": 1})
    wait_until(lambda: not read(node, ORDER), SECONDS, "the events have expired")


MISTAKES = {"deletion": lambda node: delete(node, ORDER), "age": expire,
            "count": lambda node: set_metadata(node, ORDER, {"$maxCount": 1}),
            "truncation": lambda node: set_metadata(node, ORDER, {"$tb": 2})}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_hidden_events_come_back_as_they_were(site: Site, mistake: str) -> None:
    node, moment = start_with_order(site)
    before = read(node, ORDER)
    MISTAKES[mistake](node)
    assert restore(node, moment)["written"] == 0
    assert read(node, ORDER) == before


@pytest.mark.parametrize("are_copies", [False, True], ids=["originals", "copies"])
def test_it_names_the_read_models_of_the_stream(site: Site, are_copies: bool) -> None:
    node = site.shipper(connector=True)
    for name, prefix in ("orders", "order-"), ("carts", "cart-"):
        Connector(node, name).create({"instanceTypeName": "sql-sink", "connectionString": f"postgresql://127.0.0.1:{free_port()}/shop",
                                      "sql": "-- on: $deleted\nSELECT 1", FILTER + "expression": prefix}).do("POST", "/start")
    moment = write(node, ORDER, 1)
    await_shipped(node)
    delete(node, ORDER)
    if are_copies:
        scavenge(node)
        assert "rebuild" not in attempt(node, moment).stderr  # the models get them as new events
        delete(node, ORDER)
    assert re.findall("`(.*)`", attempt(node, moment).stderr) == ["rillctl connectors rebuild orders"]


@pytest.mark.parametrize("mistake", MISTAKES)
def test_scavenged_events_come_back_once_with_their_ids(site: Site, mistake: str) -> None:
    node, moment = start_with_order(site)
    before = contents(node, ORDER)
    MISTAKES[mistake](node)
    scavenge(node)
    assert [restore(node, moment)["written"] for _ in range(2)] == [3, 0]
    assert contents(node, ORDER) == before
    assert "no faults" in succeeded(ctl(node, "verify"))


def test_a_dry_run_predicts_the_result_and_writes_nothing(site: Site) -> None:
    node, moment = start_with_order(site)
    delete(node, ORDER)
    scavenge(node)
    before = read(node, "$$" + ORDER)
    predicted = restore(node, moment, "--dry-run")
    assert (read(node, ORDER), read(node, "$$" + ORDER)) == ([], before)
    assert restore(node, moment) == {**predicted, "isDryRun": False}


def test_later_events_follow_those_that_were_only_hidden(site: Site) -> None:
    node, moment = start_with_order(site)
    delete(node, ORDER)
    write(node, ORDER, 4)
    assert "1 later event(s) follow them" in attempt(node, moment).stderr
    assert values(node, ORDER) == [1, 2, 3, 4]


def test_copies_never_go_behind_or_over_later_events(site: Site) -> None:
    node, moment = start_with_order(site)
    delete(node, ORDER)
    scavenge(node)
    write(node, ORDER, 4)
    write(node, "taken", 5)
    assert_refused(attempt(node, moment), "Event 3 of order-1 is not in the backup's stream")
    assert_refused(attempt(node, moment, "--as", "taken"), "Event 0 of taken")
    restore(node, moment, "--as", "order-2")
    assert [values(node, name) for name in (ORDER, "taken", "order-2")] == [[4], [5], [1, 2, 3]]


def test_a_looser_limit_stays(site: Site) -> None:
    node = site.shipper()
    set_metadata(node, ORDER, {"$maxCount": 2, "owner": "ann"})
    moment = write(node, ORDER, 1, 2)
    await_shipped(node)
    write(node, ORDER, 3, 4)
    set_metadata(node, ORDER, {"$maxCount": 9, "$tb": 3})
    restore(node, moment)
    assert (values(node, ORDER), metadata(node, ORDER)) == ([1, 2, 3, 4], {"$maxCount": 9, "owner": "ann"})


def test_the_retention_of_a_category_must_be_mended_first(site: Site) -> None:
    node, moment = start_with_order(site)
    define(node, "$settings", "settings", {"$categoryRetention": {"order": {"$maxCount": 1}}})
    assert_refused(attempt(node, moment), "$categoryRetention")


def test_after_a_hard_deletion_every_byte_comes_back_under_another_name(site: Site) -> None:
    node = site.shipper()
    write(node, "cart-1", "linked")
    set_metadata(node, ORDER, {"limit": 10**30, "$tb": 1})
    write(node, ORDER, "hidden", "tagged", **{"$tags": ["customer:7"]})
    lines = [{"eventType": "raw", "dataBase64": base64.b64encode(bytes(range(256))).decode(), "metadataBase64": "/wA="},
             {"eventType": "$>", "data": "0@cart-1"}, {"eventType": "empty"}]
    succeeded(rillctl(node, "append", ORDER, "--lines", text="\n".join(map(json.dumps, lines))))
    moment = write(node, ORDER, *range(1200))
    await_shipped(node)
    before = succeeded(rillctl(node, "read", ORDER)).splitlines()
    ids = contents(node, ORDER)[:2]
    delete(node, ORDER, is_hard=True)
    scavenge(node)
    assert_refused(attempt(node, moment), "--as NAME")
    assert restore(node, moment, "--as", "order-2")["written"] == len(before) == 1204
    after = succeeded(rillctl(node, "read", "order-2")).splitlines()
    assert [line.split("\t")[1:] for line in after] == [line.split("\t")[1:] for line in before]
    assert (contents(node, "order-2")[:2], metadata(node, "order-2")) == (ids, {"limit": 10**30})
    assert values(node, "$tag-customer:7") == ["tagged"]


def test_a_copy_that_broke_off_is_finished(site: Site) -> None:
    node, moment = start_with_order(site)
    succeeded(rillctl(node, "append", "order-2", "--lines", text=json.dumps(read(node, ORDER)[0])))
    assert restore(node, moment, "--as", "order-2")["written"] == 2
    assert contents(node, "order-2") == contents(node, ORDER)


def test_another_name_is_never_more_open(site: Site) -> None:
    node = site.shipper()
    define(node, "$settings", "settings", {"$categoryAcl": {"order": {"$r": ["sales", "audit"], "$d": "audit"}}})
    set_metadata(node, ORDER, {"$acl": {"$w": "sales"}})
    moment = write(node, ORDER, 1)
    await_shipped(node)
    set_metadata(node, ORDER, {"$acl": {"$r": ["sales", "interns"]}})
    restore(node, moment, "--as", "saved-1")
    assert metadata(node, "saved-1") == {"$acl": {"$r": ["sales"], "$w": ["sales"], "$d": ["audit"]}}
    assert node.request("GET", path("saved-1", 0), headers={"Accept": JSON}).status == 401


def test_a_name_that_a_policy_would_open_is_refused(site: Site) -> None:
    node = site.shipper()
    define(node, *stream_policies.policy({"order": "hr"}))
    define(node, *stream_policies.ON)
    moment = write(node, ORDER, 1)
    await_shipped(node)
    assert_refused(attempt(node, moment, "--as", "saved-1"), "stream policies")
    assert restore(node, moment, "--as", "order-2")["written"] == 1


def test_a_revoked_right_stays_revoked(site: Site) -> None:
    node = site.shipper()
    define(node, "$settings", "settings", {"$userStreamAcl": {"$r": "$admins"}})
    set_metadata(node, ORDER, {"$acl": {"$r": "$all"}, "owner": "ann"})
    moment = write(node, ORDER, 1)
    await_shipped(node)
    set_metadata(node, ORDER, {})
    delete(node, ORDER)
    restore(node, moment)
    assert (values(node, ORDER), metadata(node, ORDER)) == ([1], {"owner": "ann"})
    assert node.request("GET", path(ORDER, 0), headers={"Accept": JSON}).status == 401


def test_a_closed_stream_comes_back_closed(site: Site) -> None:
    node = site.shipper()
    set_metadata(node, ORDER, closed := {"$acl": {"$r": "hr"}})
    moment = write(node, ORDER, 1)
    await_shipped(node)
    delete(node, ORDER)
    scavenge(node)
    restore(node, moment)
    assert (values(node, ORDER), metadata(node, ORDER)) == ([1], {**closed, "$tb": 1})


READERS = {
    "stream": lambda node, role: set_metadata(node, ORDER, {**metadata(node, ORDER), "$acl": {"$r": role}}),
    "default": lambda node, role: define(node, "$settings", "settings", {"$userStreamAcl": {"$r": role}}),
    "category": lambda node, role: define(node, "$settings", "settings", {"$categoryAcl": {"order": {"$r": role}}}),
    "policy": lambda node, role: define(node, *stream_policies.policy({"order": "hr" if role == "hr" else "open"}))}


@pytest.mark.parametrize("source", READERS)
def test_old_events_are_not_shown_to_new_readers(site: Site, source: str) -> None:
    node = site.shipper()
    write(node, ORDER, 0)
    READERS[source](node, "hr")
    moment = write(node, ORDER, 1)
    await_shipped(node)
    delete(node, ORDER)
    write(node, ORDER, 2)
    READERS[source](node, "$all")
    assert_refused(attempt(node, moment), "Close it to them first, or restore it under another name, with --as")
    assert values(node, ORDER) == [2]
    restore(node, moment, "--as", "order-2")
    assert node.request("GET", path("order-2", 0), headers={"Accept": JSON}).status == 401


@pytest.mark.parametrize("source", ["stream", "default"])
def test_later_events_that_were_closed_stay_hidden(site: Site, source: str) -> None:
    node, moment = start_with_order(site)
    READERS[source](node, "hr")
    write(node, ORDER, 4)
    delete(node, ORDER)
    write(node, ORDER, 5)
    READERS[source](node, "$all")
    assert_refused(attempt(node, moment), "Later events of order-1 would come back too")
    assert values(node, ORDER) == [5]


def test_old_metadata_is_not_shown_to_new_readers(site: Site) -> None:
    node = site.shipper()
    set_metadata(node, ORDER, {"$acl": {"$mr": "hr"}, "owner": "ann"})
    moment = write(node, ORDER, 1)
    await_shipped(node)
    set_metadata(node, ORDER, {"$tb": 1})
    assert_refused(attempt(node, moment), "--as NAME")


def now() -> str:
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def test_the_node_ships_before_its_backup_is_read(site: Site) -> None:
    node = site.shipper(backup_interval_s=300)
    write(node, ORDER, 1, 2)
    moment = now()
    write(node, "other", 3)
    delete(node, ORDER, is_hard=True)
    restore(node, moment, "--as", "order-2")
    assert values(node, "order-2") == [1, 2]


def test_a_backup_that_is_behind_the_moment_is_refused(site: Site) -> None:
    node, position = start_with_order(site)
    reached = now()
    shutil.copytree(site.bucket.folder, earlier := site.top / "earlier")
    write(node, ORDER, 4)
    write(node, "new-1", 5)
    for options in (("--stream", ORDER, "--until", now()), ("--stream", "new-1", "--until", now()), ("--stream", ORDER)):
        done = ctl(node, "restore", earlier, "--as", "order-2", *options)
        assert_refused(done, "the backup has not reached that moment", 75)
        assert f"--until {position}\n" in done.stderr
    succeeded(ctl(node, "restore", earlier, "--stream", ORDER, "--until", reached, "--as", "order-2"))
    assert values(node, "order-2") == [1, 2, 3]


def test_an_erasure_of_scavenged_events_holds(site: Site) -> None:
    node, moment = start_with_order(site)
    delete(node, ORDER)
    scavenge(node)
    erase(node, stream=ORDER, number=1)
    restore(node, moment, "--as", "order-2")
    erase(node, stream=ORDER)
    restore(node, moment)
    assert [values(node, name) for name in ("order-2", ORDER)] == [[1, None, 3], [None] * 3]


def test_an_erasure_that_is_not_shipped_holds_after_a_scavenge(site: Site) -> None:
    node = site.shipper()
    write(node, ORDER, 1, **{"$tags": ["customer:7"]})
    moment = write(node, ORDER, 2)
    await_shipped(node)
    shutil.copytree(site.bucket.folder, site.top / "earlier")
    site.bucket.set_reachable(False)
    erase(node, tag="customer:7")
    delete(node, ORDER)
    ctl(node, "scavenge")
    succeeded(ctl(node, "restore", site.top / "earlier", "--stream", ORDER, "--until", moment, "--force"))
    assert (values(node, ORDER), read(node, ORDER)[0]["eventNumber"]) == ([None, 2], 2)


def test_a_repeat_erases_the_copy_of_an_event_that_was_erased_since(site: Site) -> None:
    node, moment = start_with_order(site)
    restore(node, moment, "--as", "order-2")
    erase(node, stream=ORDER, number=1)
    assert restore(node, moment, "--as", "order-2")["erased"] == 1
    assert values(node, "order-2") == [1, None, 3]


def test_a_folder_backup_heeds_later_erasures(site: Site) -> None:
    node = site.new_node()
    node.start()
    folder = site.top / "nightly"
    write(node, ORDER, 1, 2)
    write(node, "cart-1", 3, **{"$tags": ["customer:7"]})
    succeeded(ctl(node, "backup", folder))
    erase(node, stream=ORDER, number=0)
    delete(node, ORDER)
    scavenge(node)
    succeeded(ctl(node, "restore", folder, "--stream", ORDER))
    assert values(node, ORDER) == [None, 2]
    erase(node, tag="customer:7")
    delete(node, "cart-1")
    scavenge(node)
    assert_refused(ctl(node, "restore", folder, "--stream", "cart-1"), "no record says whether these were among them")
    assert read(node, "cart-1") == []


def test_a_wrong_name_or_moment_is_refused(site: Site) -> None:
    node, moment = start_with_order(site)
    delete(node, ORDER)
    late = write(node, "other", 1)
    await_shipped(node)
    assert_refused(attempt(node, late), "a moment before the mistake", 66)
    assert_refused(attempt(node, moment, stream="ordre-1"), "did not exist", 66)
    assert_refused(attempt(node, moment, "--as", "$settings"), "system stream")
    assert_refused(attempt(node, moment, "--stream", "other"), "one --stream", 64)


def test_a_replica_restores_for_the_cluster(site: Site) -> None:
    nodes = site.cluster()
    master = await_master(nodes)
    moment = write(master, ORDER, 1, 2, 3)
    await_shipped(master)
    set_metadata(master, ORDER, {"$tb": 2})
    scavenge(master)
    assert restore(next(node for node in nodes if node is not master), moment)["written"] == 3
    for node in nodes:
        wait_until(lambda node=node: values(node, ORDER) == [1, 2, 3], SECONDS, "the member has them")


def test_an_erasure_by_tag_is_known_after_a_purge_has_dropped_its_list(site: Site) -> None:
    node = site.shipper()
    write(node, ORDER, "private", **{"$tags": ["customer:7"]})
    write(node, ORDER, "other")
    succeeded(ctl(node, "backup", site.top / "nightly"))
    erase(node, tag="customer:7")
    succeeded(ctl(node, "purge"))
    delete(node, ORDER)
    scavenge(node)
    succeeded(ctl(node, "restore", site.top / "nightly", "--stream", ORDER))
    assert site.catalog()["erasures"] == [] and "private" not in values(node, ORDER)
    assert values(node, ORDER)[-1] == "other"


@pytest.mark.parametrize("is_scavenged_first", [False, True])
def test_erased_fields_stay_erased_and_the_rest_comes_back(site: Site, is_scavenged_first: bool) -> None:
    node = site.new_node()
    node.start()
    write(node, ORDER, {"address": "Storgatan", "total": 1})
    succeeded(ctl(node, "backup", site.top / "nightly"))
    succeeded(ctl(node, "restore", site.top / "nightly", "--stream", ORDER, "--as", "order-2"))
    steps = [lambda: erase(node, stream=ORDER, fields=["/v/address"]), lambda: (delete(node, ORDER), scavenge(node))]
    for step in steps[::-1] if is_scavenged_first else steps:
        step()
    for target in ORDER, "order-2":
        succeeded(ctl(node, "restore", site.top / "nightly", "--stream", ORDER, *["--as", target] * (target != ORDER)))
        assert values(node, target) == [{"address": None, "total": 1}]


def test_an_event_keeps_the_fields_that_another_with_its_id_has_lost(site: Site) -> None:
    node, same = site.shipper(), new_id()
    for stream in "cart-1", ORDER:
        assert post(node, path(stream), [event({"v": "Storgatan"}, event_id=same)]).status == 201
    moment = read(node, ORDER)[0]["position"]
    erase(node, stream="cart-1", fields=["/v"])
    await_shipped(node)
    restore(node, moment, "--as", "order-2")
    assert values(node, "order-2") == ["Storgatan"]
