"""A container that has mounted another node's volume.  The paths and process ids in that
volume are valid here too, but they are this container's own."""

import os
import signal
import subprocess

import pytest

from node import START_SECONDS, children, wait_until

RUN = "docker run -e KURRENTDB_INSECURE=true"


@pytest.fixture
def twins(docker):
    """Node b has the volume of a at /other, whose links lead to the memory of b."""
    docker(f"{RUN} --name a -v a:/var/lib/kurrentdb rill")
    docker(f"{RUN} --name b -v b:/var/lib/kurrentdb -v a:/other -v backup:/backup rill")
    for name in "ab":
        docker.append(name, "who", f'"node {name}"')
    # The agents' ids are often equal; the test must not depend on that.
    for link in (docker.volumes / "b/rill").glob("__db.00?"):
        subprocess.run(["cp", "-a", "--remove-destination", link, docker.volumes / "a/rill"],
                       check=True)


def test_a_backup_is_of_the_volume_that_was_named(docker, twins):
    docker("docker exec b rillctl --data /other backup /backup")
    docker("docker run --rm -v c:/var/lib/rill -v backup:/backup --entrypoint rillctl rill "
           "restore /backup --data /var/lib/rill")
    docker(f"{RUN} --name c -v c:/var/lib/rill rill")
    assert "node a" in docker("docker exec c rillctl read who")


def test_checking_a_killed_nodes_volume_leaves_the_running_node_alone(docker, twins):
    docker.deployment.remove("a")
    region = docker.volumes / "b/rill/__db.001"
    before = region.readlink()
    status = docker("docker exec b rillctl --data /other status", status=69)
    assert "data        /other/rill\n" in status and "shared      0.0 MiB" in status
    assert "the pages of all tables" in docker("docker exec b rillctl --data /other verify")
    docker.append("b", "who", "{}")
    assert region.readlink() == before


def test_the_agent_does_not_kill_by_another_containers_process_id(docker):
    docker(f"{RUN} --name a -v a:/var/lib/rill rill")
    node = docker.deployment["a"]
    gateway = int((docker.volumes / "a/run/rill-gateway.pid").read_text())
    with subprocess.Popen(
            ["nsenter", f"--target={node.pid}", "--mount", "--root", "--wdns=/",
             "unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c",
             f"echo {gateway - 1} >/proc/sys/kernel/ns_last_pid; rillctl import; exit"],
            env=node.image.environment, stdin=subprocess.PIPE) as other:
        try:
            wait_until(lambda: f"rillctl pid {gateway} " in docker("docker exec a rillctl status"),
                       START_SECONDS, "the import has opened the store")
            os.kill(*children(*children(other.pid)), signal.SIGSTOP)
            wait_until(lambda: "did not detach" in node.output, START_SECONDS, "the agent notices")
        finally:
            other.kill()
    assert f"rillctl pid={gateway} in another container did not detach" in node.output
    wait_until(node.is_healthy, START_SECONDS, "the node serves again")


def test_a_second_container_disturbs_nothing(docker):
    docker(f"{RUN} --name a -v a:/var/lib/kurrentdb rill")
    for command in "status", "verify", "export", "backup /backup":
        docker("docker run --rm -v a:/data -v backup:/backup --entrypoint rillctl rill "
               f"--data /data {command}")
    docker.append("a", "later", "{}")
    assert docker.deployment["a"].output.count("recovered in") == 1
    assert {path.lstat().st_uid for path in (docker.volumes / "a").rglob("*")} == {1001}
