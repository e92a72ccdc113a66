"""A store goes to another backup_url, and returns."""

import pytest

from erasing import erase
from node import Node, wait_until
from residue import MARK
from shipping import SECONDS, Site, await_shipped, ctl, succeeded, values, write
from test_offloading import restart


def move(node: Node, url: object) -> None:
    restart(node, backup_url=str(url))
    await_shipped(node)


@pytest.fixture
def moved(site: Site) -> tuple[Node, int]:
    """A node that has erased an event at another URL; and a position from before that."""
    node = site.shipper()
    before = write(node, "customer", MARK)
    await_shipped(node)
    (site.top / "other").mkdir()
    move(node, site.top / "other")
    erase(node, stream="customer", number=0)
    await_shipped(node)
    return node, before


def test_it_is_no_twin_of_itself_at_either_place(site: Site, moved: tuple[Node, int]) -> None:
    node, _ = moved
    for url in site.bucket.url, site.top / "other", site.bucket.url:
        move(node, url)
    assert [timeline["line"] for timeline in site.timelines()] == ["main"] and "cloned" not in node.output


def test_what_it_has_erased_meanwhile_stays_erased(site: Site, moved: tuple[Node, int]) -> None:
    node, before = moved
    move(node, site.bucket.url)
    wait_until(lambda: site.catalog()["erasures"], SECONDS, "the erasure is shipped")
    assert values(site.restore("--until", before), "customer") == [None]


def test_a_purge_that_the_backup_has_missed_is_repeated(site: Site, moved: tuple[Node, int]) -> None:
    node, _ = moved
    succeeded(ctl(node, "purge"))
    assert site.keys_with_mark() != []
    move(node, site.bucket.url)
    wait_until(lambda: site.keys_with_mark() == [], SECONDS, "the backup is purged")
