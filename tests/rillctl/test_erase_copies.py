"""Copies of erased values, in parked messages and projections' streams, and the search for them."""

import json
import pathlib
import urllib.parse

import pytest

import projections
from erasing import ask, erase, lines, redacted
from events import ADMIN, JSON, event, get, link, new_id, new_name, path, set_metadata, started, write
from node import START_SECONDS, Node, noise, rillctl, wait_until
from residue import MARK, files_with_mark
from rillctl_client import assert_refused, said
from rillctl_client import rillctl as anonymously
from test_manage import admin

NOT_FOUND = 66


def places(node: Node, text: str) -> set[tuple[str, str]]:
    done = admin(node, "find", "--everywhere", text, "--json")
    if done.returncode == NOT_FOUND:
        return set()
    return {(place["in"], place["name"]) for place in map(json.loads, said(done))}


def run_locally(node: Node, *words: str) -> None:
    status, text = rillctl(node.data / "run/rill.json", *words)
    assert status == 0, text


def make_group(node: Node, stream: str, resolves: bool = True) -> str:
    group = f"/subscriptions/{projections.quote(stream)}/mailer"
    settings = json.dumps({"startFrom": 0, "resolveLinktos": resolves})
    assert node.request("PUT", group, settings, {"Content-Type": JSON, **ADMIN}).status == 201
    return group


def take(node: Node, group: str) -> str:
    """The path by which its next message is rejected."""
    entry, = get(node, f"{group}/1", "application/vnd.eventstore.competingatom+json", ADMIN).json()["entries"]
    return next(one["uri"] for one in entry["links"] if one["relation"] == "nack").removeprefix(node.base)


def park(node: Node, nack: str, reason: str) -> None:
    query = urllib.parse.urlencode({"action": "park", "reason": reason})
    assert node.request("POST", f"{nack}?{query}", "", ADMIN).status == 202


@pytest.mark.parametrize("resolves", [True, False])
@pytest.mark.parametrize("feed", ["{}-1", "$ce-{}", "$tag-all:{}", "links{}"])
def test_the_reason_of_a_parked_message_goes_with_its_event(projecting: Node, feed: str, resolves: bool) -> None:
    node, category, secret, other = projecting, new_id().replace("-", ""), new_name(), new_name()
    write(node, f"{category}-1", [event(metadata={"$tags": [f"all:{category}", f"who:{n}{category}"]}) for n in (0, 1)])
    for number in 0, 1:
        link(node, f"links{category}", f"{number}@{category}-1")
    group = make_group(node, feed.format(category), resolves)
    for reason in other, secret:
        park(node, take(node, group), reason)
    parked = f"$persistentsubscription-{feed.format(category)}::mailer-parked"
    for is_dry_run in True, False:
        assert places(node, secret) == {("metadata", parked)}
        assert erase(node, tag=f"who:1{category}", dryRun=is_dry_run)["parked"] == [{"stream": parked, "number": 1}]
    assert (places(node, secret), places(node, other)) == (set(), {("metadata", parked)})


def test_a_message_without_its_reason_can_be_replayed(projecting: Node, name: str) -> None:
    write(projecting, name, [event()])
    group = make_group(projecting, name)
    park(projecting, nack := take(projecting, group), "why")
    erase(projecting, stream=name)
    assert projecting.request("POST", f"{group}/replayParked", "", ADMIN).status == 200
    assert take(projecting, group) == nack


def test_a_message_that_is_parked_after_the_erasure_gets_no_reason(projecting: Node, name: str) -> None:
    write(projecting, name, [event()])
    nack = take(projecting, make_group(projecting, name))
    erase(projecting, stream=name)
    park(projecting, nack, secret := new_name())
    assert len(lines(projecting, f"$persistentsubscription-{name}::mailer-parked")) == 1
    assert places(projecting, secret) == set()


def test_reasons_are_erased_though_their_events_have_been_scavenged(projecting: Node, name: str) -> None:
    write(projecting, name, [event()])
    park(projecting, take(projecting, make_group(projecting, name)), secret := new_name())
    said(admin(projecting, "delete", name))
    run_locally(projecting, "purge")
    erase(projecting, stream=name)
    assert places(projecting, secret) == set()


