"""An export replaces no link, pipe or device that it is told to write to."""

import os
import pathlib
import stat
import subprocess
from collections.abc import Iterator

import pytest

from events import fill, started
from node import BUILD, Node, rillctl
from skips import machine_cannot


@pytest.fixture(scope="module", name="config")
def a_node_with_an_event(tmp_path_factory: pytest.TempPathFactory) -> Iterator[pathlib.Path]:
    with started(Node(tmp_path_factory.mktemp("node"), password_cost=1)) as node:
        fill(node, "order-1", 1)
        yield node.data / "run/rill.json"


@pytest.mark.parametrize("exists", [False, True])
def test_links_lead_to_the_file(config: pathlib.Path, tmp_path: pathlib.Path, exists: bool) -> None:
    (tmp_path / "disk").mkdir()
    (tmp_path / "latest").symlink_to(tmp_path / "disk/today")
    (tmp_path / "disk/today").symlink_to("events")
    if exists:
        (tmp_path / "disk/events").write_text("old")
    assert rillctl(config, "export", tmp_path / "latest") == (0, "")
    assert (tmp_path / "latest").is_symlink() and (tmp_path / "disk/today").is_symlink()
    assert (tmp_path / "disk/events").read_text() == rillctl(config, "export")[1]


@pytest.mark.parametrize("options", [(), ("--rows",)])
def test_a_pipe_gets_the_lines(
        config: pathlib.Path, tmp_path: pathlib.Path, options: tuple[str, ...]) -> None:
    os.mkfifo(tmp_path / "pipe")
    with open(os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK), "rb") as pipe:
        assert rillctl(config, "export", *options, tmp_path / "pipe") == (0, "")
        assert b'"order-1"' in pipe.read()
    assert (tmp_path / "pipe").is_fifo()


@pytest.mark.parametrize("minor,status", [(3, 0), (7, 74)], ids=["null", "full"])
def test_a_device_stays_one(
        config: pathlib.Path, tmp_path: pathlib.Path, minor: int, status: int) -> None:
    try:
        os.mknod(tmp_path / "device", stat.S_IFCHR | 0o600, os.makedev(1, minor))
        (tmp_path / "device").open("wb").close()
    except PermissionError:
        machine_cannot("make a device")
    assert rillctl(config, "export", tmp_path / "device")[0] == status
    assert (tmp_path / "device").is_char_device()


@pytest.mark.parametrize("is_stdout", [False, True])
def test_a_descriptor_keeps_its_file(
        config: pathlib.Path, tmp_path: pathlib.Path, is_stdout: bool) -> None:
    (tmp_path / "events").write_text("before\n")
    with open(tmp_path / "events", "ab") as file:
        (tmp_path / "link").symlink_to(f"/proc/self/fd/{1 if is_stdout else file.fileno()}")
        subprocess.run([BUILD / "store/rillctl", "--config", config, "export", tmp_path / "link"],
                       stdout=file if is_stdout else None, pass_fds=[file.fileno()],
                       check=True, timeout=60)
    assert (tmp_path / "events").read_text() == "before\n" + rillctl(config, "export")[1]


def test_a_link_with_the_drafts_name_is_refused(
        config: pathlib.Path, tmp_path: pathlib.Path) -> None:
    (tmp_path / "mine").write_text("mine")
    (tmp_path / "events.part").symlink_to("mine")
    status, said = rillctl(config, "export", tmp_path / "events")
    assert status == 74 and "events.part is in the way" in said
    assert (tmp_path / "events.part").read_text() == "mine"
