"""What waits ends when its token expires, and Rill's own clients then fetch a new one."""

import importlib.util
import pathlib
import shutil
import subprocess
import sys

import grpc
import pytest

import calls
import groups
import tcp
from batches import Batch, part
from events import event, get, path, set_metadata, write
from group_calls import GroupClient
from node import SOURCE, Node
from rillctl_client import RILLCTL, assert_refused, environment, rillctl, said
from sse import Feed, live_path
from tokens import Key, bearer, metadata

SECONDS = 8  # for a test to open its calls


def test_every_long_call_ends_as_unauthenticated(node: Node, client: GroupClient, key: Key, name: str) -> None:
    write(node, name, [event()])
    groups.make(node, name, maxRetryCount=0, messageTimeoutMilliseconds=600_000)
    token = key.sign(seconds=SECONDS)
    with (client.consume(name, headers=metadata(token)) as consumer, Batch(client, metadata(token)) as batch,
          tcp.Connection(node.tcp_port, who=token) as connection, Feed(node, live_path(name), bearer(token)) as feed):
        consumer.take()
        batch.append(name + "-other", calls.event())
        subscription = client.call_read(calls.read_request(name), metadata(token))
        next(subscription)
        subscribed, consuming = connection.subscribe(name)[0], connection.consume(name)
        connection.expect(tcp.CONSUMING, consuming)
        feed.caught_up()

        poll = get(node, path(name, 1, "forward", 1), headers={**bearer(token), "ES-LongPoll": "100"})
        assert poll.status == 401 and b"it has expired" in poll.body
        assert list(feed) == []
        for call in subscription, consumer.call, batch.call:
            with pytest.raises(grpc.RpcError, match="it has expired") as ended:
                list(call)
            assert ended.value.code() == grpc.StatusCode.UNAUTHENTICATED
        for correlation in subscribed, consuming:
            assert "it has expired" in connection.expect(tcp.NOT_AUTHENTICATED, correlation)
    assert get(node, path(name), headers=bearer(token)).status == 401  # although it was cached
    with client.consume(name) as consumer:  # and its message was not parked
        assert len(consumer.take()) == 1


def test_a_busy_batch_confirms_what_it_wrote_and_denies_nothing(client: GroupClient, key: Key, name: str) -> None:
    """Each token expires at another point of the call's work."""
    confirmed = 0
    for _ in range(4):
        with Batch(client, metadata(key.sign(seconds=2))) as batch, pytest.raises(grpc.RpcError) as ended:
            for _ in range(32):
                batch.send(part(name, calls.event()))
            for answer in batch.call:
                assert answer.HasField("appended"), answer
                confirmed += 1
                batch.send(part(name, calls.event()))
        assert ended.value.code() == grpc.StatusCode.UNAUTHENTICATED
    with Batch(client) as batch:
        assert batch.append(name, calls.event()).appended.number == confirmed > 0


def test_pipelined_tcp_writes_end_as_not_authenticated(node: Node, key: Key, name: str) -> None:
    for _ in range(3):
        with tcp.Connection(node.tcp_port, who=key.sign(seconds=3)) as connection:
            sent = [connection.send(tcp.APPEND, tcp.appending(name, tcp.event())) for _ in range(32)]
            while (answer := connection.hear(sent.pop(0))).command != tcp.NOT_AUTHENTICATED:
                assert answer.message.result == tcp.DONE
                sent.append(connection.send(tcp.APPEND, tcp.appending(name, tcp.event())))


@pytest.fixture
def closed(node: Node, name: str) -> str:
    set_metadata(node, name, {"$acl": {"$r": "$accounts"}})
    write(node, name, [event()])
    return name


def test_rillctl_follows_a_stream_beyond_its_token(node: Node, key: Key, closed: str, tmp_path: pathlib.Path) -> None:
    file, token = tmp_path / "token", key.sign(seconds=SECONDS)
    file.write_text(token)
    with subprocess.Popen(["timeout", "60", RILLCTL, "tail", "-f", closed, "--token-command", f"cat {file}"],
                          env=environment(node), stdout=subprocess.PIPE, text=True) as tail:
        assert "tested" in tail.stdout.readline()
        file.write_text(key.sign())
        assert get(node, path(closed, 1, "forward", 1), headers={**bearer(token), "ES-LongPoll": "100"}).status == 401
        write(node, closed, [event({}, "later")])
        assert "later" in tail.stdout.readline()
        tail.terminate()


def test_rillctl_takes_a_token_from_a_file_or_a_variable(node: Node, key: Key, closed: str, tmp_path: pathlib.Path) -> None:
    (tmp_path / "token").write_text(f"\ufeff{key.sign()}\r\n")
    assert said(rillctl(node, "read", closed, "--token-file", tmp_path / "token", RILL_USER="nobody"))
    assert said(rillctl(node, "read", closed, RILL_TOKEN=key.sign()))
    assert_refused(rillctl(node, "read", closed, RILL_TOKEN=key.sign(aud="x")), 77, "another audience")
    assert_refused(rillctl(node, "read", closed, RILL_TOKEN="a\r\nHost: b"), 65, "expected only a token")
    assert_refused(rillctl(node, "read", closed, RILL_TOKEN_COMMAND="false"), 65, "the token command failed")


def test_pythons_client_replaces_a_refused_token_once(node: Node, key: Key, closed: str) -> None:
    spec = importlib.util.spec_from_file_location("rill", SOURCE / "clients/python/rill.py")
    rill = sys.modules["rill"] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(rill)
    with rill.Client(node.base, token=[key.sign(), key.sign(aud="x")].pop) as client:
        assert [len(list(client.read(closed))) for _ in range(3)] == [1, 1, 1]
    with rill.Client(node.base, token=key.sign(aud="x")) as client, pytest.raises(rill.AccessDeniedError):
        list(client.read(closed))


def test_javascripts_client_replaces_a_refused_token_once(node: Node, key: Key, closed: str) -> None:
    script = f"""
        import {{ Client }} from "{SOURCE}/clients/javascript/rill.mjs";
        const [url, stream, bad, good] = process.argv.slice(1), tokens = [good, bad];
        const first = (client) => client.read(stream).next().then(({{ value }}) => value.type, (error) => error.status);
        const client = new Client(url, {{ token: async () => tokens.pop() }});
        console.log(...await Promise.all([client, client, new Client(url, {{ token: bad }})].map(first)));"""
    run = subprocess.run([shutil.which("node") or "nodejs", "--input-type=module", "-e", script, node.base, closed,
                          key.sign(aud="x"), key.sign()], capture_output=True, text=True, timeout=60, check=False)
    assert run.stdout == "tested tested 401\n", run.stderr
