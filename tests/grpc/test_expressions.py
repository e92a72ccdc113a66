"""Filters as applications write them: .NET's regular expressions, and long lists of types."""

import pytest

from calls import Client, event, events_of
from events import new_name

# A generic type of .NET, at the longest that a type may be.
LONG_TYPE = ("Shop.Envelope`1[[Shop.Orders.LineAdded, Shop, Version=1.0.0.0]], " * 20)[:1000]


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def types(count):
    return [f"Company.Billing.Events.Invoice{n:03}Happened" for n in range(count)]


@pytest.mark.parametrize("how", [
    {"regex": r"^[\w-.]+(?<!Snapshot\w*)$"},
    {"regex": "^.+Created|.+-snapshot|.+Happened$"},
    {"regex": "^" + "|".join(types(500)) + "$"},
    {"prefix": types(500)}], ids=["dialect", "runs", "names", "prefixes"])
def test_a_read_finds_its_event_behind_others(client, how):
    wanted = f'"{new_name()}"'.encode()
    client.append(new_name(), event(wanted, types(500)[-1]), event(b"1", LONG_TYPE),
                  event(b"2", "OrderSnapshotV2"))
    assert events_of(client.read(None, 1, start="end", back=True, of_type=True, **how)) == [wanted]
