"""An application that uses Python's client; applications.py says what it is told.

    application.py PACKAGE CONNECTION

PACKAGE is kurrentdbclient, or esdbclient, which it was called before.
"""

import base64
import concurrent.futures
import importlib
import json
import re
import sys
import time
import uuid

library = importlib.import_module(sys.argv[1])
Client = getattr(library, "KurrentDBClient", None) or library.EventStoreDBClient
STATES = {"any": library.StreamState.ANY, "none": library.StreamState.NO_STREAM,
          "exists": library.StreamState.EXISTS}
ERRORS = {"WrongCurrentVersion": "wrong version", "NotFound": "no stream",
          "StreamIsDeleted": "tombstone", "AccessDenied": "denied",
          "ConsistencyChecksFailed": "check failed",
          "FailedPrecondition": "tombstone"}  # when one event is appended
CONNECTION_LOST = ("ServiceUnavailable", "AbortedByServer", "DiscoveryFailed", "Unknown")


def kind(error):
    """esdbclient's errors have the same names, some without "Error"."""
    return type(error).__name__.removesuffix("Error")


def explained(error):
    name = ERRORS.get(kind(error), kind(error))
    if name == "Grpc" and "PERMISSION_DENIED" in str(error):  # esdbclient has no error for it
        name = "denied"
    return {"error": name, "text": str(error)}


def say(**answer):
    print(json.dumps(answer), flush=True)


def new_event(told):
    if "bytes" in told:
        data, content = base64.b64decode(told["bytes"]), "application/octet-stream"
    else:
        data, content = json.dumps(told["data"]).encode(), "application/json"
    metadata = json.dumps(told["metadata"]).encode() if "metadata" in told else b""
    return library.NewEvent(type=told["type"], data=data, metadata=metadata,
                            content_type=content, id=uuid.UUID(told["id"]))


def shown(event):
    content = ({"data": json.loads(event.data)} if event.content_type == "application/json"
               else {"bytes": base64.b64encode(event.data).decode()})
    if event.metadata:
        content["metadata"] = json.loads(event.metadata)
    return {"stream": event.stream_name, "number": event.stream_position,
            "position": event.commit_position, "id": str(event.id), "type": event.type,
            **content}


def append(client, stream, events, expect="any"):
    """The client sends a list by BatchAppend, and a single event by Append."""
    events = [new_event(event) for event in events]
    client.append_to_stream(stream, events=events if len(events) > 1 else events[0],
                            current_version=STATES.get(expect, expect))
    return {"number": client.get_current_version(stream)}


def read(client, stream=None, back=False, start=None, count=sys.maxsize):
    if stream:
        found = client.get_stream(stream, stream_position=start, backwards=back, limit=count)
    else:
        found = client.read_all(commit_position=start, backwards=back, limit=count)
    return {"events": [shown(event) for event in found]}


def delete(client, stream, expect="any"):
    client.delete_stream(stream, current_version=STATES.get(expect, expect))
    return {}


def tombstone(client, stream, expect="any"):
    client.tombstone_stream(stream, current_version=STATES.get(expect, expect))
    return {}


def keep(client, stream, count):
    client.set_stream_metadata(stream, metadata={"$maxCount": count})
    return {}


def kept(client, stream):
    return {"count": client.get_stream_metadata(stream)[0].get("$maxCount")}


def crowd(client, streams, event):
    with concurrent.futures.ThreadPoolExecutor(len(streams)) as threads:
        return {"numbers": list(threads.map(
            lambda stream: append(client, stream, [event], "none")["number"], streams))}


def together(client, parts):
    return {"position": client.multi_append_to_stream([library.NewEvents(
        stream_name=part["stream"], events=[new_event(event) for event in part["events"]],
        current_version=STATES.get(part["expect"], part["expect"])) for part in parts])}


def record(client, stream, event, check, expect):
    return {"position": client.append_records(
        library.NewRecord(stream_name=stream, **vars(new_event(event))),
        library.StreamStateCheck(check, STATES.get(expect, expect))).commit_position}


def linked(client, stream):
    return {"ids": [str(event.id) for event in client.get_stream(stream, resolve_links=True)]}


def indexed(client, name):
    return {"ids": [str(event.id) for event in client.read_index(name)]}


def project(client, name, source):
    client.create_projection(name=name, query=source)
    return {}


def computed(client, name):
    return {"state": client.get_projection_state(name=name).value}


def unproject(client, name):
    client.disable_projection(name=name)
    client.delete_projection(name=name)
    return {}


def group(client, name, stream=None, prefixes=()):
    if stream:
        client.create_subscription_to_stream(name, stream)
    else:
        client.create_subscription_to_all(
            name, from_end=True, filter_by_stream_name=True,
            filter_include=[f"{re.escape(prefix)}.*" for prefix in prefixes])
    return {}


def consume(client, name, answers, stream=None):
    events, retries = [], []
    with (client.read_subscription_to_stream(name, stream) if stream
          else client.read_subscription_to_all(name)) as messages:
        for message, answer in zip(messages, answers):
            events.append(shown(message))
            retries.append(message.retry_count)
            if answer == "ack":
                messages.ack(message)
            elif answer:
                messages.nack(message, answer)
            if len(events) == len(answers):
                break
    return {"events": events, "retries": retries}


def replay(client, name, stream):
    client.replay_parked_events(name, stream)
    return {}


def subscribe(client, stream, after, prefixes):
    if stream:
        return client.subscribe_to_stream(stream, stream_position=after, include_caught_up=True)
    return client.subscribe_to_all(
        filter_include=[f"{re.escape(prefix)}.*" for prefix in prefixes], filter_by_stream_name=True,
        commit_position=after, include_checkpoints=True, include_caught_up=True)


def follow(client, stream=None, after=None, prefixes=()):
    while True:
        try:
            for event in subscribe(client, stream, after, prefixes):
                if event.is_caught_up:
                    say(live=True)
                    continue
                after = event.stream_position if stream else event.commit_position
                say(**{"checkpoint": after} if event.is_checkpoint else {"event": shown(event)})
        except Exception as error:
            if kind(error) not in CONNECTION_LOST:
                raise
            say(lost=str(error))
            time.sleep(0.2)


def main():
    client = Client(sys.argv[2])
    for line in sys.stdin:
        told = json.loads(line)
        do = globals()[told.pop("do")]
        try:
            say(**do(client, **told))
        except Exception as error:
            say(**explained(error))


main()
