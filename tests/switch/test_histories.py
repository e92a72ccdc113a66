"""Random histories go to Rill and back, while either side, the service and the commands are killed.

RILL_SEED chooses them.  The long run has RILL_HISTORIES of each kind, with RILL_HISTORY_STEPS
steps on each server.
"""

import contextlib
import os
import random
import re
import signal
import subprocess
from collections.abc import Callable, Iterable

import pytest

from calls import event
from history import STEADY, History
from history_checks import find_differences, find_losses, find_missed_messages
from node import children, read_proc
from old_server import LaunchedNode, OldServer
from switching import NewNode
from user_calls import account_call

SEED = os.environ.get("RILL_SEED", "1")
HISTORIES = int(os.environ.get("RILL_HISTORIES", 3))
STEPS = int(os.environ.get("RILL_HISTORY_STEPS", 300))


def assert_none(*faults: Iterable[str]) -> None:
    found = [fault for each in faults for fault in each]
    assert not found, "\n".join(found[:20])


def restart(server: LaunchedNode) -> None:
    server.kill()
    server.start()


class Journey:
    """A history, the servers that it passes, and what befalls them.  Each stage has so many kills."""

    def __init__(self, seed: str, start_server: Callable, steps: int, kills: int) -> None:
        self.start_server, self.steps, self.kills = start_server, steps, kills
        self.old, self.new = self.start_old_server(), start_server(NewNode)
        self.chance = random.Random(f"faults {seed}")
        self.history = History(seed, self.old)
        self.has_kept_way_back = False

    def start_old_server(self) -> OldServer:
        old = self.start_server(OldServer)
        old.proxy.disguise.has_links_in_all = True
        return old

    def kill_service(self) -> None:
        family = [self.new.process.pid]
        for pid in family:
            family += children(pid)
            if b"\0switch\0run\0" in read_proc(f"{pid}/cmdline"):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)

    def live(self, steps: int) -> None:
        """While one server is down or stalled, the other takes writes."""
        history = self.history
        other = self.new if history.server is self.old else self.old
        for _ in range(self.kills):
            span = steps // self.kills
            before = self.chance.randrange(span)
            history.go_on(before)
            fault = self.chance.choice(["writer's", "other", "other", "service", "stall"])
            history.story.append(f"FAULT: {fault}")
            if fault == "writer's":
                restart(history.server)
            elif fault == "other":
                other.kill()
            elif fault == "stall" and other is self.old:
                other.stall()
            else:
                self.kill_service()
            history.go_on(span - before)
            if fault == "other":
                other.start()
            self.old.resume()
            history.sign_in(other)
            self.old.repeat_link("order")

    def command(self, *words: str, kills: int) -> str:
        """However it was interrupted, it must succeed when it is repeated.  Returns all that it has said."""
        begun = len(self.history.story)
        for _ in range(kills):
            victim = self.chance.choice([None, None, self.old, self.new])
            seconds = 0.01 * 300 ** self.chance.random()
            self.history.story.append(
                f"FAULT: {victim.data.name if victim else 'the command'}, {seconds:.2f} s into {words[0]}")
            with self.new.begin(*words) as command:
                try:
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        command.wait(seconds)
                    if victim:
                        restart(victim)
                finally:
                    command.kill()
                self.history.story.append(command.stdout.read())
        self.history.story.append(self.new.switch(*words))
        return "".join(self.history.story[begun:])

    def assert_same(self) -> None:
        assert_none(find_losses(self.history, self.old), find_losses(self.history, self.new),
                    find_differences(self.history, self.old, self.new))

    def go_over(self, *options: str) -> None:
        self.history.go_on(self.steps // 2)
        self.command("follow", self.old.url, kills=self.kills // 2)
        self.live(self.steps // 2)
        self.command("over", *options, kills=self.kills)
        self.assert_same()
        self.history.server, self.has_kept_way_back = self.new, not options

    def go_back(self, *target: str) -> None:
        report = self.command("back", *target, kills=self.kills)
        self.old.proxy.timeout_every = 0
        for login, account in self.history.accounts.items():
            if f'"$user-{login}" has a password that KurrentDB cannot check' in report:
                assert not self.has_kept_way_back
                account_call(self.old.client, "ResetPassword", login, password=account.password)
        self.assert_same()
        for reader in (each for each in self.history.readers if each.checkpoint is not None):
            place = reader.checkpoint if reader.stream else "C:{0}/P:{0}".format(reader.checkpoint)
            said = self.new.switch("back", "--reader", f"{reader.stream or '$all'}/{place}")
            self.history.story.append(f"{reader.name}, at {place}: {said}")
            reader.checkpoint = int(re.findall(r"\d+", said)[-1])
        self.history.server = self.old
        assert_none(find_missed_messages(self.history))
        for name in (name for name, stream in self.history.streams.items() if not stream.is_tombstoned):
            self.history.write(name, self.history.new_event())

    def there_and_back(self) -> None:
        self.go_over()
        self.old.proxy.timeout_every = 23
        self.live(self.steps)
        self.go_back()

    def on_to_an_empty_server(self) -> None:
        """It is filled by the service, or by the command alone."""
        self.go_over("--no-way-back")
        self.live(self.steps // 2)
        self.old.stop()
        self.old = self.start_old_server()
        self.old.proxy.timeout_every = 53
        if self.chance.random() < 0.5:
            self.go_back(self.old.url)
            return
        self.command("mirror", self.old.url, kills=self.kills // 2)
        self.live(self.steps // 2)
        self.go_back()

    def travel(self, route: Callable) -> None:
        """The story is left in a file beside the servers' folders."""
        try:
            route(self)
        finally:
            (self.new.data.parent / "story.txt").write_text("\n".join(self.history.story))


ROUTES = pytest.mark.parametrize("route", [Journey.there_and_back, Journey.on_to_an_empty_server])


@ROUTES
def test_a_short_history(start_server, route):
    Journey(SEED, start_server, steps=100, kills=1).travel(route)


@pytest.mark.fault_run
@pytest.mark.parametrize("number", range(HISTORIES))
@ROUTES
def test_a_long_history(start_server, route, number):
    Journey(f"{SEED}.{number}", start_server, steps=STEPS, kills=4).travel(route)


def test_the_checks_find_what_a_faulty_switch_would_leave(start_server):
    """Two servers get the same history, and then one of them goes wrong."""
    history, twin = (History("twins", start_server(NewNode)) for _ in range(2))
    right, wrong = history.server, twin.server
    for each in history, twin:
        for step in [each.append, each.set_metadata, each.delete, each.link, each.change_account] * 6:
            step()
        each.create_group()
        each.write(STEADY, each.new_event(), each.new_event())
    assert_none(find_losses(history, wrong), find_differences(history, right, wrong), find_missed_messages(history))
    login = next(login for login, account in twin.accounts.items() if not account.is_disabled)

    twin.put("$settings", "settings", {"$userStreamAcl": {"$r": "nobody"}})
    assert any(f"for {login}, the events of {STEADY}" in each for each in find_differences(history, right, wrong))
    wrong.client.append("plain", event())
    account_call(wrong.client, "ResetPassword", login, password="another")
    assert [each.split()[0] for each in find_losses(twin, wrong)] == ["plain", login]

    wrong.client.remove(STEADY, "group-0")
    wrong.client.create(STEADY, "group-0", start=1)
    twin.groups[0].since, wrong.client.seconds = 0, 1
    twin.readers[1].checkpoint = wrong.client.read("$ce-order", start="end", back=True, count=1)[0].event.event.number
    assert [each.partition(" has")[0] for each in find_missed_messages(twin)] == ["group-0", "reader of $ce-order"]
