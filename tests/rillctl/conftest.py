"""Migrations read from the imitation of Event Store's HTTP API in tests/http."""

import sys

from node import SOURCE

sys.path.append(str(SOURCE / "tests/http"))

import recorded  # noqa: E402

sample_folder = recorded.sample_folder
sample_records = recorded.sample_records
sample_server = recorded.sample_server
