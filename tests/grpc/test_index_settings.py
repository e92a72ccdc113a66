"""The queries of the built-in projections say how events are indexed."""

import json

import grpc
import pytest

from calls import Client, event, events_of
from events import ADMIN, assert_refused, await_accounts, get, path
from node import START_SECONDS, rillctl, wait_until
from projection_calls import update
from projections import COUNT, await_state, make


@pytest.fixture
def make_node(node_factory):
    def start():
        node = node_factory(password_cost=1)
        await_accounts(node)
        return node
    return start


def connect(node):
    return Client(f"{node.host}:{node.port}")


def put_query(node, name, query, headers=ADMIN):
    return node.request("PUT", f"/projection/%24{name}/query?emit=yes", query,
                        {"Content-Type": "application/json", **headers})


def entries(node, index):
    """The links or names in an index, once it is complete."""
    wait_until(lambda: get(node, path(index)).status != 503, START_SECONDS,
               f"{index} is built")
    with connect(node) as client:
        return [data.decode() for data in events_of(client.read(index))]


def run(node, *words):
    status, said = rillctl(node.data / "run/rill.json", *words)
    assert status == 0, said


def test_categories_end_at_the_last_dash_if_a_client_says_so(make_node):
    node = make_node()
    with connect(node) as client:
        client.append("bank-account-1", event())
        update(client, "$by_category", "last\r\n-", emits=1)
        client.append("bank-account-2", event())
        assert entries(node, "$ce-bank-account") == ["0@bank-account-1", "0@bank-account-2"]
        assert entries(node, "$ce-bank") == []
        assert entries(node, "$category-bank") == ["bank-account-1", "bank-account-2"]
        listed = get(node, "/indexes/categories").json()["indexes"]
        assert [each["name"] for each in listed] == ["bank-account"]
        assert get(node, "/projection/%24by_category/query", headers=ADMIN).body == b"last\r\n-"
        update(client, "$by_category", "first\r\n-")
        assert entries(node, "$ce-bank") == ["0@bank-account-1", "0@bank-account-2"]


@pytest.mark.parametrize("way", ["export", "http", "grpc"])
def test_settings_made_by_http_move_to_another_node(make_node, tmp_path, way):
    old, new = make_node(), make_node()
    with connect(old) as client:
        client.append("a.b.1", event(metadata=b'{"trace": 7}'))
        client.delete("a.b.1")
        client.append("a.b.2", event())
    for name, query in (("by_category", "."), ("stream_by_category", "first\n."),
                        ("by_correlation_id", json.dumps({"correlationIdProperty": "trace"}))):
        assert put_query(old, name, query).status == 200
    if way == "export":
        run(old, "export", tmp_path / "events")
        run(new, "import", tmp_path / "events")
    elif way == "http":
        (tmp_path / "login").write_text("changeit\n")
        run(new, "migrate", old.base, "--user", "admin", "--passfile", tmp_path / "login")
    else:
        run(new, "migrate", f"esdb://admin:changeit@{old.host}:{old.port}?tls=false")
    for node in old, new:
        assert entries(node, "$ce-a.b") == ["0@a.b.1", "0@$$a.b.1", "0@a.b.2"]
        assert entries(node, "$category-a") == ["a.b.1", "a.b.2"]
        assert entries(node, "$bc-7") == ["0@a.b.1"]
        run(node, "verify")


def test_projections_read_the_categories_that_are_set(projecting):
    """Those that have many sources, or hear of deletions, choose from $all by themselves."""
    assert put_query(projecting, "by_category", "last\n_").status == 200
    with connect(projecting) as client:
        for stream in "a_b_1", "a_b_2", "a_b_c_1", "a_b-1":
            client.append(stream, event())
        client.append("a_b_3", event(b"0@a_b_c_1", "$>"))
    many = json.dumps(["a_b", *(f"other{n}" for n in range(20))])
    for name, source in (("one", "fromCategory('a_b')" + COUNT),
                         ("many", f"fromCategories({many})" + COUNT),
                         ("gone", "fromCategory('a_b').foreachStream()" +
                          COUNT.replace("$any:", "$deleted(s) { s.n = -1 }, $any:"))):
        assert make(projecting, name, source).status == 201
    await_state(projecting, "one", {"n": 3})
    await_state(projecting, "many", {"n": 3})
    await_state(projecting, "gone", {"n": 1}, partition="a_b_3")
    with connect(projecting) as client:
        client.delete("a_b_2")
    await_state(projecting, "gone", {"n": -1}, partition="a_b_2")


def test_only_administrators_set_a_query_and_only_a_valid_one(node):
    assert put_query(node, "by_category", "last\n-", headers={}).status == 401
    assert_refused(put_query(node, "by_correlation_id", "{}"), 400, "correlationIdProperty")
    with connect(node) as client, pytest.raises(grpc.RpcError) as caught:
        update(client, "$by_category", "middle\n-")
    assert caught.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert '"first" or "last"' in caught.value.details()
