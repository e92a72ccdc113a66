"""Consumer groups: messages that are taken and answered for, and what an append
costs whose stream has many groups."""

from events import ADMIN, JSON, path
from groups import command, group, info, make
from load import EVENT_BYTES, fill, name_of, run, wrk, wrk_command
from results import Row

WORK, BUSY, QUIET = 0, 1001, 1002  # streams that other parts leave alone
MESSAGES_A_SECOND = 200_000  # more than are taken
CONSUMERS, AT_ONCE = (1, 8, 64), (1, 20)
MIN_RATE = {1: 10_000, 8: 25_000}  # 20 at a time
GROUPS = 1000


def measure(bench, part):
    node = bench.node
    fill(node, [WORK], MESSAGES_A_SECOND * bench.options.seconds, 5000)
    for clients in CONSUMERS:
        row = bench.compare(Row(f"{clients} consumer{'s' * (clients > 1)}", "/s"), [
            (f"{count} at a time",
             lambda seconds, count=count: consume(node, clients, count, seconds))
            for count in AT_ONCE])
        part.add(row)
        if clients in MIN_RATE:
            found = row.median("20 at a time")
            part.judge(f"messages, {row.label}, 20 at a time: at least "
                       f"{MIN_RATE[clients]:,}/s", f"{found:,.0f}/s",
                       found >= MIN_RATE[clients])
    measure_appends(bench, part)


def consume(node, clients, at_once, seconds):
    """Messages a second that were taken, and most of them answered for."""
    stream = name_of(WORK)
    make(node, stream, startFrom=0, messageTimeoutMilliseconds=60000)
    run(*wrk_command(node.base, "consume.lua", clients, seconds,
                     group(stream), at_once))
    told = info(node, stream)
    assert told["readBufferCount"] > 0, "there were too few events"
    assert told["totalInFlightMessages"] <= 2 * clients * at_once
    command(node, "DELETE", stream)
    return told["totalItemsProcessed"] / seconds


def measure_appends(bench, part):
    """To a stream that nobody reads, and to one with many groups."""
    for n in range(GROUPS):
        answer = bench.node.request("PUT", group(
            name_of(BUSY), name=f"group-{n}"), "{}",
            {"Content-Type": JSON, **ADMIN})
        assert answer.status == 201, answer.body
    part.add(bench.compare(Row("appends to one stream, 32 clients", "/s"), [
        (name, lambda seconds, stream=stream: wrk(
            bench.node.base, "post.lua", 32, seconds, path(name_of(stream)), 1, 1,
            EVENT_BYTES))
        for name, stream in (("without groups", QUIET),
                             (f"with {GROUPS:,} groups", BUSY))]))
