"""What indexes cost, as far as one node shows it: a category's pages beside a
stream's, and appends to streams that have a category beside those that have none."""

from events import event, post
from load import ANEW, EVENT_BYTES, read_rate, wrk
from results import Row

CATEGORIES, PAGE = 10, 20
READERS, WRITERS = 32, 64
STREAM, CATEGORY = "stream", "category"


def measure(bench, part):
    node = bench.node
    for category in range(1, CATEGORIES + 1):
        write_page(node, category)
    part.add(compare(bench, f"pages of {PAGE}, uncached", {
        STREAM: lambda seconds: read_pages(node, "paged-N", seconds),
        CATEGORY: lambda seconds: read_pages(node, "$ce-N", seconds)}))
    part.add(compare(bench, f"appends, {WRITERS} clients", {
        STREAM: lambda seconds: append(node, "loadN", seconds),
        CATEGORY: lambda seconds: append(node, "load-N", seconds)}))


def write_page(node, category):
    """As many events of one stream, and of streams of a category."""
    streams = [f"{category}-{n}" for n in range(PAGE)]
    for stream in [f"paged-{category}"] * PAGE + streams:
        answer = post(node, f"/streams/{stream}", [event()])
        assert answer.status == 201, answer.body


def read_pages(node, feed, seconds):
    return read_rate(node.base, READERS, seconds,
                     f"/streams/{feed}/0/forward/{PAGE}", CATEGORIES, 1, ANEW)


def append(node, stream, seconds):
    return wrk(node.base, "post.lua", WRITERS, seconds, f"/streams/{stream}",
               1000, 1, EVENT_BYTES)


def compare(bench, label, contenders):
    row = bench.compare(Row(label, "/s"), contenders.items())
    row.note = f"{row.ratio(STREAM, of=CATEGORY):.2f} of the stream's rate"
    return row
