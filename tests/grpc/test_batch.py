"""BatchAppend: many appends in one call, each with its answer."""

import json
import uuid

import pytest

from batches import Batch, error_of, part
from calls import STREAMS, Client, event, events_of, pb
from events import ADMIN, new_name

SIGNED_IN = [("authorization", ADMIN["Authorization"])]


@pytest.fixture(name="client")
def connected_client(node):
    with Client(f"{node.host}:{node.port}") as client:
        yield client


@pytest.fixture(name="batch")
def open_batch(client):
    with Batch(client) as batch:
        yield batch


def test_an_append_is_answered_while_the_call_goes_on(batch, client):
    name = new_name("batch")
    first = batch.append(name, event(b'{"n":1}'), event(b'{"n":2}'))
    second = batch.append(name, event(b'{"n":3}'), version=1)
    assert (first.appended.number, second.appended.number) == (1, 2)
    assert second.appended.position.commit > first.appended.position.commit
    assert second.stream.name.decode() == name
    assert second.number == 1  # the version that was expected
    assert events_of(client.read(name)) == [b'{"n":1}', b'{"n":2}', b'{"n":3}']


def test_answers_tell_their_appends(batch):
    name = new_name("batch")
    sent = {batch.send(part(f"{name}-{i}", event())).text for i in range(500)}
    assert {batch.answer().correlation.text for _ in range(500)} == sent


def test_calls_that_share_commits_each_get_their_own_answers(client: Client) -> None:
    name = new_name("batch")
    with Batch(client) as one, Batch(client) as other:
        sent: dict[Batch, set[str]] = {one: set(), other: set()}
        for _ in range(300):
            for batch, ids in sent.items():
                ids.add(batch.send(part(name, event())).text)
        for batch, ids in sent.items():
            assert {batch.answer().correlation.text for _ in ids} == ids


def test_an_id_in_bits_is_answered_in_bits(batch):
    request = part(new_name("batch"), event())
    request.correlation.CopyFrom(pb.Uuid(bits=pb.UuidBits(high=-5, low=7)))
    batch.send(request)
    answer = batch.answer()
    assert (answer.correlation.bits.high, answer.correlation.bits.low) == (-5, 7)


def test_appends_to_one_stream_keep_their_order(batch, client):
    name = new_name("batch")
    for i in range(1000):
        batch.send(part(name, event(b"%d" % i)))
    batch.end()
    assert events_of(client.read(name)) == [b"%d" % i for i in range(1000)]


def test_an_append_comes_in_parts(batch, client):
    name, append_id = new_name("batch"), uuid.uuid4()
    batch.send(part(name, event(b"1"), append_id=append_id, is_last=False))
    other = batch.append(new_name("batch"), event())
    assert other.WhichOneof("result") == "appended"
    assert client.read(name)[0].WhichOneof("content") == "not_found"
    batch.send(part(None, event(b"2"), append_id=append_id))
    assert batch.answer().appended.number == 1
    assert events_of(client.read(name)) == [b"1", b"2"]


def test_an_append_has_many_small_events(batch):
    answer = batch.append(new_name("batch"), *(event(b"", "t") for _ in range(20_000)))
    assert answer.appended.number == 19_999


def test_a_repeat_gets_its_first_answer(batch):
    name, again = new_name("batch"), event()
    first = batch.append(name, again, version="no_stream")
    batch.append(name, event())
    repeat = batch.append(name, again, version="no_stream")
    assert repeat.appended == first.appended


def test_a_wrong_version_is_an_answer(batch):
    name = new_name("batch")
    batch.append(name, event())
    answer = batch.append(name, event(), version=7)
    assert (error_of(answer), answer.error.code) == ("WrongExpectedVersion", 6)
    told = pb.BatchWrongVersion.FromString(answer.error.details.value)
    assert (told.number, told.expected_number) == (0, 7)
    answer = batch.append(new_name("batch"), event(), version="exists")
    told = pb.BatchWrongVersion.FromString(answer.error.details.value)
    assert [told.WhichOneof(each) for each in ("current", "expected")] == [
        "no_stream", "exists"]


def test_a_deleted_stream_takes_nothing(batch, client):
    name = new_name("batch")
    batch.append(name, event())
    client.delete(name, method="Tombstone")
    answer = batch.append(name, event())
    assert (error_of(answer), answer.error.code) == ("StreamDeleted", 5)


def test_rights_are_those_of_the_caller(batch, client):
    name = new_name("batch")
    acl = json.dumps({"$acl": {"$w": "$admins"}}).encode()
    client.append("$$" + name, event(acl, "$metadata"), headers=SIGNED_IN)
    answer = batch.append(name, event())
    assert (error_of(answer), answer.error.code) == ("AccessDenied", 7)
    with Batch(client, SIGNED_IN) as admins:
        assert admins.append(name, event()).appended.number == 0


def test_an_event_without_a_type_is_named(batch):
    nameless = pb.ProposedEvent(id=pb.Uuid(text=str(uuid.uuid4()).encode()))
    answer = batch.append(new_name("batch"), nameless)
    assert (error_of(answer), answer.error.code) == ("BadRequest", 3)
    told = pb.BatchBadRequest.FromString(answer.error.details.value)
    assert "content-type" in told.message


def test_an_event_that_is_too_large_is_named(batch):
    event_id = uuid.uuid4()
    answer = batch.append(
        new_name("batch"), event(bytes((4 << 20) + 1), json=False, event_id=event_id))
    assert error_of(answer) == "MaximumAppendEventSizeExceeded"
    told = pb.BatchEventTooLarge.FromString(answer.error.details.value)
    assert (told.event_id, told.size, told.most) == (
        str(event_id), (4 << 20) + 1, 4 << 20)
    assert batch.append(new_name("batch"), event()).appended.number == 0


