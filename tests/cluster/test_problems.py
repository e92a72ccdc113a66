"""Problems of a cluster show in /metrics and in rillctl, also where the node does not serve."""

import pathlib
import re
import shutil
import subprocess
from collections.abc import Callable

from authority import Authority
from disk_faults import FOR_EVER, HANG, start_with_faults
from lab import CALM, ClusterNode
from members import address, await_cluster, await_log, command, configure, launch, update_settings, write_alone
from metrics import Scrape
from node import START_SECONDS, wait_until


def await_problems(node: ClusterNode, *kinds: str) -> None:
    def problems() -> set[str]:
        return {labels["kind"] for labels, value in Scrape(node).select("rill_problem") if value} - {"disk_nearly_full"}

    try:
        wait_until(lambda: node.state() and problems() == set(kinds), START_SECONDS,
                   f"the problems of {node.base} are {kinds}")
    except AssertionError:
        print(node.rillctl("status")[1])
        raise


def ask_remotely(node: ClusterNode, name: str) -> str:
    return subprocess.run([node.build / "store/rillctl", name, "--url", node.base],
                          env={"RILL_USER": "admin", "RILL_PASSWORD": "changeit"},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


def test_a_conflict_is_reported_until_a_store_is_set_aside(make_lab: Callable) -> None:
    lab = make_lab(**CALM)
    *others, late = lab.nodes
    write_alone(late, "own")
    launch(others, lab.nodes)
    lab.master.store_event("theirs", {})
    launch([late], lab.nodes)
    for node in lab.nodes:
        await_problems(node, "conflict")
    for node in late, lab.master:
        for name in "status", "cluster":
            for said in node.rillctl(name)[1], ask_remotely(node, name):
                assert "rillctl rebuild-cluster --force" in said and "rillctl rejoin" in said, name
    command(late, "rejoin")
    lab.await_whole()
    await_problems(late, "set_aside")
    await_problems(others[0])
    assert re.search(r'"problems":\[("disk_nearly_full",)?"set_aside"\]', command(late, "status", "--json"))


def test_a_listed_node_that_has_never_joined_is_reported_until_it_is_unlisted(make_lab: Callable) -> None:
    lab = make_lab(**CALM)
    *others, late = lab.nodes
    launch(others, lab.nodes)
    await_problems(lab.master, "member_unreachable")
    assert late.base in lab.master.rillctl("status")[1]
    launch([late], lab.nodes)
    await_problems(lab.master)
    command(lab.master, "remove-node", address(late))
    late.stop()
    await_problems(lab.master, "member_unreachable")
    for node in others:
        node.configure([each.member for each in others])
    await_problems(lab.master)


def test_a_node_without_a_vote_does_not_stand_in_for_a_missing_voter(make_lab: Callable) -> None:
    lab = make_lab(**CALM)
    *voters, reader = lab.nodes
    for node in lab.nodes:
        configure(node, seeds=[each.member["listen"] for each in voters], size=3, votes=node is not reader)
        node.launch()
    await_problems(await_cluster(voters, [reader]), "member_unreachable")


def test_an_address_that_cannot_be_bound_is_not_blamed_on_the_store(make_lab: Callable) -> None:
    node, = make_lab(count=1).nodes
    configure(node, bind="10.77.0.99:7001", nodes=[node.member])
    node.launch()
    await_log(node, "cannot start")
    assert "cannot listen at" in node.output and "rillctl repair" not in node.output


def test_renewed_certificates_of_the_cluster_are_loaded_or_listed(make_lab: Callable, tmp_path: pathlib.Path) -> None:
    """The second node is signed by a root that the first one gets only while it runs."""
    first, second = nodes = make_lab(count=2).nodes
    old, new = Authority(tmp_path).section(), Authority(tmp_path, "next")
    launch([first], nodes, **old)
    launch([second], nodes, **new.section())
    await_log(first, "waiting for the other nodes")
    renewed = new.section()
    shutil.copy(renewed["certificate_file"], old["certificate_file"])
    assert " certificate_unusable: " in first.rillctl("status")[1]
    for name in "key_file", "ca_file":
        shutil.copy(renewed[name], old[name])
    await_cluster(nodes)
    await_problems(first)


def test_a_stalled_member_is_reported(make_lab: Callable, tmp_path: pathlib.Path) -> None:
    lab = make_lab(**CALM)
    faults = start_with_faults(lab, tmp_path)
    master, stalled = lab.master, lab.followers[0]
    with faults[stalled].armed("rill-agent", "fdatasync", HANG, 1, times=FOR_EVER):
        for _ in range(3):
            master.store_event("s", {})
        await_problems(master, "member_stalled")
        await_problems(stalled, "stalled", "no_role")
    await_problems(master)
    await_problems(stalled)


def test_a_scrape_that_cannot_be_verified_gets_only_the_state(make_lab: Callable) -> None:
    node = make_lab().nodes[0]
    update_settings(node, sign_in="required")
    node.start()
    assert Scrape(node).names == {"rill_up", "rill_role", "rill_problem"}
    assert node.request_once("GET", "/metrics").status == 401
