"""What the gateway costs: its CPU time, its TLS, and HTTP on the port that it shares."""

import contextlib
import json
import math
import subprocess

from authority import Authority
from contenders import STREAMS, Empty
from load import answer_bytes, fill, pass_first_log, read_rate
from node import BUILD, START_SECONDS, free_port, wait_until
from parts import calls, reads
from parts.sizes import running
from processes import processor_seconds
from results import BRIEF_WARM_SECONDS, WARM_SECONDS, Row, alternately

MAX_SHARE, MIN_TLS = 0.3, 0.85
TLS_STREAMS, TLS_EVENTS = 10, 1000

# Mode, connections, calls on each, and events that a call reads: see calls.c.
SHORT_CALLS = {"a read of 1 event, 32 readers": ("read", 32, 1, 1),
               "an append, 64 writers": ("append", 64, 1, 0)}
TLS_CALLS = {"appends, 1 at a time": ("append", 1, 1, 0),
             "appends, 32 at a time": ("append", 4, 8, 0),
             "BatchAppend, 256 in flight": ("batch", 4, 64, 0),
             "reads of 1 event, 32 at a time": ("read", 4, 8, 1),
             "reads of 20 events, 32 at a time": ("read", 4, 8, 20),
             "reads of 1,000 events, 4 at a time": ("read", 4, 1, TLS_EVENTS)}
HTTP_READS = [("one event", reads.HEAD + "/M", 0.8), ("head feed of 20", reads.HEAD, 0.75)]


def make_calls(port, case, seconds, streams):
    mode, connections, at_once, count = case
    return calls.make(port, mode, connections, at_once, seconds, streams, count)


def measure_share(bench, part):
    bench.stop()
    with running(bench) as node:
        pass_first_log(node)
        calls.make(node.port, "fill", 16, 1, 0, STREAMS, 1)
        for label, case in SHORT_CALLS.items():
            row = Row(label, " µs")
            make_calls(node.port, case, BRIEF_WARM_SECONDS, STREAMS)
            for _ in range(bench.options.rounds):
                add_times(row, node, case, bench.options.seconds / 2)
            part.aim(part.add(row), "worker", MAX_SHARE, is_limit=True)


def add_times(row, node, case, seconds):
    pids = {"gateway": node.pid_of("rill-gateway"), "worker": node.worker_pids()[0]}
    before = {name: processor_seconds(pid) for name, pid in pids.items()}
    count = make_calls(node.port, case, seconds, STREAMS)["calls"]
    for name, pid in pids.items():
        row.add(name, 1e6 * (processor_seconds(pid) - before[name]) / count)


@contextlib.contextmanager
def two_ports(node, folder):
    """Of a second gateway before the node's worker, as calls.c names them."""
    plain, secure = free_port(), free_port()
    config, log = folder / "rill.json", folder / "gateway.log"
    config.write_text(json.dumps({"data": "unused", "tls": Authority(folder).section()}))
    command = [BUILD / "gateway/rill-gateway", "--config", config, "--tcp", "off",
               "--listen", f"127.0.0.1:{plain},tls=off", "--listen", f"127.0.0.1:{secure}",
               "--workers", *node.data.glob("run/worker.socket*")]
    with log.open("w") as output, subprocess.Popen(command, stderr=output) as gateway:
        try:
            wait_until(lambda: "info start:" in log.read_text(), START_SECONDS, "it serves")
            yield {"TLS": f"{secure},tls", "plain": plain}
        finally:
            gateway.terminate()


def measure_tls(bench, part):
    """The client runs on the same machine, so its own encryption counts too."""
    bench.stop()
    with running(bench) as node, two_ports(node, bench.new_folder()) as ports:
        pass_first_log(node)
        fill(node, range(1, TLS_STREAMS + 1), TLS_EVENTS)
        for label, case in TLS_CALLS.items():
            row = Row(label, "/s")
            make_calls(ports["plain"], case, BRIEF_WARM_SECONDS, TLS_STREAMS)
            for name in alternately(ports, bench.options.rounds):
                told = make_calls(ports[name], case, bench.options.seconds / 4, TLS_STREAMS)
                row.add(name, told["events"] / max(1, case[-1]) / told["seconds"])
            part.aim(part.add(row), "plain", MIN_TLS)


def measure_port(bench, part):
    for label, where, goal in HTTP_READS:
        size = answer_bytes(bench.node.port, where.replace("N", "1").replace("M", "1"))
        empty = Empty(bench.new_folder(), size, has_gateway=False)
        with bench.taking_part(part, "empty", empty) as runs:
            if runs:
                row = Row(f"{label}, {reads.CLIENTS} clients", "/s")
                add_reads(bench, row, {"Rill": bench.node, "empty": empty}, where)
                part.aim(part.add(row), "empty", goal)


def add_reads(bench, row, servers, where):
    def rate(name, seconds):
        return read_rate(servers[name].base, reads.CLIENTS, seconds, where, bench.streams,
                         bench.events)

    for name in servers:
        rate(name, WARM_SECONDS)
    for name in alternately(servers, bench.options.rounds):
        row.add(name, rate(name, math.ceil(bench.options.seconds / 2)))
