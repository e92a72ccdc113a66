"""The TCP protocol: subscriptions, and consumers of groups."""

import pytest

import groups
import tcp
from calls import pb
from events import ADMIN as HTTP_ADMIN
from events import fill, new_name
from node import wait_until
from tcp import ADMIN, data_of, event, numbered
from users import call, command_path, create

DROPPED, GROUP = pb.TcpDropped, pb.TcpGroupDone
PARK, RETRY, SKIP = 1, 2, 3


def test_a_subscription_has_every_event_behind_its_confirmation(node, connection, name):
    connection.append(name, *numbered(2))
    subscription, confirmed = connection.subscribe(name)
    fill(node, name, 600)
    assert confirmed.last == 1
    assert [each.event.number for each in connection.events(subscription, 600)] == list(
        range(2, 602))


@pytest.mark.parametrize("was_deleted", [False, True])
def test_a_stream_that_cannot_be_read_has_no_last_number(connection, name, was_deleted):
    if was_deleted:
        connection.append(name, event())
        connection.delete(name)
    subscription, confirmed = connection.subscribe(name)
    connection.append(name, event(b"7"))
    assert (confirmed.last, data_of(connection.events(subscription, 1))) == (-1, [b"7"])


def test_a_subscription_to_all_begins_at_the_newest_position(connection, name):
    before = connection.append(name, event())
    subscription, confirmed = connection.subscribe(who=ADMIN)
    after = connection.append(name, event())
    assert not confirmed.HasField("last")
    assert before.commit <= confirmed.last_position < after.commit
    came = connection.events(subscription, after.commit - confirmed.last_position)
    assert (came[-1].commit, came[-1].event.stream) == (after.commit, name.encode())


def test_a_filtered_one_is_told_how_far_it_is(connection, name):
    subscription, _ = connection.subscribe(filter=tcp.prefixes(name), checkpoint_interval=5)
    passed = connection.append(new_name("other"), *numbered(5))
    assert connection.expect(tcp.CHECKPOINT, subscription).commit >= passed.commit - 4
    connection.append(name, event(b"7"))
    assert data_of(connection.events(subscription, 1)) == [b"7"]


def test_nothing_comes_after_unsubscribing(connection, name):
    ended, going = (connection.subscribe(name)[0] for _ in range(2))
    connection.send(tcp.UNSUBSCRIBE, correlation=ended)
    assert connection.expect(tcp.DROPPED, ended).reason == DROPPED.UNSUBSCRIBED
    for _ in range(2):
        connection.append(name, event())
        connection.events(going, 1)
    assert not connection.came[ended]


def test_who_may_not_read_is_dropped_at_the_start_or_later(connection, name):
    refused = connection.send(tcp.SUBSCRIBE)
    assert connection.expect(tcp.DROPPED, refused).reason == DROPPED.DENIED
    subscription, _ = connection.subscribe(name)
    connection.set_metadata(name, b'{"$acl": {"$r": "$admins"}}')
    connection.append(name, event())
    assert connection.expect(tcp.DROPPED, subscription).reason == DROPPED.DENIED


def test_an_account_that_is_disabled_loses_its_subscriptions_and_writes(node, name):
    login = create(node)
    with tcp.Connection(node.tcp_port, (login, "pass")) as connection:
        connection.append(name, event())
        subscription, _ = connection.subscribe(name)
        assert call(node, "POST", command_path(login, "disable")).status == 200
        assert connection.hear(subscription).command == tcp.NOT_AUTHENTICATED
        assert connection.ask(
            tcp.APPEND, tcp.appending(name, event())).command == tcp.NOT_AUTHENTICATED


def test_the_tombstone_is_the_last_event(connection, name):
    subscription, _ = connection.subscribe(name)
    done = connection.delete(name, hard=True)
    last, = connection.events(subscription, 1)
    assert (last.event.type, last.event.number, last.commit) == (
        b"$streamDeleted", tcp.TOMBSTONE, done.commit)
    assert connection.subscribe(name)[1].last == tcp.TOMBSTONE


def test_the_node_lists_a_client_by_its_name(node, name):
    with tcp.Connection(node.tcp_port, ADMIN, name) as connection:
        connection.subscribe(name)
        listed = node.request("GET", "/clients", headers=HTTP_ADMIN).json()
    it, = (each for each in listed if each["name"] == name)
    assert (it["login"], [each["stream"] for each in it["open"]]) == ("admin", [name])


def test_a_group_is_created_updated_and_deleted(node, connection, name):
    assert connection.group(tcp.UPDATE_GROUP, name).result == GROUP.MISTAKEN
    assert connection.group(tcp.CREATE_GROUP, name, who=None).result == GROUP.DENIED
    assert connection.group(tcp.CREATE_GROUP, name).result == GROUP.DONE
    assert connection.group(tcp.CREATE_GROUP, name).result == GROUP.MISTAKEN
    assert connection.group(tcp.UPDATE_GROUP, name, retries=3, timeout_ms=1234, consumers=5,
                            strategy=b"Pinned").result == GROUP.DONE
    config = groups.info(node, name)["config"]
    assert [config[key] for key in ("maxRetryCount", "messageTimeoutMilliseconds",
                                    "maxSubscriberCount", "namedConsumerStrategy")] == [
        3, 1234, 5, "Pinned"]
    assert connection.group(tcp.DELETE_GROUP, name).result == GROUP.DONE
    assert connection.group(tcp.DELETE_GROUP, name).result == GROUP.MISTAKEN


@pytest.mark.parametrize("stream, settings, sentence", [
    ("s", {"strategy": b"Other"}, b"RoundRobin"), ("s", {"retries": -1}, b"maxRetryCount"),
    ("$all", {}, b"HTTP or gRPC")])