def count_by_mail(node: Node, name: str, mails: list[str]) -> None:
    """A projection with a state, a result and an emitted event for each address."""
    write(node, name, [event({"mail": mail}, metadata={"$tags": [f"{name}:{MARK in mail}"]}) for mail in mails])
    source = (f"fromStream('{name}').partitionBy(e => e.body.mail).when({{$any(s, e) {{"
              f" emit('copy{name}', 'copied', e.body); return e.body }}}}).outputState()")
    assert projections.make(node, name, source, emit="yes").status == 201
    projections.await_state(node, name, {"mail": mails[-1]}, partition=mails[-1])


def test_no_file_keeps_the_name_of_an_erased_partition(projecting: Node, name: str, tmp_path: pathlib.Path) -> None:
    """So many, with such long names and among others, that inner pages of the table have them."""
    mails = [f"{n // 4:03}{f'{MARK}{n}' if n % 4 else ''}{'x' * 150}" for n in range(201)]
    count_by_mail(projecting, name, mails)
    said(admin(projecting, "erase", "--tag", f"{name}:True", "--including-copies"))
    states = {stream for _, stream in places(projecting, MARK) if stream.startswith("$projected-")}
    assert len(states) == 150
    assert projections.command(projecting, name, "reset").status == 200
    wait_until(lambda: not any(lines(projecting, stream) for stream in states), START_SECONDS, "they are deleted")
    run_locally(projecting, "purge")
    assert places(projecting, MARK) == set()
    assert files_with_mark(projecting.data / "store") == []
    projections.await_state(projecting, name, {"mail": mails[-1]}, partition=mails[-1])
    assert lines(projecting, f"$projections-{name}-{mails[0]}-result")[-1]["data"] == {"mail": mails[0]}
    assert MARK.encode() not in get(projecting, path("$all", 0, "forward", 4096), "application/x-ndjson", ADMIN).body
    run_locally(projecting, "verify")
    run_locally(projecting, "export", f"{tmp_path}/export")
    with started(Node(tmp_path / "copy")) as copy:
        run_locally(copy, "import", f"{tmp_path}/export")
        run_locally(copy, "verify")


def test_copies_are_only_listed_unless_they_are_to_go(projecting: Node, name: str) -> None:
    count_by_mail(projecting, name, [secret := new_name()])
    copies = {f"copy{name}", f"$projections-{name}-result", f"$projections-{name}-{secret}-result"}
    for options in {"includingCopies": True, "dryRun": True}, {}:
        assert {copy["stream"] for copy in erase(projecting, stream=name, **options)["copies"]} == copies
        assert {("data", stream) for stream in copies} <= places(projecting, secret)


def test_partitions_that_are_named_after_a_value_are_listed(projecting: Node, name: str) -> None:
    count_by_mail(projecting, name, ["ann", "zo\u00eb"])
    output = said(admin(projecting, "erase", name, 1))
    assert [line for line in output if line.startswith("partition")] == [f"partition       zo\u00eb, of {name}"]


def test_the_copy_of_another_event_with_the_same_id_is_listed_as_spared(projecting: Node, name: str) -> None:
    count_by_mail(projecting, name, ["ann"])
    shared, other, copies = new_id(), new_name(), new_name()
    for stream in name, other:
        write(projecting, stream, [event(event_id=shared)])
    write(projecting, copies, [event(metadata={"$s": {other: 0}, "$causedBy": shared, "$projection": name})])
    output = said(admin(projecting, "erase", name, 1, "--including-copies"))
    assert [line.split(";")[0] for line in output if line.startswith("spared")] == [f"spared          0@{copies}"]


def test_a_copy_is_not_erased_because_its_origin_is_damaged(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(16 << 10))
    large, node = event({"text": noise(200_000)}), Node(tmp_path / "node", scavenge_hours=0)

    def segment_of_large() -> pathlib.Path | None:
        """The newest file may not be in use yet."""
        write(node, "filler", [event({"text": noise(4000)})])
        files = sorted((node.data / "store").glob("segment-*.db"))[:-1]
        return next((file for file in files if file.stat().st_size > 100_000), None)

    with started(node):
        write(node, "filler", [event({"text": noise(20_000)})])
        write(node, "bob", [large])
        segment = wait_until(segment_of_large, START_SECONDS, "its segment is closed")
        write(node, "ann", [{**large, "data": {}}])
        write(node, "$projection-p", [event({"definition": {}}, "$ProjectionUpdated")], ADMIN)
        write(node, "copies", [event(metadata={"$s": {"bob": 0}, "$causedBy": large["eventId"], "$projection": "p"})])
    content = bytearray(segment.read_bytes())
    content[100_000] ^= 4  # not in the header of a page, which Rill does not read
    segment.write_bytes(content)
    with started(node):
        assert get(node, path("bob", 0)).status == 500
        assert ask(node, {"stream": "ann", "includingCopies": True}).status == 500
        assert redacted(node, "copies") == []


