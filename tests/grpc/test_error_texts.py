"""The message of an error has the facts that KurrentDB's has."""

import uuid
from collections.abc import Callable, Iterator

import grpc
import pytest

from calls import Client, event
from events import new_name
from node import Node
from record_calls import append_records, append_session, record
from user_calls import accounts


@pytest.fixture(scope="module")
def client(node: Node) -> Iterator[Client]:
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def stream(client: Client) -> str:
    """One with the event 0."""
    name = new_name()
    client.append(name, event())
    return name


def message_of(call: Callable, *arguments: object, **more: object) -> str:
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **more)
    return caught.value.details()


def test_a_tombstoned_stream_is_named(client: Client, stream: str) -> None:
    client.delete(stream, method="Tombstone")
    assert {message_of(client.read, stream), message_of(client.append, stream, event()),
            message_of(client.delete, stream)} == {f"Event stream '{stream}' is deleted."}
    assert f"'{stream}'" in message_of(append_session, client, (stream, [record()]))


def test_the_longest_name_still_fits_into_the_trailers(client: Client) -> None:
    name = new_name().ljust(100, "x") + "€" * 300
    client.append(name, event())
    client.delete(name, method="Tombstone")
    assert message_of(client.read, name).endswith("€...' is deleted.")


def test_a_conflict_has_both_revisions(client: Client, stream: str) -> None:
    assert message_of(append_session, client, (stream, [record()], 7)).endswith(
        f"'{stream}'. Expected revision: 7. Actual revision: 0.")
    assert message_of(client.delete, stream, version=7).endswith(
        f"Stream: {stream}, Expected version: 7, Actual version: 0")


def test_every_failed_check_is_named(client: Client, stream: str) -> None:
    other = new_name()
    text = message_of(append_records, client, record(stream), checks=[(stream, 7), (other, 8)])
    assert f"'{stream}' is at revision 0, but must be at revision 7" in text
    assert f"'{other}' is absent, but must be at revision 8" in text


def test_an_event_that_is_too_large_is_named(client: Client, stream: str) -> None:
    event_id, data = str(uuid.uuid4()), bytes((16 << 20) + 1)
    assert f"{event_id}, Size: {len(data)}" in message_of(
        client.append, stream, event(data, event_id=event_id))
    assert event_id in message_of(append_records, client, record(stream, data, record_id=event_id))


def test_a_missing_account_is_named(client: Client) -> None:
    assert message_of(accounts, client, "nobody") == "User 'nobody' is not found."


def test_a_refused_read_says_access_denied(client: Client) -> None:
    assert message_of(client.read, "$settings").startswith("Access Denied")
