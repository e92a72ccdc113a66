"""The problems and alerts of a cluster."""

import contextlib
import pathlib
import time
from collections.abc import Iterator

import pytest

from authority import DAY, Authority
from disk_faults import FOR_EVER, HANG, start_with_faults
from lab import CALM, Lab
from members import address, launch, update_settings, write_alone
from netns import NETWORKS, PRIVATE
from problems import await_problem, await_remedy, follow_advice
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
            await_problem(master, prometheus, "member_stalled", "RillMemberStalled")
            assert stalled.host in await_problem(stalled, prometheus, "stalled", "RillNodeStalled")["alert"]
        await_remedy(master, prometheus, "member_stalled", "RillMemberStalled")
        await_remedy(stalled, prometheus, "stalled", "RillNodeStalled")


def test_members_that_are_down(lab: Lab, tmp_path: pathlib.Path) -> None:
    lab.start()
    master, (first, second) = lab.master, lab.followers
    with contextlib.closing(Prometheus(tmp_path / "prometheus", lab.nodes)) as prometheus:
        first.stop()
        problem = await_problem(master, prometheus, "member_unreachable", "RillMemberUnreachable")
        assert first.host in problem["alert"] and f"`rillctl remove-node '{address(first)}'`" in problem["advice"]
        second.stop()
        await_problem(master, prometheus, "no_role", "RillNodeWithoutRole")
        first.launch()
        second.launch()
        lab.await_whole()
        await_remedy(master, prometheus, "no_role", "RillNodeWithoutRole")
        await_remedy(master, prometheus, "member_unreachable", "RillMemberUnreachable")


def test_a_member_with_another_setting(lab: Lab, tmp_path: pathlib.Path) -> None:
    first, _, odd = lab.nodes
    update_settings(odd, backup_days=3)
    lab.start()
    with contextlib.closing(Prometheus(tmp_path / "prometheus", lab.nodes)) as prometheus:
        assert '"backup_days"' in await_problem(first, prometheus, "member_differs", "RillMemberDiffers")["cause"]
        odd.stop()
        update_settings(odd, backup_days=7)
        odd.launch()
        lab.await_whole()
        await_remedy(first, prometheus, "member_differs", "RillMemberDiffers")


def test_a_conflict_of_histories(own_network: None, tmp_path: pathlib.Path) -> None:
    with contextlib.closing(Lab(tmp_path / "lab", **CALM)) as lab:
        *others, late = lab.nodes
        write_alone(late, "own")
        launch(others, lab.nodes)
        lab.master.store_event("theirs", {})
        launch([late], lab.nodes)
        with contextlib.closing(Prometheus(tmp_path / "prometheus", lab.nodes)) as prometheus:
            follow_advice(late, await_problem(lab.master, prometheus, "conflict", "RillHistoryConflict"), "rejoin")
            lab.await_whole()
            await_remedy(late, prometheus, "conflict", "RillHistoryConflict")
