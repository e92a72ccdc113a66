"""A move names what will not work in Rill, and opens nothing that a policy closed."""

import pathlib
from collections.abc import Callable, Iterator

import pytest

from chunks import Event, Folder
from events import ADMIN, get, path, started
from migration import migrate
from node import Node, rillctl
from recorded import Log, Recorded
from stream_policies import OFF, ON, PAYROLL
from users import make_user

PAID = "payroll-1", "paid", {}


@pytest.fixture
def node(tmp_path: pathlib.Path) -> Iterator[Node]:
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0)) as new:
        yield new


def from_folder(node: Node, events: list, *options: str) -> str:
    with Folder(node.data.parent / "db") as folder:
        for stream, kind, data in events:
            folder.append(stream, Event(kind, data))
    status, said = rillctl(node.data / "run/rill.json", "migrate", folder.path, *options)
    assert status == 0, said
    return said


def from_server(node: Node, events: list, *options: str) -> str:
    log = Log()
    for each in events:
        log.add(*each)
    with Recorded(log) as old:
        return migrate(node, old, *options)


@pytest.mark.parametrize("move, events, options", [
    (from_folder, [ON, PAYROLL, PAID], []),
    (from_server, [PAYROLL, PAID], []),
    (from_folder, [ON, PAYROLL, PAID], ["--since", "2099-01-01"])])
def test_policies_are_kept_and_protect_their_streams(node: Node, move: Callable, events: list, options: list) -> None:
    said = move(node, events, *options)
    assert "will not work" not in said and ("turned neither on nor off" in said) == (ON not in events)
    assert get(node, path("payroll-1"), headers=make_user(node)[1]).status == 401
    assert get(node, path("payroll-1"), headers=make_user(node, "hr")[1]).status != 401
    assert get(node, path("$policies", 0), "application/json", ADMIN).json() == PAYROLL[2]


def test_policies_that_were_turned_off_close_nothing(node: Node) -> None:
    assert "stream policies" not in from_folder(node, [ON, PAYROLL, PAID, OFF])
    assert get(node, path("payroll-1")).status == 200


def test_a_selection_without_the_policies_gets_a_warning(node: Node) -> None:
    assert "WILL BE OPEN" in from_folder(node, [ON, PAYROLL, PAID], "--stream", "payroll-*")


@pytest.mark.parametrize("move, options", [(from_folder, ["--dry-run"]), (from_server, [])])
def test_what_is_left_behind_is_named_unless_deleted(node: Node, move: Callable, options: list) -> None:
    events = [("$connectors/gone/checkpoints", "$conn-ctrl-checkpoint", {}),
              ("$projections-native", "$ProjectionUpdated", {"handlerType": "native:Other"}),
              ("$$wide", "$metadata", {"$acl": {"$r": "x" * 4000}})]
    for prefix, created, deleted in [
            ("$connectors/", "$conn-mngt-connector-created", "$conn-mngt-connector-deleted"),
            ("$UserIndex-", "$IndexCreated", "$IndexDeleted"),
            ("$registry/schemas/", "$registry-schema-created", "$registry-schema-deleted")]:
        data = {"settings": {"instanceTypeName": "pulsar-sink"}}
        events += [(prefix + "used", created, data), (prefix + "gone", created, data), (prefix + "gone", deleted, {})]
    report = move(node, events, *options).partition("will not work here:\n")[2]
    assert [line.partition(":")[0].strip() for line in report.splitlines() if line.startswith("  ")] == [
        'projection "native"', 'the document in "$$wide"', 'connector "used"',
        'schema "used"']
