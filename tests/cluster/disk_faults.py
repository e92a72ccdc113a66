"""A lab whose disks fail, hang or are slow when a test says so."""

import os
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), "../crash"))
from fault import FOR_EVER, HANG, Fault  # noqa: E402

__all__ = ["FOR_EVER", "HANG", "add_faults", "start_with_faults"]


def add_faults(lab, tmp_path, **settings):
    """What can fail at each node, from its next start on."""
    faults = {}
    for node in lab.nodes:
        folder = tmp_path / f"fault{node.data.name}"
        folder.mkdir()
        faults[node] = Fault(folder, node.store)
        node.more_environment = faults[node].environment()
        node.configure([n.member for n in lab.nodes], **settings)
    return faults


def start_with_faults(lab, tmp_path, **settings):
    faults = add_faults(lab, tmp_path, **settings)
    lab.start()
    return faults
