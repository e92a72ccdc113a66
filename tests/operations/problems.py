"""A problem in all its places: rillctl status, /problems, which the web UI shows, /metrics and an alert."""

import json
import os
import re
import subprocess

from events import ADMIN
from metrics import Scrape
from node import BUILD, Node, rillctl, wait_until
from prometheus import SECONDS, Prometheus


def config_of(node: Node) -> os.PathLike:
    return getattr(node, "config", node.data / "run/rill.json")


def listed(node: Node, kind: str) -> list[dict]:
    answer = node.request("GET", "/problems", headers=ADMIN)
    assert answer.status == 200, answer.body
    return [each for each in json.loads(answer.body)["problems"] if each["kind"] == kind]


def await_problem(node: Node, prometheus: Prometheus, kind: str, alert: str) -> dict:
    """The problem as /problems has it, with its alert's summary."""
    problem = wait_until(lambda: listed(node, kind), SECONDS, f"{node.base} lists {kind}")[0]
    assert problem["since"] or kind == "agent_silent"
    status, said = rillctl(config_of(node), "status", "--check")
    assert status != 0 and f"{kind}: {problem['summary']}" in said, said
    assert Scrape(node).value("rill_problem", kind=kind) == 1
    return {**problem, "alert": prometheus.await_alert(alert)}


def await_remedy(node: Node, prometheus: Prometheus, kind: str, alert: str) -> None:
    wait_until(lambda: not listed(node, kind), SECONDS, f"{node.base} no longer lists {kind}")
    assert f" {kind}: " not in rillctl(config_of(node), "status")[1]
    assert Scrape(node).value("rill_problem", kind=kind) == 0
    prometheus.await_end(alert)


def follow_advice(node: Node, problem: dict, word: str, *more: str) -> str:
    """Run the advice's command that has this word, in a shell on the node; returns its output."""
    command, = (each for each in re.findall("`(rillctl [^`]*)`", problem["advice"]) if word in each.split())
    variables = {**os.environ, "PATH": f"{BUILD / 'store'}:{os.environ['PATH']}", "RILL_CONFIG": str(config_of(node)),
                 "RILL_USER": "admin", "RILL_PASSWORD": "changeit"}
    return subprocess.check_output(["sh", "-c", " ".join([command, *more])], cwd=node.data.parent, env=variables,
                                   stdin=subprocess.DEVNULL, text=True, timeout=SECONDS)
