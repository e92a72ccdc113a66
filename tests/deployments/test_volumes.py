"""Which of the image's three volumes gets the store.  Those that a test does not name are anonymous."""

import pytest

from docker_cli import Docker

RUN = "docker run -e KURRENTDB_INSECURE=true"
ANONYMOUS = "0123abcd" * 8 + "/_data"


@pytest.mark.parametrize("folder", ["kurrentdb", "eventstore", "rill"])
def test_a_new_store_is_in_the_named_volume(docker: Docker, folder: str) -> None:
    docker(f"{RUN} -v named:/var/lib/{folder} rill")
    assert list((docker.volumes / "named").rglob("streams.db"))


def test_data_in_an_anonymous_volume_comes_before_an_empty_named_one(docker: Docker) -> None:
    docker(f"{RUN} --name a -v {ANONYMOUS}:/var/lib/eventstore rill --db=/var/lib/eventstore")
    docker.append("a", "orders", '"kept"')
    docker("docker stop a")
    said = docker(f"{RUN} --name b -v {ANONYMOUS}:/var/lib/eventstore -v named:/var/lib/rill rill")
    assert "the store is in /var/lib/eventstore, not in the volume that is mounted at /var/lib/rill" in said
    assert "kept" in docker("docker exec b rillctl read orders")


@pytest.mark.parametrize("folder,flag", [("", "--db=/var/lib/kurrentdb"), ("/db", "")])
def test_it_does_not_start_empty_beside_kurrentdbs_data(docker: Docker, folder: str, flag: str) -> None:
    (data := docker.volumes / f"old{folder}").mkdir(parents=True)
    for name in "writer.chk", "chunk-000000.000000":
        (data / name).touch()
    assert f" in /var/lib/eventstore{folder}; " in docker(f"{RUN} --rm -v old:/var/lib/eventstore rill {flag}", status=1)


@pytest.mark.parametrize("folder", ["kurrentdb", "rill"])
def test_a_read_only_volume_is_called_that(docker: Docker, folder: str) -> None:
    said = docker(f"{RUN} --rm -v named:/var/lib/{folder}:ro rill", status=1)
    assert "its volume is read-only" in said and "chown" not in said


def test_a_volume_for_logs_gets_files(docker: Docker) -> None:
    docker(f"{RUN} -v logs:/var/log/eventstore rill")
    assert list(docker.volumes.glob("logs/0.0.0.0-2113-cluster-node/log*.json"))
