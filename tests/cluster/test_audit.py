"""Tokens and the audit log in a cluster."""

import pathlib
from collections.abc import Callable

from audit_log import await_record, records
from events import set_metadata
from lab import CALM
from members import address, command
from tokens import Key, bearer, issuer, key_set
from users import create


def test_the_master_records_what_was_done_at_a_replica(make_lab: Callable, tmp_path: pathlib.Path) -> None:
    key = Key()
    (tmp_path / "keys").write_text(key_set(key))
    lab = make_lab(**CALM)
    for node in lab.nodes:
        node.configure([each.member for each in lab.nodes], issuers=[issuer(keys_file=str(tmp_path / "keys"))])
    lab.start()
    master, replica, who = lab.master, lab.followers[0], bearer(key.sign(roles=["$admins"]))
    create(replica, who=who)
    set_metadata(replica, "payroll", {"$acl": {"$r": "hr"}}, who)
    assert [each["action"] for each in records(master, user="$token:corp:ann")] == ["AccountCreated", "MetadataChanged"]

    command(replica, "remove-node", address(replica))
    await_record(master, action="MemberChanged", member=address(replica), removed=True)
    assert await_record(master, command="remove-node", node=replica.base)["user"].startswith("$local:")
