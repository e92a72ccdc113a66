"""An application that uses KurrentDB's official Python client.

    client.py CONNECTION ACTION...

prints {action: its result, or the client's error} as JSON.
"""

import json
import sys
import time

from kurrentdbclient import KurrentDBClient, NewEvent, StreamState
from kurrentdbclient.exceptions import KurrentDBClientError

STREAM = "order-1"
COUNTER = f'fromStream("{STREAM}").when({{$any: (state) => ({{n: (state.n || 0) + 1}})}})'
SECONDS = 60


def append(client):
    client.append_to_stream(STREAM, current_version=StreamState.ANY,
                            events=[NewEvent(type="placed", data=b"{}")])
    return "ok"


def count(client):
    return len(client.get_stream(STREAM))


def last_of_all(client):
    """Aspire's health check: the number of events that it finds."""
    return len(list(client.read_all(backwards=True, limit=1, filter_exclude=())))


def project(client):
    """The first state of a new projection that counts the stream's events."""
    client.create_projection(name="counter", query=COUNTER)
    deadline = time.monotonic() + SECONDS
    while not (state := client.get_projection_state(name="counter").value):
        assert time.monotonic() < deadline, "the projection has no state"
        time.sleep(0.05)
    return state


def members(client):
    return {f"{each.address}:{each.port}": each.state for each in client.read_gossip()}


def attempt(action, client):
    try:
        return globals()[action](client)
    except KurrentDBClientError as error:
        return f"{type(error).__name__}: {error}"


with KurrentDBClient(sys.argv[1]) as connected:
    print(json.dumps({action: attempt(action, connected) for action in sys.argv[2:]}))
