"""An erased event stays erased through exports, imports and moves from Rill to Rill."""

import json
import types

import pytest

from erasing import ERASED, erase, lines, redacted
from events import event, fill, new_id, started, write
from migration import migrate
from node import Node, rillctl


def run(node, *arguments, status=0):
    found, output = rillctl(node.data / "run/rill.json", *arguments)
    assert found == status, output
    return output


@pytest.fixture(scope="module", name="source")
def a_node_with_an_erased_event(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("source"), password_cost=1)) as node:
        fill(node, "order-1", 3)
        erase(node, stream="order-1", number=1)
        yield node


@pytest.fixture(name="target")
def an_empty_node(tmp_path):
    with started(Node(tmp_path / "target", password_cost=1)) as node:
        yield node


def test_an_import_keeps_it_and_brings_back_nothing_that_was_erased_since(source, target, tmp_path):
    (tmp_path / "all").write_text(run(source, "export"))
    run(target, "import", tmp_path / "all")
    assert lines(target, "order-1") == lines(source, "order-1")
    erase(target, stream="order-1", number=2)
    run(target, "import", tmp_path / "all")
    assert redacted(target, "order-1") == [1, 2]
    run(target, "verify")


@pytest.mark.parametrize("more", [{"data": {"name": "Ann"}}, {"metadata": {"by": "Ann"}},
                                  {"stream": "$settings"}])
def test_a_line_that_only_claims_to_be_erased_is_refused(source, tmp_path, more):
    line = {"stream": "claims", "number": 0, "id": new_id(), "type": "t", "erased": True,
            "metadata": ERASED, **more}
    (tmp_path / "one").write_text(json.dumps(line, separators=(",", ":")))
    assert "an erased event must be" in run(source, "import", tmp_path / "one", status=65)


@pytest.mark.parametrize("scheme", ["http://{}:{}", "esdb://{}:{}?tls=false"])
def test_a_move_keeps_it(source, target, scheme):
    old = types.SimpleNamespace(url=scheme.format(source.host, source.port))
    migrate(target, old)
    assert lines(target, "order-1") == lines(source, "order-1")
    assert ", 0 differ" in migrate(target, old, "--verify")
    erase(target, stream="order-1", number=2)
    assert "event 2 is erased only here" in migrate(target, old, "--verify", status=65)


def test_a_move_goes_on_after_erasures_on_both_sides(target, tmp_path):
    with started(Node(tmp_path / "source", password_cost=1)) as source:
        old = types.SimpleNamespace(url=source.base)
        fill(source, "order-1", 1)
        migrate(target, old)
        for node in source, target:
            erase(node, stream="order-1")
        fill(source, "order-1", 1)
        migrate(target, old)
    assert [line["data"] for line in lines(target, "order-1")] == ["", {"n": 0}]
    assert len(lines(target, "$erasures")) == 2


def test_an_import_brings_along_the_fields_that_were_erased_and_brings_none_back(target, tmp_path):
    with started(Node(tmp_path / "source", password_cost=1)) as source:
        write(source, "order-1", [event({"a": "Ann", "b": ["Bob", 1], "c": "Cy", "n": 2})])
        for fields in [], [{"field": "/a", "value": "-"}, "/b/0"]:
            if fields:
                erase(source, stream="order-1", fields=fields)
            (tmp_path / "all").write_text(run(source, "export"))
            run(target, "import", tmp_path / "all")
            assert lines(target, "order-1") == lines(source, "order-1")
    erase(target, stream="order-1", fields=[{"field": "/c", "value": "-"}])
    run(target, "import", tmp_path / "all")
    assert lines(target, "order-1")[0]["data"] == {"a": "-", "b": [None, 1], "c": "-", "n": 2}
    run(target, "verify")


@pytest.mark.parametrize("scheme", ["http://{}:{}", "esdb://{}:{}?tls=false"])
def test_a_move_follows_an_erasure_of_fields(target, tmp_path, scheme):
    with started(Node(tmp_path / "source", password_cost=1)) as source:
        old = types.SimpleNamespace(url=scheme.format(source.host, source.port))
        write(source, "order-1", [event({"a": "Ann", "n": n, "to": {"city": None}, "items": [{"note": "x"}] * 20_000}) for n in range(2)])
        for number, field in (0, "/a"), (1, "/a"), (0, "/n"), (1, "/items/*/note"), (1, "/to"):
            erase(source, stream="order-1", number=number, fields=[{"field": field, "value": {"city": "-"}}])
            migrate(target, old)
            assert lines(target, "order-1") == lines(source, "order-1")
        erase(source, stream="order-1", fields=[{"field": "/a", "value": "another"}])
        assert ", 0 differ" in migrate(target, old, "--verify")


@pytest.mark.parametrize("way", ["import", "migrate"])
def test_an_event_that_only_shares_its_id_keeps_its_other_fields(target, tmp_path, way):
    with started(Node(tmp_path / "source", password_cost=1)) as source:
        old, same = types.SimpleNamespace(url=source.base), new_id()
        for node, total in (source, 1), (target, 500):
            write(node, "order-1", [event({"to": "Lund", "total": total}, event_id=same)])
        migrate(target, old)
        erase(source, stream="order-1", fields=["/to"])
        if way == "migrate":
            migrate(target, old)
        else:
            (tmp_path / "all").write_text(run(source, "export", "--stream", "order-1"))
            run(target, "import", tmp_path / "all")
    assert lines(target, "order-1")[0]["data"] == {"to": None, "total": 500}
