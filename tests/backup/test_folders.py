"""A backup's folder that is away, will not last, cannot be written, or has both kinds of backup."""

import os
import pathlib
import shlex
import shutil
import subprocess

import pytest

from events import ADMIN
from node import BUILD, SOURCE, Node, wait_until
from shipping import (SECONDS, Site, await_log, await_shipped, ctl, fill, lose_disk, metric, read, report,
                      run_rillctl, succeeded, values, write)
from skips import machine_cannot
from test_offloading import write_history

IN_MEMORY = "mount -t tmpfs none {backup}"
PRIVATE = "mkdir -p {top}/systemd-private-1-rill/tmp; mount --bind {top}/systemd-private-1-rill/tmp {backup}"
CONTAINER = """mkdir {top}/layer; cd {top}/layer; mount -t tmpfs none .; cd {top}/layer; mkdir upper work root
    mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root; mkdir -p root{backup}
    for folder in /proc /dev {data} {build} {source}; do mkdir -p root$folder; mount --rbind $folder root$folder; done
    set -- chroot root "$@" """


def mount_for(site: Site, node: Node, mounts: str) -> None:
    """From its next start on, its store is on a volume, and it alone sees these mounts."""
    if os.geteuid() != 0 or subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
        machine_cannot("mount file systems")
    if subprocess.check_output(["stat", "--file-system", "--format=%T", site.top], text=True) == "tmpfs\n":
        machine_cannot("keep a test's store on a disk")
    node.data.mkdir(exist_ok=True)
    paths = {"top": site.top, "backup": site.bucket.folder, "data": node.data, "build": BUILD, "source": SOURCE}
    script = f'mount --bind {{data}} {{data}}\n{mounts}\nexec "$@"'.format(
        **{name: shlex.quote(str(path)) for name, path in paths.items()})
    node.command = lambda: ["unshare", "--mount", "sh", "-ec", script, "sh", *Node.command(node)]


def misplaced(node: Node) -> dict[str, str]:
    listed = node.request("GET", "/problems", headers=ADMIN).json()["problems"]
    return {problem["name"]: problem["cause"] for problem in listed if problem["kind"] == "backup_misplaced"}


@pytest.mark.parametrize("mounts,said", [(IN_MEMORY, "in memory"), (PRIVATE, "unit's private"),
                                         (CONTAINER, "container's own layer")], ids=["memory", "unit", "container"])
def test_a_folder_that_will_not_last_is_a_problem(site: Site, mounts: str, said: str) -> None:
    node = site.new_node(backup_url=str(site.bucket.folder / "a"), backup_folder=str(site.bucket.folder / "b"))
    mount_for(site, node, mounts)
    node.start()
    assert {name for name, cause in misplaced(node).items() if said in cause} == {"backup_url", "backup_folder"}
    assert said in node.output


def test_a_store_in_memory_may_have_its_backup_there(site: Site) -> None:
    node = site.new_node(backup_url=site.bucket.url)
    mount_for(site, node, IN_MEMORY + "; mount -t tmpfs none {data}")
    node.launch()
    wait_until(node.answers, SECONDS, "the node serves")
    assert misplaced(node) == {}


def test_a_store_in_a_containers_layer_outlasts_a_backup_in_memory(site: Site) -> None:
    node = site.new_node(backup_url=site.bucket.url)
    mount_for(site, node, CONTAINER.replace(" {data} ", " ") + "\nmkdir -p root{data}; mount -t tmpfs none root{backup}")
    node.launch()
    wait_until(node.answers, SECONDS, "the node serves")
    assert "in memory" in misplaced(node)["backup_url"]


def test_a_backup_into_a_continuous_one_says_what_is_there(site: Site) -> None:
    done = ctl(site.shipper(), "backup", site.bucket.folder)
    assert done.returncode != 0 and "holds a continuous backup" in done.stderr


