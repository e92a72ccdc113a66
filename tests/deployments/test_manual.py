"""The commands of docs/containers.md and docs/erasure.md, as they are printed."""

import json
import shlex

import pytest

from docker_cli import printed
from node import BUILD, SOURCE, START_SECONDS, wait_until
from residue import MARK, files_with_mark

PAGE = "docs/containers.md"
PLAIN = "kurrentdb://127.0.0.1:2113?tls=false"
_, FIRST_RUN = printed(PAGE, "Building and running the image")


def test_a_container_has_neither_the_build_nor_the_source(docker):
    for path in BUILD / "launcher/rill", SOURCE / "www/run.sh.in":
        docker(f"docker run --rm --entrypoint test rill -e {shlex.quote(str(path))}", status=1)


def test_the_first_command_serves_clients(docker):
    docker(FIRST_RUN)
    docker.deployment.assert_serves(PLAIN)


def test_status_leaves_the_node_on_its_shared_memory(docker):
    docker(FIRST_RUN)
    region = docker.volumes / "rill/__db.001"
    before = region.readlink()
    status, = printed(PAGE, "Health and administration")
    assert "position" in docker(status)
    assert region.readlink() == before


@pytest.mark.parametrize("folder", ["/var/lib/rill", "/var/lib/kurrentdb", "/var/lib/eventstore"])
def test_a_restored_node_has_the_backups_events_and_its_projection_resumes(docker, folder):
    start, back_up, back_up_beside, *restore, verify_old = (
        line.replace("/var/lib/rill", folder).replace(" -e ", " -e KURRENTDB_RUN_PROJECTIONS=All -e ")
        for line in printed(PAGE, "Backing up") + printed(PAGE, "Restoring a backup"))
    docker(start)
    assert docker.deployment.client(PLAIN, "append", "project")["project"] == {"n": 1}
    assert "a full backup" in docker(back_up)
    docker(back_up_beside)
    docker.deployment.assert_serves(PLAIN, earlier=1)
    for line in restore:
        docker(line)
    docker.deployment.assert_serves(PLAIN, earlier=1)
    state = "docker exec rill curl -s http://127.0.0.1:2113/projection/counter/state"
    wait_until(lambda: '"n":2' in docker(state).replace(" ", ""), START_SECONDS, "it counts on")
    assert "the pages of all tables: no faults" in docker(verify_old)


def test_a_container_without_its_volume_restores_itself(docker):
    start, drill = printed(PAGE, "Continuous backup")
    docker(start)
    docker.append("rill", "kept", '"shipped"')
    wait_until(lambda: '"safeUntil":"' in docker("docker exec rill curl -s http://127.0.0.1:2113/admin/backup")
               .replace(" ", ""), START_SECONDS, "there is a snapshot")
    assert "no faults" in docker(drill)
    stop, remove, restore, *_ = printed(PAGE, "Restoring a backup")
    docker(stop)
    docker(remove)
    assert "no faults" in docker(f"{restore} --until 0s")
    docker(start.replace("-v rill:", "-v new:"))
    assert "shipped" in docker("docker exec rill rillctl read kept")


def test_an_erased_customer_is_in_no_file_of_the_volume(docker):
    docker(FIRST_RUN)
    docker.append("rill", "customer-7", json.dumps({"mail": "ann@example.com", "note": MARK}))
    docker.append("rill", "customer-8", '"stays"')
    tagged = json.dumps([{"eventId": "7e1c0a52-0000-4000-8000-000000000001", "eventType": "placed",
                          "data": {"note": MARK}, "metadata": {"$tags": ["customer:7"]}}])
    docker(f"docker exec rill curl -sSf http://127.0.0.1:2113/streams/order-1 -d '{tagged}' "
           "-H 'Content-Type: application/vnd.eventstore.events+json'")
    steps = "\n".join(printed("docs/erasure.md", "Erasing a customer"))
    assert files_with_mark(docker.volumes / "rill", follows_links=False)
    docker(f"docker exec rill env RILL_PASSWORD=changeit bash -ec {shlex.quote(steps)}")
    assert files_with_mark(docker.volumes / "rill", follows_links=False) == []
    assert "stays" in docker("docker exec rill rillctl read customer-8")
