"""A TLS client trusts the host's authorities, wherever its distribution keeps them."""

import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator

import pytest

import sanitizers
from authority import Authority
from node import BUILD
from secure_node import SecureNode
from skips import require_user_namespaces

RHEL = "pki/tls/certs/ca-bundle.crt"


@pytest.fixture(name="node", scope="module")
def secure_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureNode]:
    require_user_namespaces()
    folder = tmp_path_factory.mktemp("roots")
    node = SecureNode(folder / "data", Authority(folder))
    node.start()
    yield node
    node.stop()


def place(certificate: pathlib.Path, path: pathlib.Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(certificate, path)


def is_trusted(node: SecureNode, etc: pathlib.Path, *options: object, **variables: str) -> bool:
    """With that folder as /etc.  By this name, rillctl does not take the node for its own."""
    (etc / "hosts").write_text("127.0.0.1 localhost\n")
    done = subprocess.run(
        ["unshare", "-rm", "sh", "-c", 'mount --bind "$0" /etc && exec "$@"', etc, BUILD / "store/rillctl",
         "--url", f"https://localhost:{node.port}", *options, "streams"],
        env={"PATH": os.environ["PATH"], "RILL_USER": "admin", "RILL_PASSWORD": "changeit",
             **sanitizers.environment(), **variables},
        text=True, capture_output=True, timeout=60, check=False)
    assert done.returncode == 0 or "certificate" in done.stderr, done.stderr
    return done.returncode == 0


@pytest.mark.parametrize("path", ["ssl/certs/ca-certificates.crt", RHEL, "ssl/ca-bundle.pem", "ssl/cert.pem"])
def test_the_usual_places_are_searched(node: SecureNode, tmp_path: pathlib.Path, path: str) -> None:
    assert not is_trusted(node, tmp_path)
    place(node.authority.root, tmp_path / path)
    assert is_trusted(node, tmp_path)


def test_the_variables_file_replaces_the_hosts(node: SecureNode, tmp_path: pathlib.Path) -> None:
    place(node.authority.root, tmp_path / RHEL)
    assert not is_trusted(node, tmp_path, SSL_CERT_FILE=str(Authority(tmp_path, "other").root))


@pytest.mark.parametrize("value", ["", "/missing", "/etc/hosts"])
def test_a_variable_without_certificates_is_passed_over(node: SecureNode, tmp_path: pathlib.Path, value: str) -> None:
    place(node.authority.root, tmp_path / RHEL)
    assert is_trusted(node, tmp_path, SSL_CERT_FILE=value)


def test_the_variables_folders_are_enough(node: SecureNode, tmp_path: pathlib.Path) -> None:
    place(node.authority.root, tmp_path / "own/root.pem")
    subprocess.run(["openssl", "rehash", tmp_path / "own"], check=True)
    assert is_trusted(node, tmp_path, SSL_CERT_DIR="/missing:/etc/own")


def test_a_further_authority_leaves_the_hosts_trusted(node: SecureNode, tmp_path: pathlib.Path) -> None:
    place(node.authority.root, tmp_path / RHEL)
    assert is_trusted(node, tmp_path, "--cacert", Authority(tmp_path, "other").root)
