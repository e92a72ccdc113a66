"""Continuous backup, to a folder.  tests/s3 runs some of these against S3."""

import pathlib

import pytest

from shipping import FolderBucket, site

__all__ = ["bucket", "site"]


@pytest.fixture
def bucket(tmp_path: pathlib.Path) -> FolderBucket:
    return FolderBucket(tmp_path)
