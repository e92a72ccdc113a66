"""The TCP protocol: appends, deletions and transactions, and who may make them."""

import json
import re
import struct
import uuid

import pytest

import fastcgi
import tcp
from calls import pb
from events import get, new_name, path
from tcp import ADMIN, DONE, appending, data_of, event, numbered
from users import create

REPEATED = 8  # a flag of protocol/relay.h
ONLY_ADMINS = b'{"$acl": {"$w": "$admins", "$r": "$admins", "$d": "$admins"}}'


def test_an_append_tells_numbers_and_the_position_of_its_last_event(connection, name):
    connection.append(name, event())
    done = connection.append(name, *numbered(3), version=0)
    assert (done.result, done.first, done.last) == (DONE, 1, 3)
    last, = connection.read_all((done.commit, done.prepare), 1).events
    assert (last.event.stream, last.event.number) == (name.encode(), 3)


def test_http_shows_the_same_id_and_bytes(node, connection, name):
    event_id = uuid.UUID("00112233-4455-6677-8899-aabbccddeeff")
    connection.append(name, event(b'{"total": 19.90}', "placed", b'{"by": 1}', event_id=event_id))
    line = get(node, path(name, 0, "forward", 1), "application/x-ndjson").body
    assert b'{"total": 19.90}' in line
    assert [json.loads(line)[key] for key in ("eventId", "eventType", "metadata")] == [
        str(event_id), "placed", {"by": 1}]


@pytest.mark.parametrize("version, result", [
    (tcp.ANY, DONE), (tcp.EXISTS, DONE), (1, DONE),
    (tcp.NO_STREAM, tcp.WRONG_VERSION), (0, tcp.WRONG_VERSION), (2, tcp.WRONG_VERSION)])
def test_the_expected_version_is_judged(connection, name, version, result):
    connection.append(name, *numbered(2))
    done = connection.append(name, event(), version=version)
    assert done.result == result
    if result != DONE:
        assert (done.first, done.last, done.current) == (-1, -1, 1)


def test_a_repeat_is_answered_as_the_first_time(connection, name):
    events = numbered(2)
    first = connection.append(name, *events, version=tcp.NO_STREAM)
    connection.append(name, event())
    assert connection.append(name, *events, version=tcp.NO_STREAM) == first


def test_an_append_without_events_tells_the_version(connection, name):
    assert connection.append(name, version=tcp.NO_STREAM).last == -1
    connection.append(name, *numbered(2))
    assert connection.append(name).last == 1


