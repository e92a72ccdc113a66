"""Members are added, removed and replaced while a client appends."""

import json
import re
import shutil

from calls import Client
from members import (Appender, address, await_cluster, await_heard, await_log, await_stream,
                     command, configure, form, gossip, launch, listed, refusal)
from netns import run
from node import BUILD, START_SECONDS, wait_until

READ_ONLY_REPLICA = 14  # in gossip over gRPC
NOWHERE = "10.77.0.99:7001"  # on the lab's private network


def launch_newcomer(new, members, **section):
    """It knows the members, but their rill.json does not name it."""
    launch([new], among=[*members, new], **section)
    await_heard(members[0], new)


def line_of(node, other):
    """The line that rillctl cluster prints there for the other."""
    return next(line for line in command(node, "cluster").splitlines() if other.base in line)


def offered(node, *words):
    """What the shell offers as the next word."""
    line = " ".join(["rillctl", "--config", str(node.config), *words, ""])
    return set(run(BUILD / "store/rillctl", "complete", "--", line, "").split())


def test_a_node_that_no_member_names_is_a_member_once_it_is_added(make_lab):
    *three, new = nodes = make_lab(count=4).nodes
    master = form(three)
    launch_newcomer(new, three)
    assert line_of(three[0], new).endswith(f"{new.base} (not a member)")
    assert new.base not in gossip(three[0])

    replica = next(node for node in three if node is not master)
    with Appender(three) as appender:
        said = command(replica, "add-node", address(new), "--json")
        await_cluster(nodes)
    assert json.loads(said) == {"added": address(new), "votes": True}
    appender.check(nodes)
    assert list(gossip(three[0])) == [node.base for node in nodes]


def test_a_node_that_does_not_vote_serves_as_a_read_only_replica(make_lab):
    *three, new = make_lab(count=4).nodes
    form(three)
    launch_newcomer(new, three)
    command(three[0], "add-node", address(new), "--no-vote")
    await_cluster(three, others=[new])
    with Appender([new]) as appender:
        assert line_of(three[0], new).endswith(f"{new.base} (does not vote)")
        assert gossip(three[0])[new.base]["state"] == "ReadOnlyReplica"
        with Client(f"{new.host}:{new.port}") as client:
            assert client.gossip().members[3].state == READ_ONLY_REPLICA
    appender.check([new])


def test_a_node_that_does_not_vote_makes_no_majority(make_lab):
    *two, reader = nodes = make_lab().nodes
    launch(two, among=nodes)
    launch([reader], among=nodes, votes=False)
    master = await_cluster(two, others=[reader])
    next(node for node in two if node is not master).crash()
    assert master.once.append("lost", {}).status == 503


def test_a_member_loses_its_vote_and_gets_it_back(make_lab):
    *two, third = nodes = make_lab().nodes
    form(nodes)
    with Appender(nodes) as appender:
        command(two[0], "add-node", address(third), "--no-vote")
        await_cluster(two, others=[third])
        command(two[0], "add-node", address(third))
        await_cluster(nodes)
    appender.check(nodes)


def test_the_master_is_removed_and_stays_out_until_it_is_added_again(make_lab):
    nodes = make_lab().nodes
    removed = form(nodes)
    two = [node for node in nodes if node is not removed]
    with Appender(two) as appender:
        command(two[0], "remove-node", address(removed))
        await_cluster(two)
        removed.stop()
        removed.launch()
        await_heard(removed, two[0])
        appender.await_more()
        assert not await_heard(two[0], removed)["isMember"]
        assert gossip(two[0])[removed.base]["state"] == "Unknown"
        assert removed.once.append("refused", {}).status == 503

        command(two[0], "add-node", address(removed))
        await_cluster(nodes)
    appender.check(nodes)


def test_a_node_that_removes_itself_replies_before_it_restarts(make_lab):
    nodes = make_lab().nodes
    form(nodes)
    for removed in nodes:
        two = [node for node in nodes if node is not removed]
        assert "is no longer a member" in command(removed, "remove-node", address(removed))
        await_log(removed, "this node was removed")
        command(await_cluster(two), "add-node", address(removed))
        await_cluster(nodes)


def test_a_removed_node_no_longer_counts_towards_a_majority(make_lab):
    *three, dead = make_lab(count=4).nodes
    form([*three, dead])
    dead.crash()
    await_cluster(three, dead=[dead])
    with Appender(three[:2]) as appender:
        command(three[0], "remove-node", address(dead))
        await_cluster(three)
        three[2].crash()
    appender.check(three[:2])


def test_a_node_with_a_new_disk_takes_its_old_place_without_a_command(make_lab):
    *two, wiped = nodes = make_lab().nodes
    form(nodes)
    with Appender(two) as appender:
        wiped.crash()
        wiped.wipe()
        appender.await_more()
        wiped.launch()
        await_cluster(nodes)
    appender.check(nodes)


