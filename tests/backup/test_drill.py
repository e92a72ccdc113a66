"""The drill: its schedule, and the copy of events that it makes."""

import contextlib
import datetime
import json
import os
import pathlib
import shutil
import signal
import subprocess
from collections.abc import Iterator, Sequence

from erasing import erase
from events import ADMIN
from node import BUILD, Node, children, wait_until
from residue import MARK, files_with_mark
from shipping import SECONDS, Site, await_log, await_shipped, ctl, run_rillctl, succeeded, write
from skips import require_user_namespaces

RILLCTL = BUILD / "store/rillctl"


def copies(folder: pathlib.Path) -> list[pathlib.Path]:
    return list(folder.glob("rill-drill-*"))


def home(node: Node) -> pathlib.Path:
    return node.data / "store/scratch"


def problems(node: Node, kind: str = "backup_failing") -> str:
    listed = node.request("GET", "/problems", headers=ADMIN).json()["problems"]
    return " ".join(each["cause"] for each in listed if each["kind"] == kind)


def is_purged(node: Node) -> bool:
    return node.request("GET", "/admin/purge", headers=ADMIN).json()["isComplete"]


def record_drill(node: Node, passed_hours_ago: float, ended_hours_ago: float) -> None:
    def ago(hours: float) -> str:
        return (datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=hours)).isoformat()

    draft = node.data / "store/drilled.draft"
    draft.parent.mkdir(parents=True, exist_ok=True)
    draft.write_text(json.dumps({"since": ago(99), "passedAt": ago(passed_hours_ago), "endedAt": ago(ended_hours_ago)}))
    draft.replace(draft.with_suffix(""))


def make_stalling_backup(site: Site) -> tuple[Node, pathlib.Path]:
    """A copy whose list of erasures, the last thing that a restore reads, is a pipe without a writer."""
    node = site.shipper()
    write(node, "customer-1", MARK, "other")
    erase(node, stream="customer-1", number=1)
    await_shipped(node)
    copy = site.top / "stalling"
    shutil.copytree(site.bucket.folder, copy)
    chunk, = copy.glob(f"blobs/{site.catalog()['erasures'][0]['blob']}/*")
    chunk.unlink()
    os.mkfifo(chunk)
    return node, copy


@contextlib.contextmanager
def stalled_drill(folder: pathlib.Path, *arguments: object, inside: Sequence[str] = ()) -> Iterator[subprocess.Popen]:
    with subprocess.Popen([*inside, RILLCTL, "backup", "drill", *map(str, arguments)], stdin=subprocess.DEVNULL) as drill:
        try:
            wait_until(lambda: list(folder.glob("rill-drill-*/cache")), SECONDS, "the drill has its copy")
            yield drill
        finally:
            drill.kill()


def kill_with_janitor(drill: subprocess.Popen) -> None:
    for pid in [*children(drill.pid), drill.pid]:
        os.kill(pid, signal.SIGKILL)
    drill.wait()


def test_a_purge_waits_for_a_drill_and_removes_what_a_killed_one_leaves(site: Site) -> None:
    node, backup = make_stalling_backup(site)
    with stalled_drill(home(node), backup, "--data", node.data) as drill:
        erase(node, stream="customer-1", number=0)
        done = ctl(node, "purge")
        assert done.returncode == 75 and "has a copy of events" in done.stdout + done.stderr
        kill_with_janitor(drill)
    wait_until(lambda: is_purged(node), SECONDS, "the purge completes by itself")
    assert copies(home(node)) == files_with_mark(node.data / "store") == []


def test_a_copy_that_the_node_cannot_reach_blocks_a_purge(site: Site) -> None:
    node, backup = make_stalling_backup(site)
    elsewhere, moved = site.top / "elsewhere", site.top / "moved"
    elsewhere.mkdir()
    with stalled_drill(elsewhere, backup, "--data", node.data, "--to", elsewhere) as drill:
        elsewhere.rename(moved)
        kill_with_janitor(drill)
    done = ctl(node, "purge")
    assert done.returncode == 75 and "A copy of events is left in" in done.stdout + done.stderr
    moved.rename(elsewhere)
    wait_until(lambda: is_purged(node), SECONDS, "the purge completes by itself")
    assert copies(elsewhere) == []


def test_without_a_node_a_killed_drill_leaves_nothing(site: Site) -> None:
    _, backup = make_stalling_backup(site)
    with stalled_drill(site.top, backup, "--to", site.top):
        pass
    wait_until(lambda: not copies(site.top), SECONDS, "the janitor has removed the copy")


def test_without_a_node_the_next_drill_removes_only_abandoned_copies(site: Site) -> None:
    node, backup = make_stalling_backup(site)
    node.stop()
    with stalled_drill(site.top, backup, "--to", site.top) as drill:
        succeeded(run_rillctl("backup", "drill", site.bucket.url, "--to", site.top))
        assert len(copies(site.top)) == 1
        kill_with_janitor(drill)
    succeeded(run_rillctl("backup", "drill", site.bucket.url, "--to", site.top))
    assert copies(site.top) == []


