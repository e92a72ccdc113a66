"""Clusters that form from the settings of a KurrentDB deployment."""

from node import START_SECONDS, wait_until

RETRIES = "maxDiscoverAttempts=300"  # until a leader is elected
FOLLOWER, LEADER = "NODE_STATE_FOLLOWER", "NODE_STATE_LEADER"


def await_members(deployment, connection, *states):
    """{address: state}, once gossip shows exactly these states."""
    def find():
        members = deployment.client(connection, "members")["members"]
        return sorted(members.values()) == sorted(states) and members
    return wait_until(find, START_SECONDS, f"the members are {states}")


def test_nodes_with_seeds_and_tls_outlive_their_leader(compose, make_certificates):
    make_certificates(*(f"node{n},172.29.0.1{n}" for n in (1, 2, 3)))
    nodes = {f"127.0.0.1:211{n}": f"node{n}" for n in (1, 2, 3)}
    connection = (f"kurrentdb://admin:changeit@{','.join(nodes)}"
                  f"?tlsCaFile=certs/ca/ca.crt&{RETRIES}")
    deployment = compose("cluster-seeds").up()
    deployment.assert_serves(connection)
    members = await_members(deployment, connection, LEADER, FOLLOWER, FOLLOWER)
    assert set(members) == set(nodes)
    leader, = (nodes[address] for address, state in members.items() if state == LEADER)
    assert deployment[leader].stop() == 0
    deployment.assert_serves(connection, earlier=1)


def test_nodes_find_each_other_by_dns_and_again_at_new_addresses(compose):
    connection = f"kurrentdb+discover://nodes.test:2113?tls=false&{RETRIES}"
    deployment = compose("cluster-dns").up()
    deployment.assert_serves(connection)
    await_members(deployment, connection, LEADER, FOLLOWER, FOLLOWER)
    deployment.down()
    deployment.up().assert_serves(connection, earlier=1)


def test_a_read_only_replica_serves_what_the_cluster_wrote(compose):
    connection = f"kurrentdb://node1:2113,node2:2113,node3:2113?tls=false&{RETRIES}"
    deployment = compose("read-only-replica").up()
    deployment.assert_serves(connection)
    members = await_members(
        deployment, connection, LEADER, FOLLOWER, FOLLOWER, "NODE_STATE_REPLICA")
    assert members["reader:2113"] == "NODE_STATE_REPLICA"
    reader = connection + "&nodePreference=readOnlyReplica"
    wait_until(lambda: deployment.client(reader, "count") == {"count": 1},
               START_SECONDS, "the replica has the event")