def test_a_result_can_be_erased_by_itself_and_the_record_omits_its_partition(projecting: Node, name: str) -> None:
    count_by_mail(projecting, name, [secret := new_name()])
    erase(projecting, stream=(result := f"$projections-{name}-{secret}-result"))
    assert not {("data", result), ("data", "$erasures")} & places(projecting, secret)


def test_a_partition_with_other_results_is_not_deleted(projecting: Node, name: str) -> None:
    count_by_mail(projecting, name, ["ann"])
    write(projecting, name, [event({"mail": "ann", "n": 2})])
    projections.await_state(projecting, name, {"mail": "ann", "n": 2}, partition="ann")
    erase(projecting, stream=name, number=1, includingCopies=True)
    assert [line["data"] for line in lines(projecting, f"$projections-{name}-ann-result")] == [{"mail": "ann"}, ""]


def test_deleted_results_keep_their_numbers_with_a_group_or_without_a_partition(projecting: Node) -> None:
    count_by_mail(projecting, name := new_name("with-dash"), ["ann", "bob"])
    streams = [f"$projections-{name}{part}-result" for part in ("", "-ann", "-bob")]
    make_group(projecting, streams[1])
    for stream in streams:
        said(admin(projecting, "delete", stream))
    run_locally(projecting, "purge")
    write(projecting, name, [event({"mail": mail, "n": 2}) for mail in ("ann", "bob")])
    projections.await_state(projecting, name, {"mail": "bob", "n": 2}, partition="bob")
    assert [lines(projecting, stream)[0]["number"] for stream in streams] == [2, 1, 0]


def test_the_search_looks_everywhere(projecting: Node, name: str) -> None:
    node, secret = projecting, new_name("Zo\u00eb\U0001f600")
    write(node, f"{name}-meta", [event(metadata={"by": secret.replace("Z", "z")})])
    write(node, f"{name}-quoted", [event({"error": "bad " + json.dumps({"by": secret})})])
    write(node, f"{name}-type", [event(event_type=secret)])
    write(node, f"${name}-hidden", [event({"by": secret})], ADMIN)
    set_metadata(node, f"${name}-hidden", {"$tb": 1, "owner": secret}, ADMIN)
    write(node, name, [event() for _ in range(2000)])  # the rest is on another page
    write(node, secret, [event()])
    binary = {"Content-Type": "application/octet-stream", "ES-EventType": "t", "ES-EventId": new_id()}
    assert node.request("POST", path(f"{name}-binary"), b"\xff" + secret.encode(), binary).status == 201
    make_group(node, f"$tag-who:{secret}")
    assert places(node, secret) >= {
        ("metadata", f"{name}-meta"), ("data", f"{name}-quoted"), ("type", f"{name}-type"),
        ("data", f"${name}-hidden"), ("data", f"$$${name}-hidden"), ("name", secret),
        ("data", f"{name}-binary"), ("group", f"$tag-who:{secret}::mailer")}


def test_the_search_finds_the_name_of_a_stream_without_events(projecting: Node, name: str) -> None:
    write(projecting, name, [event()])
    said(admin(projecting, "delete", name))
    run_locally(projecting, "purge")
    assert ("name", name) in places(projecting, name)


def test_a_search_that_cannot_look_everywhere_is_refused(projecting: Node) -> None:
    assert_refused(anonymously(projecting, "find", "--everywhere", "ann"), 77, "$admins")
    assert_refused(admin(projecting, "find", "--everywhere", "ann", "--type", "a"), 64, "narrows")


def test_reasons_go_with_erased_fields_too(projecting: Node, name: str) -> None:
    """The second message was delivered before the erasure, and is parked after it."""
    node, secret = projecting, new_name()
    write(node, name, [event({"to": secret}) for _ in range(2)])
    group = make_group(node, name)
    park(node, take(node, group), secret)
    delivered = take(node, group)
    assert len(erase(node, stream=name, fields=["/to"])["parked"]) == 1
    park(node, delivered, secret)
    assert places(node, secret) == set()
