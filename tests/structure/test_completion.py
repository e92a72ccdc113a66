"""bash completes what rillctl --help tells of, and nothing else."""

import re
import shlex
import subprocess

import pytest

import source

SCRIPT = source.TOP / "rillctl/rillctl.bash"
PROGRAM = source.BUILD / "store/rillctl"


def help_of(*words):
    return subprocess.run([PROGRAM, *words, "--help"], text=True,
                          capture_output=True, timeout=30, check=True).stdout


ROWS = set(re.findall(r"^  ([a-z][a-z-]*(?: [a-z][a-z-]*)?)", help_of("all"), re.M))
COMMANDS = {row.split()[0] for row in ROWS}


def complete(*words):
    """What is offered for the last of the words; "files" or "folders" where bash is to offer those."""
    line = " ".join(["rillctl", *words])
    script = f"""
        set -u
        source {shlex.quote(str(SCRIPT))}
        compopt() {{ case $2 in default) echo files;; dirnames) echo folders;; esac; }}
        COMP_LINE={shlex.quote(line)}
        COMP_POINT=${{#COMP_LINE}}
        $(complete -p rillctl | sed 's/.*-F \\([^ ]*\\).*/\\1/') \\
            {shlex.quote(str(PROGRAM))} {shlex.quote(words[-1].rpartition("=")[2])}
        printf '%s\\n' ${{COMPREPLY[@]+"${{COMPREPLY[@]}}"}}"""
    done = subprocess.run(["bash", "-c", script], text=True,
                          capture_output=True, timeout=30, check=True)
    assert done.stderr == ""
    return set(done.stdout.split())


def test_help_was_understood():
    assert {"status", "user", "step-down"} <= COMMANDS
    assert {"user create", "groups create", "tail"} <= ROWS


def test_the_first_help_fits_two_screens_and_names_every_command() -> None:
    lines = help_of().splitlines()
    assert len(lines) <= 48 and max(map(len, lines)) <= 80
    assert {line.split()[0] for line in lines if line.startswith("  ")} == COMMANDS


def test_the_commands_that_help_lists_are_offered_and_no_more():
    assert complete("") == COMMANDS
    for command in {row.split()[0] for row in ROWS if " " in row}:
        assert {f"{command} {action}" for action in complete(command, "")} == {
            row for row in ROWS if row.startswith(command + " ")}


def test_only_the_options_of_the_command_are_offered():
    for row in ROWS:
        listed = re.findall(r"^  (--[a-z-]+)", help_of(*row.split()), re.M)
        assert complete(*row.split(), "--") == {*listed, "--help"}, row


@pytest.mark.parametrize("words,offered", [
    (["st"], {"status", "step-down", "streams"}),
    (["verify", "--h"], {"--help"}),
    (["delete", "--h"], {"--hard", "--help"}),
    (["--config", "status", "ver"], {"verify"}),
    (["user", "p"], {"passwd"}),
    (["help", "user", "p"], {"passwd"}),
    (["--name", "user", "user", "st"], {"start", "stop"}),
    (["groups", "create", "a", "b", "maxRetryC"], {"maxRetryCount="}),
    (["metadata", "set", "a", "$maxC"], {"\\$maxCount="}),
    (["user", "add", ""], set()),
    (["status", ""], set()),
    (["nonsense", ""], set()),
    (["user", "add", "ann", "--group", ""], set()),
])
def test_what_fits_the_place_is_offered(words, offered):
    assert complete(*words) == offered


def test_files_are_offered_where_files_are_meant():
    for words in (["--config", "ri"], ["export", "ri"], ["append", "a", "b", ""],
                  ["projections", "create", "a", ""]):
        assert complete(*words) == {"files"}
    for words in (["--to=ri"], ["backup", "ri"]):
        assert complete(*words) == {"folders"}
