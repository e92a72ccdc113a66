"""Readers that resume from their checkpoints, with KurrentDB's official client.

usage: resuming_reader.py CONNECTION_STRING
Prints the ids that each reader of the stream "checkpoints" gets until it has caught up.
"""

import itertools
import json
import sys

from kurrentdbclient import KurrentDBClient


def resume(client, name, saved):
    if "commit" in saved:
        events = client.subscribe_to_all(commit_position=saved["commit"], include_caught_up=True)
    else:
        events = client.subscribe_to_stream(name, stream_position=saved["revision"],
                                            resolve_links=True, include_caught_up=True)
    with events:
        return [str(e.id) for e in itertools.takewhile(lambda e: not e.is_caught_up, events)
                if not e.type.startswith("$")]


with KurrentDBClient(sys.argv[1]) as connection:
    checkpoints = json.loads(connection.get_stream("checkpoints")[-1].data)
    json.dump({name: resume(connection, name, at) for name, at in checkpoints.items()}, sys.stdout)
