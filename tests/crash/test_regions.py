"""Where the memory is that the agent and the workers share."""

import subprocess

from node import BUILD, START_SECONDS
from skips import require_user_namespaces


def regions_of(node):
    return sorted((node.data / "store").glob("__db.00?"))


def rillctl_elsewhere(node, *arguments):
    """Run rillctl where it may not look at the agent's descriptors."""
    return subprocess.run(
        ["unshare", "--map-root-user", BUILD / "store/rillctl", "--config",
         node.data / "run/rill.json", *arguments], stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        timeout=START_SECONDS, check=False)


def test_it_takes_no_room_on_the_disk(node):
    assert regions_of(node)
    assert all(region.is_symlink() for region in regions_of(node))


def test_a_node_that_stops_leaves_none_of_it(node_factory):
    node = node_factory()
    assert node.stop() == 0
    assert regions_of(node) == []


def test_who_cannot_follow_the_links_gets_it_from_the_agent(node_factory):
    require_user_namespaces()
    node = node_factory()
    assert node.append("kept", {}).status == 201
    done = rillctl_elsewhere(node, "verify")
    assert done.returncode == 0, done.stdout
    assert all(region.is_symlink() for region in regions_of(node))
    assert node.output.count("recovered in") == 1
