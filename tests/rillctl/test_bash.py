"""Completion as it is typed: in a real bash, on a terminal."""

import os

import pytest

from events import new_name
from node import BUILD, SOURCE
from test_user import Terminal

SET_UP = (f"source {SOURCE}/rillctl/rillctl.bash; "
          r"""bind -x '"\C-t": printf "<%s>%s\n" "$READLINE_LINE" end; READLINE_LINE='""")
KIND = new_name("kind").replace("-", "")


@pytest.fixture(scope="module")
def bash(node, tmp_path_factory):
    home = tmp_path_factory.mktemp("home")
    (home / "some folder").mkdir()
    (home / "some.jsonl").touch()
    node.append(f"{KIND}-1", {}, f"{KIND}-placed")
    terminal = Terminal(["/usr/bin/env", "-i", "-C", str(home), "TERM=dumb", f"HOME={home}",
                         f"PATH={BUILD}/store:{os.environ['PATH']}", f"RILL_URL={node.base}",
                         "RILL_CONFIG=/nowhere", "INPUTRC=/dev/null", "bash", "--norc"])
    terminal.type(SET_UP + "; echo $((6 * 7))ready\n")
    terminal.wait_for("42ready")
    yield terminal
    terminal.type("exit\n")
    terminal.end()


@pytest.mark.parametrize("typed, completed", [
    ("app", "append "),
    ("groups in", "groups in-flight "),
    ("append s --li", "append s --lines "),
    ("read s --unt", "read s --until "),
    ("read s --since yes", "read s --since yesterday "),
    ("read s --since=to", "read s --since=today "),
    ("read KIND", "read KIND-1 "),
    ("read '$ce-KIND", "read '$ce-KIND' "),
    ("read s --type KIND", "read s --type KIND-placed "),
    ("read s --type=a,KIND", "read s --type=a,KIND-placed "),
    ("append s --lines some.", "append s --lines some.jsonl "),
    ("status --data some", r"status --data some\ folder/"),
    ("status --data=some", r"status --data=some\ folder/")])
def test_tab_completes(bash, typed, completed):
    bash.shown = ""
    bash.type(f"rillctl {typed.replace('KIND', KIND)}\t\x14")
    bash.wait_for(">end")
    assert f"<rillctl {completed.replace('KIND', KIND)}>end" in bash.shown
