"""A setting of the indexes reaches every node, whoever is master."""

from events import ADMIN, await_accounts, fill, get, path
from node import START_SECONDS, wait_until
from stores import assert_sound, await_master_among

EVENTS = 1500  # several transactions of a rebuild


def newest(node, index):
    """The number and title of its newest entry; None while it is being built."""
    page = get(node, path(index, "head", 1) + "?embed=rich")
    if page.status != 200:
        return None
    entry = page.json()["entries"][0]
    return entry["positionEventNumber"], entry["title"]


def test_the_next_master_finishes_a_rebuild(lab):
    """The setting is written as an event, so that nothing waits for the rebuild."""
    master, others = lab.master, lab.followers
    await_accounts(master)
    fill(master, "bank-account-1", EVENTS)
    assert others[0].append("$projections-$by_category", {"query": "last\n-"},
                            headers=ADMIN).status == 201
    master.crash()
    fill(await_master_among(others), "bank-account-2", 1)
    master.start()
    for node in lab.nodes:
        wait_until(lambda at=node: newest(at, "$ce-bank-account") == (
            EVENTS, "0@bank-account-2"), START_SECONDS, "the category is complete")
    assert_sound(lab)
