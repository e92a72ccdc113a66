"""A connector reads with roles of its own.  tests/sinks/test_feed.py has the same for sinks."""

import pathlib
from collections.abc import Callable

import pytest

from connectors import FILTER, Connector, Receiver, Request, ask
from erasing import lines
from events import ADMIN, event, set_metadata, started, write
from node import Node, rillctl
from stream_policies import OFF, ON, policy
from users import make_user

LOST = "lost the right to read the stream"


def open_to(connector: Connector, stream: str, role: str) -> None:
    set_metadata(connector.node, f"{connector.id}-{stream}", {"$acl": {"$r": role}}, ADMIN)


def limited(connector: Connector, receiver: Receiver, rights: str = "sales") -> Connector:
    return connector.create({**receiver.settings, "concurrency": 1, "rights": rights})


def demote(node: Node, login: str) -> None:
    assert ask(node, "PUT", f"/users/{login}", {"fullName": "x", "groups": ["sales"]}).status == 200


def disable(node: Node, login: str) -> None:
    assert ask(node, "POST", f"/users/{login}/command/disable").status == 200


def delete(node: Node, login: str) -> None:
    assert ask(node, "DELETE", f"/users/{login}").status == 200


def store_as_0_5(connector: Connector) -> None:
    stream = f"$connectors-definition/{connector.id}"
    definition = lines(connector.node, stream)[-1]["data"]
    del definition["rights"]
    write(connector.node, stream, [event(definition, "$ConnectorDefined")], ADMIN)


@pytest.mark.parametrize("change", [demote, disable, delete])
@pytest.mark.parametrize("is_old", [False, True])
def test_no_change_of_its_owner_costs_an_event(connector: Connector, receiver: Receiver, change: Callable, is_old: bool) -> None:
    login, owner = make_user(connector.node, "$admins")
    open_to(connector, "a", "$admins")
    connector.create(receiver.settings, owner).start().await_status(state="CONNECTOR_STATE_RUNNING")
    if is_old:
        store_as_0_5(connector)
    change(connector.node, login)
    connector.append([0])
    assert receiver.data(1) == [[0]]
    assert connector.status["rights"] == ["$admins"]


def test_one_of_0_5_begins_with_what_its_owner_has_left(connector: Connector, receiver: Receiver) -> None:
    login, owner = make_user(connector.node, "$admins")
    open_to(connector, "closed", "$admins")
    open_to(connector, "a", "sales")
    connector.create(receiver.settings, owner)
    demote(connector.node, login)
    store_as_0_5(connector)
    connector.start()
    delete(connector.node, login)
    connector.append([0], "closed")
    connector.append([1])
    assert receiver.data(1) == [[1]]
    connector.await_status(rights=[login, "sales"], unreadable=1)


def test_one_of_0_5_without_an_owner_waits_for_a_restart(connector: Connector, receiver: Receiver) -> None:
    login, owner = make_user(connector.node, "$admins")
    connector.create(receiver.settings, owner).start()
    delete(connector.node, login)
    store_as_0_5(connector)
    connector.append([0])
    connector.await_error("owner may not read")
    assert receiver.requests == []
    connector.restart({})
    connector.await_status(owner="admin", rights=["$admins"], delivered=1)


def test_what_it_never_could_read_is_skipped_and_counted(connector: Connector, receiver: Receiver) -> None:
    connector.append([0], "earlier")
    open_to(connector, "earlier", "hr")
    open_to(connector, "a", "billing")
    limited(connector, receiver, "sales, billing").start("/start/0")
    for _ in range(2):
        open_to(connector, "later", "hr")
        connector.append([1], "later")
    connector.append([2])
    status = connector.await_status(delivered=1, unreadable=3, lag=0)
    assert receiver.data(1) == [[2]] and "lastError" not in status
    shown = rillctl(connector.node.data / "run/rill.json", "--user", "admin", "--passfile", password_file(connector.node),
                    "connectors", "show", connector.id)[1]
    assert "rights: sales, billing\nevents skipped for lack of a right: 3\n" in shown


