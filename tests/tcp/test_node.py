"""The TCP protocol at a node: its port, workers that die, and messages that are damaged."""

import os
import random
import signal
import socket

import pytest

import tcp
from calls import pb
from events import await_accounts, get
from node import START_SECONDS, Node, wait_until
from tcp import ADMIN, DONE, appending, data_of, event, numbered


@pytest.fixture
def own(node_factory):
    node = node_factory(tcp=True, password_cost=1)
    await_accounts(node)
    return node


def end_worker(node, how):
    os.kill(wait_until(node.worker_pids, START_SECONDS, "there is a worker")[0], how)


def test_the_node_says_its_port_and_gossips_it(node):
    wait_until(lambda: f"tcp://127.0.0.1:{node.tcp_port}," in node.output, START_SECONDS,
               "the greeting")
    member, = get(node, "/gossip").json()["members"]
    assert [member[f"external{key}"] for key in ("TcpIp", "TcpPort", "SecureTcpPort")] == [
        "127.0.0.1", node.tcp_port, 0]


def test_a_port_that_was_asked_for_must_be_free(tmp_path):
    node = Node(tmp_path / "data", tcp=True)
    with socket.create_server(("127.0.0.1", node.tcp_port)):
        node.launch()
        assert node.process.wait(START_SECONDS) == 1
    assert f"port {node.tcp_port} of 127.0.0.1 is in use" in node.output


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
def test_a_client_notices_nothing_of_a_worker_that_ends(own, how):
    """Each append expects the one before, so they stay in order, and none comes twice."""
    with tcp.Connection(own.tcp_port) as connection:
        subscription, _ = connection.subscribe("kept")
        sent = []
        for n in range(2000):
            sent.append(connection.send(
                tcp.APPEND, appending("kept", event(b"%d" % n), version=n - 1)))
            if n == 1000:
                connection.hear(sent[0])
                end_worker(own, how)
        assert [connection.expect(tcp.APPEND + 1, each).last for each in sent[1:]] == list(
            range(1, 2000))
        assert data_of(connection.events(subscription, 2000)) == [b"%d" % n for n in range(2000)]
        connection.append("kept", event(b"2000"))
        assert data_of(connection.events(subscription, 1)) == [b"2000"]


def test_a_transaction_and_a_consumer_outlive_their_worker(own):
    with tcp.Connection(own.tcp_port) as connection:
        connection.group(tcp.CREATE_GROUP, "work")
        consumer = connection.consume("work")
        connection.expect(tcp.CONSUMING, consumer)
        started = connection.call(tcp.START, pb.TcpStreamChange(stream=b"work", expected=-1))
        commit = pb.TcpCommit(transaction=started.transaction)
        connection.call(tcp.WRITE, commit.SerializeToString() + pb.TcpTransactionWrite(
            events=[event(b"7")]).SerializeToString())
        end_worker(own, signal.SIGKILL)
        assert connection.call(tcp.COMMIT, commit).result == DONE
        assert connection.expect(tcp.MESSAGE, consumer).event.event.data == b"7"


def test_a_node_that_stops_unsubscribes_its_clients(own):
    with tcp.Connection(own.tcp_port) as connection:
        subscription, _ = connection.subscribe("followed")
        own.process.terminate()
        assert connection.expect(tcp.DROPPED, subscription).reason == pb.TcpDropped.UNSUBSCRIBED
        assert connection.receive() is None


def damaged(chance, message):
    data = bytearray(message.SerializeToString())
    for _ in range(chance.randint(1, 3)):
        at = chance.randrange(len(data))
        data[at:at + chance.randint(0, 2)] = chance.choice([
            chance.randbytes(chance.randint(1, 2)), b"\xff" * 9 + b"\x01", b"\xff" * 8 + b"\x7f"])
    return bytes(data)


def test_each_damaged_message_has_an_answer_and_the_worker_lives(own):
    chance = random.Random(os.environ.get("RILL_SEED", "1"))
    chosen = tcp.prefixes("s")
    page = pb.TcpReadStream(stream=b"s", count=5, resolve_links=True, **{"from": 1})
    whole = {
        tcp.APPEND: appending("s", *numbered(2)),
        tcp.DELETE: pb.TcpStreamChange(stream=b"gone", expected=1),
        tcp.START: pb.TcpStreamChange(stream=b"s", expected=1),
        tcp.WRITE: pb.TcpCommit(transaction=5), tcp.COMMIT: pb.TcpCommit(transaction=5),
        tcp.READ_EVENT: pb.TcpReadEvent(stream=b"s", number=1), tcp.READ: page,
        tcp.READ_BACK: page, tcp.READ_ALL: pb.TcpReadAll(commit=2, prepare=2, count=5),
        tcp.READ_ALL_BACK: pb.TcpReadAll(commit=2, prepare=2, count=5),
        tcp.READ_FILTERED: pb.TcpReadFiltered(commit=2, prepare=2, count=5, filter=chosen),
        tcp.SUBSCRIBE_FILTERED: pb.TcpSubscribe(filter=chosen, checkpoint_interval=9999),
        tcp.CONSUME: pb.TcpConsume(group=b"g", stream=b"s", buffer=1),
        tcp.CREATE_GROUP: pb.TcpGroup(group=b"g", stream=b"s", live_buffer=9, batch=1, buffer=9)}
    workers = own.worker_pids()
    for command, message in whole.items():
        with tcp.Connection(own.tcp_port, ADMIN) as connection:
            for each in [connection.send(command, damaged(chance, message)) for _ in range(60)]:
                assert connection.hear(each).command != tcp.NOT_HANDLED
    assert own.worker_pids() == workers
