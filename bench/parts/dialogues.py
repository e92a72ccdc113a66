"""gRPC calls in which both sides talk: BatchAppend, and consumers of a group."""

from groups import command, make
from load import fill, name_of
from parts.calls import rate
from parts.groups import consume
from parts.sizes import running
from results import Row

IN_FLIGHT = 2000  # appends of one BatchAppend
MIN_APPENDS = 25_000
STREAMS = (1, 100, 1000)

WORK = 0  # the stream that consume() reads
MESSAGES_A_SECOND = 400_000  # more than are taken
CONSUMERS, AT_ONCE = (1, 8, 64), 20
AS_FAST = 8  # so many consumers are to be as fast as over HTTP


def measure(bench, part):
    for streams in STREAMS:
        with running(bench) as node:
            add_appends(bench, part, node, streams)
    with running(bench) as node:
        fill(node, [WORK], MESSAGES_A_SECOND * bench.options.seconds, 5000)
        for clients in CONSUMERS:
            add_consumers(bench, part, node, clients)


def add_appends(bench, part, node, streams):
    """Of one event each, over one connection."""
    label = f"appends to {streams:,} stream{'s' * (streams > 1)}, one connection"
    row = bench.compare(Row(label, "/s"), [
        (f"BatchAppend, {IN_FLIGHT:,} in flight",
         lambda seconds: rate(node.port, "batch", 1, IN_FLIGHT, seconds, streams)),
        ("Append, 64 in flight",
         lambda seconds: rate(node.port, "append", 1, 64, seconds, streams))])
    batched, single = row.samples
    part.judge(f"BatchAppend, {label}: at least {MIN_APPENDS:,}/s",
               row.cell(batched), row.median(batched) >= MIN_APPENDS)
    row.note = f"{row.ratio(single):.2f} of Append"
    part.add(row)


def add_consumers(bench, part, node, clients):
    label = f"messages, {clients} consumer{'s' * (clients > 1)}, {AT_ONCE} at a time"
    row = bench.compare(Row(label, "/s"), [
        ("gRPC", lambda seconds: consume_by_grpc(node, clients, seconds)),
        ("HTTP", lambda seconds: consume(node, clients, AT_ONCE, seconds))])
    part.judge_ratio(f"{label}, over gRPC", row, "HTTP", 1 if clients == AS_FAST else None)
    part.add(row)


def consume_by_grpc(node, clients, seconds):
    """Messages a second; a consumer gets the next ones as it acknowledges."""
    make(node, name_of(WORK), startFrom=0, messageTimeoutMilliseconds=60000,
         maxSubscriberCount=0)
    messages = rate(node.port, "consume", clients, AT_ONCE, seconds, WORK)
    command(node, "DELETE", name_of(WORK))
    return messages
