"""The image's users, volumes and programs."""

import os

import pytest

from node import SOURCE

PLAIN = "kurrentdb://127.0.0.1:2113?tls=false"


@pytest.mark.parametrize("file,owner", [("insecure", 1001), ("version-21", 1000),
                                        ("yaml-file", 0)])
def test_events_stay_in_the_volume_whose_owner_runs_the_node(compose, file, owner):
    deployment = compose(file).up()
    deployment.assert_serves(PLAIN)
    assert deployment["db"].uid == owner
    deployment.down()
    deployment.up().assert_serves(PLAIN, earlier=1)


def test_events_survive_a_container_that_is_killed(compose):
    deployment = compose("insecure").up()
    deployment.assert_serves(PLAIN)
    deployment.remove_containers()
    deployment.up().assert_serves(PLAIN, earlier=1)


def test_a_private_volume_of_rill_opens_with_and_without_arguments(compose, tmp_path):
    deployment = compose("rill")
    volume = tmp_path / "volumes/data"
    volume.mkdir(0o750, parents=True)
    os.chown(volume, 100, 101)
    deployment.up().assert_serves(PLAIN)
    deployment.down()
    deployment.services[0].arguments = []
    deployment.up().assert_serves(PLAIN, earlier=1)
    assert (volume / "streams.db").stat().st_uid == deployment["db"].uid == 100


def test_mem_db_leaves_nothing_behind(compose, tmp_path):
    deployment = compose("mem-db").up()
    deployment.assert_serves(PLAIN)
    deployment.down()
    assert list((tmp_path / "volumes/data").iterdir()) == []
    deployment.up().assert_serves(PLAIN, earlier=0)


@pytest.mark.parametrize("user", ["54321", "root"])
def test_any_user_runs_projections_with_a_read_only_root(compose, user):
    results = compose("locked-down", USER=user).up().client(PLAIN, "append", "project")
    assert results == {"append": "ok", "project": {"n": 1}}


@pytest.mark.parametrize("program", ["/opt/kurrentdb/KurrentDB",
                                     "/opt/eventstore/EventStore.ClusterNode"])
def test_the_server_starts_by_its_path_in_the_other_images(compose, program):
    compose("entry-point", PROGRAM=program).up().assert_serves(PLAIN)


def test_those_paths_pass_the_options_of_the_entry_point(image):
    script = (SOURCE / "deploy/image/kurrentd").read_text()
    assert f'exec {" ".join(image.entrypoint)} "$@"\n' in script


@pytest.mark.parametrize("file", ["version-21", "dev"])
def test_rillctl_finds_the_node(compose, file):
    done = compose(file).up()["db"].execute("rillctl", "status")
    assert done.returncode == 0 and "master" in done.stdout, done.stderr


def test_a_container_without_a_node_is_unhealthy(compose):
    deployment = compose("entry-point", PROGRAM="sh -c 'sleep infinity'")
    assert not deployment.start(*deployment.services).is_healthy()
