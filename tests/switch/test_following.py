"""A node follows another server as a service, and says how that goes."""

import json
import os
import pathlib
import shutil
import signal
import uuid
from collections.abc import Iterator

import pytest

from audit_log import await_record
from authority import Authority
from calls import event
from chunks import JSON, Event, Folder
from events import ADMIN, started
from kurrentdb_disguise import Positions
from node import free_port, read_proc, rillctl, wait_until
from old_server import LaunchedNode, OldServer
from secure_node import SecureNode
from switching import SECONDS, NewNode, await_event

REFUSED, UNAVAILABLE, NOT_YET, DENIED = 65, 69, 75, 77
NOBODY = 65534


def log_of(server: LaunchedNode, prefix: str = "") -> list:
    return [each.event.event for each in server.client.read(None, prefix=[prefix] if prefix else None)
            if each.HasField("event")]


def places(server: LaunchedNode) -> list[tuple]:
    return [(each.commit, each.number, each.data) for each in log_of(server, "order-")]


def await_state(new: NewNode, state: str) -> dict:
    return new.await_status(lambda status: status.get("state") == state, f"it is {state}")


def passes_on(old: LaunchedNode, new: NewNode) -> None:
    stream = f"order-{uuid.uuid4()}"
    old.client.append(stream, event())
    await_event(new, stream)


def metrics(node: NewNode) -> dict[str, float]:
    lines = node.request("GET", "/metrics", headers=ADMIN).body.decode().splitlines()
    return {name[len("rill_"):]: float(value) for name, value in
            (line.split() for line in lines if line.startswith("rill_switch_"))}


def problems(node: NewNode) -> dict[str, dict]:
    return {each["kind"]: each for each in node.request("GET", "/problems", headers=ADMIN).json()["problems"]}


def services(node: NewNode) -> list[int]:
    command = f"switch\0run\0--config\0{node.config}\0".encode()
    return [int(pid) for pid in os.listdir("/proc") if pid.isdigit() and command in read_proc(f"{pid}/cmdline")]


@pytest.fixture(name="pair", scope="module")
def a_follower_and_its_source(tmp_path_factory) -> Iterator[tuple[OldServer, NewNode]]:
    top = tmp_path_factory.mktemp("pair")
    with started(OldServer(top / "old")) as old, started(NewNode(top / "new", audit="true")) as new:
        old.client.append("order-1", event(), event())
        new.switch("follow", old.url)
        await_event(new, "order-1", 1)
        yield old, new
        assert not old.proxy.violations


def test_every_view_shows_a_follower_that_keeps_up(pair) -> None:
    old, new = pair
    status = new.await_status(lambda status: status["isWell"] and status["compared"] == 1)
    peer = f"esdb://{old.address}?tls=false"
    assert status.items() >= {"phase": "following", "peer": peer, "acceptsWrites": False, "state": "running",
                              "lagEvents": 0, "differences": 0}.items()
    assert "rillctl switch over" in new.switch()
    assert f"following {peer}: lag 0 events" in rillctl(new.config, "status")[1]
    assert new.request("GET", "/switch", headers=ADMIN).json()["peer"] == peer
    assert metrics(new).items() >= {'switch_phase{phase="following"}': 1, 'switch_phase{phase="none"}': 0,
                                    "switch_running": 1, "switch_lag_events": 0, "switch_compared_ratio": 1}.items()


def test_it_waits_for_a_source_that_restarts(pair) -> None:
    old, new = pair
    old.kill()
    assert new.await_status(lambda status: old.address in status["reason"])["state"] == "waiting"
    assert "when it was last known" in new.switch("status", status=NOT_YET)
    assert metrics(new)["switch_running"] == 0 and "switch_lag_events" not in metrics(new)
    old.start()
    passes_on(old, new)
    await_state(new, "running")


def test_it_goes_on_after_a_restart_and_keeps_the_positions(pair) -> None:
    old, new = pair
    new.kill()
    old.client.append("order-2", event())
    new.start()
    await_event(new, "order-2")
    assert places(new) == places(old)


def test_a_service_that_is_killed_is_started_again(pair) -> None:
    old, new = pair
    os.kill(wait_until(lambda: services(new), SECONDS, "it runs")[0], signal.SIGKILL)
    wait_until(lambda: "has ended with a recovery" in new.output, SECONDS, "the log says so")
    passes_on(old, new)


def test_following_again_changes_the_address_only_if_that_works(pair) -> None:
    old, new = pair
    assert "rillctl switch follow 'esdb" in new.switch("follow", old.url.replace("changeit", "wrong"), status=DENIED)
    assert "own address" in new.switch("follow", new.url, status=REFUSED)
    passes_on(old, new)
    new.switch("follow", old.url.replace("127.0.0.1", "localhost"))
    passes_on(old, new)
    assert "localhost" in new.status()["peer"] and "reads from the start" not in new.output
    new.switch("follow", old.url)


