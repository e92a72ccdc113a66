"""With kurrentdb_documents, JSON has all of KurrentDB's members; without it, none is added."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

import groups
import projections
import users
from events import ADMIN, event, fill, get, link, new_id, path, started, write
from node import Node, wait_until

ATOM = "application/vnd.eventstore.atom+json"
COMPETING = "application/vnd.eventstore.competingatom+json"
DESCRIPTION = "application/vnd.eventstore.streamdesc+json"


@pytest.fixture(scope="module")
def kurrentdb(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("kurrentdb") / "node", workers=2, projector=True,
                      password_cost=1, kurrentdb_documents=True)) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, 60, "rill-projector is there")
        yield node


def read(node: Node, where: str, accept: str = "application/json") -> dict:
    return get(node, where, accept, ADMIN).json()


def nulls(document: object, place: str = "") -> set[str]:
    """The places of all nulls, where the items of an array share one."""
    if isinstance(document, dict):
        return {found for name, value in document.items() for found in nulls(value, f"{place}.{name}")}
    if isinstance(document, list):
        return {found for item in document for found in nulls(item, place)}
    return {place[1:]} if document is None else set()


FEED = "links.type entries.links.type entries.retryCount"


@pytest.mark.parametrize("where, accept, wanted", [
    ("/streams/{}", ATOM, FEED + " entries.content"),
    ("/streams/{}?embed=content", ATOM, FEED),
    ("/streams/{}/0/forward/5?embed=rich", ATOM,
     FEED + " selfUrl eTag entries.content entries.data entries.metaData entries.linkMetaData"),
    ("/streams/{}?embed=body", ATOM, FEED + " entries.content entries.metaData entries.linkMetaData"),
    ("/streams/$all", ATOM, FEED + " entries.content streamId selfUrl eTag"),
    ("/streams/{}/0", ATOM, "links.type retryCount"),
    ("/streams/{}", DESCRIPTION, "_links.streamSubscription"),
    ("/users/admin", "application/json", "data.dateLastUpdated"),
    ("/users/nobody", "application/json", "data"),
    ("/info/options", "application/json", "deprecationMessage"),
    ("/projection/$by_category", "application/json", "resultStreamUrl")])
def test_a_member_without_a_value_is_null(kurrentdb: Node, node: Node, name: str, where: str,
                                          accept: str, wanted: str) -> None:
    for each, expected in (kurrentdb, set(wanted.split())), (node, set()):
        fill(each, name, 3)
        assert nulls(read(each, where.format(name), accept)) == expected


def test_a_member_with_a_value_keeps_it(kurrentdb: Node, name: str) -> None:
    write(kurrentdb, name, [event({"n": 1}, metadata={"by": "ann"})])
    link(kurrentdb, name + "-links", f"0@{name}")
    entry, = read(kurrentdb, path(name + "-links") + "?embed=body", ATOM)["entries"]
    assert "ann" in entry["metaData"] and entry["linkMetaData"] == "" and entry["isRedacted"] is False


def test_each_message_has_its_own_retry_count(kurrentdb: Node, name: str) -> None:
    fill(kurrentdb, name, 4)
    groups.make(kurrentdb, name)
    taken = groups.take(kurrentdb, name, 4, in_order=True)
    groups.answer_for(kurrentdb, name, taken[2:], "nack", action="retry")
    fill(kurrentdb, name, 3)
    entries = read(kurrentdb, groups.group(name, 10), COMPETING)["entries"]
    counts = {int(entry["title"].split("@")[0]): entry["retryCount"] for entry in entries}
    assert counts == {2: 1, 3: 1, 4: 0, 5: 0, 6: 0}


def test_a_group_that_has_seen_nothing_has_null_positions(kurrentdb: Node, name: str) -> None:
    groups.make(kurrentdb, name)
    for where in groups.group(name, "info"), f"/subscriptions/{name}":
        assert nulls(read(kurrentdb, where)) == {"lastCheckpointedEventPosition", "lastKnownEventPosition"}


def test_an_account_may_lack_its_name_but_xml_has_no_nulls(kurrentdb: Node, name: str) -> None:
    users.call(kurrentdb, "POST", "/users/", {"loginName": name, "password": "a-long-secret"})
    assert "data.fullName" in nulls(read(kurrentdb, f"/users/{name}"))
    assert b"DateLastUpdated" not in get(kurrentdb, f"/users/{name}", "text/xml", ADMIN).body
    assert read(kurrentdb, "/admin/login")["data"]["dateLastUpdated"].endswith("+00:00")


def test_before_any_scavenge_its_members_are_empty(kurrentdb: Node) -> None:
    assert read(kurrentdb, "/admin/scavenge/current") == {"scavengeId": "", "scavengeLink": ""}
    last = read(kurrentdb, "/admin/scavenge/last")
    assert (last["scavengeId"].strip("0-"), last["scavengeLink"]) == ("", "")


def test_a_setting_has_the_schema_of_its_type(kurrentdb: Node) -> None:
    schemas = {option["name"]: option["schema"] for option in read(kurrentdb, "/info/options")}
    assert [schemas[name] for name in ("threads", "audit", "stats")] == [
        {"type": "integer"}, {"type": "boolean"}, {"type": "string", "enum": ["all", "ops"]}]


def test_a_projection_is_described_in_kurrentdbs_names(kurrentdb: Node, name: str) -> None:
    projections.make(kurrentdb, name, "options({resultStreamName: 'a total', $includeLinks: true});"
                     "fromCategory('none').foreachStream().when({$any() {}})", dialect="kurrentdb")
    assert read(kurrentdb, f"/projection/{name}")["resultStreamUrl"] == kurrentdb.base + "/streams/a%20total"
    query = read(kurrentdb, f"/projection/{name}/query?config=yes")
    assert (query["type"], query["checkpointsEnabled"], query["trackEmittedStreams"]) == ("Continuous", True, False)
    copy = read(kurrentdb, f"/streams/$projections-{name}/0")
    assert (copy["checkpointsDisabled"], copy["epoch"], copy["projectionSubsystemVersion"]) == (False, -1, 4)
    for sources in query["definition"], copy["sourceDefinition"]:
        assert sources["byStream"] and sources["options"]["includeLinks"]


def test_a_projection_of_event_store_4_claims_no_newer_subsystem(kurrentdb: Node, name: str) -> None:
    """A migration would take it for one in KurrentDB's dialect."""
    projections.make(kurrentdb, name, "fromStream('none').when({$any() {}})", dialect="eventstore4")
    assert "projectionSubsystemVersion" not in read(kurrentdb, f"/streams/$projections-{name}/0")


