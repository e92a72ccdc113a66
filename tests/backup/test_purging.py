"""Erased stays erased, a mistake can be undone, and moments before a purge are rewound."""

import json
import os
import random
import uuid

import groups
import projections
from erasing import erase
from events import ADMIN, JSON, path
from node import Node, wait_until
from residue import MARK, files_with_mark
from shipping import SECONDS, Site, await_log, await_shipped, ctl, fill, read, succeeded, values, write


def delete(node: Node, stream: str, is_hard: bool = False) -> int:
    return node.request("DELETE", path(stream), headers={"ES-HardDelete": str(is_hard), **ADMIN}).status


def set_metadata(node: Node, stream: str, document: dict) -> int:
    return node.request("POST", path(stream, "metadata"), json.dumps(document), {
        "Content-Type": JSON, "ES-EventId": str(uuid.uuid4()), **ADMIN}).status


def purge_status(node: Node) -> dict:
    return node.request("GET", "/admin/purge", headers=ADMIN).json()


def test_a_purge_reaches_every_object_and_keeps_the_window(site: Site) -> None:
    node = site.shipper()
    write(node, "customer-1", MARK, "kept", **{"$correlationId": "c"})
    write(node, "customer-2", MARK, **{"$correlationId": MARK})
    fill(node, "old", 100)
    write(node, "customer-1", "before")
    moment = read(node, "customer-1")[-1]["updated"]
    write(node, "customer-1", "after")
    erase(node, stream="customer-1", number=0)
    assert delete(node, "customer-2") == 204
    await_shipped(node)
    assert site.keys_with_mark() != []
    assert values(site.restore("--until", moment), "customer-1") == [None, "kept", "before"]
    assert json.loads(succeeded(ctl(node, "purge", "--json")))["isComplete"]
    assert site.keys_with_mark() == files_with_mark(node.data / "store") == []
    restored = site.restore("--until", moment)
    assert values(restored, "customer-1") == [None, "kept", "before"]
    assert (len(read(restored, "old")), read(restored, "customer-2")) == (100, [])


def test_a_deletion_and_a_requested_scavenge_can_be_undone(site: Site) -> None:
    node = site.shipper()
    moment = write(node, "cart-1", MARK)
    assert delete(node, "cart-1", is_hard=True) == 204
    succeeded(ctl(node, "scavenge"))
    wait_until(lambda: purge_status(node)["isComplete"], SECONDS, "the node has purged")
    assert purge_status(node)["backup"]["state"] == "kept" and files_with_mark(node.data / "store") == []
    assert values(site.restore("--until", moment), "cart-1") == [MARK]


def test_a_purge_is_not_complete_while_another_store_uses_the_backup(site: Site) -> None:
    node = site.shipper()
    write(node, "customer-1", MARK)
    await_shipped(node)
    copy = site.restore(backup_url=site.bucket.url)
    await_shipped(copy)
    copy.stop()
    erase(node, stream="customer-1", number=0)
    done = ctl(node, "purge")
    assert done.returncode == 75 and "rillctl backup forget 2" in done.stderr
    assert not purge_status(node)["isComplete"]
    assert "--force" in ctl(node, "backup", "forget", 1).stderr
    succeeded(ctl(node, "backup", "forget", 2))
    wait_until(lambda: purge_status(node)["isComplete"], SECONDS, "the purge goes on")
    assert site.keys_with_mark() == []


def test_a_rewind_opens_no_stream_and_lets_groups_and_projections_go_on(site: Site) -> None:
    node = site.shipper(projector=True)
    await_log(node, "rill-projector: serves")
    assert set_metadata(node, "secret-1", {"$acl": {"$r": "ann"}}) == 201
    projections.make(node, "count", 'fromCategory("cart").when({$any: (s) => ({n: (s.n || 0) + 1})})')
    groups.make(node, "cart-1")
    write(node, "cart-1", 1)
    projections.await_state(node, "count", {"n": 1})
    moment = write(node, "secret-1", 1)
    assert set_metadata(node, "secret-1", {"$acl": {"$r": "bob"}}) == 201
    write(node, "cart-1", 2, 3, 4)
    groups.answer_for(node, "cart-1", groups.take(node, "cart-1")[:2])
    projections.await_state(node, "count", {"n": 4})
    succeeded(ctl(node, "purge"))
    restored = site.restore("--until", moment, projector=True)
    assert restored.request("GET", path("secret-1"), headers={"Accept": JSON}).status == 401
    write(restored, "cart-1", 5)
    assert groups.take(restored, "cart-1") == [read(restored, "cart-1")[1]["eventId"]]
    projections.await_state(restored, "count", {"n": 2})


def change_at_random(node: Node, dice: random.Random, ids: list[str]) -> None:
    """Many are refused, as those of deleted streams are."""
    stream, kind = f"s{dice.randrange(2)}-{dice.randrange(4)}", dice.random()
    if kind < 0.08:
        delete(node, stream, is_hard=kind < 0.01)
    elif kind < 0.16:
        set_metadata(node, stream, dice.choice([{}, {"$maxCount": 20}, {"$acl": {"$r": "ann"}}]))
    elif kind < 0.4:
        node.append(stream, {"v": 0}, event_id=dice.choice(ids), headers=ADMIN)
    elif node.request("GET", path(stream), headers={"Accept": JSON, **ADMIN}).status != 410:
        write(node, stream, *range(dice.choice([1, 1, 3, 40])), **{"$correlationId": f"c{dice.randrange(9)}"})


def view(node: Node) -> dict:
    """What readers get of each stream and index, signed in and not."""
    names = [f"s{category}-{n}" for category in range(2) for n in range(4)] + ["$ce-s0", "$bc-c1", "$streams"]
    answers = {(name, bool(who)): node.request("GET", path(name, 0, "forward", 4096), headers={
        "Accept": "application/x-ndjson", **who}) for name in names for who in (ADMIN, {})}
    return {key: answer.body if answer.status == 200 else answer.status for key, answer in answers.items()}


def test_rewinding_random_changes_gives_the_store_as_it_was(site: Site) -> None:
    dice = random.Random(os.environ.get("RILL_SEED"))
    ids = [str(uuid.uuid4()) for _ in range(2)]
    node, views = site.shipper(), {}
    node.stop()
    del node.settings["backup_url"]  # so all of it falls into a gap
    node.start()
    for _ in range(4):
        moment = write(node, "clock", 0)
        views[moment] = view(node)
        for _ in range(60):
            change_at_random(node, dice, ids)
    node.stop()
    node.settings["backup_url"] = site.bucket.url
    node.start()
    await_shipped(node)
    for moment, expected in views.items():
        restored = site.restore("--until", moment)
        assert site.result["rewinds"] and view(restored) == expected
        for _ in range(30):
            change_at_random(restored, dice, ids)
        succeeded(ctl(restored, "verify"))
    succeeded(ctl(node, "purge"))
    for moment in views:
        succeeded(site.try_restore(site.new_node(), "--until", moment))