def password_file(node: Node) -> pathlib.Path:
    (file := node.data.parent / "password").write_text("changeit\n")
    return file


def define(node: Node, stream: str, kind: str, data: dict) -> None:
    assert node.append(stream, data, kind, headers=ADMIN).status == 201


def by_acl(connector: Connector, role: str) -> None:
    open_to(connector, "a", role)


def by_default(connector: Connector, role: str) -> None:
    define(connector.node, "$settings", "set", {"$userStreamAcl": {"$r": role}})


def by_category(connector: Connector, role: str) -> None:
    define(connector.node, "$settings", "set", {"$categoryAcl": {connector.id: {"$r": role}}})


def by_policy(connector: Connector, role: str) -> None:
    define(connector.node, *OFF)
    define(connector.node, *policy({connector.id: "hr" if role == "hr" else "open"}))
    define(connector.node, *ON)


@pytest.mark.parametrize("give, closed", [(by_acl, "a"), (by_default, "new"), (by_category, "new"), (by_policy, "new")])
def test_it_waits_for_a_right_that_it_has_lost(tmp_path: pathlib.Path, receiver: Receiver, give: Callable, closed: str) -> None:
    with started(Node(tmp_path / "node", connector=True)) as node:
        connector = limited(Connector(node), receiver).start()
        connector.append([0])
        receiver.accepted(1)
        for _ in range(2):
            give(connector, "hr")
        connector.append([1], closed)
        connector.await_error(f'{LOST} "{connector.id}-{closed}"')
        connector.restart({})
        connector.await_error(LOST)
        assert len(receiver.requests) == 1
        give(connector, "sales")
        assert receiver.data(2) == [[0], [1]]
        connector.await_status(errorDetails=None, unreadable=0)
        assert f"{connector.id}-{closed}" not in node.output


def by_the_one_policy(connector: Connector, role: str) -> None:
    define(connector.node, *policy({connector.id: "hr" if role == "hr" else "open"}))


def test_a_max_count_on_the_policies_hides_no_loss(tmp_path: pathlib.Path, receiver: Receiver) -> None:
    with started(Node(tmp_path / "node", connector=True)) as node:
        connector = Connector(node)
        set_metadata(node, "$policies", {"$maxCount": 1}, ADMIN)
        by_policy(connector, "sales")
        limited(connector, receiver).start().stop()
        connector.append([0])
        by_the_one_policy(connector, "hr")
        connector.start().await_error(LOST)
        by_the_one_policy(connector, "sales")
        assert receiver.data(1) == [[0]]


def stopped_at_a_closed_stream(connector: Connector, receiver: Receiver) -> None:
    limited(connector, receiver).start().append([0])
    connector.await_status(delivered=1, lag=0)
    open_to(connector, "a", "hr")
    connector.append([1])
    connector.append([2], "open")
    connector.await_error(LOST)


def test_another_role_ends_the_wait(connector: Connector, receiver: Receiver) -> None:
    stopped_at_a_closed_stream(connector, receiver)
    connector.restart({"rights": "sales,hr"})
    assert receiver.data(3) == [[0], [1], [2]]


def test_a_start_from_its_position_accepts_the_loss(connector: Connector, receiver: Receiver) -> None:
    stopped_at_a_closed_stream(connector, receiver)
    connector.restart({}, f"/start/{connector.status['position']}")
    connector.await_status(unreadable=1, lag=0)
    assert receiver.data(2) == [[0], [2]]


def test_neither_a_scavenge_nor_a_reset_forgets_the_loss(connector: Connector, receiver: Receiver) -> None:
    open_to(connector, "a", "sales")
    stopped_at_a_closed_stream(connector, receiver)
    assert rillctl(connector.node.data / "run/rill.json", "purge")[0] == 0
    connector.restart({}, "/reset")
    assert connector.await_error(LOST)["unreadable"] == 0