def test_the_process_id_depends_on_no_worker(kurrentdb: Node) -> None:
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: read(kurrentdb, "/stats/proc"), range(64)))
    assert len({answer["id"] for answer in answers}) == 1


def test_a_scavenge_has_a_path_beside_the_pages_of_all_scavenges(kurrentdb: Node) -> None:
    scavenge = new_id()
    write(kurrentdb, f"$scavenges-{scavenge}", [event()], ADMIN)
    write(kurrentdb, "$scavenges", [event()], ADMIN)
    where = f"/streams/$scavenges/{scavenge}/head/5"
    assert read(kurrentdb, where)["streamId"] == f"$scavenges-{scavenge}"
    assert get(kurrentdb, where).status == 401
    assert read(kurrentdb, "/streams/$scavenges/head/backward/5")["streamId"] == "$scavenges"


def test_parked_messages_come_in_the_type_of_messages(kurrentdb: Node, name: str) -> None:
    fill(kurrentdb, name, 1)
    groups.make(kurrentdb, name)
    groups.answer_for(kurrentdb, name, groups.take(kurrentdb, name), "nack", action="park")
    answer = get(kurrentdb, f"/subscriptions/viewparkedmessages/{name}/billing/0/forward/5", COMPETING, ADMIN)
    assert answer.headers["content-type"].startswith(COMPETING)
    assert [entry["title"] for entry in answer.json()["entries"]] == [f"0@{name}"]
