"""A replica at the end of a long link, with TLS, does all that a near one does."""

import concurrent.futures
import pathlib
from collections.abc import Iterator

import pytest

from events import event, fill, path, post
from groups import answer_for, make, take
from lab import ClusterNode, Lab
from long_links import DEVICE, long_links
from members import address, await_cluster, await_stream, command, form, launch, refusal
from netns import ip
from node import START_SECONDS, wait_until
from stores import MIB
from test_security import secret

WRITERS = 8


@pytest.fixture(scope="module", ids="{}ms".format,
                params=[200, pytest.param(600, marks=pytest.mark.fault_run)])
def far(request: pytest.FixtureRequest, client_namespace: object,
        tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterNode]:
    """It was added by a command, over that link.  The other node is master."""
    folder = tmp_path_factory.mktemp("lab")
    lab = Lab(folder, count=2, **secret(folder / "keys"))
    master, replica = lab.nodes
    try:
        with long_links([(master.machine, replica.machine)], request.param):
            for node in lab.nodes:  # with real packets, TCP starts slowly
                ip([f"link set {DEVICE} mtu 1500"], node.machine.enter())
            form([master])
            master.store_event("copied", {})
            launch([replica], among=lab.nodes, votes=False)
            command(master, "add-node", address(replica), "--no-vote")
            await_cluster([master], others=[replica])
            yield replica
    finally:
        lab.tell()
        lab.close()


def connections(node: ClusterNode) -> int:
    """How many its machine has ever opened."""
    lines = pathlib.Path(f"/proc/{node.machine.holder.pid}/net/snmp").read_text().splitlines()
    names, values = (line.split() for line in lines if line.startswith("Tcp:"))
    return int(values[names.index("ActiveOpens")])


def test_it_copies_the_store(far: ClusterNode) -> None:
    await_stream([far], "copied")


def test_it_forwards_appends_over_connections_that_it_keeps(far: ClusterNode) -> None:
    before = connections(far)
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as writers:
        answers = writers.map(lambda _: far.once.append("s", {}).status, range(3 * WRITERS))
        assert set(answers) == {201}
    assert connections(far) - before < 2 * WRITERS


def test_it_forwards_an_append_that_takes_many_round_trips(far: ClusterNode) -> None:
    assert post(far.once, path("large"), [event("x" * MIB)]).status == 201


def test_it_forwards_commands(far: ClusterNode) -> None:
    assert "no majority would be up" in refusal(far, "remove-node", address(far.lab.master))


def test_it_serves_consumer_groups(far: ClusterNode) -> None:
    make(far.once, "orders")
    ids = fill(far.once, "orders", 2)
    assert take(far.once, "orders") == ids
    assert answer_for(far.once, "orders", ids).status == 202


def test_a_creation_whose_reply_was_lost_is_no_conflict(far: ClusterNode) -> None:
    """The master hears the request, but none of its packets arrive until the replica has given up on it."""
    at_master = far.lab.master.machine.enter()
    assert far.once.append("opens-a-connection", {}).status == 201
    ip([f"rule add to {address(far).partition(':')[0]} blackhole pref 5"], at_master)
    with concurrent.futures.ThreadPoolExecutor(1) as creator:
        made = creator.submit(make, far.once, "resent")
        try:
            wait_until(lambda: far.role != "replica", START_SECONDS, "the replica misses its master")
        finally:
            ip(["rule del pref 5"], at_master)
        made.result()
