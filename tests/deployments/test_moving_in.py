"""The image in KurrentDB's place, on its volumes."""

import json
import os
import pathlib
import tarfile

import pytest

from chunks import Event, Folder, Volume
from node import START_SECONDS, wait_until
from skips import kurrentdb_sample

INSECURE = "-e KURRENTDB_INSECURE=true"


def give(volume: pathlib.Path, owner: int) -> None:
    for path in volume, *volume.iterdir():
        os.chown(path, owner, owner)


def write_volume(path: pathlib.Path, events: int, owner: int) -> None:
    with Volume(path) as volume:
        for _ in range(events):
            volume.append("order-1", Event(data="from KurrentDB"))
    give(path, owner)


@pytest.mark.parametrize("file,owner", [("insecure", 1001), ("version-21", 1000)])
def test_a_volume_is_moved_in_by_its_owner(compose, tmp_path, file, owner):
    write_volume(tmp_path / "volumes/data", 1, owner)
    export = compose(file).up()["db"].execute("rillctl", "export")
    assert export.returncode == 0 and "from KurrentDB" in export.stdout, export.stderr
    assert (tmp_path / "volumes/data/rill/streams.db").stat().st_uid == owner


def test_three_nodes_with_tls_serve_the_longest_log(compose, make_certificates, tmp_path):
    make_certificates(*(f"node{n},172.29.0.1{n}" for n in (1, 2, 3)))
    for n, events in (1, 2), (2, 3), (3, 3):
        write_volume(tmp_path / f"volumes/data{n}", events, 1000)
    deployment = compose("cluster-seeds").up()
    deployment.assert_serves(
        "kurrentdb://admin:changeit@127.0.0.1:2111,127.0.0.1:2112,127.0.0.1:2113"
        "?tlsCaFile=certs/ca/ca.crt&maxDiscoverAttempts=300", earlier=3)
    for node in deployment.containers.values():
        export = node.execute("rillctl", "export", "--stream", "order-1")
        assert export.stdout.count("from KurrentDB") == 3, export.stderr


def test_a_real_folder_is_served_with_its_accounts_and_projections(docker):
    with tarfile.open(kurrentdb_sample("source-db.tar.gz")) as archive:
        archive.extractall(docker.volumes)
    give(docker.volumes / "db", 1001)
    docker("docker run --name db -v db:/var/lib/kurrentdb rill --dev --run-projections=All")
    get = "docker exec db curl -sk -u admin:Adm1n-s3cret https://127.0.0.1:2113"
    # The folder's checkpoint has counted only 41.
    wait_until(lambda: '"n":45' in docker(get + "/projection/totals/state").replace(" ", ""),
               START_SECONDS, "the projection has caught up")
    assert json.loads(docker(get + "/projection/totals/state")) == {"n": 45, "sum": 2421}


def test_the_store_is_found_beside_kurrentdbs_files_in_rills_own_folder(docker):
    write_volume(docker.volumes / "db", 1, 1001)
    docker(f"docker run --name db -v db:/var/lib/rill {INSECURE} rill")
    assert "from KurrentDB" in docker("docker exec db rillctl export --data /var/lib/rill")


def test_a_migration_by_root_leaves_every_file_to_the_nodes_user(docker):
    """One append fills several log files, faster than the agent makes spare ones."""
    with Folder(docker.volumes / "old", chunk_size=128 << 20) as old:
        old.append("large", *(Event(data=b"x" * (10 << 20)) for _ in range(10)))
    docker(f"docker run --name db -v db:/var/lib/kurrentdb -v old:/old {INSECURE} rill "
           "--set backup_log_mb=1000")
    assert "10 events written" in docker("docker exec db rillctl migrate /old")
    assert {path.lstat().st_uid for path in (docker.volumes / "db/rill").glob("log.*")} == {1001}
    docker.append("db", "large", "{}")
