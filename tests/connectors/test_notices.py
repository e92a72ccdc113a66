"""What the node tells rill-connector about deletions and erasures."""

import json
import pathlib

import pytest

from connectors import FILTER, Connector, Receiver
from erasing import erase, lines
from events import ADMIN, event, fill, new_id, path, set_metadata, started, write
from node import Node, rillctl, wait_until
from projections import as_projector

LISTS = "$connectors-erasures"


def feed(connector: Connector, notices: str = "deleted,erased") -> list[dict]:
    """All lines up to the end of $all, by the connector's settings."""
    node, found, start = connector.node, [], 0
    key = node.data / "store/projector.key"
    wait_until(lambda: key.exists() and key.read_text(), 30, "rill-connector has its key")
    end = node.append("elsewhere", {}).headers["es-position"]
    while start <= int(end):
        answer = node.request("GET", f"/connector-runtime/{connector.id}/events?test=true&from={start}&notices={notices}",
                              None, as_projector(key.read_text().strip()))
        assert answer.status == 200, answer.body
        found += map(json.loads, answer.body.splitlines())
        start = int(answer.headers["es-position"])
    positions = [line["position"] for line in found]
    assert positions == sorted(set(positions))
    return found


def erased(connector: Connector) -> list[dict]:
    return [each for line in feed(connector, "erased") for each in line.get("events", [])]


def delete(node: Node, stream: str, is_hard: bool = False) -> None:
    assert node.request("DELETE", path(stream), None, {**ADMIN, "ES-HardDelete": str(is_hard).lower()}).status == 204


def purge(node: Node) -> None:
    status, output = rillctl(node.data / "run/rill.json", "purge")[:2]
    assert status == 0, output


def test_deletions_come_in_order_and_only_if_asked_for(connector: Connector, receiver: Receiver) -> None:
    node, soft, hard = connector.node, f"{connector.id}-soft", f"{connector.id}-hard"
    connector.create(receiver.settings)
    for stream, is_hard in [(soft, False), (f"other-{connector.id}", False), (hard, True)]:
        fill(node, stream, 1)
        set_metadata(node, stream, {"$tb": 1})
        delete(node, stream, is_hard)
    fill(node, soft, 1)
    assert [(line["streamId"], line.get("notice"), line.get("deletes")) for line in feed(connector)] == [
        (soft, None, None), (soft, "deleted", None), (hard, None, None), (hard, None, hard), (soft, None, None)]
    assert not any("notice" in line or "deletes" in line for line in feed(connector, "erased"))


def test_a_deletion_that_is_undone_gives_no_notice(connector: Connector, receiver: Receiver) -> None:
    node, stream = connector.node, f"{connector.id}-a"
    connector.create(receiver.settings)
    for _ in range(2):
        fill(node, stream, 1)
        delete(node, stream)
    assert [line.get("notice") for line in feed(connector)] == [None, "deleted", None, "deleted"]
    for _ in range(2):  # the first only creates the stream again
        set_metadata(node, stream, {"$tb": 1})
    assert [line.get("notice") for line in feed(connector)] == [None, "deleted", None]
    set_metadata(node, stream, {"$tb": 2})  # a truncation is no deletion
    assert [line.get("notice") for line in feed(connector)] == [None, "deleted", None]


@pytest.mark.parametrize("query", ["", "?rules=kurrentdb"])
def test_metadata_that_only_recreates_a_stream_undoes_no_deletion(connector: Connector, receiver: Receiver, query: str) -> None:
    node, stream = connector.node, f"{connector.id}-a"
    connector.create(receiver.settings)
    fill(node, stream, 1)
    delete(node, stream)
    assert node.request("POST", path(stream, "metadata") + query, '{"owner": "ann"}', {
        **ADMIN, "Content-Type": "application/json", "ES-EventId": new_id()}).status == 201
    assert [line.get("notice") for line in feed(connector)] == [None, "deleted"]


def test_a_filter_by_type_gets_the_erasures_of_its_types(connector: Connector, receiver: Receiver) -> None:
    stream = f"{connector.id}-a"
    connector.create({**receiver.settings, FILTER + "scope": "record"})
    write(connector.node, stream, [event({}, "other"), event({}, connector.id)])
    erase(connector.node, stream=stream)
    kept = lines(connector.node, stream)[1]
    assert erased(connector) == [{name: kept[name] for name in ("streamId", "eventNumber", "position", "eventId", "eventType")}]


def test_each_erased_event_is_listed_once(connector: Connector, receiver: Receiver) -> None:
    stream = f"{connector.id}-a"
    connector.create(receiver.settings)
    fill(connector.node, stream, 600)
    erase(connector.node, stream=stream, number=7)
    for _ in range(2):
        erase(connector.node, stream=stream)
    assert [each["eventNumber"] for each in erased(connector)] == [7, *range(7), *range(8, 600)]


