"""The lists of tests in tests/slow.txt and tests/nightly.txt."""

import re

from node import SOURCE


def read(name: str) -> list[str]:
    return [line for line in (SOURCE / "tests" / name).read_text().splitlines() if line and line[0] != "#"]


def names(line: str, test: str) -> bool:
    """Whether the line stands for the test, which is given by its ID in pytest."""
    return re.fullmatch(".*".join(map(re.escape, line.split("*"))) + r"(::.*|\[.*)?", test) is not None