def test_a_group_that_cannot_be_says_why(connection, stream, settings, sentence):
    done = connection.group(tcp.CREATE_GROUP, stream, **settings)
    assert done.result == GROUP.FAILED and sentence in done.why


def joined(connection, stream, **more):
    consumer = connection.consume(stream, **more)
    assert connection.expect(tcp.CONSUMING, consumer).id == f"{stream}::billing".encode()
    return consumer


def messages(connection, consumer, count):
    return [connection.expect(tcp.MESSAGE, consumer) for _ in range(count)]


def test_a_consumer_gets_more_as_it_acknowledges(node, connection, name):
    connection.append(name, *numbered(5))
    connection.group(tcp.CREATE_GROUP, name)
    consumer = joined(connection, name, buffer=3)
    first = messages(connection, consumer, 3)
    assert groups.info(node, name)["totalInFlightMessages"] == 3
    connection.answer_for(consumer, *first)
    assert data_of(each.event for each in first + messages(connection, consumer, 2)) == [
        b"0", b"1", b"2", b"3", b"4"]


def test_a_consumer_of_a_category_hears_of_a_deletion(node, connection, name) -> None:
    word = name.replace("-", "")
    connection.append(f"{word}-1", event(b"0"))
    node.request("DELETE", f"/streams/{word}-1", headers={"ES-HardDelete": "true"})
    connection.group(tcp.CREATE_GROUP, f"$ce-{word}", resolve_links=True)
    got = messages(connection, joined(connection, f"$ce-{word}"), 2)
    assert [each.event.link.data.decode() for each in got] == [
        f"0@{word}-1", f"{2 ** 63 - 1}@{word}-1"]


def test_a_group_from_now_on_has_only_new_events(connection, name):
    connection.append(name, event(b"0"))
    connection.group(tcp.CREATE_GROUP, name, start=-1)
    consumer = joined(connection, name)
    connection.append(name, event(b"1"))
    assert messages(connection, consumer, 1)[0].event.event.data == b"1"


def test_consumers_take_turns_and_are_listed(node, connection, name):
    connection.group(tcp.CREATE_GROUP, name, strategy=b"RoundRobin")
    with tcp.Connection(node.tcp_port) as other:
        consumers = [(each, joined(each, name)) for each in (connection, other)]
        with tcp.Connection(node.tcp_port) as writer:
            writer.append(name, *numbered(4))
        assert [data_of(m.event for m in messages(*each, 2)) for each in consumers] == [
            [b"0", b"2"], [b"1", b"3"]]
        assert [(each["protocol"], each["inFlightMessages"])
                for each in groups.info(node, name)["connections"]] == [("tcp", 2)] * 2


def test_a_nak_retries_parks_or_skips(node, connection, name):
    connection.append(name, *numbered(3))
    connection.group(tcp.CREATE_GROUP, name)
    consumer = joined(connection, name)
    for message, action in zip(messages(connection, consumer, 3), (PARK, SKIP, RETRY)):
        connection.answer_for(consumer, message, action=action)
    again, = messages(connection, consumer, 1)
    assert (again.event.event.data, again.retries) == (b"2", 1)
    info = groups.info(node, name)
    assert (info["parkedMessageCount"], info["totalInFlightMessages"]) == (1, 1)


def test_a_message_of_a_category_is_acknowledged_by_its_link(node, connection, name):
    category = "$ce-" + name.replace("-", "")
    connection.append(category[4:] + "-1", event(b"7"))
    connection.group(tcp.CREATE_GROUP, category, resolve_links=True)
    consumer = joined(connection, category, who=ADMIN)
    message, = messages(connection, consumer, 1)
    assert (message.event.event.data, message.event.link.stream) == (b"7", category.encode())
    connection.answer_for(consumer, message)
    wait_until(lambda: groups.info(node, category, HTTP_ADMIN)["totalInFlightMessages"] == 0,
               60, "it is acknowledged")


@pytest.mark.parametrize("how", ["unsubscribes", "closes"])
def test_what_a_consumer_has_not_acknowledged_goes_to_another_when_it(node, connection, name, how):
    connection.append(name, *numbered(3))
    connection.group(tcp.CREATE_GROUP, name)
    with tcp.Connection(node.tcp_port) as leaving:
        consumer = joined(leaving, name)
        leaving.answer_for(consumer, messages(leaving, consumer, 3)[0])
        leaving.send(tcp.UNSUBSCRIBE, correlation=consumer) if how == "unsubscribes" \
            else leaving.close()
        left = messages(connection, joined(connection, name), 2)
    assert data_of(each.event for each in left) == [b"1", b"2"]


def test_a_consumer_is_told_why_it_is_dropped(connection, name):
    def reason(consumer):
        return connection.expect(tcp.DROPPED, consumer).reason

    assert reason(connection.consume(name)) == DROPPED.NOT_FOUND
    connection.group(tcp.CREATE_GROUP, name, consumers=1)
    consumer = joined(connection, name)
    assert reason(connection.consume(name)) == DROPPED.TOO_MANY_CONSUMERS
    connection.group(tcp.UPDATE_GROUP, name, consumers=5)
    assert reason(consumer) == DROPPED.UNSUBSCRIBED
    connection.set_metadata(name, b'{"$acl": {"$r": "$admins"}}')
    assert reason(connection.consume(name)) == DROPPED.DENIED
    consumer = joined(connection, name, who=ADMIN)
    connection.group(tcp.DELETE_GROUP, name)
    assert reason(consumer) == DROPPED.GROUP_DELETED