def test_the_password_is_in_no_file_and_no_output(pair) -> None:
    _, new = pair
    plain = [b"admin:changeit@", b'"changeit"', b"Y2hhbmdlaXQ"]
    files = [path.read_bytes() for path in (new.data / "rill").rglob("log.0*")]
    assert any(b'"sealed"' in each for each in files)
    assert not [word for word in plain for each in (*files, new.output.encode()) if word in each]


def test_another_servers_events_are_refused_and_not_counted(pair, old: OldServer) -> None:
    old.client.append("other-1", event())
    status, said = rillctl(pair[1].config, "migrate", old.url)
    assert status != 0 and "0 events written" in said


def test_finish_needs_force_and_the_audit_log_has_the_phases(pair) -> None:
    old, new = pair
    assert "rillctl switch over" in new.switch("finish", status=REFUSED)
    passes_on(old, new)
    assert places(new) == places(old)
    new.switch("finish", "--force")
    new.client.append("own-1", event())
    assert new.status()["phase"] == "none" and not services(new)
    assert await_record(new, action="SwitchChanged", to="none")["force"]
    assert old.address in await_record(new, action="SwitchChanged", to="following")["peer"]
    assert "events of its own" in new.switch("follow", old.url, status=REFUSED)


def test_likely_mistakes_are_refused(pair, new: NewNode, tmp_path: pathlib.Path) -> None:
    old, _ = pair
    old.client.append("order-3", event())
    assert "SOURCE is missing" in new.switch("follow", status=64)
    assert "--folder" in new.switch("follow", str(tmp_path), status=REFUSED)
    assert "own address" in new.switch("follow", new.url, status=REFUSED)
    new.switch("follow", f"esdb://127.0.0.1:{free_port()}?tls=false", status=UNAVAILABLE)
    new.switch("follow", old.url, "--folder", str(tmp_path), status=REFUSED)
    assert new.status()["phase"] == "none"
    with started(OldServer(tmp_path / "third")) as third:
        third.client.append("order-1", event())
        assert rillctl(new.config, "migrate", third.url)[0] == 0
    assert "not this server's" in new.switch("follow", old.url, status=REFUSED)


def test_a_changed_history_stops_it_until_a_person_acts(old: OldServer, new: NewNode) -> None:
    old.client.append("order-1", event())
    old.snapshot()
    old.client.append("order-1", event())
    new.switch("follow", old.url)
    await_event(new, "order-1", 1)
    old.roll_back()
    old.client.append("order-1", event(), event())
    reason = await_state(new, "stopped")["reason"]
    new.kill()
    new.start()
    assert reason in new.switch("status", status=REFUSED)
    assert problems(new)["switch_stopped"]["cause"] == reason[:500]
    new.switch("follow", status=REFUSED)
    assert new.status()["state"] == "stopped"
    assert len(places(new)) == 2 and not services(new)


def copy_log(server: OldServer, path: pathlib.Path) -> Folder:
    """A folder with its events at their positions, each in a chunk of its own."""
    folder = Folder(path, chunk_size=Positions.RECORD_BYTES)
    for each in log_of(server):
        system = {pair.key: pair.value for pair in each.system_metadata}
        while folder.position < each.commit:
            folder.complete_chunk()
        folder.append(each.stream.name.decode(), Event(
            system[b"type"].decode(), each.data, each.metadata, JSON * (b"json" in system[b"content-type"]),
            uuid.UUID(each.id.text.decode()), int(system[b"created"])))
    return folder


def test_it_begins_with_the_folder_and_goes_on_from_the_server(old: OldServer, new: NewNode, tmp_path) -> None:
    old.client.append("order-1", *(event() for _ in range(10)))
    folder, other = copy_log(old, tmp_path / "db"), Folder(tmp_path / "other", chunk_size=Positions.RECORD_BYTES)
    while other.position <= folder.position:
        other.append("order-1", Event("other", b"{}", b"", JSON, uuid.uuid4(), 1))
        other.complete_chunk()
    with other.running():
        assert "lacks this server's first" in new.switch("follow", old.url, "--folder", str(other.path), status=REFUSED)
    assert new.status()["phase"] == "none"
    old.client.append("order-1", event())
    with folder.running():
        assert "the closed chunks are copied" in new.switch("follow", old.url, "--folder", str(folder.path))
        await_event(new, "order-1", 10)
        assert "past the folder's copy" in new.switch("follow", old.url, "--folder", str(folder.path))
    assert places(new) == places(old)
    assert "reads from the start" not in new.output
    new.await_status(lambda status: status["isWell"] and status["compared"] == 1)


def test_a_difference_shows_in_the_status_the_metrics_and_the_problems(old: OldServer, new: NewNode, tmp_path) -> None:
    old.client.append("order-1", event(b'"first"'), *(event() for _ in range(5)))
    folder = copy_log(old, tmp_path / "db")
    folder.redact(next(each for each in folder.events if each.stream == "order-1"))
    with folder.running():
        new.switch("follow", old.url, "--folder", str(folder.path))
    assert not new.await_status(lambda status: status["differences"] == 1)["isWell"]
    assert "--dry-run" in new.switch("status", status=REFUSED)
    assert metrics(new)["switch_differences"] == 1
    assert problems(new)["switch_differs"]["cause"] == "1 stream differs."


