"""What sanitizers report, in any program that a test starts.

A test need not notice a program that a sanitizer has ended: it may be started again, or
have been stopping anyway.  So reports go to files, and each one is a failure.
"""

import os
import pathlib
import re
import shutil
import tempfile

VARIABLES = ("ASAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS")

# A report that is empty, or has only these lines, names no fault.
HARMLESS_LINES = (
    # LeakSanitizer checks a program that exits from a second process.  If a test kills the program
    # just then, that process writes this, or is itself killed between opening its file and writing.
    r"Unable to get registers from thread \d+\.",
    # A test of a failed malloc() sets allocator_may_return_null.  Other programs get an error.
    r"WARNING: AddressSanitizer failed to allocate 0x[0-9a-f]+ bytes",
)
HARMLESS = re.compile(rf"(==\d+==({'|'.join(HARMLESS_LINES)})\n)*")


def environment() -> dict[str, str]:
    """For a program that gets no other variables of this process."""
    return {name: os.environ[name] for name in (*VARIABLES, "LSAN_OPTIONS") if name in os.environ}


def headline(report: str) -> str:
    """Its summary, or else its first line."""
    summary = re.search(r"^SUMMARY: (.*)", report, re.M)
    return summary[1] if summary else report.strip().partition("\n")[0]


class Reports:
    """Those of the programs that are started from now on, with this process's environment."""

    def __init__(self) -> None:
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="rill-sanitizers."))
        self.folder.chmod(0o1777)  # some tests run programs as other users
        for name in VARIABLES:
            os.environ[name] = f"{os.environ.get(name, '')}:log_path={self.folder}/report"

    def take(self) -> list[str]:
        """The text of each that names a fault.  Later ones are lost."""
        reports = [path.read_text(errors="replace") for path in sorted(self.folder.iterdir())]
        shutil.rmtree(self.folder)
        return [report for report in reports if not HARMLESS.fullmatch(report)]
