"""Nodes as in containers: they know each other's HTTP ports, and their addresses change."""

import http.server
import json
import threading

import tcp
from calls import Client
from lab import AGENT_PORT, CALM, HTTP_PORT, TCP_PORT
from members import (Appender, await_cluster, await_heard, await_log, await_stream, configure,
                     gossip, share_hosts_file, update_settings)
from netns import CLIENT, NETWORKS, PRIVATE, PUBLIC


def seed_of(node):
    return f"{node.host}:{HTTP_PORT}"


def prepare(node, seeds, size=3, **section):
    port = node.listen.rpartition(":")[2]
    configure(node, **{"gossip_seeds": seeds, "size": size, "bind": f"0.0.0.0:{port}", **section})


def launch(nodes, among=None, **section):
    """Each has the others as its seeds."""
    for node in nodes:
        prepare(node, [seed_of(each) for each in among or nodes if each is not node], **section)
        node.launch()


def test_nodes_with_different_replication_ports_find_each_other(make_lab):
    nodes = make_lab().nodes
    for port, node in enumerate(nodes, AGENT_PORT):
        node.listen = f"{node.machine.address(PRIVATE)}:{port}"
        node.more_environment = {"http_proxy": "http://127.0.0.1:1"}
        launch([node], among=nodes, bind=f"[::]:{port}")
    await_cluster(nodes).store_event("after", {})
    await_stream(nodes, "after")


def test_a_name_may_resolve_late_and_gain_addresses(make_lab, tmp_path):
    """The first node takes no write while it is alone."""
    first, *others = nodes = make_lab().nodes
    hosts = share_hosts_file(nodes, tmp_path)
    first.listen = f"first.rill.test:{AGENT_PORT}"
    for node in nodes:  # only the first can find the others
        prepare(node, [f"all.rill.test:{HTTP_PORT}" if node is first else seed_of(node)])
        node.launch()
    first.start()
    assert first.once.append("early", {}).status == 503
    await_log(first, "the name does not resolve")
    for known in (others[:1], others):
        hosts.write_text(f"{first.host} first.rill.test\n" +
                         "".join(f"{node.host} all.rill.test\n" for node in known))
        await_cluster([first, *known])


def test_all_nodes_return_at_once_under_other_addresses(make_lab):
    """Two swap theirs, and the third gets a new one."""
    *three, new = a, b, c, _ = make_lab(count=4).nodes
    launch(three)
    await_cluster(three)
    with Appender(three) as appender:
        pass
    for node in three:
        node.crash()
    for source, target in ((c, new), (a, c), (b, a), (c, b)):
        source.store.rename(target.store)
    launch(moved := [a, b, new])
    master = await_cluster(moved)
    appender.check(moved)
    master.store_event("after", {})
    assert set(gossip(master)) == {node.base for node in moved}
    assert not any("removing" in node.output for node in moved)


def test_a_name_that_led_to_the_wrong_node_is_looked_up_again(make_lab, tmp_path):
    a, b, c = nodes = make_lab().nodes
    hosts = share_hosts_file(nodes, tmp_path)
    for name, node in zip("abc", nodes):
        node.listen = f"{name}.rill.test:{AGENT_PORT}"
    right = f"{a.host} a.rill.test\n{b.host} b.rill.test\n{c.host} c.rill.test\n"
    hosts.write_text(right)
    launch(nodes)
    await_cluster(nodes)
    for node in nodes:
        node.crash()
    hosts.write_text(f"{b.host} a.rill.test\n{c.host} b.rill.test\n{a.host} c.rill.test\n")
    launch(nodes)
    for node, other in (a, b), (b, c), (c, a):
        await_heard(node, other)
    hosts.write_text(right)
    await_cluster(nodes)


def test_an_empty_node_at_a_new_address_replaces_a_dead_member(make_lab):
    *two, dead, new = make_lab(count=4).nodes
    launch([*two, dead])
    await_cluster([*two, dead])
    with Appender(two) as appender:
        dead.crash()
        launch([new], among=two)
        await_cluster([*two, new])
    appender.check([*two, new])

    new.crash()
    dead.launch()  # with its data, and now it is the replacement
    await_cluster([*two, dead])
    appender.check([dead])


def test_a_node_that_does_not_vote_is_admitted_beyond_the_size(make_lab):
    *three, reader = make_lab(count=4).nodes
    launch([reader], among=three, votes=False)
    launch(three)
    await_cluster(three, others=[reader]).store_event("after", {})
    await_stream([reader], "after")


def test_a_surplus_node_is_admitted_if_the_master_allows_it(make_lab):
    *three, surplus = make_lab(count=4).nodes
    launch(three, admits_surplus=True)
    await_cluster(three).store_event("before", {})
    launch([surplus], among=three)
    await_cluster(three, others=[surplus])
    await_stream([surplus], "before")


def test_clients_are_sent_to_the_ports_that_each_node_advertises(make_lab):
    """The urls have one port, which is not the one that the client has used."""
    nodes = make_lab(count=2, **CALM).nodes
    for node in nodes:
        prepare(node, [seed_of(nodes[0])], size=2)
        update_settings(node, strict_url=True, url=f"http://{node.host}:80",
                        tcp_port=3000 + node.machine.number,
                        secure_tcp_port=4000 + node.machine.number)
        node.launch()
    master = await_cluster(nodes)
    replica, = set(nodes) - {master}
    with Client(seed_of(replica)) as client:
        assert {(each.address.host.decode(), each.address.port)
                for each in client.gossip().members} == {(node.host, 80) for node in nodes}
    with tcp.Connection(TCP_PORT, host=replica.host) as connection:
        told = connection.expect(tcp.NOT_HANDLED, connection.send(
            tcp.APPEND, tcp.appending("s", tcp.event(), needs_master=True))).master
    assert (told.http_port, told.port, told.secure_port) == (
        80, 3000 + master.machine.number, 4000 + master.machine.number)
    answer = replica.once.append("s", {}, headers={"ES-RequireMaster": "True"})
    assert answer.headers["location"] == f"http://{master.host}:80/streams/s"


NO_ADDRESS = "it has no replication address"
WRONG_SEEDS = {
    "page": (200, "<html>", NO_ADDRESS),
    "empty": (200, "", NO_ADDRESS),
    "portless": (200, json.dumps({"replication": "node"}), NO_ADDRESS),
    "large": (200, " " * 100_000, "the response is too large"),
    "moved": (307, "", "status 307"),
}


class WrongSeed(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status, body, _ = WRONG_SEEDS[self.headers["Host"].partition(".")[0]]
        self.send_response(status)
        self.send_header("Location", "/info")
        self.end_headers()
        self.wfile.write(body.encode())


def test_the_log_says_what_is_wrong_with_a_seed(make_lab, tmp_path):
    node, = make_lab(count=1).nodes
    here = f"{NETWORKS[PUBLIC]}.{CLIENT}"
    share_hosts_file([node], tmp_path).write_text(
        "".join(f"{here} {name}.test\n" for name in WRONG_SEEDS))
    with http.server.ThreadingHTTPServer((here, 0), WrongSeed) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        port = server.server_port
        prepare(node, [f"{name}.test:{port}" for name in WRONG_SEEDS])
        node.launch()
        for name, (_, _, why) in WRONG_SEEDS.items():
            await_log(node, f"{name}.test:{port}: /info at {here}:{port}: {why}")
        server.shutdown()