def test_what_was_offloaded_to_such_a_folder_is_recalled(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    node = site.shipper(local_segments_mb=1)
    events = write_history(node)
    node.stop()
    mount_for(site, node, "cp -a {backup} {top}/copy; " + IN_MEMORY + "; cp -a {top}/copy/. {backup}")
    node.start()
    fill(node, "new", 2500)
    await_shipped(node)
    wait_until(lambda: metric(node, "offloaded_bytes") == 0, SECONDS, "all segments are recalled")
    node.stop()
    del node.command, node.settings["backup_url"], node.settings["local_segments_mb"]
    shutil.rmtree(site.bucket.folder)
    node.start()
    assert read(node)[:len(events)] == events


def test_a_folder_that_the_unit_may_not_write_names_the_remedy(site: Site) -> None:
    node = site.new_node(backup_url=str(site.bucket.folder / "a"), backup_folder=str(site.bucket.folder / "b"))
    mount_for(site, node, "mount --bind -o ro {backup} {backup}")
    node.start()
    assert "ReadWritePaths=" in wait_until(lambda: report(node)["error"], SECONDS, "shipping fails")
    assert node.request("POST", "/admin/backup", headers=ADMIN).status < 300
    wait_until(lambda: any("/b: " in line and "ReadWritePaths=" in line for line in node.output.splitlines()),
               SECONDS, "the other backup fails too")


@pytest.mark.parametrize("below", ["", "/rill"], ids=["a link leads nowhere", "its parent is missing"])
def test_an_empty_node_waits_for_a_disk_that_is_not_mounted(site: Site, below: str) -> None:
    site.bucket.url += below
    node = site.shipper()
    write(node, "cart-1", 1)
    await_shipped(node)
    lose_disk(node)
    site.bucket.folder.rename(site.top / "away")
    node.launch()
    await_log(node, "mount its disk")
    assert node.stop() == 0
    (site.top / "away").rename(site.bucket.folder)
    node.start()
    assert values(node, "cart-1") == [1]


def back_up_both_ways(site: Site) -> tuple[Node, int]:
    """The folder backup has the first event, and the continuous one has three.  Also the second's position."""
    node = site.new_node()
    node.start()
    write(node, "cart-1", 1)
    succeeded(ctl(node, "backup", site.bucket.url))
    node.stop()
    node.settings["backup_url"] = site.bucket.url
    node.start()
    await_shipped(node)
    second = write(node, "cart-1", 2)
    write(node, "cart-1", 3)
    await_shipped(node)
    node.stop()
    return node, second


def test_of_two_kinds_the_continuous_backup_is_restored_if_it_is_newer(site: Site) -> None:
    _, second = back_up_both_ways(site)
    assert values(site.restore(), "cart-1") == [1, 2, 3]
    assert values(site.restore("--until", second), "cart-1") == [1, 2]
    site.bucket.url += "/backup.json"
    assert values(site.restore(), "cart-1") == [1]


def test_of_two_kinds_neither_is_guessed_for_one_stream(site: Site) -> None:
    node, _ = back_up_both_ways(site)
    node.start()
    await_shipped(node)
    done = ctl(node, "restore", site.bucket.url, "--stream", "cart-1", "--as", "cart-2")
    assert done.returncode == os.EX_USAGE and "holds two backups" in done.stderr
    succeeded(ctl(node, "restore", site.bucket.url + "/backup.json", "--stream", "cart-1", "--as", "cart-2"))
    assert values(node, "cart-2") == [1]


def test_of_two_kinds_the_folder_backup_is_restored_if_it_is_newer(site: Site) -> None:
    node, _ = back_up_both_ways(site)
    node.settings["backup_url"] = str(site.top / "another")
    node.start()
    write(node, "cart-1", 4)
    succeeded(ctl(node, "backup", site.bucket.url))
    assert values(site.restore(), "cart-1") == [1, 2, 3, 4]
    empty = site.new_node(backup_url=site.bucket.url)
    empty.launch()
    await_log(empty, "holds two backups")


def test_of_two_kinds_none_is_chosen_if_one_cannot_be_read(site: Site, tmp_path: pathlib.Path) -> None:
    back_up_both_ways(site)
    (site.bucket.folder / "catalog").write_text("damaged")
    done = run_rillctl("restore", site.bucket.url, "--to", tmp_path / "restored")
    assert done.returncode != 0 and "backup.json" in done.stderr and not (tmp_path / "restored").exists()
