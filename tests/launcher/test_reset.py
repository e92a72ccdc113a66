"""POST /admin/reset: a temporary store becomes a new one, and no other store does."""

import concurrent.futures
import pathlib
from collections.abc import Iterator

import grpc
import pytest

import calls
import groups
import projections
import tcp
import users
from connectors import Connector, Receiver
from events import ADMIN, JSON, event, get, new_id, path, set_metadata, write
from node import START_SECONDS, Node, rillctl, wait_until
from temporary import QUIET, Temporary
from user_indexes import Index, computed, field

COUNT = "fromAll().when({$init: () => ({n: 0}), tested: (s) => { s.n++; }})"


def ask(node: Node, who: dict | None = None) -> int:
    return node.request("POST", "/admin/reset", b"", who).status


def reset(node: Node) -> None:
    assert ask(node) == 204, node.output


def streams_of(node: Node) -> list[str]:
    with calls.Client(f"127.0.0.1:{node.port}") as client:
        return sorted(each.event.event.stream.name.decode() for each in client.read() if each.HasField("event"))


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Temporary]:
    with Temporary(tmp_path_factory.mktemp("reset") / "tmp", "--insecure", "--workers", "2").ready() as started:
        yield started


@pytest.fixture
def node(shared: Temporary) -> Temporary:
    reset(shared)
    return shared


def test_events_and_all_that_was_said_about_them_are_gone(node: Temporary) -> None:
    at_first, same_id = streams_of(node), new_id()
    write(node, "cached", [event({"is": "old"}, event_id=same_id)])
    for _ in range(8):
        assert b"old" in get(node, path("cached", 0), JSON).body
    write(node, "deleted", [event()])
    assert node.request("DELETE", path("deleted"), headers={"ES-HardDelete": "true"}).status == 204
    set_metadata(node, "closed", {"$acl": {"$w": "$admins"}}, ADMIN)
    groups.make(node, "cached")
    reset(node)
    assert streams_of(node) == at_first
    assert node.request("GET", "/subscriptions", headers={"Accept": JSON, **ADMIN}).json() == []
    assert node.append("cached", {"is": "new"}, event_id=same_id).headers["location"].endswith("/0")
    for _ in range(8):
        assert b"new" in get(node, path("cached", 0), JSON).body
    assert [node.append(stream, {}).status for stream in ("deleted", "closed")] == [201, 201]


def test_no_cache_shows_the_events_of_a_former_store(node: Temporary) -> None:
    former: dict[str, str] = {}
    for _ in range(2):
        write(node, "cached", [event()])
        assert get(node, path("cached", 0), JSON).headers["cache-control"] == "no-store"
        feed = node.request("GET", path("cached"), headers={"Accept": JSON, **former})
        assert (feed.status, feed.headers["cache-control"]) == (200, "no-store")
        former = {"If-None-Match": feed.headers["etag"]}
        assert {node.request("GET", path("cached"), headers={"Accept": JSON, **former}).status for _ in range(8)} == {304}
        reset(node)


def test_accounts_are_the_default_ones_again(node: Temporary) -> None:
    login, _ = users.make_user(node, "$admins")
    assert users.knows(node, login, "pass")
    users.assert_done(users.call(node, "POST", users.command_path("admin", "reset-password"), {"newPassword": "other"}))
    reset(node)
    assert not users.knows(node, login, "pass") and users.knows(node, "admin", "changeit")


def test_a_grpc_client_loses_its_subscription_and_goes_on(node: Temporary) -> None:
    with calls.Client(f"127.0.0.1:{node.port}") as client:
        for _ in range(3):
            client.append("orders", calls.event(), version="no_stream")
            subscription = client.call_read(calls.read_request("orders", start="end"))
            next(subscription)
            reset(node)
            with pytest.raises(grpc.RpcError) as ended:
                assert not any(message.HasField("event") for message in subscription)
            assert ended.value.code() == grpc.StatusCode.UNAVAILABLE


def test_many_resets_in_a_row_count_as_no_crashes_and_leak_no_descriptor(node: Temporary) -> None:
    def descriptors() -> int:
        return len(list(pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir()))

    before = descriptors()
    for _ in range(5):
        reset(node)
    wait_until(lambda: descriptors() <= before, START_SECONDS, "they are closed")
    assert "the previous worker" not in node.output and "unexpectedly" not in node.output


def test_a_tcp_subscription_does_not_go_on_in_the_new_store(node: Temporary) -> None:
    with tcp.Connection(node.tcp_port) as connection:
        connection.subscribe("orders")
        reset(node)
        write(node, "orders", [event()])
        assert connection.receive() is None


