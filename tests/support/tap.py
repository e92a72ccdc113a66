"""pytest's outcome as TAP, which automake reads.

A skipped test counts as failed, unless it says what the machine cannot do: see skips.py.
"""

import os
import sys
import time

import pytest

import sanitizers
import skips

SLOW_SECONDS = 5  # a test that takes longer gets a comment, since make check is to be quick


class TapReport:
    """Prints one line for each test; at the end the plan, and the time that summary.py adds up."""

    def __init__(self) -> None:
        self.count = 0
        self.all_passed = True
        self.failed: str | None = None  # the last test that did
        self.began = time.monotonic()
        self.reports = sanitizers.Reports()

    def line(self, ok: bool, name: str, detail: str = "") -> None:
        self.count += 1
        self.all_passed &= ok
        print(f"{'ok' if ok else 'not ok'} {self.count} - {name}")
        self.comment(detail)

    def comment(self, text: str) -> None:
        for line in text.splitlines():
            print("# " + line)
        sys.stdout.flush()

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self.line(False, report.nodeid + " loads", str(report.longrepr))

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        name = report.nodeid.replace("#", "%23")
        if report.duration > SLOW_SECONDS:
            print(f"# {report.duration:.0f} s: {report.when} of {name}")
        cannot = skips.reason(report)
        if report.passed and report.when == "call":
            self.line(True, name)
        elif cannot:
            self.line(True, f"{name} # SKIP {cannot}")
        elif not report.passed:
            if report.when != "call":
                name += f" ({report.when})"
            detail = report.longreprtext
            for title, text in report.sections:
                detail += f"\n--- {title}\n{text}"
            self.line(False, name, detail)
            self.failed = report.nodeid
        elif report.when == "teardown" and report.nodeid == self.failed:
            self.comment(report.capstdout)

    def pytest_internalerror(self, excrepr: object) -> None:
        self.line(False, "pytest itself", str(excrepr))

    @pytest.hookimpl(trylast=True)  # after the last node has stopped
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        for report in self.reports.take():
            headline = sanitizers.headline(report).replace("#", "%23")
            self.line(False, f"a sanitizer found a fault: {headline}", report)
        if not self.all_passed:  # to pytest a skip is no failure
            session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED
        # A process counts once it has been waited for, so those that lost their parent do not.
        self.comment(f"processor time {sum(os.times()[:4]):.1f} s, "
                     f"elapsed {time.monotonic() - self.began:.1f} s")
        print(f"1..{self.count}" if self.count else "Bail out! no test was selected", flush=True)
