"""How nodes find each other and become a cluster, and what becomes of their stores."""

import tcp
from calls import Client
from lab import AGENT_PORT, TCP_PORT
from members import (address, await_cluster, await_heard, await_log, await_stream, configure,
                     form, gossip, has, launch, listed, share_hosts_file, start_alone, write_alone)
from netns import NETWORKS, PRIVATE, ip
from node import START_SECONDS, wait_until

ADVICE = "does not join, and changes nothing; `rillctl rejoin` sets them aside"
OTHER_ADDRESS = f"{NETWORKS[PRIVATE]}.100"


def test_the_store_with_events_becomes_the_clusters_wherever_it_is_listed(make_lab):
    early, late, holder = nodes = make_lab().nodes
    write_alone(holder, "before")
    launch([early, holder], among=nodes)
    await_heard(early, holder)
    launch([late], among=nodes)
    await_cluster(nodes)
    await_stream(nodes, "before")


def test_a_majority_does_not_wait_for_the_first_node(make_lab):
    first, *others = nodes = make_lab().nodes
    launch(others, among=nodes)
    wait_until(others[0].answers, START_SECONDS, "it answers")
    others[0].store_event("before", {})
    launch([first], among=nodes)
    await_cluster(nodes)
    await_stream([first], "before")


def test_the_untouched_store_of_a_single_node_joins(make_lab):
    untouched, holder, _ = nodes = make_lab().nodes
    start_alone(untouched)
    untouched.stop()
    write_alone(holder, "before")
    launch([untouched, holder], among=nodes)
    await_heard(untouched, holder)
    launch(nodes[2:], among=nodes)
    await_cluster(nodes)
    await_stream(nodes, "before")


def test_a_single_nodes_store_becomes_the_clusters_and_its_own_again(make_lab):
    holder, other, _ = nodes = make_lab().nodes
    write_alone(holder, "before")
    launch([holder, other], among=nodes)
    await_heard(other, holder)
    launch(nodes[2:], among=nodes)
    await_cluster(nodes).store_event("during", {})
    await_stream(nodes, "during")
    for node in nodes:
        node.stop()
    for node in (holder, other):
        start_alone(node)
        assert has(node, "before") and has(node, "during")
        node.store_event("after", {})


def test_two_stores_with_events_are_both_left_as_they_are(make_lab):
    one, other, _ = nodes = make_lab().nodes
    write_alone(one, "one")
    write_alone(other, "other")
    launch(nodes)
    wait_until(lambda: ADVICE in one.output + other.output, START_SECONDS,
               "the log says what to do")
    for node in nodes:
        node.stop()
    start_alone(one)
    start_alone(other)
    assert (has(one, "one"), has(one, "other")) == (True, False)
    assert (has(other, "one"), has(other, "other")) == (False, True)


def test_a_store_with_events_stays_out_of_a_running_cluster_until_it_is_emptied(make_lab):
    *running, late = nodes = make_lab().nodes
    write_alone(late, "own")
    launch(running, among=nodes)
    wait_until(running[0].answers, START_SECONDS, "it answers")
    running[0].store_event("shared", {})
    launch([late], among=nodes)
    await_log(late, ADVICE)
    assert not await_heard(running[0], late)["isMember"]
    start_alone(late)
    assert (has(late, "own"), has(late, "shared")) == (True, False)

    late.crash()
    late.wipe()
    launch([late], among=nodes)
    await_cluster(nodes)
    await_stream([late], "shared")


def form_by_seed(nodes):
    """Each knows only the first."""
    for node in nodes:
        configure(node, seeds=[nodes[0].member["listen"]], size=len(nodes))
        node.launch()
    return await_cluster(nodes)


def test_nodes_that_know_one_seed_tell_clients_of_all(make_lab):
    nodes = make_lab(heartbeat_ms=500).nodes
    master = form_by_seed(nodes)
    replica = next(node for node in nodes if node is not master)
    assert {url: (each["state"], each["externalTcpPort"])
            for url, each in gossip(replica).items()} == {
        node.base: ("Master" if node is master else "Slave", TCP_PORT) for node in nodes}
    with Client(f"{replica.host}:{replica.port}") as client:
        assert {each.address.host.decode() for each in client.gossip().members} == {
            node.host for node in nodes}
    with tcp.Connection(TCP_PORT, host=replica.host) as connection:
        told = connection.expect(tcp.NOT_HANDLED, connection.send(
            tcp.APPEND, tcp.appending("s", tcp.event(), needs_master=True)))
        assert (told.master.host.decode(), told.master.port) == (master.host, TCP_PORT)


def test_members_find_each_other_again_without_their_seed(make_lab):
    seed, *others = nodes = make_lab().nodes
    form_by_seed(nodes)
    for node in nodes:
        node.crash()
    for node in others:
        node.launch()
    await_cluster(others, dead=[seed]).store_event("after", {})


def test_a_member_is_recognised_at_another_address(make_lab):
    *_, moved = nodes = make_lab().nodes
    form_by_seed(nodes).store_event("before", {})
    before = address(moved)
    moved.stop()
    configure(moved, listen=before.replace(str(AGENT_PORT), str(AGENT_PORT + 1)),
              seeds=[address(nodes[0])], size=len(nodes))
    moved.launch()
    await_cluster(nodes).store_event("after", {})
    await_stream([moved], "after")
    assert before not in listed(nodes[0])


def test_one_name_with_several_addresses_and_a_size_is_enough(make_lab, tmp_path):
    nodes = make_lab().nodes
    share_hosts_file(nodes, tmp_path).write_text("".join(
        f"{node.machine.address(PRIVATE)} all.rill.test\n" for node in nodes))
    for node in nodes:
        configure(node, seeds=[f"all.rill.test:{AGENT_PORT}"], size=len(nodes))
        node.launch()
    await_cluster(nodes).store_event("after", {})
    await_stream(nodes, "after")


def test_a_name_is_resolved_again_when_its_address_changes(make_lab, tmp_path):
    *_, moved = nodes = make_lab().nodes
    path = share_hosts_file(nodes, tmp_path)
    for node in nodes:
        node.listen = f"node{node.machine.number}.rill.test:{AGENT_PORT}"
    path.write_text("".join(f"{node.machine.address(PRIVATE)} {node.listen.split(':')[0]}\n"
                            for node in nodes))
    form(nodes)
    moved.stop()
    ip([f"address flush dev {PRIVATE}", f"address add {OTHER_ADDRESS}/24 dev {PRIVATE}"],
       moved.machine.enter())
    path.write_text(path.read_text().replace(moved.machine.address(PRIVATE), OTHER_ADDRESS))
    moved.launch()
    await_cluster(nodes).store_event("after", {})
    await_stream([moved], "after")