def test_appends_under_way_are_written_in_their_order_whoever_signs_them(connection, name):
    sent = [connection.send(tcp.APPEND, appending(name, event(b"%d" % n), version=n - 1),
                            who=ADMIN if n // 7 % 2 else None) for n in range(300)]
    assert [connection.expect(tcp.APPEND + 1, each).last for each in sent] == list(range(300))


@pytest.mark.parametrize("message, sentence", [
    (appending("", event()), "name is empty"),
    (appending("a\nb", event()), "control characters"),
    (appending("s", event(), version=-3), "expected version"),
    (appending("s", event(kind="")), "eventType"),
    (appending("s", pb.TcpNewEvent(id=b"short", type=b"t").SerializeToString()), "16 bytes"),
    (appending("s", event(bytes(4 * 2**20 + 1))), "4194304 bytes"),
    (appending("$$s", event(b'{"$acl": "x"}')), "access list"),
    (b"\xff\xff", "malformed")], ids=range(8))
def test_a_bad_append_is_refused_alone(connection, name, message, sentence):
    before, bad, after = (connection.send(tcp.APPEND, each) for each in (
        appending(name, event()), message, appending(name, event())))
    assert sentence in connection.expect(tcp.BAD_REQUEST, bad)
    assert [connection.expect(tcp.APPEND + 1, each).last for each in (before, after)] == [0, 1]


def test_one_too_long_for_a_worker_to_read_is_refused_alone(connection, name):
    before, bad, after = (connection.send(tcp.APPEND, appending(name, *events)) for events in (
        numbered(1), [event(bytes(2**20)) for _ in range(25)], numbered(1, 1)))
    assert "max_append_bytes" in connection.expect(tcp.BAD_REQUEST, bad)
    assert [connection.expect(tcp.APPEND + 1, each).last for each in (before, after)] == [0, 1]


def test_an_append_may_have_very_many_small_events(connection, name):
    assert connection.append(name, *[event(b"", "t") for _ in range(20_000)]).last == 19_999


def test_a_deleted_stream_is_gone_and_can_be_written_again(connection, name):
    connection.append(name, *numbered(2))
    assert connection.delete(name, 0).result == tcp.WRONG_VERSION
    assert connection.delete(name, 1).result == DONE
    assert connection.read(name).result == pb.TcpStreamRead.NO_STREAM
    assert connection.append(name, event(b"2"), version=tcp.NO_STREAM).first == 2
    assert data_of(connection.read(name).events) == [b"2"]


def relay_writes(node, ticket, *writes, flags=0):
    """Play the gateway: hand a worker these commands with their messages."""
    relayed = [struct.pack(">BBQ", command, flags, ticket + n) + message.SerializeToString()
               for n, (command, message) in enumerate(writes)]
    address, = re.findall(r'"socket" => "(.*)"', (node.data / "run/lighttpd.conf").read_text())
    with fastcgi.Connection(address + "-0") as worker:
        worker.socket.sendall(fastcgi.begin() + fastcgi.stream(
            fastcgi.PARAMS, fastcgi.parameters(
                "POST", "/rill.Tcp/Write", CONTENT_TYPE="application/grpc", RILL_TWO_WAY=1))
            + fastcgi.record(fastcgi.PARAMS))
        worker.socket.recv(1)  # it listens
        worker.socket.sendall(fastcgi.stream(fastcgi.STDIN, b"".join(
            struct.pack(">BI", 0, len(each)) + each for each in relayed))
            + fastcgi.record(fastcgi.STDIN))
        output = worker.socket.makefile("rb").read()
    assert b"grpc-status: 0" in output
    return output


def test_a_stream_that_never_existed_can_be_deleted(connection, name):
    assert connection.delete(name, tcp.NO_STREAM).result == DONE


def test_a_retry_after_a_deletion_writes_nothing(connection, name):
    events = numbered(3)
    connection.append(name, *events)
    connection.delete(name, tcp.ANY)
    done = connection.append(name, events[2], events[0])
    assert (done.result, done.first, done.last) == (DONE, 2, 0)
    assert connection.read(name).result == pb.TcpStreamRead.NO_STREAM


def test_only_the_gateway_can_repeat_the_append_that_made_a_stream_anew(node, connection, name):
    """Its client has sent it once, and would take a refusal for the truth."""
    connection.append(name, event())
    connection.delete(name, tcp.ANY)
    anew = event()
    done = connection.append(name, anew, version=tcp.NO_STREAM)
    assert connection.append(name, anew, version=tcp.NO_STREAM).result == tcp.WRONG_VERSION
    assert done.SerializeToString() in relay_writes(
        node, 1, (tcp.APPEND, appending(name, anew, version=tcp.NO_STREAM)), flags=REPEATED)


def test_a_deletion_that_the_gateway_repeats_leaves_what_was_appended_behind_it(
        node, connection, name):
    """The gateway's worker died before it had answered."""
    ticket = uuid.uuid4().int >> 65
    writes = [(tcp.DELETE, pb.TcpStreamChange(stream=name.encode(), expected=tcp.ANY)),
              (tcp.APPEND, appending(name, event(b"1")))]
    connection.append(name, event(b"0"))
    for _ in range(2):
        relay_writes(node, ticket, *writes)
        assert [(each.event.number, each.event.data)
                for each in connection.read(name).events] == [(1, b"1")]


def test_a_tombstone_is_for_good(connection, name):
    done = connection.delete(name, hard=True)
    assert done.result == DONE and done.commit > 0
    assert connection.append(name, event()).result == tcp.DELETED
    assert connection.delete(name).result == tcp.DELETED
    assert connection.read_event("$$" + name, -1).result == pb.TcpEventRead.DELETED


def test_a_request_acts_for_its_own_credentials_or_else_for_the_connection(node, name):
    user = (create(node), "pass")
    with tcp.Connection(node.tcp_port, ADMIN) as admins, tcp.Connection(node.tcp_port) as nobodys:
        admins.set_metadata(name, ONLY_ADMINS)
        assert admins.append(name, event()).result == DONE
        assert admins.append(name, event(), who=user).result == tcp.DENIED
        assert nobodys.append(name, event(), who=ADMIN).result == DONE
        assert nobodys.append(name, event()).result == tcp.DENIED
        assert nobodys.delete(name).result == tcp.DENIED


def test_a_login_and_a_password_may_be_beyond_ascii(node, connection):
    who = (create(node, new_name("ärger"), "pä:ß"), "pä:ß")
    assert connection.ask(tcp.AUTHENTICATE, who=who).command == tcp.AUTHENTICATED


def test_with_wrong_credentials_nothing_is_done_for_nobody(node, connection, name):
    wrong = (create(node), "other")
    assert "wrong" in connection.expect(
        tcp.NOT_AUTHENTICATED, connection.send(tcp.AUTHENTICATE, who=wrong))
    assert connection.ask(tcp.APPEND, appending(name, event())).command == tcp.NOT_AUTHENTICATED
    assert connection.append(name, event(), who=ADMIN).first == 0


def start(connection, stream, version=tcp.ANY, who=None):
    return connection.call(
        tcp.START, pb.TcpStreamChange(stream=stream.encode(), expected=version), who)


def write(connection, transaction, *events):
    message = (pb.TcpCommit(transaction=transaction).SerializeToString() +
               pb.TcpTransactionWrite(events=events).SerializeToString())
    return connection.call(tcp.WRITE, message).result


def commit(connection, transaction):
    return connection.call(tcp.COMMIT, pb.TcpCommit(transaction=transaction))


def test_transactions_show_their_events_when_they_are_committed(connection, name):
    one, other = (start(connection, name).transaction for _ in range(2))
    for n in (0, 2):
        assert write(connection, one, *numbered(2, n)) == DONE
        assert write(connection, other, event(b"9")) == DONE
    assert connection.read(name).result == pb.TcpStreamRead.NO_STREAM
    done = commit(connection, one)
    assert (done.transaction, done.result, done.first, done.last) == (one, DONE, 0, 3)
    assert commit(connection, other).first == 4
    assert data_of(connection.read(name).events) == [b"0", b"1", b"2", b"3", b"9", b"9"]


def test_the_version_is_judged_at_the_commit(connection, name):
    transaction = start(connection, name, tcp.NO_STREAM).transaction
    write(connection, transaction, event())
    connection.append(name, event())
    assert commit(connection, transaction).result == tcp.WRONG_VERSION


def test_the_right_is_asked_for_at_the_start_and_at_the_commit(connection, name):
    transaction = start(connection, name).transaction
    write(connection, transaction, event())
    connection.set_metadata(name, ONLY_ADMINS)
    assert start(connection, name).result == tcp.DENIED
    assert commit(connection, transaction).result == tcp.DENIED


def test_a_transaction_belongs_to_its_connection_until_it_is_committed(node, connection, name):
    transaction = start(connection, name).transaction
    with tcp.Connection(node.tcp_port) as other:
        assert write(other, transaction, event()) == tcp.NO_TRANSACTION
        assert commit(other, transaction).result == tcp.NO_TRANSACTION
    assert commit(connection, transaction).result == DONE
    assert commit(connection, transaction).result == tcp.NO_TRANSACTION


def test_of_too_many_transactions_the_oldest_is_lost(connection, name):
    message = pb.TcpStreamChange(stream=name.encode(), expected=tcp.ANY)
    oldest, second = (start(connection, name).transaction for _ in range(2))
    for each in [connection.send(tcp.START, message) for _ in range(999)]:
        connection.hear(each)
    assert commit(connection, oldest).result == tcp.NO_TRANSACTION
    assert commit(connection, second).result == DONE


def test_a_transaction_is_no_larger_than_an_append(connection, name):
    transaction = start(connection, name).transaction
    for _ in range(17):
        write(connection, transaction, event(bytes(2**20)))
    assert "max_body_bytes" in connection.refusal(
        tcp.COMMIT, pb.TcpCommit(transaction=transaction))
    assert connection.read(name).result == pb.TcpStreamRead.NO_STREAM


def test_an_anonymous_client_cannot_start_a_scavenge(connection):
    assert connection.call(tcp.SCAVENGE).result == pb.TcpScavenged.DENIED