def test_what_is_under_way_is_answered_before_the_call_is_refused(batch):
    name = new_name("batch")
    for _ in range(500):
        batch.send(part(name, event()))
    batch.send(pb.BatchRequest())
    assert [batch.answer().appended.number for _ in range(500)] == list(range(500))
    assert batch.refusal().details() == "A message in this call is malformed."


def test_an_append_that_is_too_large_is_refused_alone(batch):
    name, append_id = new_name("batch"), uuid.uuid4()
    large = event(bytes(3 << 20), json=False)
    for i in range(6):
        batch.send(part(None if i else name, large, append_id=append_id,
                        is_last=i == 5))
    answer = batch.answer()
    assert error_of(answer) == "MaximumAppendSizeExceeded"
    assert pb.BatchTooLarge.FromString(answer.error.details.value).most == 16 << 20
    assert batch.append(name, event()).appended.number == 0


@pytest.mark.parametrize("deadline", [
    {"within": pb.Time()}, {"within": pb.Time(nanos=100)}, {"within": pb.Time(seconds=-1)},
    {"within": pb.Time(seconds=-(1 << 63))}, {"within": pb.Time(seconds=-(1 << 60) + 1000)},
    {"until": pb.Time(seconds=1_700_000_000)}, {"until": pb.Time(seconds=-1)}])
def test_an_append_whose_time_is_over_is_not_written(batch, client, deadline):
    name = new_name("batch")
    answer = batch.append(name, event(), **deadline)
    assert (error_of(answer), answer.error.code) == ("Timeout", 4)
    assert client.read(name)[0].WhichOneof("content") == "not_found"


@pytest.mark.parametrize("kind", ["within", "until"])
@pytest.mark.parametrize("seconds", [4_000_000_000, 253_402_300_799, (1 << 63) - 1])
def test_a_distant_deadline_is_no_obstacle(batch, kind, seconds):
    answer = batch.append(new_name("batch"), event(), **{kind: pb.Time(seconds=seconds)})
    assert answer.HasField("appended")


def test_an_unfinished_append_is_answered_at_its_deadline(batch, client):
    name, append_id = new_name("batch"), uuid.uuid4()
    batch.send(part(name, event(), append_id=append_id, is_last=False,
                    within=pb.Time(nanos=200_000_000)))
    assert error_of(batch.answer()) == "Timeout"
    batch.send(part(None, event(), append_id=append_id))
    assert batch.end() == []
    assert client.read(name)[0].WhichOneof("content") == "not_found"


def test_an_append_whose_deadline_passes_within_a_message_is_answered_once(batch):
    """A second answer crashes the Node.js client."""
    name, large = new_name("batch"), bytes(3 << 20)
    sent = [batch.send(request) for ms in range(10) for request in (
        part(name, event(large, json=False), within=pb.Time(nanos=ms * 1_000_000)), part(name, event()))]
    answers = batch.end()
    assert sorted(each.correlation.text for each in answers) == sorted(each.text for each in sent)
    assert error_of(answers[0]) == "Timeout"
    assert all(each.HasField("appended") for each in answers if each.correlation in sent[1::2])


def test_what_was_sent_before_the_end_is_answered(batch):
    name = new_name("batch")
    for _ in range(100):
        batch.send(part(name, event()))
    numbers = [answer.appended.number for answer in batch.end()]
    assert numbers == list(range(100))


def test_later_parts_of_a_refused_append_are_ignored(batch, client):
    name, append_id = new_name("batch"), uuid.uuid4()
    batch.send(part(name, pb.ProposedEvent(), append_id=append_id, is_last=False))
    assert error_of(batch.answer()) == "BadRequest"
    batch.send(part(None, event(), append_id=append_id))
    assert batch.end() == []
    assert client.read(name)[0].WhichOneof("content") == "not_found"


def test_what_the_store_refuses_has_a_text(batch):
    answer = batch.append("$$" + new_name("batch"), event(b'{"$acl": "x"}', "$metadata"))
    assert error_of(answer) == "BadRequest"
    assert "access list" in pb.BatchBadRequest.FromString(answer.error.details.value).message


def test_a_malformed_event_fails_only_its_append(client):
    name = new_name("batch")
    messages = [part(name).SerializeToString() + b"\x1a\x01\xff",
                part(name, event()).SerializeToString()]
    call = client.channel.stream_stream(STREAMS + "BatchAppend", None, pb.BatchResponse.FromString)
    refusal, written = call(iter(messages), timeout=client.seconds)
    assert error_of(refusal) == "BadRequest" and written.HasField("appended")


def test_clients_are_told_of_it(client):
    methods = {each.method: each for each in client.features().methods
               if each.service == "event_store.client.streams.streams"}
    assert methods["batchappend"].features == ["deadline_duration"]


def test_who_reads_no_answers_holds_up_nobody_else(client):
    count = 10_000  # more than all buffers on the way have room for
    with Batch(client) as idler:
        sent = [idler.send(part(new_name("idle"), event())) for _ in range(count)]
        with Batch(client) as other:
            for _ in range(100):
                assert other.append(new_name("batch"), event()).appended.number == 0
        told = {idler.answer().correlation.text for _ in range(count)}
        assert told == {each.text for each in sent}


def test_a_batch_and_requests_over_http_write_to_one_stream(batch, node, client):
    name = new_name("batch")
    for number in range(0, 40, 2):
        assert batch.append(name, event(b"%d" % number)).appended.number == number
        assert node.append(name, {}).status == 201
    assert len(events_of(client.read(name))) == 40
