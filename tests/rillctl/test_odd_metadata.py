"""After a migration, odd metadata and $settings have the effect they had in KurrentDB."""

import types

import pytest

from calls import Client, events_of
from events import ADMIN, get, numbers, path, started
from migration import migrate
from node import Node, rillctl
from recorded import Log, Recorded

LOGIN = [("authorization", ADMIN["Authorization"])]
ALL, LAST_TWO, DENIED = [3, 2, 1, 0], [3, 2], 401

IGNORED = [
    b'{"$maxCount":2,"$acl":null}', b'{"$maxCount":2,"$maxAge":null}',
    b'{"$tb":9223372036854775807,"$tmp":null}', b'{"$maxCount":2,"$acl":{"$r":null}}',
    b'{"$acl":{"$r":"bob"},"$maxCount":"2"}', b'{"$acl":{"$r":"bob","$x":"bob"}}',
    b'{"$acl":{"$r":["bob",1]}}', b'{"$acl":"bob"}', b'{"$acl":{"$r":"bob"}',
    b'{"$maxCount":2,"$maxAge":922337203686}', b'{"$maxCount":2,"$tb":9223372036854776000}',
    b'{"$maxCount":2 /* two */}', b'{"$acl":{"$r":/* he */"bob"}}', b'{"$maxCount":2.}',
    b'{"$maxCount":2,"a":"\\x"}', b'{"$maxCount":null,"$maxCount":2}', b"$maxCount=2"]
CASES = {
    **dict.fromkeys(IGNORED, ALL),
    b'{"$maxCount":2,"$maxCount":0}': ALL,
    b'{"$maxCount":2,"$maxAge":-1,"mine":null}': LAST_TWO,
    b"{'$maxCount':2,'by':'\"O\\'Neil\"\n\xff'}": LAST_TWO,
    b"{$maxCount:0x2,a:[NaN,,.5,/* b */{c:010,},],} and more": LAST_TWO,
    '{"$tb":2}'.encode("utf-8-sig"): LAST_TWO,
    '{"$tb":2}'.encode("utf-16"): LAST_TWO,
    b'{"$tb":2,"$acl":{"$r":' + b" " * 4000 + b'"$all"}}': LAST_TWO,
    b"{$acl:{$r:['bob',]}}": DENIED,
    b'{"$acl":{"$r":"bob"},"at":new Date(0)}': DENIED,
    b'{"$acl":{"$r":"bob"},"a":' + b"[" * 100000: DENIED,
}


class Lenient(Recorded):
    """Shows an administrator what KurrentDB shows under each of those documents."""

    def readable(self, name):
        if name.startswith("odd-") and list(CASES.values())[int(name[4:])] == LAST_TWO:
            return self.streams[name][-2:]
        return super().readable(name) if name.startswith("$") else self.streams.get(name)


def new_node(folder):
    return started(Node(folder, password_cost=1, scavenge_hours=0))


def run(node, *arguments):
    status, output = rillctl(node.data / "run/rill.json", *arguments)
    assert status == 0, output
    return output


def shown(node, stream):
    """To a reader without an account."""
    answer = get(node, path(stream))
    return numbers(answer.json()) if answer.status == 200 else answer.status


def effects(node):
    return {document: shown(node, f"odd-{n}") for n, document in enumerate(CASES)}


def add_stream(log, stream, document, is_json=True):
    for _ in ALL:
        log.add(stream, data={})
    log.add("$$" + stream, "$metadata", {"$maxCount": 1})
    log.add("$$" + stream, "$metadata", document, metadata={}, is_json=is_json)


@pytest.fixture
def node(tmp_path):
    with new_node(tmp_path / "new") as node:
        yield node


@pytest.fixture(scope="module")
def moved(tmp_path_factory):
    log = Log()
    for n, document in enumerate(CASES):
        add_stream(log, f"odd-{n}", document)
    add_stream(log, "bytes", b'{"$acl":{"$r":"bob"}}', is_json=False)
    add_stream(log, "deleted", IGNORED[0])
    with new_node(tmp_path_factory.mktemp("moved")) as node, Lenient(log) as old:
        node.said = migrate(node, old, "--verify")
        run(node, "scavenge")
        run(node, "verify")
        yield node


def test_each_stream_is_as_readable_as_it_was(moved):
    assert effects(moved) == CASES


def test_metadata_that_was_not_sent_as_json_has_no_effect(moved):
    assert shown(moved, "bytes") == ALL


def test_ignored_metadata_keeps_its_bytes(moved):
    with Client(f"{moved.host}:{moved.port}") as client:
        assert [events_of(client.read(f"$$odd-{n}", headers=LOGIN))[0]
                for n in range(len(IGNORED))] == IGNORED


def test_the_user_is_told_what_is_ignored_or_rewritten(moved):
    assert 'event 1 of "$$odd-0" has no effect' in moved.said
    assert f'event 1 of "$$odd-{len(IGNORED)}" is rewritten' in moved.said
    assert f'"$$odd-{len(IGNORED) + 1}"' not in moved.said


def test_a_deletion_does_not_bring_ignored_settings_to_life(moved):
    assert moved.request("DELETE", path("deleted")).status == 204
    for _ in range(3):
        moved.append("deleted", {})
    assert shown(moved, "deleted") == [6, 5, 4]


def test_an_export_keeps_the_effects(moved, node):
    file = node.data / "export"
    file.write_text("".join(
        line + "\n" for line in run(moved, "export").splitlines()
        if line.startswith(('{"stream":"odd-', '{"stream":"$$odd-'))))
    run(node, "import", file)
    assert effects(node) == CASES


@pytest.mark.parametrize("address", ["http://{}:{}", "esdb://{}:{}?tls=false"])
def test_a_second_migration_keeps_the_effects(moved, node, address):
    migrate(node, types.SimpleNamespace(url=address.format(moved.host, moved.port)))
    assert effects(node) == CASES


def test_null_in_an_ordinary_export_still_counts_as_not_given(node):
    for _ in ALL:
        node.append("own", {})
    file = node.data / "export"
    file.write_text('{"stream":"$$own","number":0,"type":"$metadata","position":9,'
                    '"id":"895d878e-c324-4221-92a2-090e2735034c",'
                    '"data":{"$maxCount":2,"$acl":null}}\n')
    run(node, "import", file)
    assert shown(node, "own") == LAST_TWO


def test_settings_have_the_effect_that_they_had(node):
    log = Log()
    log.add("order-1", data={})
    with Recorded(log) as old:
        for document, expected in (
                (b"{$userStreamAcl:{$r:'bob'}}", DENIED),
                (b'{"$userStreamAcl":{"$r":"bob"},"$systemStreamAcl":null}', [0]),
                (b"{$userStreamAcl:{$w:'bob'}}", [0]),
                (b'{"$categoryAcl":{"order":{"$r":"bob"}}}', [0]),
                (b"", [0])):
            log.add("$settings", data=document)
            old.grow()
            migrate(node, old)
            assert shown(node, "order-1") == expected, document


def test_the_odd_streams_of_the_sample_are_as_readable_as_they_were(node, sample_server):
    migrate(node, sample_server, status=65)
    run(node, "scavenge")
    assert [shown(node, f"oddmeta-{n}") for n in range(1, 11)] == [
        ALL, ALL, ALL, ALL, [], ALL, ALL, LAST_TWO, ALL, LAST_TWO]