def test_an_erasure_by_tag_is_listed_without_the_tag_or_the_reason(connector: Connector, receiver: Receiver) -> None:
    connector.create(receiver.settings)
    for stream in "ab":
        connector.append({}, stream, metadata={"$tags": [f"who:ann{connector.id}"]})
    connector.append({}, "c")
    erase(connector.node, tag=f"who:ann{connector.id}", reason="a private matter")
    assert [each["streamId"] for each in erased(connector)] == [f"{connector.id}-a", f"{connector.id}-b"]
    stored = json.dumps(lines(connector.node, LISTS))
    assert f"{connector.id}-b" in stored and "who" not in stored and "private" not in stored


def test_the_name_of_a_partition_is_told_but_not_stored(connector: Connector, receiver: Receiver) -> None:
    stream = f"$projections-{connector.id}-ann-result"
    connector.create({**receiver.settings, FILTER + "expression": f"$projections-{connector.id}"})
    write(connector.node, stream, [event({})], ADMIN)
    erase(connector.node, stream=stream, number=0)
    assert [each["streamId"] for each in erased(connector)] == [stream]
    assert stream not in json.dumps(lines(connector.node, LISTS))


@pytest.mark.parametrize("choice, numbers", [({}, [(0, 2), (3, None)]), ({"number": 1}, [(1, 1)])])
def test_scavenged_events_are_listed_by_their_numbers(connector: Connector, receiver: Receiver, choice: dict, numbers: list) -> None:
    stream = f"{connector.id}-a"
    connector.create(receiver.settings)
    fill(connector.node, stream, 4)
    set_metadata(connector.node, stream, {"$tb": 3})
    purge(connector.node)
    erase(connector.node, stream=stream, **choice)
    assert [(each["eventNumber"], each.get("lastNumber")) for each in erased(connector)] == numbers


def test_notices_need_only_the_right_to_the_stream(connector: Connector, receiver: Receiver) -> None:
    node, streams = connector.node, [f"{connector.id}-{role}" for role in ("hr", "sales")]
    connector.create({**receiver.settings, "rights": "sales"})
    for stream, role in zip(streams, ("hr", "sales")):
        set_metadata(node, stream, {"$acl": {"$r": role, "$mr": "$admins"}}, ADMIN)
        fill(node, stream, 1)
        erase(node, stream=stream)
        delete(node, stream)
    assert [(line["notice"], line.get("streamId") or line["events"][0]["streamId"]) for line in feed(connector)] == [
        ("erased", streams[1]), ("deleted", streams[1])]


def test_lists_begin_with_the_first_connector_and_are_no_events(tmp_path: pathlib.Path, receiver: Receiver) -> None:
    with started(Node(tmp_path / "node", connector=True)) as node:
        node.append("$settings", {"$systemStreamAcl": {"$r": "$all"}}, headers=ADMIN)
        fill(node, "a", 2)
        erase(node, stream="a", number=0)
        assert lines(node, LISTS) == []
        everything = Connector(node).create({**receiver.settings, FILTER + "filterType": "", FILTER + "expression": ""})
        erase(node, stream="a", number=1)
        assert len(lines(node, LISTS)) == 1
        assert node.request("GET", path(LISTS)).status == 401
        assert LISTS not in [line.get("streamId") for line in feed(everything)]


def test_after_an_import_that_moves_events_they_are_listed_by_number(connector: Connector, receiver: Receiver, tmp_path: pathlib.Path) -> None:
    stream = f"{connector.id}-a"
    connector.create(receiver.settings)
    fill(connector.node, stream, 2)
    erase(connector.node, stream=stream, number=1)
    assert rillctl(connector.node.data / "run/rill.json", "export", tmp_path / "events")[0] == 0
    with started(Node(tmp_path / "node", connector=True)) as other:
        fill(other, "earlier", 50)
        status, *output = rillctl(other.data / "run/rill.json", "import", tmp_path / "events")
        assert status == 0, output
        assert erased(Connector(other, connector.id)) == [{"streamId": stream, "eventNumber": 1, "lastNumber": 1}]


def test_the_gaps_of_a_stream_are_listed_too(connector: Connector, receiver: Receiver, tmp_path: pathlib.Path) -> None:
    node, stream, file = connector.node, f"{connector.id}-a", tmp_path / "events"
    connector.create(receiver.settings)
    fill(node, "whole", 7)
    assert rillctl(node.data / "run/rill.json", "export", "--stream", "whole", file)[0] == 0
    kept = [line for line in map(json.loads, file.read_text().splitlines()) if line.get("number") in (0, 3, 6)]
    file.write_text("".join(json.dumps({**line, "stream": stream}) + "\n" for line in kept))
    status, output = rillctl(node.data / "run/rill.json", "import", file)
    assert status == 0, output
    erase(node, stream=stream, number=2)
    erase(node, stream=stream)
    assert [(each["eventNumber"], each.get("lastNumber")) for each in erased(connector)] == [
        (2, 2), (1, 2), (4, 5), (0, None), (3, None), (6, None)]
