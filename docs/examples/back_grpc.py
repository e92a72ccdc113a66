# back_grpc.py: RILL_ADDRESS OLD_ADDRESS POSITION, after pip install kurrentdbclient.
# That client signs in only over TLS.
import json, sys
from kurrentdbclient import KurrentDBClient, NewEvent, StreamState

def is_emitted(metadata):
    try:
        return "$projection" in json.loads(metadata).keys()
    except (ValueError, AttributeError):
        return False

rill, old = KurrentDBClient(sys.argv[1]), KurrentDBClient(sys.argv[2])
position = int(sys.argv[3]) + 1  # gRPC counts from 1
for e in rill.read_all(commit_position=position, filter_exclude=()):
    if not e.stream_name.startswith("$") and not is_emitted(e.metadata):
        event = NewEvent(e.type, e.data, e.metadata, e.content_type, e.id)
        old.append_to_stream(e.stream_name, events=event, current_version=StreamState.ANY)