def test_a_scavenge_leaves_no_right_unclear(connector: Connector, receiver: Receiver) -> None:
    open_to(connector, "closed", "hr")
    connector.append([0], "closed")
    limited(connector, receiver).start()
    open_to(connector, "closed", "hr")
    connector.append([1])
    connector.await_status(delivered=1, lag=0)
    assert rillctl(connector.node.data / "run/rill.json", "purge")[0] == 0
    connector.append([2], "closed")
    connector.append([3])
    assert receiver.data(2) == [[1], [3]]


def test_the_right_to_all_covers_closed_streams_until_it_is_lost(tmp_path: pathlib.Path, receiver: Receiver) -> None:
    with started(Node(tmp_path / "node", connector=True)) as node:
        connector = Connector(node)
        open_to(connector, "a", "hr")
        set_metadata(node, "$all", {"$acl": {"$r": "sales"}}, ADMIN)
        limited(connector, receiver).start().append([0])
        receiver.accepted(1)
        set_metadata(node, "$all", {}, ADMIN)
        connector.append([1])
        connector.await_error(LOST)


@pytest.mark.parametrize("rights", ["$admin", "sales,,billing", "a," * 300 + "a"])
def test_roles_that_nobody_can_have_are_refused(connector: Connector, receiver: Receiver, rights: str) -> None:
    answer = connector.ask("POST", "", {"settings": {**receiver.settings, "rights": rights}})
    assert answer.status == 400 and b'"rights" is not valid' in answer.body


def test_a_filter_on_one_stream_sends_what_its_reader_gets(connector: Connector, receiver: Receiver) -> None:
    stream = f"{connector.id}-a"
    connector.create({**receiver.settings, FILTER + "filterType": "streamId", FILTER + "expression": stream}).start().stop()
    connector.append(["deleted"])
    assert ask(connector.node, "DELETE", f"/streams/{stream}").status == 204
    for data in ("truncated", "shown", "shown too"):
        connector.append([data])
    set_metadata(connector.node, stream, {"$maxCount": 2})
    assert connector.status["lag"] == 2
    connector.start().await_status(delivered=2, lag=0)
    assert receiver.data(2) == [line["data"] for line in lines(connector.node, stream)] == [["shown"], ["shown too"]]


def fail_once_after(receiver: Receiver, change: Callable[[], object]) -> None:
    def decide(_: Request) -> int:
        if len(receiver.requests) > 1:
            return 200
        change()
        return 503
    receiver.decide = decide


def test_an_event_that_waits_for_a_retry_is_not_sent_from_a_closed_stream(connector: Connector, receiver: Receiver) -> None:
    fail_once_after(receiver, lambda: open_to(connector, "a", "hr"))
    limited(connector, receiver).start().append([0])
    connector.await_error(LOST)
    assert len(receiver.requests) == 1


def test_an_event_that_waits_for_a_retry_is_not_sent_from_its_one_deleted_stream(connector: Connector, receiver: Receiver) -> None:
    stream = f"{connector.id}-a"
    fail_once_after(receiver, lambda: (ask(connector.node, "DELETE", f"/streams/{stream}"), connector.append(["new"])))
    connector.create({**receiver.settings, FILTER + "filterType": "streamId", FILTER + "expression": stream}).start().append(["deleted"])
    assert receiver.data(1) == [["new"]]


def test_without_the_right_to_all_it_gets_no_hidden_events(connector: Connector, receiver: Receiver) -> None:
    limited(connector, receiver).start().stop()
    connector.append(["deleted"])
    assert ask(connector.node, "DELETE", f"/streams/{connector.id}-a").status == 204
    connector.append(["shown"], "b")
    connector.start()
    assert receiver.data(1) == [["shown"]]