def test_a_dead_node_is_replaced_by_one_at_another_address(make_lab):
    *two, dead, new = make_lab(count=4).nodes
    form([*two, dead])
    dead.crash()
    await_cluster(two, dead=[dead])
    with Appender(two) as appender:
        launch_newcomer(new, two)
        assert offered(two[0], "replace-node") == set(map(address, [*two, dead]))
        assert offered(two[0], "replace-node", address(dead)) == {address(new)}
        command(two[0], "replace-node", address(dead), address(new))
        await_cluster([*two, new])
    appender.check([*two, new])


def test_a_dead_nodes_successor_may_be_listed_before_it_runs(make_lab):
    """Two of the four that rill.json names are still a majority of the members."""
    *two, dead, new = nodes = make_lab(count=4).nodes
    form([*two, dead])
    dead.crash()
    with Appender(two) as appender:
        for node in two:
            node.stop()
            launch([node], among=nodes)
            await_cluster(two, dead=[dead])
            appender.await_more()
        launch([new], among=nodes)
        await_cluster([*two, new], dead=[dead])
    appender.check([*two, new])


def test_only_a_member_that_is_no_longer_listed_is_forgotten(make_lab):
    *two, dead = nodes = make_lab().nodes
    form(nodes)
    for node in nodes:
        node.crash()
    launch(two)
    await_cluster(two, dead=[dead])
    wait_until(lambda: re.search(rf"^unlisted .* {address(dead)}$",
                                 command(two[0], "cluster"), re.M),
               START_SECONDS, "it is shown as unlisted")
    assert [each["isAlive"] for each in gossip(two[0]).values()] == [True, True, False]
    assert "unlisted" in refusal(two[0], "forget", address(two[1]))
    assert "is not a member" in refusal(two[0], "forget", NOWHERE)
    command(two[0], "forget", address(dead))
    await_cluster(two)
    assert list(gossip(two[0])) == [node.base for node in two]


def test_adding_a_node_warns_of_a_voter_that_is_down(make_lab):
    *three, new = make_lab(count=4).nodes
    master = form(three)
    dead = next(node for node in three if node is not master)
    launch_newcomer(new, three)
    dead.crash()
    wait_until(lambda: "role" not in listed(master)[address(dead)], START_SECONDS, "it is silent")
    said = command(master, "add-node", address(new))
    assert re.findall(r"rillctl remove-node (\S+)", said) == [address(dead)]


def test_a_change_that_makes_no_sense_is_refused_and_changes_nothing(make_lab):
    one, other, _ = nodes = make_lab().nodes
    form(nodes)
    for words in (["add-node", "no address"], ["add-node", "\udcff"], ["remove-node", NOWHERE],
                  ["replace-node", NOWHERE, address(other)],
                  ["replace-node", address(other), "no address"]):
        status, said = one.rillctl(*words)
        assert status == 65, (words, said)
    assert [row["isVoter"] for row in listed(one).values()] == [True] * 3


def test_the_last_member_that_votes_cannot_leave(make_lab):
    only, = nodes = make_lab(count=1).nodes
    form(nodes)
    refusal(only, "remove-node", address(only))
    refusal(only, "add-node", address(only), "--no-vote")
    only.store_event("after", {})


def form_two_by_seed(nodes):
    """The first two; the others have the same settings, and are not started."""
    for node in nodes:
        configure(node, seeds=[nodes[0].member["listen"]], size=2)
    for node in nodes[:2]:
        node.launch()
    return await_cluster(nodes[:2])


def test_seeds_let_in_no_more_nodes_than_the_size(make_lab):
    *two, extra = nodes = make_lab().nodes
    master = form_two_by_seed(nodes)
    extra.launch()
    await_heard(master, extra)
    with Appender(two):
        pass
    assert not listed(master)[address(extra)]["isMember"]
    command(master, "add-node", address(extra))
    await_stream([extra], Appender.STREAM)


def test_spare_nodes_do_not_found_a_second_cluster_while_the_members_are_down(make_lab):
    """They may where the cluster has no events, since nothing is lost with it."""
    nodes = make_lab(count=4).nodes
    members, spares = nodes[:2], nodes[2:]
    form_two_by_seed(nodes).store_event("before", {})
    for spare in spares:
        spare.launch()
        await_log(spare, "waiting to be admitted")
    await_heard(*spares)
    for member in members:
        member.crash()
    for spare in spares:
        await_log(spare, "waiting for the cluster to elect a master")
        assert "founding" not in spare.output


def test_a_copy_of_a_running_members_data_folder_joins_as_a_new_member(make_lab):
    *two, original, copy = nodes = make_lab(count=4).nodes
    form([*two, original]).store_event("before", {})
    original.stop()
    shutil.copytree(original.store, copy.store, dirs_exist_ok=True,
                    ignore=shutil.ignore_patterns("*.socket"))
    original.launch()
    await_cluster([*two, original])
    with Appender([*two, original]) as appender:
        launch([copy], among=nodes)
        await_log(copy, "joining as a new member")
        await_log(copy, "waiting to be admitted")
        command(original, "add-node", address(copy))
        await_cluster(nodes)
    appender.check(nodes)
