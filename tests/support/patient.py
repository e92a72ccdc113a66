"""Nodes as clients ask them who do as a 503 tells them, and ask again."""

import copy
import time

from node import START_SECONDS, Node

AGAIN_SECONDS = 0.02


class PatientNode(Node):
    """For tests of what a node does once it is ready.  Where a machine is slow, a
    cluster has no master for moments, and what was killed comes back late."""

    def request_once(self, *request, **more):
        return super().request(*request, **more)

    def request(self, *request, **more):
        """The answer, once it is no 503."""
        end = time.monotonic() + START_SECONDS
        while True:
            answer = self.request_once(*request, **more)
            if answer.status != 503 or time.monotonic() > end:
                return answer
            time.sleep(AGAIN_SECONDS)

    @property
    def once(self):
        """The same node, for a client that repeats nothing."""
        node = copy.copy(self)
        node.request = self.request_once
        return node

    def answers(self):
        return Node.answers(self.once)
