"""Reading and following a user-defined index, whether it is compiled or computed."""

from collections.abc import Callable, Iterator

import grpc
import pytest

import groups
from calls import Client, event as proposed, read_request, trailers
from connectors import FILTER, Connector, Receiver
from events import ADMIN, event, set_metadata, write
from node import Node
from sse import Feed
from user_indexes import Index, field
from users import make_user

SIGNED_IN = [("authorization", ADMIN["Authorization"])]
COUNTRY, TOTAL = field("country"), field("total", kind="DOUBLE")


@pytest.fixture
def client(node: Node) -> Iterator[Client]:
    with Client(f"{node.host}:{node.port}") as made:
        yield made


def order(index: Index, *countries: str, stream: str = "") -> None:
    write(index.node, index.name + stream, [event({"country": each, "total": n + 0.5}) for n, each in enumerate(countries)], ADMIN)


def test_the_value_of_the_only_field_needs_no_name(create: Callable) -> None:
    order(index := create(COUNTRY), "NO", "a=b;c, d", "NO", "", "x" * 3000)
    index.filled()
    assert [index.numbers(each) for each in ("", ":NO", ":country=NO", ":a=b;c, d", ":", ":SE")] == [
        [0, 1, 2, 3, 4], [0, 2], [0, 2], [1], [3], []]


def test_any_subset_of_several_fields_selects(create: Callable) -> None:
    order(index := create(COUNTRY, TOTAL), "NO", "PT", "NO")
    index.filled()
    assert [index.numbers(each) for each in (':country="NO"', ":total=1.50", ':total=2.5;country="NO";', ":total=1.5;country=NO")] == [
        [0, 2], [1], [2], []]


@pytest.mark.parametrize("values", ["", "NO", "size=1", "total=x", "total=", "total=1;total=1", 'country="NO', r'country="\n"', 'country="a"b'])
def test_malformed_values_are_refused(index: Index, client: Client, values: str) -> None:
    index.create("rec => false", COUNTRY, TOTAL)
    assert index.node.request("GET", index.path(f":{values}")).status == 400
    with pytest.raises(grpc.RpcError) as caught:
        client.read(prefix=[f"$idx-user-{index.name}:{values}"])
    assert caught.value.code() == grpc.StatusCode.INVALID_ARGUMENT


def test_a_compiled_index_has_an_event_when_its_append_is_acknowledged(index: Index) -> None:
    index.create(f"rec => rec.position.stream == '{index.name}'").filled()
    for n in range(1, 20):
        order(index, "NO")
        assert index.status()["complete"] and index.numbers() == list(range(n))


def test_data_that_is_not_json_is_null_or_throws(create: Callable, client: Client) -> None:
    index = create(field("format", "rec => rec.value === null ? rec.schema.format : 'parsed'"))
    client.append(index.name, proposed(b"{}", json=False), proposed(b"{"), proposed(b"\xef\xbb\xbf{}"), proposed(b""),
                  proposed(b"\x00", metadata=b'{"$schema.format": "Avro"}', json=False), proposed(kind="$system"))
    index.filled()
    assert [index.numbers(each) for each in ("", ":Bytes", ":parsed", ":Json", ":Avro")] == [[0, 2, 3, 4], [0], [2], [3], [4]]


def test_a_computed_function_has_the_whole_record(index: Index) -> None:
    order(index, "no")
    index.create(f"rec => rec.Position.Stream == '{index.name}' && rec.sequence > 0 && rec.timestamp.getUTCFullYear() > 2000",
                 field("country", "({ value }) => value.country.toUpperCase()"))
    assert index.filled().numbers(":NO") == [0]


def test_a_subscription_follows_it_until_it_is_stopped(create: Callable, client: Client) -> None:
    order(index := create(COUNTRY), "NO", "PT")
    name = f"$idx-user-{index.name}:NO"
    call = client.call_read(read_request(prefix=[name]), SIGNED_IN)
    numbers = (each.event.event.number for each in call if each.HasField("event"))
    assert next(numbers) == 0
    order(index, "PT", "NO")
    assert next(numbers) == 3
    index.do("POST", "/stop")
    with pytest.raises(grpc.RpcError) as caught:
        next(numbers)
    assert (trailers(caught.value)["exception"], trailers(caught.value)["index-name"]) == ("index-not-found", name)


def test_a_live_feed_from_the_end_skips_the_backlog(index: Index, create: Callable) -> None:
    order(index, "NO")
    with Feed(index.node, create(COUNTRY).path(":NO") + "&after=end") as feed:
        feed.caught_up()
        order(index, "PT", "NO")
        assert feed.events(1)[0].data["eventNumber"] == 2


def test_a_reader_gets_only_the_streams_that_they_may_read(create: Callable) -> None:
    index = create(COUNTRY)
    set_metadata(index.node, f"{index.name}-closed", {"$acl": {"$r": "staff"}}, ADMIN)
    for stream in "-closed", "-open":
        order(index, "NO", stream=stream)
    index.filled()
    assert [len(index.read(":NO", make_user(index.node, group)[1])) for group in ("guests", "staff")] == [1, 2]


def test_a_new_index_under_an_old_name_has_none_of_its_entries(create: Callable) -> None:
    order(index := create(COUNTRY), "NO")
    index.filled().do("DELETE")
    create(field("country", "rec => 'PT'")).filled()
    assert (index.numbers(":NO"), index.numbers(":PT")) == ([], [0])


def test_a_group_keeps_its_messages_and_its_place_while_the_index_is_stopped(create: Callable, node: Node) -> None:
    order(index := create(COUNTRY), "NO", "PT")
    groups.command(node, "DELETE", "$all")
    groups.make(node, "$all", startFrom=0, filter={"streamRegex": rf"^\$idx-user-{index.filled().name}:NO"})
    first = groups.take(node, "$all", headers=ADMIN)
    index.do("POST", "/stop")
    order(index, "NO", "NO", "PT")
    groups.answer_for(node, "$all", first, "nack", ADMIN, action="Retry")
    assert len(first) == 1 and groups.take(node, "$all", headers=ADMIN) == first
    groups.answer_for(node, "$all", first, headers=ADMIN)
    assert groups.info(node, "$all", ADMIN)["totalInFlightMessages"] == 0
    index.do("POST", "/start")
    index.filled()
    assert len(groups.take(node, "$all", headers=ADMIN)) == 2


def test_a_connector_delivers_it(create: Callable, node: Node) -> None:
    order(index := create(COUNTRY), "N.O, x", "PT")
    with Receiver() as receiver:
        connector = Connector(node).create({**receiver.settings, FILTER + "expression": f"$idx-user-{index.name}:N.O, x"}).start("/start/0")
        order(index, "PT", "N.O, x")
        assert [each["total"] for each in receiver.data(2)] == [0.5, 1.5]
        connector.await_status(lag=0)
        connector.stop()