def test_the_node_drills_by_itself(site: Site) -> None:
    node = site.shipper(backup_drill_hours=24)
    await_log(node, "the drill has restored and verified")
    assert (problems(node), copies(home(node))) == ("", [])


def test_a_failed_drill_is_a_problem_until_one_passes(site: Site) -> None:
    node = site.shipper()
    write(node, "customer-1", 1)
    erase(node, stream="customer-1", number=0)
    node.stop()
    chunk, = site.bucket.folder.glob(f"blobs/{site.catalog()['erasures'][0]['blob']}/*")
    whole = chunk.read_bytes()
    chunk.write_bytes(whole[:-1])
    node.settings["backup_drill_hours"] = 24
    node.start()
    wait_until(lambda: "The last drill failed." in problems(node), SECONDS, "the drill has failed")
    chunk.write_bytes(whole)
    succeeded(ctl(node, "backup", "drill"))
    assert "drill" not in problems(node)


def test_an_overdue_drill_is_a_problem(site: Site) -> None:
    node = site.new_node(backup_url=site.bucket.url, backup_drill_hours=24)
    node.start()
    await_log(node, "the drill has restored and verified")
    record_drill(node, passed_hours_ago=47, ended_hours_ago=1)
    assert problems(node) == ""
    record_drill(node, passed_hours_ago=49, ended_hours_ago=1)
    assert problems(node) == "No drill has passed for 48 hours."


def test_a_scheduled_drill_gives_way_to_a_command(site: Site) -> None:
    key, same_key = site.top / "key", site.top / "same-key"
    for file in key, same_key:
        file.write_text("A" * 43 + "=")
    node = site.shipper(backup_key_file=str(key))
    node.stop()
    record_drill(node, 0, 0)
    node.settings["backup_drill_hours"] = 24
    node.start()
    await_shipped(node)
    key.unlink()
    os.mkfifo(key)
    record_drill(node, 25, 25)
    with key.open("w"):  # returns once the drill waits for its key
        assert "no faults" in succeeded(ctl(node, "backup", "drill", "--key", same_key))
    await_log(node, "the drill gives way")
    assert problems(node) == ""


def with_mounts(commands: str) -> list[str]:
    require_user_namespaces()
    return ["unshare", "-rm", "sh", "-ec", f'unset TMPDIR; {commands}; exec "$@"', "sh"]


def memory_limit(mib: int, used_mib: int) -> str:
    """Commands that show it in both versions of control groups."""
    return f"""mount -t tmpfs none /sys/fs/cgroup; cd /sys/fs/cgroup; mkdir memory
        echo {mib << 20} | tee memory.max >memory/memory.limit_in_bytes
        printf 'anon {used_mib << 20}\\nshmem 0\\n' >memory.stat
        printf 'total_rss {used_mib << 20}\\ntotal_shmem 0\\n' >memory/memory.stat"""


def drill_with_mounts(node: Node, commands: str) -> subprocess.CompletedProcess:
    return subprocess.run([*with_mounts(commands), RILLCTL, "backup", "drill", "--data", node.data],
                          capture_output=True, text=True, timeout=SECONDS, check=False)


def test_a_drill_needs_no_writable_folder_but_the_nodes(site: Site) -> None:
    assert "no faults" in succeeded(drill_with_mounts(site.shipper(), "mount -t tmpfs -o ro none /var/tmp"))


def test_a_drill_beside_a_node_takes_no_second_cache_of_its_size(site: Site) -> None:
    node, backup = make_stalling_backup(site)
    config = site.top / "rill.json"
    config.write_text(json.dumps({"data": str(node.data / "store"), "cache_mb": 512}))
    with stalled_drill(home(node), backup, "--config", config, inside=with_mounts(memory_limit(1024, used_mib=600))) as drill:
        regions = [region.stat().st_size for region in home(node).glob("*/__db.0*")]
        assert 0 < max(regions) < 128 << 20
        assert pathlib.Path(f"/proc/{drill.pid}/oom_score_adj").read_text() == "1000\n"


def test_a_drill_says_when_the_node_leaves_too_little_memory(site: Site) -> None:
    done = drill_with_mounts(site.shipper(), memory_limit(256, used_mib=240))
    assert done.returncode != 0 and "of memory, and the limit leaves 16 MiB" in done.stderr


def test_a_drill_says_when_the_disk_has_too_little_room(site: Site) -> None:
    node = site.shipper()
    small = site.top / "small"
    small.mkdir()
    done = drill_with_mounts(node, f"mount -t tmpfs -o size=8m none {small}; export TMPDIR={small}")
    assert done.returncode != 0 and f"MiB free in {small}, which has 8 MiB" in done.stderr
