"""Continuous backup against SeaweedFS: make check-s3, after tests/s3/install.sh.

If RILL_MINIO names the program minio (conda-forge: minio-server), the tests use that instead.
"""

import os
import pathlib
import sys
from collections.abc import Iterator

import pytest

from seaweed import KEY_ID, SECRET, WEED, Minio, S3Bucket, S3Server, Seaweed
from shipping import site

__all__ = ["bucket", "site", "weed"]

sys.path.append(str(pathlib.Path(__file__).parent.parent / "backup"))


@pytest.fixture(autouse=True)
def only_our_credentials(monkeypatch: pytest.MonkeyPatch, tmp_path: pathlib.Path) -> None:
    """No test may reach this machine's own credentials, or its metadata service."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    for name, value in {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "HOME": str(tmp_path),
                        "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "127.0.0.1"}.items():
        monkeypatch.setenv(name, value)


@pytest.fixture(scope="session")
def weed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[S3Server]:
    top, minio = tmp_path_factory.mktemp("server"), os.environ.get("RILL_MINIO")
    assert minio or WEED.exists(), "run tests/s3/install.sh first"
    server = Minio(top, minio) if minio else Seaweed(top)
    yield server
    server.stop()


@pytest.fixture
def bucket(weed: S3Server) -> Iterator[S3Bucket]:
    with S3Bucket(weed, "x-amz-bucket-object-lock-enabled: true") as made:
        yield made
        made.shutdown()
