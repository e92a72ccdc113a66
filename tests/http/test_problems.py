"""Who sees how much of a node's problems."""

import json
import os
from collections.abc import Iterator

import pytest

from events import ADMIN, get, started
from groups import answer_for, make, take
from metrics import Scrape
from node import START_SECONDS, Node, children, read_proc, rillctl, wait_until
from rillctl_client import rillctl as client
from users import make_user

SOURCE = 'fromStream("closed-1").when({$any(s, e) { throw new Error(e.data.secret); }})'


def problems_for(node: Node, who: dict) -> dict[str, dict]:
    """Without the one that this machine's disk may cause."""
    return {each["kind"]: each for each in get(node, "/problems", headers=who).json()["problems"]
            if each["kind"] != "disk_nearly_full"}


@pytest.fixture(name="node", scope="module")
def a_node_with_two_problems(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("problems") / "node", projector=True)) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, START_SECONDS, "the projector runs")
        node.append("closed-1", {"secret": "hunter2"})
        make(node, "closed-1")
        answer_for(node, "closed-1", take(node, "closed-1"), "nack", action="park")
        script = {**ADMIN, "Content-Type": "application/javascript"}
        assert node.request("POST", "/projections/continuous?name=thrower", SOURCE, script).status == 201
        wait_until(lambda: "projection_faulted" in problems_for(node, ADMIN), START_SECONDS, "it has faulted")
        yield node


def test_an_administrator_sees_names_and_causes(node: Node) -> None:
    found = problems_for(node, ADMIN)
    assert list(found) == ["messages_parked", "projection_faulted"]
    assert "hunter2" in found["projection_faulted"]["cause"]
    assert "`rillctl parked replay --all closed-1 billing`" in found["messages_parked"]["advice"]


def test_an_operator_sees_no_cause_that_can_quote_an_event(node: Node) -> None:
    found = problems_for(node, make_user(node, "$ops")[1])
    assert found["projection_faulted"]["name"] == "thrower" and "hunter2" not in str(found)
    assert "1 message" in found["messages_parked"]["cause"]


def test_anybody_else_sees_only_the_kinds(node: Node) -> None:
    for who in {}, make_user(node)[1]:
        found = problems_for(node, who)
        assert [set(each) for each in found.values()] == 2 * [{"kind", "severity", "summary", "since", "advice"}]
        assert "closed-1" not in str(found) and "thrower" not in str(found)
        assert {key for labels, _ in Scrape(node, who).select("rill_problem_since_timestamp_seconds")
                for key in labels} == {"kind"}


def test_a_problem_keeps_its_start(node: Node) -> None:
    assert problems_for(node, ADMIN) == problems_for(node, ADMIN)


def test_status_fails_for_a_problem_only_with_check(node: Node) -> None:
    config = node.data / "run/rill.json"
    assert [rillctl(config, "status", *check)[0] for check in ([], ["--check"])] == [0, 1]
    assert [client(node, "status", "--url", node.base, *check).returncode for check in ([], ["--check"])] == [0, 1]


def test_status_has_the_same_list_in_json(node: Node) -> None:
    run = client(node, "status", "--json", "--url", node.base, RILL_USER="admin", RILL_PASSWORD="changeit")
    assert json.loads(run.stdout)["problemDetails"][-2:] == list(problems_for(node, ADMIN).values())


def test_the_agents_jobs_have_named_threads(node: Node) -> None:
    custodian, = children(node.pid_of("rill-agent"))
    names = [read_proc(f"{custodian}/task/{thread}/comm").decode().strip()
             for thread in os.listdir(f"/proc/{custodian}/task")]
    assert {"checkpoint", "scavenge", "problems"} <= set(names) and names.count("rill-agent") == 1