def test_the_files_that_root_creates_belong_to_the_stores_owner(pair, new: NewNode) -> None:
    owner, store = NOBODY if os.geteuid() == 0 else os.geteuid(), new.data / "rill"
    for path in (store, *store.glob("*.db")):
        os.chown(path, owner, -1)
    new.switch("follow", pair[0].url)
    assert {(store / name).stat().st_uid for name in ("connector.key", "switch.lock", "switch.home")} == {owner}


def test_it_needs_no_certificates_file_and_survives_a_new_key(new: NewNode, tmp_path: pathlib.Path) -> None:
    authority = Authority(tmp_path)
    user, key = authority.user("admin"), tmp_path / "new.key"
    root = tmp_path / "given.crt"
    root.write_bytes(authority.own.certificate.read_bytes())
    with started(SecureNode(tmp_path / "secure", authority)) as old:
        new.switch("follow", f"esdb://{old.host}:{old.port}", "--cacert", str(root),
                   "--cert", str(user.certificate), "--key", str(user.key))
        for path in (root, user.certificate, user.key):
            path.unlink()
        key.write_text("a key that replaces the node's own")
        new.stop()
        new.settings["connector_key_file"] = json.dumps(str(key))
        new.start()
        wait_until(lambda: "under the current key now" in new.output, SECONDS, "it is sealed again")
        new.stop()
        next(new.data.rglob("connector.key")).unlink()
        new.start()
        assert old.append("order-1", {}).status == 201
        await_event(new, "order-1")


def test_open_data_is_warned_of_and_cannot_be_closed_later(old: OldServer, start_server) -> None:
    new = start_server(NewNode, sign_in="optional")
    old.client.append("order-1", event())
    assert "use --closed" in new.switch("follow", old.url)
    await_event(new, "order-1")
    assert '"sign_in" to "required"' in new.switch("follow", "--closed", status=REFUSED)


def test_it_stops_when_no_key_opens_the_login(old: OldServer, new: NewNode) -> None:
    new.switch("follow", old.url)
    new.stop()
    next(new.data.rglob("connector.key")).unlink()
    new.start()
    assert "no key" in await_state(new, "stopped")["reason"]
    new.switch("follow", old.url)
    passes_on(old, new)


def test_it_says_that_it_checks_before_it_copies(old: OldServer, new: NewNode) -> None:
    old.client.append("order-1", event())
    old.slow_down(0.3)
    new.switch("follow", old.url)
    assert not await_state(new, "checking")["isWell"]
    old.slow_down(0)
    await_state(new, "running")


def test_a_clone_mirrors_only_when_a_person_says_so(old: OldServer, new: NewNode, tmp_path) -> None:
    new.client.append("order-1", event())
    new.switch("mirror", old.url)
    new.kill()
    new.start()
    new.client.append("order-1", event())
    await_event(old, "order-1", 1)
    new.stop()
    # Even at the same path and address.
    original = new.data.rename(tmp_path / "original")
    shutil.copytree(original, new.data, symlinks=True, ignore=shutil.ignore_patterns("*.socket", "run"))
    new.start()
    new.client.append("order-1", event())
    await_state(new, "stopped")
    assert "may be a clone" in problems(new)["switch_stopped"]["cause"]
    assert "may be a clone" in new.try_switch("back")[1]
    assert len(places(old)) == 2
    new.switch("mirror")
    new.client.append("order-1", event())
    await_event(old, "order-1", 3)


def test_a_restored_store_mirrors_only_when_a_person_says_so(old: OldServer, new: NewNode, tmp_path) -> None:
    new.client.append("order-1", event())
    new.switch("mirror", old.url)
    await_event(old, "order-1")
    assert rillctl(new.config, "backup", tmp_path / "backup")[0] == 0
    new.stop()
    for name, options in (("copy", ["--copy"]), ("restored", [])):
        (tmp_path / name).mkdir()
        status, said = rillctl(new.config, "restore", tmp_path / "backup", "--to", tmp_path / name / "rill", *options)
        assert status == 0, said
        shutil.copy(new.data / "rill/connector.key", tmp_path / name / "rill")
    with started(NewNode(tmp_path / "copy")) as copy:
        copy.client.append("order-2", event())
        copy.await_status(lambda status: "is a copy" in status["reason"])
        assert "is a copy" in copy.switch("mirror", status=REFUSED)
    with started(NewNode(tmp_path / "restored")) as restored:
        restored.client.append("order-1", event())
        restored.await_status(lambda status: "was restored" in status["reason"])
        assert len(places(old)) == 1
        restored.switch("mirror")
        await_event(old, "order-1", 1)
