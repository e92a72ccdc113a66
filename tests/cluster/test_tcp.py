"""Clients of the TCP protocol at the nodes of a cluster."""

import tcp
from calls import pb
from lab import TCP_PORT
from node import START_SECONDS, wait_until
from tcp import appending, data_of, event


def connected(node):
    return tcp.Connection(TCP_PORT, host=node.host)


def test_a_replica_names_the_master_to_who_requires_it_and_serves_the_others(lab):
    master, replica = lab.master, lab.followers[0]
    members = replica.request("GET", "/gossip").json()["members"]
    assert [(each["externalTcpIp"], each["externalTcpPort"]) for each in members] == [
        (node.host, TCP_PORT) for node in lab.nodes]
    with connected(replica) as connection:
        for command, message in [
                (tcp.APPEND, appending("s", event(), needs_master=True)),
                (tcp.DELETE, pb.TcpStreamChange(stream=b"s", expected=-2, needs_master=True)),
                (tcp.START, pb.TcpStreamChange(stream=b"s", needs_master=True)),
                (tcp.READ, pb.TcpReadStream(stream=b"s", count=1, needs_master=True)),
                (tcp.CREATE_GROUP, pb.TcpGroup(stream=b"s", group=b"g")),
                (tcp.CONSUME, pb.TcpConsume(stream=b"s", group=b"g", buffer=1))]:
            told = connection.expect(tcp.NOT_HANDLED, connection.send(command, message))
            assert told.reason == pb.TcpNotHandled.NOT_MASTER
            assert (told.master.host.decode(), told.master.port, told.master.http_port) == (
                master.host, TCP_PORT, master.port)
        for n in range(20):
            assert connection.append("s", event(b"%d" % n), version=n - 1).result == tcp.DONE
            assert data_of(connection.read("s", n).events) == [b"%d" % n]


def test_a_client_at_a_replica_outlives_the_master(lab):
    replica = lab.followers[0]
    with connected(replica) as connection:
        subscription, _ = connection.subscribe("followed")
        connection.append("followed", event(b"0"))
        lab.master.crash()
        second = event(b"1")
        wait_until(lambda: connection.append("followed", second, version=0).result == tcp.DONE,
                   START_SECONDS, "another master takes it")
        assert data_of(connection.events(subscription, 2)) == [b"0", b"1"]
    wait_until(lambda: replica.request("GET", "/gossip?format=json").json()["members"][0]["state"]
               == "Master", START_SECONDS, "clients are told of the new master first")
