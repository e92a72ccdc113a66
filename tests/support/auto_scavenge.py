"""What tests of scheduled scavenges share."""

import contextlib
import json
import pathlib
import socket
import time
from collections.abc import Iterator

from erasing import lines
from events import ADMIN, JSON, event, get, write
from node import START_SECONDS, Node, wait_until


def send(node: Node, word: str, body: object = None, headers: dict[str, str] = ADMIN) -> int:
    return node.request("POST", f"/auto-scavenge/{word}", json.dumps(body), {"Content-Type": JSON, **headers}).status


def status(node: Node) -> dict[str, str | None]:
    answer = get(node, "/auto-scavenge/status", headers=ADMIN)
    return answer.json() if answer.status == 200 else {}


def await_state(node: Node, state: str) -> None:
    wait_until(lambda: status(node).get("state") == state, START_SECONDS, f"it is {state}")


def make_due(node: Node) -> None:
    """A schedule as a move from KurrentDB brings it, whose minute has just passed."""
    data = {"schedule": f"{time.localtime(time.time() - 60).tm_min} * * * *", "updatedAt": "2025-01-01T10:00:00.5+01:00"}
    write(node, "$auto-scavenge-configuration", [event(data, "$configuration-updated")], ADMIN)


def results(node: Node) -> list[str]:
    return [line["data"]["result"] for line in lines(node, "$scavenges") if line["eventType"] == "$scavengeCompleted"]


@contextlib.contextmanager
def logs_held(store: pathlib.Path) -> Iterator[None]:
    """As by a backup, which a scavenge waits for in its last phase."""
    with socket.socket(socket.AF_UNIX) as agent:
        agent.settimeout(START_SECONDS)
        agent.connect(str(store / "agent.socket"))
        agent.sendall(b'{"command": "hold", "what": "logs"}\n')
        assert b"held" in (said := agent.recv(1000)), said
        yield
        # The agent hangs up once it has let go; until then it refuses the next hold.
        with contextlib.suppress(ConnectionError):
            agent.shutdown(socket.SHUT_WR)
            while agent.recv(1000):
                pass
