"""What the nodes say of each other while their master changes."""

import re
import threading

from node import START_SECONDS, wait_until


def told(node):
    """What rillctl cluster says: the role of each URL."""
    _, said = node.rillctl("cluster")
    return {url: role for role, url in
            re.findall(r"^(\w+) .*(http://\S+)", said, re.M)}


class Onlooker(threading.Thread):
    """Asks a node again and again who is what."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.seen, self.stopping = node, [], threading.Event()
        self.start()

    def run(self):
        while not self.stopping.is_set():
            self.seen.append(told(self.node))

    def stop(self):
        self.stopping.set()
        self.join()
        return self.seen


def masters(roles):
    return [url for url, role in roles.items() if role == "master"]


def test_a_vanished_master_is_not_shown_beside_the_new_one(lab):
    old = lab.master
    left = [node for node in lab.nodes if node is not old]
    onlookers = [Onlooker(node) for node in left]
    old.crash()
    for node in left:
        wait_until(lambda: masters(told(node)) not in ([], [old.base]),
                   START_SECONDS, "there is another master")
        wait_until(lambda: told(node)[old.base] == "unknown", START_SECONDS,
                   "nobody knows what the old one is")
    for onlooker in onlookers:
        seen = onlooker.stop()
        assert any(masters(roles) for roles in seen)
        assert [roles for roles in seen if len(masters(roles)) > 1] == []