def test_a_projection_and_an_index_begin_anew(node: Temporary) -> None:
    for count in 3, 1:
        assert projections.make(node, "count", COUNT).status == 201
        index = Index(node, "numbers").create(computed("rec => rec.schema.name == 'tested'"), field("n", kind="INT_32"))
        write(node, "orders", [event({"n": 1}) for _ in range(count)])
        projections.await_state(node, "count", {"n": count})
        wait_until(lambda: index.filled().numbers(":1") == list(range(count)), START_SECONDS, "the index has them")
        reset(node)


def test_a_projector_without_work_is_not_restarted(node: Temporary) -> None:
    def projector() -> int:
        return (node.data / "run/rill-projector.pid").stat().st_mtime_ns

    wait_until(lambda: get(node, "/info", JSON).json()["projectionsMode"] == "All", START_SECONDS, "it serves")
    before = projector()
    reset(node)
    write(node, "orders", [event()])
    assert projections.make(node, "query", COUNT, kind="transient").status == 201
    projections.await_state(node, "query", {"n": 1})
    assert projector() == before


def test_a_dormant_projector_finds_a_definition_that_was_written_past_it(node: Temporary, tmp_path: pathlib.Path) -> None:
    config = node.data / "run/rill.json"
    assert projections.make(node, "count", COUNT).status == 201
    assert rillctl(config, "export", tmp_path / "export")[0] == 0
    reset(node)
    status, said = rillctl(config, "import", tmp_path / "export")
    assert status == 0, said
    write(node, "orders", [event()])
    projections.await_state(node, "count", {"n": 1})


def test_a_connector_is_gone_and_its_name_is_free(node: Temporary) -> None:
    with Receiver() as receiver:
        for count, data in enumerate(["old", "new"], 1):
            connector = Connector(node, "same").create({"instanceTypeName": "http-sink", "url": receiver.url}).start()
            connector.append({"is": data})
            assert receiver.data(count)[-1] == {"is": data}
            reset(node)


@pytest.mark.parametrize("who", [None, ADMIN])
def test_resets_that_overlap_all_succeed(node: Temporary, who: dict | None) -> None:
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        statuses = list(pool.map(lambda _: ask(node, who), range(24)))
    assert set(statuses) == {204}
    assert node.append("orders", {}).status == 201


def test_rillctl_resets(node: Temporary) -> None:
    write(node, "orders", [event()])
    assert rillctl(node.data / "run/rill.json", "reset") == (0, "The store was reset.\n")
    assert get(node, path("orders")).status == 404


def test_a_page_of_another_site_cannot_reset(node: Temporary) -> None:
    assert ask(node, {"Origin": "https://elsewhere.example"}) == 401


def test_only_administrators_reset_a_node_that_is_not_insecure(tmp_path: pathlib.Path) -> None:
    with Temporary(tmp_path / "tmp", *QUIET).ready() as node:
        _, operator = users.make_user(node, "$ops")
        assert [ask(node, who) for who in (None, operator, ADMIN)] == [401, 401, 204]


def test_an_insecure_node_resets_for_anybody_even_if_sign_in_is_required(tmp_path: pathlib.Path) -> None:
    with Temporary(tmp_path / "tmp", "--insecure", "--set", 'sign_in="required"', *QUIET).ready() as node:
        assert [ask(node, who) for who in ({"Origin": "https://elsewhere.example"}, None)] == [401, 204]


def test_memdb_is_temporary_unless_it_has_a_backup(tmp_path: pathlib.Path) -> None:
    for flags, status in ([], 204), (["--set", f"backup_folder={tmp_path / 'backup'}"], 409):
        with Temporary(tmp_path / "tmp", "--insecure", *QUIET, *flags, store="--mem-db").ready() as node:
            assert ask(node) == status


def test_a_copy_of_a_temporary_folder_refuses(node: Temporary, tmp_path: pathlib.Path) -> None:
    write(node, "orders", [event()])
    assert rillctl(node.data / "run/rill.json", "backup", tmp_path / "backup")[0] == 0
    copy = tmp_path / node.data.name
    assert rillctl(node.data / "run/rill.json", "restore", tmp_path / "backup", "--to", copy)[0] == 0
    (copy / "reset.socket").symlink_to(node.data / "reset.socket")
    with Temporary(tmp_path / "tmp", "--insecure", *QUIET, store=str(copy)).ready() as lasting:
        answer = lasting.request("POST", "/admin/reset", b"", ADMIN)
        assert answer.status == 409 and b"rill --temporary" in answer.body
        assert [get(each, path("orders")).status for each in (lasting, node)] == [200, 200]
