"""Deployments start in a network namespace that has no way out, from a copy of their files."""

import contextlib
import os
import pathlib
import shutil
import subprocess

import pytest

import compose_file
import netns
from deployment import Deployment
from docker_cli import Docker
from image import Image
from node import SOURCE
from skips import machine_cannot

COMPOSE = pathlib.Path(__file__).resolve().with_name("compose")
TRY_MOUNTS = """mount -t tmpfs try "$0" && cd "$0" && mkdir a b c && cp -a /dev/null . &&
mount -t overlay -o lowerdir=a,upperdir=b,workdir=c try a"""


@pytest.fixture(scope="session")
def image(tmp_path_factory):
    folder = tmp_path_factory.mktemp("image")
    tried = subprocess.run(
        ["unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", TRY_MOUNTS, folder],
        capture_output=True, text=True, check=False)
    if tried.returncode != 0:
        machine_cannot(f"make a container, which takes root ({tried.stderr.strip()})")
    host = netns.Client()
    host.enter()
    umask = os.umask(0o022)
    yield Image(folder)
    os.umask(umask)
    host.leave()


@pytest.fixture
def deploy(image):
    """deploy(services, folder) is a Deployment that is not up yet, and ends with the test."""
    with contextlib.ExitStack() as stack:
        yield lambda services, folder: stack.enter_context(
            contextlib.closing(Deployment(image, services, folder)))


@pytest.fixture
def compose(deploy, tmp_path):
    """compose(name, **variables) is the same for compose/NAME.yaml, in tmp_path."""
    shutil.copytree(COMPOSE, tmp_path, dirs_exist_ok=True)
    return lambda name, **variables: deploy(
        compose_file.read(tmp_path / f"{name}.yaml", variables), tmp_path)


@pytest.fixture
def docker(deploy, tmp_path):
    return Docker(deploy([], tmp_path))


@pytest.fixture
def make_certificates(image, tmp_path):
    """make(node, ...) returns tmp_path/certs.  Only Event Store's user can read the keys."""
    def make(*nodes):
        subprocess.run([SOURCE / "deploy/make-certificates.sh", tmp_path / "certs", *nodes],
                       env={**os.environ, "KEY_OWNER": "1000:1000"}, check=True)
        return tmp_path / "certs"
    return make
