"""Every member refuses writes in a phase of a switch that takes none, and goes on serving reads."""

import groups
from events import ADMIN, fill, get, path
from members import await_stream, command
from node import START_SECONDS, wait_until
from phases import PEER, Phase, end_of, set_phase
from stores import assert_sound


def refuses(node) -> bool:
    answer = node.append("orders", {})
    assert answer.status in (423, 503), answer.body
    return PEER.encode() in answer.body


def test_the_phase_outlives_the_master_and_reaches_a_copy(lab):
    first, wiped = lab.master, lab.followers[0]
    fill(first, "orders", 2)
    groups.make(first, "orders")
    end = set_phase(first, Phase.TURNED_BACK)
    wiped.stop()
    wiped.wipe()
    wiped.start()
    lab.await_whole()
    await_stream(lab.nodes, "orders")
    command(first, "step-down")
    wait_until(lambda: lab.find_master() not in (None, first), START_SECONDS, "another node is master")
    for node in lab.nodes:
        wait_until(lambda node=node: refuses(node), START_SECONDS, "it names the other server")
        assert get(node, groups.group("orders", 1), groups.MESSAGES).status == 423
        assert node.request("POST", "/admin/scavenge", headers=ADMIN).status == 423
        assert get(node, path("orders")).status == 200
        assert get(node, "/connectors", headers=ADMIN).status == 200  # a replica first asks how far the master is
        assert end_of(node) == end
    assert set_phase(lab.master, Phase.NONE) == end
    assert [node.append("orders", {}).status for node in lab.nodes] == [201] * 3
    assert_sound(lab)
