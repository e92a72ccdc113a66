"""The node that a test switches to, and `rillctl switch` on it."""

import json
import subprocess
from collections.abc import Callable

from node import BUILD, wait_until
from old_server import LaunchedNode

SECONDS = 60


class NewNode(LaunchedNode):
    """Words are those after `rillctl switch`, as in new.switch("follow", old.url)."""

    def begin(self, *words: str) -> subprocess.Popen:
        """Start the command, and do not wait.  Its stdout has all that it says."""
        return subprocess.Popen([BUILD / "store/rillctl", "--config", self.config, "switch", *words], text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def try_switch(self, *words: str) -> tuple[int, str]:
        """Its exit status, and all that it said."""
        with self.begin(*words) as command:
            try:
                said = command.communicate(timeout=2 * SECONDS)[0]
            finally:
                command.kill()
        return command.returncode, said

    def switch(self, *words: str, status: int = 0) -> str:
        found, said = self.try_switch(*words)
        assert found == status, f"switch {words[:1]} ended with {found}:\n{said}"
        return said

    def status(self) -> dict:
        """Whatever its exit status; empty if it printed no document."""
        said = self.try_switch("status", "--json")[1]
        return json.JSONDecoder().raw_decode(said, said.index("{"))[0] if "{" in said else {}

    def await_status(self, claim: Callable[[dict], object], what: str = "the status is as expected") -> dict:
        seen = {}

        def holds() -> object:
            nonlocal seen
            seen = self.status()
            return seen and claim(seen)

        try:
            wait_until(holds, SECONDS, what)
        except AssertionError as error:
            raise AssertionError(f"{error}: {seen}\n{self.output[-3000:]}") from None
        return seen


def await_event(server: LaunchedNode, stream: str, number: int = 0) -> None:
    """Until the follower, or the mirror, has brought it there."""
    wait_until(lambda: any(each.HasField("event") for each in server.client.read(stream, start=number, count=1)),
               SECONDS, f"{number}@{stream} arrives")
