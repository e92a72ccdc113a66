"""What a node keeps for the other server of a switch: hashes that it can check, and events that it lacks."""

import base64
import hashlib
import json
import os

import pytest

import erasing
from connectors import ask
from events import ADMIN, basic, event, fill, get, new_name, path, set_metadata, write
from node import Node, rillctl
from phases import PEER, Phase, config_of, end_of, in_phase, set_phase
from residue import MARK, files_with_mark
from rillctl_client import rillctl as rillctl_client


def record_of(node: Node, login: str) -> dict:
    return erasing.lines(node, f"$user-{login}", ADMIN)[-1]["data"]


def pbkdf2(password: str, salt: bytes) -> str:
    return base64.b64encode(hashlib.pbkdf2_hmac("sha1", password.encode(), salt, 1000, 20)).decode()


def kurrentdb_accepts(record: dict, password: str) -> bool:
    return "hash" in record and record["hash"] == pbkdf2(password, base64.b64decode(record["salt"]))


def signs_in(node: Node, login: str, password: str) -> bool:
    return get(node, "/users/$current", headers=basic(login, password)).status == 200


@pytest.fixture
def migrated(node) -> str:
    """The login of an account as KurrentDB writes it, with the password "old"."""
    login, salt = new_name("login"), os.urandom(16)
    write(node, f"$user-{login}", [event({
        "loginName": login, "fullName": "", "salt": base64.b64encode(salt).decode(), "hash": pbkdf2("old", salt),
        "disabled": False, "groups": []}, "$UserCreated")], ADMIN)
    return login


@pytest.mark.parametrize("phase", [Phase.FOLLOWING, Phase.MIRRORING])
def test_signing_in_leaves_a_migrated_hash(node, migrated, phase):
    with in_phase(node, phase) as end:
        assert signs_in(node, migrated, "old")
        assert end_of(node) == end


def test_a_changed_account_keeps_its_migrated_hash(node, migrated):
    with in_phase(node, Phase.MIRRORING):
        assert ask(node, "PUT", f"/users/{migrated}", {"fullName": "Ann"}).status == 200
    assert kurrentdb_accepts(record_of(node, migrated), "old")


def test_new_passwords_have_both_hashes_while_mirroring(node, migrated, name):
    with in_phase(node, Phase.MIRRORING):
        assert ask(node, "POST", "/users/", {"loginName": name, "password": "größe"}).status == 201
        assert ask(node, "POST", f"/users/{migrated}/command/reset-password", {"newPassword": "größe"}).status == 200
        for login in (name, migrated):
            assert signs_in(node, login, "größe") and not signs_in(node, login, "old")
            record = record_of(node, login)
            assert record["password"].startswith("$y$") and kurrentdb_accepts(record, "größe")


def test_the_weak_hash_goes_after_the_switch(node, migrated, name):
    with in_phase(node, Phase.MIRRORING):
        for login in (name, name + "-2"):
            assert ask(node, "POST", "/users/", {"loginName": login, "password": "old"}).status == 201
    assert signs_in(node, name, "old") and signs_in(node, migrated, "old")
    assert ask(node, "POST", f"/users/{name}-2/command/reset-password", {"newPassword": "new"}).status == 200
    for login in (name, name + "-2", migrated):
        record = record_of(node, login)
        assert record["password"].startswith("$y$") and not {"hash", "salt"} & set(record)


def numbers_in_all(node: Node, stream: str) -> list[int]:
    page = get(node, "/streams/%24all/head/backward/4096", "application/x-ndjson", ADMIN).body
    return sorted(line["eventNumber"] for line in map(json.loads, page.splitlines()) if line["streamId"] == stream)


def scavenge(node: Node) -> str:
    status, said = rillctl(config_of(node), "scavenge")
    assert status == 0, said
    return said


def test_a_scavenge_leaves_what_the_mirror_has_not_sent(node, name):
    scavenge(node)
    fill(node, name, 2)
    sent = end_of(node)
    fill(node, name, 3)
    set_metadata(node, name, {"$maxCount": 2})
    set_metadata(node, name, {"$maxCount": 1})
    with in_phase(node, Phase.MIRRORING):
        assert "held back   5 hidden events" in scavenge(node)  # the mirror has not begun
        set_phase(node, Phase.MIRRORING, sent)
        assert "held back   3 hidden events" in scavenge(node)
        assert (numbers_in_all(node, name), numbers_in_all(node, "$$" + name)) == ([2, 3, 4], [0, 1])
        set_phase(node, Phase.MIRRORING, end_of(node))
        assert "held back" not in scavenge(node)
        assert (numbers_in_all(node, name), numbers_in_all(node, "$$" + name)) == ([4], [1])
    assert rillctl(config_of(node), "verify")[0] == 0


def test_an_erasure_and_a_purge_name_the_old_server(node, name):
    fill(node, name, 1)
    with in_phase(node, Phase.MIRRORING):
        set_phase(node, Phase.MIRRORING, 2**62)
        erased = rillctl_client(node, "erase", name, "0", RILL_USER="admin", RILL_PASSWORD="changeit")
        assert f"{PEER}; not reached" in str(erased.stdout), erased
        status, said = rillctl(config_of(node), "purge")
        assert status == 0 and f"do not reach the old server at {PEER}" in said, said
        assert get(node, "/admin/purge", headers=ADMIN).json()["oldServer"] == {"url": PEER, "state": "not-reached"}
    assert "oldServer" not in get(node, "/admin/purge", headers=ADMIN).json()


def test_a_follower_purges_what_was_erased_and_keeps_what_is_hidden(node, name):
    write(node, name, [event({"secret": MARK}), event()])
    write(node, name + "-hidden", [event()])
    assert node.request("DELETE", path(name + "-hidden")).status == 204
    erasing.erase(node, stream=name, number=0)
    assert files_with_mark(node.data / "store")
    with in_phase(node, Phase.FOLLOWING) as end:
        status, said = rillctl(config_of(node), "purge")
        assert status == os.EX_TEMPFAIL and "1 hidden events stay" in said and "old server" not in said, said
        assert not get(node, "/admin/purge", headers=ADMIN).json()["isComplete"]
        assert not files_with_mark(node.data / "store")
        assert (end_of(node), numbers_in_all(node, name + "-hidden")) == (end, [0])
    assert rillctl(config_of(node), "purge")[0] == 0
    assert numbers_in_all(node, name + "-hidden") == []
