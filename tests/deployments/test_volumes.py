"""Which of the image's three volumes gets the store.  Those that a test does not name are anonymous."""

import pytest

from docker_cli import Docker
from node import START_SECONDS, wait_until

RUN = "docker run -e KURRENTDB_INSECURE=true"
ANONYMOUS = "0123abcd" * 8 + "/_data"


def await_snapshot(docker: Docker, name: str) -> None:
    ask = f"docker exec {name} curl -s http://127.0.0.1:2113/admin/backup"
    wait_until(lambda: '"safeUntil":"' in docker(ask).replace(" ", ""), START_SECONDS, "there is a snapshot")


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


def test_a_log_folder_that_the_engine_made_gets_files(docker: Docker) -> None:
    said = docker(f"{RUN} -v ./logs:/var/log/kurrentdb rill")
    files = list(docker.deployment.folder.glob("logs/0.0.0.0-2113-cluster-node/log*.json"))
    assert files and files[0].stat().st_uid != 0, said


def test_a_backup_folder_that_the_engine_made_gets_the_backup(docker: Docker) -> None:
    docker(f"{RUN} --name a -v ./backup:/backup rill --set backup_url=/backup")
    docker.append("a", "orders", '"kept"')
    await_snapshot(docker, "a")
    docker("docker stop a")
    docker("docker run --rm -v new:/var/lib/rill -v ./backup:/backup --entrypoint rillctl rill "
           "restore /backup --to /var/lib/rill")
    docker(f"{RUN} --name b -v new:/var/lib/rill rill")
    assert "kept" in docker("docker exec b rillctl read orders")


def test_a_folder_of_roots_with_files_in_it_stays_roots(docker: Docker) -> None:
    (folder := docker.deployment.folder / "logs").mkdir()
    (folder / "syslog").touch()
    said = docker(f"{RUN} -v ./logs:/logs rill --set log_folder=/logs/rill")
    assert "cannot write to /logs/rill: Permission denied" in said
    assert [path.stat().st_uid for path in (folder, *folder.iterdir())] == [0, 0]


@pytest.mark.parametrize("product, start", [
    ("eventstore", "-e EVENTSTORE_INSECURE=true rill"),
    ("kurrentdb", "-e KURRENTDB_INSECURE=true rill"),
    ("eventstore", "--entrypoint /opt/eventstore/eventstored rill --insecure"),
    ("kurrentdb", "-e EVENTSTORE_INSECURE=true --entrypoint /opt/kurrentdb/kurrentd rill")])
def test_emptying_the_replaced_servers_data_folder_empties_the_store(docker: Docker, product: str, start: str) -> None:
    run = "docker run " + " ".join(
        f"-v {digit * 64}/_data:/var/lib/{name}" for digit, name in zip("abc", ["eventstore", "kurrentdb", "rill"]))
    docker(f"{run} --name a {start}")
    docker.append("a", "orders", '"old"')
    docker("docker stop a")
    docker(f"{run} --rm --entrypoint sh rill -c 'rm -rf /var/lib/{product}/*'")
    docker(f"{run} --name b {start}")
    docker.append("b", "orders", '"new"')
    read = docker("docker exec b rillctl read orders")
    assert "new" in read and "old" not in read


@pytest.mark.parametrize("setting", ["", "--set backup_url=/backup"])
def test_root_without_capabilities_backs_up_and_restores(docker: Docker, setting: str) -> None:
    bare = "--cap-drop ALL -v backup:/backup"
    docker(f"{RUN} --name a {bare} -v old:/var/lib/rill rill {setting}")
    docker.append("a", "orders", '"kept"')
    if setting:
        await_snapshot(docker, "a")
    else:
        docker("docker exec a rillctl backup /backup")
    docker("docker stop a")
    docker(f"docker run --rm {bare} -v new:/var/lib/rill --entrypoint rillctl rill restore /backup --to /var/lib/rill")
    docker(f"{RUN} --name b -v new:/var/lib/rill rill")
    assert "kept" in docker("docker exec b rillctl read orders")
