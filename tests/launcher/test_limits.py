"""A node under a container's limits, in control groups below the test's own."""

import os
import pathlib
import subprocess
import sys
from collections.abc import Callable, Iterator

import pytest

from events import ADMIN, event, get, write
from node import START_SECONDS, STOP_SECONDS, noise, wait_until
from skips import machine_cannot

FILES = {"memory": "memory.limit_in_bytes", "pids": "pids.max"}


@pytest.fixture(name="limit")
def control_groups() -> Iterator[Callable]:
    """limit(controller, value) is what to put before a command.  List it before launch, which must end first."""
    own = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    groups = []

    def limit(controller: str, value: int) -> list[str]:
        parent = pathlib.Path(f"/sys/fs/cgroup/{controller}{own.get(controller, '')}")
        if not os.access(parent, os.W_OK):
            machine_cannot("make a control group of version 1")
        groups.append(parent / f"rill-tests.{os.getpid()}")
        groups[-1].mkdir()
        (groups[-1] / FILES[controller]).write_text(str(value))
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(groups[-1] / "cgroup.procs")]

    yield limit
    wait_until(lambda: not any((group / "tasks").read_text() for group in groups), STOP_SECONDS, "they are empty")
    for group in groups:
        group.rmdir()


def test_at_the_minimum_it_stores_and_projects(limit: Callable, launch: Callable, tmp_path: pathlib.Path) -> None:
    node = launch(tmp_path / "data", under=limit("memory", 128 << 20) + limit("pids", 80), until="rill-projector: serves")
    assert node.request("POST", "/projections/continuous?name=count", "fromAll().when({tested: (s) => ({n: (s.n ?? 0) + 1})})",
                        {**ADMIN, "Content-Type": "application/javascript"}).status == 201
    for n in range(400):
        write(node, f"order-{n}", [event({"text": noise(1500)}) for _ in range(100)])
    wait_until(lambda: b"40000" in get(node, "/projection/count/state", headers=ADMIN).body, START_SECONDS, "all are counted")
    assert node.output.count("recovered in") == 1 and "out of memory" not in node.output and "unexpectedly" not in node.output


@pytest.mark.parametrize("case", [("memory", 100 << 20, "needs 128 MiB of memory, but is limited to 100 MiB"),
                                  ("pids", 64, "needs 80 tasks")], ids=lambda case: case[0])
def test_below_the_minimum_it_says_what_it_needs(limit: Callable, launch: Callable, tmp_path: pathlib.Path, case: tuple) -> None:
    node = launch(tmp_path / "data", under=limit(*case[:2]), until=case[2])
    assert node.process.wait(STOP_SECONDS) == 1
    assert not (tmp_path / "data").exists()


def test_a_kill_for_lack_of_memory_is_called_that(limit: Callable, launch: Callable, tmp_path: pathlib.Path) -> None:
    under = limit("memory", 128 << 20)
    (pathlib.Path(under[-1]).parent / "memory.swappiness").write_text("0")
    node = launch(tmp_path / "data", "--no-projector", under=under, until="rill: serving")
    subprocess.run([*under, sys.executable, "-c", "b'x' * (256 << 20)"], check=False)
    node.await_line("error rill: out of memory: the kernel has killed a process")
