"""A memory limit for programs, by a cgroup below this process's own.

It covers the files that the kernel caches for them, as a container's limit does.
"""

import contextlib
import os
import pathlib
from collections.abc import Iterator

from load import Missing
from node import STOP_SECONDS, wait_until

MOUNT = pathlib.Path("/sys/fs/cgroup")


@contextlib.contextmanager
def memory_limit(mib: int) -> Iterator[list[str]]:
    """Gives what to put before a command.  0 is no limit.  Missing: it cannot be set."""
    if mib == 0:
        yield []
        return
    with contextlib.ExitStack() as stack:
        try:
            group = make_limited(stack, mib << 20)
        except OSError as e:
            raise Missing(
                f"cannot limit the node's memory ({e}): run `bench/run scale` under `systemd-run "
                "--user --scope -p Delegate=yes`, or without a limit by --memory-mb 0") from e
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]


def make_limited(stack: contextlib.ExitStack, limit_bytes: int) -> pathlib.Path:
    lines = pathlib.Path("/proc/self/cgroup").read_text().splitlines()
    own = {controllers: path.lstrip("/")
           for _, controllers, path in (line.split(":", 2) for line in lines)}
    if "memory" in own:  # version 1
        parent = MOUNT / "memory" / own["memory"]
        limit, swap = "memory.limit_in_bytes", "memory.swappiness"
    else:
        parent = MOUNT / own.get("", "")
        limit, swap = "memory.max", "memory.swap.max"
        enable_controller(stack, parent)
    group = make_group(stack, parent, "node")
    (group / limit).write_text(str(limit_bytes))
    if (group / swap).exists():
        (group / swap).write_text("0")
    return group


def enable_controller(stack: contextlib.ExitStack, parent: pathlib.Path) -> None:
    """In version 2, only a group without processes can give its children limits."""
    control = parent / "cgroup.subtree_control"
    if "memory" in control.read_text().split():
        return
    (make_group(stack, parent, "clients") / "cgroup.procs").write_text(str(os.getpid()))
    stack.callback((parent / "cgroup.procs").write_text, str(os.getpid()))
    control.write_text("+memory")
    stack.callback(control.write_text, "-memory")


def make_group(stack: contextlib.ExitStack, parent: pathlib.Path, name: str) -> pathlib.Path:
    group = parent / f"rill-bench.{os.getpid()}.{name}"
    group.mkdir()
    stack.callback(group.rmdir)
    stack.callback(wait_until, lambda: not (group / "cgroup.procs").read_text(), STOP_SECONDS,
                   f"the processes of {group} have ended")
    return group
