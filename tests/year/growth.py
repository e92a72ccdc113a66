"""Whether a node needs more and more memory, descriptors, threads or files.

Restarts hide a leak, so samples count only from a stretch without any.  Its later half may exceed the earlier one by little.
"""

import collections
import contextlib
import os
import pathlib
import re
import statistics
from collections.abc import Iterator

# Caches and pools fill for a while, and the master runs more than a replica.  So each sample is of the whole cluster.
ALLOWANCES = {"MiB of memory": 96, "descriptors": 40, "threads": 24, "processes": 2, "files": 24}
WARM_ALLOWANCES = ALLOWANCES | {"MiB of memory": 32}  # if no node has restarted for most of an hour
# Their number follows the events or the load, within limits of their own.
DATA = re.compile(r"segment-|/cache/|/journal/|/raft/\d")
CACHED_SEGMENTS = 128  # that a process keeps open

Sample = collections.Counter[str]


def count_descriptors(pid: int) -> int:
    targets = []
    for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):  # it has just been closed
            targets.append(os.readlink(link))
    return len(targets) - min(sum("/segment-" in each for each in targets), CACHED_SEGMENTS)


def measure(folders: list[pathlib.Path], pids: list[int]) -> Sample:
    sample = collections.Counter(files=sum(not DATA.search(f"{folder}/{name}")
                                           for top in folders for folder, _, names in os.walk(top) for name in names))
    for pid in pids:
        with contextlib.suppress(OSError, TypeError):  # it has just ended
            status = pathlib.Path(f"/proc/{pid}/status").read_text()
            sample.update({"MiB of memory": int(re.search(r"RssAnon:\s*(\d+)", status)[1]) >> 10, "processes": 1,
                           "threads": int(re.search(r"Threads:\s*(\d+)", status)[1]), "descriptors": count_descriptors(pid)})
    return sample


def halves(samples: list[Sample], what: str) -> tuple[float, float]:
    """Their medians."""
    values = [each[what] for each in samples]
    return statistics.median(values[:len(values) // 2]), statistics.median(values[len(values) // 2:])


def check_growth(samples: list[Sample], is_warm: bool = False) -> Iterator[str]:
    for what, allowance in (WARM_ALLOWANCES if is_warm else ALLOWANCES).items():
        earlier, later = halves(samples, what)
        if later > earlier + allowance:
            yield f"{earlier:.0f} {what} have become {later:.0f}"
