"""The alerts for a member whose disk hangs, and for the certificate between the nodes."""

import contextlib
import pathlib
import time
from collections.abc import Iterator

import pytest

from authority import DAY, Authority
from disk_faults import FOR_EVER, HANG, start_with_faults
from lab import CALM, Lab
from netns import NETWORKS, PRIVATE
from prometheus import Prometheus


@pytest.fixture(name="lab")
def three_nodes(own_network: None, tmp_path: pathlib.Path) -> Iterator[Lab]:
    authority = Authority(tmp_path)
    names = ",".join(f"IP:{NETWORKS[PRIVATE]}.{n}" for n in (1, 2, 3))
    pair = authority.issue("node", f"subjectAltName={names}", expires=time.time() + DAY)
    lab = Lab(tmp_path / "lab", **CALM, certificate_file=str(pair.certificate), key_file=str(pair.key),
              ca_file=str(authority.root))
    yield lab
    lab.tell()
    lab.close()


def test_a_member_that_makes_no_progress(lab: Lab, tmp_path: pathlib.Path) -> None:
    faults = start_with_faults(lab, tmp_path)
    master, stalled = lab.master, lab.followers[0]
    with contextlib.closing(Prometheus(tmp_path / "prometheus", lab.nodes)) as prometheus:
        prometheus.await_alert("RillCertificateExpiring")
        with faults[stalled].armed("rill-agent", "fdatasync", HANG, 1, times=FOR_EVER):
            for _ in range(3):
                master.store_event("s", {})
            prometheus.await_alert("RillMemberStalled")
            assert stalled.host in prometheus.await_alert("RillNodeStalled")
        prometheus.await_end("RillMemberStalled")
