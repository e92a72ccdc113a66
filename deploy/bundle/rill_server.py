"""The wheel's commands `rill` and `rillctl`. The server's files are in this package's folder."""

import os
import signal
import sys


def rill() -> None:
    _become("rill")


def rillctl() -> None:
    _become("rillctl")


def _become(name: str) -> None:
    """The program replaces Python, so the signals and the exit status are its own."""
    # Python ignores these two, and the program would inherit that.
    for number in signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(number, signal.SIG_DFL)
    program = os.path.join(os.path.dirname(__file__), "bin", name)
    try:
        os.execv(program, [program, *sys.argv[1:]])
    except OSError as error:
        print(f"{name}: {program}: {error.strerror}; install the wheel with pip or uv, where "
              "programs may run", file=sys.stderr)
        sys.exit(os.EX_UNAVAILABLE)
