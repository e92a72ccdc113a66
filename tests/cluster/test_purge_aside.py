"""A purge names the stores that each node has set aside, and removes them on request."""

import json
import os
from collections.abc import Callable
from pathlib import Path

from copies import set_aside
from lab import CALM, ClusterNode, Lab
from members import command, refusal
from node import START_SECONDS, wait_until
from skips import machine_cannot

NAME = "20200101T000000Z"


def put_aside(node: ClusterNode, name: str = NAME) -> Path:
    (folder := node.store / "set-aside" / name).mkdir(parents=True)
    (folder / "reason").write_text("a test\n")
    return folder


def nodes(lab: Lab) -> dict[str, dict]:
    report = json.loads(command(lab.master, "purge-status", "--json"))
    return {each["url"]: each for each in report["nodes"]}


def await_state(lab: Lab, node: ClusterNode, state: str) -> None:
    wait_until(lambda: nodes(lab)[node.base]["state"] == state, START_SECONDS,
               f"{node.base} is {state}")


def test_the_stores_of_all_nodes_are_named(lab: Lab) -> None:
    names = {node.base: [put_aside(node, f"{NAME}-{n}").name] for n, node in enumerate(lab.nodes)}
    wait_until(lambda: {url: each.get("setAside") for url, each in nodes(lab).items()} == names,
               START_SECONDS, "the master names them")


def test_names_that_do_not_fit_the_report_are_counted(lab: Lab) -> None:
    for node in lab.nodes:
        for n in range(32):
            put_aside(node, f"{n:047}")
    wait_until(lambda: [len(each.get("setAside", ())) + each.get("moreSetAside", 0)
                        for each in nodes(lab).values()] == [32] * 3,
               START_SECONDS, "the master reports them")


def test_every_node_removes_its_stores(lab: Lab) -> None:
    for node in lab.nodes:
        put_aside(node)
    assert command(lab.master, "purge", "--remove-set-aside").count("complete") == 3
    assert [set_aside(node) for node in lab.nodes] == [[]] * 3


def test_a_node_that_was_away_removes_them_even_after_another_purge(lab: Lab) -> None:
    (away := lab.followers[0]).stop()
    put_aside(away)
    assert "a node is away" in refusal(lab.master, "purge", "--remove-set-aside")
    assert "a node is away" in refusal(lab.master, "purge")
    away.launch()
    await_state(lab, away, "complete")
    assert set_aside(away) == []


def test_it_keeps_one_that_it_set_aside_after_the_request(lab: Lab) -> None:
    (away := lab.followers[0]).stop()
    put_aside(away)
    assert "a node is away" in refusal(lab.master, "purge", "--remove-set-aside")
    later = put_aside(away, f"{NAME}-2")
    away.launch()
    await_state(lab, away, "set-aside")
    assert set_aside(away) == [later.name]


def test_a_node_whose_clock_is_behind_removes_nothing(make_lab: Callable[..., Lab]) -> None:
    (lab := make_lab(clocks=True, **CALM)).start()
    if not (late := lab.followers[0]).has_clock:
        machine_cannot("give a node a clock of its own (libfaketime)")
    late.stop()
    late.clock.set(-3600)
    os.utime(put_aside(late) / "reason", (0, 0))
    late.launch()
    lab.await_whole()
    assert f"{late.base}\tset-aside" in refusal(lab.master, "purge", "--remove-set-aside")
    assert "clock is behind" in late.output
