"""Elections at bad moments lose no acknowledged event, and show no other."""

import signal
import socket
import time

import pytest

from disk_faults import FOR_EVER, HANG, start_with_faults
from events import event, path, post, stored_ids
from lab import AGENT_PORT, CALM
from netns import CLIENT, NETWORKS, PRIVATE, PUBLIC
from node import START_SECONDS, wait_until
from sse import Feed, live_path
from stores import (append_each, assert_sound, await_agent, await_events,
                    await_master_among)

STREAM = "contested"
NAME_SERVER = f"{NETWORKS[PUBLIC]}.{CLIENT}"
# Longer than an election timeout, and shorter than a name server is waited for.
WATCH_SECONDS = 4


@pytest.mark.parametrize("end,vain_starts", [("crash", 0), ("stop", 2)])
def test_a_replica_that_was_away_does_not_win_against_one_that_stayed(
        make_lab, end, vain_starts):
    """However often it was started without finding anybody."""
    lab = make_lab()
    lab.start()
    old, (away, stayed) = lab.master, lab.followers
    getattr(away, end)()
    ids = append_each(old, STREAM, 1)
    old.crash()
    lab.networks.cut_off([away.machine], PRIVATE)
    for _ in range(vain_starts):
        away.launch()
        await_agent(away)
        away.crash()
    lab.networks.heal()
    away.launch()
    assert stored_ids(await_master_among([away, stayed]), STREAM) == ids
    await_events(away, STREAM, ids)


@pytest.mark.parametrize("file", ["state", ""], ids=["term", "any"])
def test_a_candidate_whose_disk_stalls_undoes_nothing_when_it_goes_on(
        make_lab, tmp_path, file):
    """The master pauses, so a replica stands for election.  While that one waits
    for a flush, the master wakes up, and takes appends with the third node."""
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    old, others = lab.master, lab.followers
    ids = append_each(old, STREAM, 1)
    for node in others:
        await_events(node, STREAM, ids)
        faults[node].arm("rill-agent", "fdatasync", HANG, 1, times=FOR_EVER, file=file)
    old.machine.signal_all(signal.SIGSTOP)
    late = wait_until(lambda: next((n for n in others if faults[n].hits), None),
                      START_SECONDS, "a replica waits for its disk")
    third, = (node for node in others if node is not late)
    faults[third].disarm()
    old.machine.signal_all(signal.SIGCONT)
    ids += append_each(old, STREAM, 20)
    faults[late].disarm()
    ids += append_each(late, STREAM, 1)
    for node in lab.nodes:
        await_events(node, STREAM, ids)
    assert_sound(lab)


def first_event_after(node, number):
    """What a subscriber gets; None if the node ends the feed first."""
    with Feed(node, live_path(STREAM), {"Last-Event-ID": str(number)}) as feed:
        if feed.status != 200:
            return None
        return next((m.data["eventId"] for m in feed if not m.event), None)


def test_no_subscriber_gets_what_a_master_wrote_alone_before_it_died(lab):
    """It comes back over a slow network, and is asked before it has caught up."""
    old, others = lab.master, lab.followers
    append_each(old, STREAM, 1)
    lab.networks.cut_off([old.machine], PRIVATE)
    assert post(old.once, path(STREAM), [event()]).status == 503
    old.crash()
    kept, = append_each(await_master_among(others), STREAM, 1)
    old.start()
    with Feed(old, live_path(STREAM), {"Last-Event-ID": "0"}) as feed:
        lab.networks.heal()
        lab.networks.slow_down([old.machine], PRIVATE)
        old.store_event("other", {})
        got = feed.status == 200 and next(
            (m.data["eventId"] for m in feed if not m.event), None)
    assert kept == (got or wait_until(lambda: first_event_after(old, 0),
                                      START_SECONDS, "it gets an event"))


def use_names(lab, folder):
    """Nodes know each other by the names in the file that is returned, and ask
    NAME_SERVER for what is not in it."""
    names = {node: f"node{node.data.name}.rill.test" for node in lab.nodes}
    files = {"hosts": "".join(f"{node.machine.address(PRIVATE)} {name}\n"
                              for node, name in names.items()),
             "resolv.conf": f"nameserver {NAME_SERVER}\n",
             "nsswitch.conf": "hosts: files dns\n"}
    mounts = ""
    for name, text in files.items():
        (folder / name).write_text(text)
        mounts += f'mount --bind "$0/{name}" /etc/{name} && '
    for node in lab.nodes:
        node.listen = f"{names[node]}:{AGENT_PORT}"
        node.wrapper = ["unshare", "--mount", "sh", "-c", mounts + 'exec "$@"', folder]
    for node in lab.nodes:
        node.configure([n.member for n in lab.nodes])
    return folder / "hosts"


def test_a_master_is_elected_and_stays_while_the_name_server_is_silent(
        make_lab, tmp_path):
    lab = make_lab(**CALM)
    hosts = use_names(lab, tmp_path)
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind((NAME_SERVER, 53))
        lab.start()
        old, others = lab.master, lab.followers
        hosts.write_text("")
        old.store_event(STREAM, {})
        old.crash()
        new = await_master_among(others)
        new.store_event(STREAM, {})
        end = time.monotonic() + WATCH_SECONDS
        while time.monotonic() < end:
            assert new.once.append(
                STREAM, {}, headers={"ES-RequireMaster": "True"}).status == 201
