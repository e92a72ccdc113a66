"""The session that a page of the manual shows: how it is run, and compared.

Blocks of ```console hold commands behind "$ " (and "> " where one goes on),
and below them what they print.  There, "..." stands for anything.  Times,
ids, positions, lengths and versions are not compared.  Blocks of ```python and
```js are files if a comment in their first line names one.
"""

import contextlib
import os
import pathlib
import re
import signal
import subprocess

from node import SOURCE

PRINTED_PORT = "2113"  # the one that make run takes
SECONDS = 60
MARKER = "---- end of a command ----"

# What differs from one run to the next, and what is shown in its place.
VARIES = [
    (r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b", "<id>"),
    (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z", "<time>"),
    (r"\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT", "<date>"),
    (r"(?i)^(Content-Length|ES-Position|Server): .*$", r"\1: <any>"),
    (r"/[0-9A-F]{32}/", "/<position>/"),
    (r'"position":\d+', '"position":<any>'),
]


def blocks(text):
    """The lines of each ```console block."""
    found = re.findall(r"^```console\n(.*?)^```$", text, re.M | re.S)
    return [block.splitlines() for block in found]


def save_programs(text, folder, port):
    for block, name in re.findall(r"^```(?:python|js)\n((?:#|//) (\w+\.(?:py|mjs))\n.*?)^```$",
                                  text, re.M | re.S):
        (folder / name).write_text(block.replace(PRINTED_PORT, str(port)))


def steps(lines):
    """(command, expected output) of a block."""
    found = []
    for line in lines:
        if line.startswith("$ "):
            found.append(([line[2:]], []))
        elif line.startswith("> ") and found and not found[-1][1]:
            found[-1][0].append(line[2:])
        elif found:
            found[-1][1].append(line)
        else:
            raise AssertionError(f"output before any command: {line}")
    return [("\n".join(command), "\n".join(output))
            for command, output in found]


def session(page):
    found = sum(map(steps, blocks(page.read_text())), [])
    return [step for step in found if not starts_the_node(step[0])]


def starts_the_node(command):
    """The session's node runs already, on another port."""
    return "make run" in command


def with_an_end(command):
    """Who follows a live feed sees what there is, and presses Ctrl-C."""
    if not command.startswith("curl -N "):
        return command
    return (f": >followed; {command} >followed & until grep -q '^data: {{}}$' followed\n"
            "do sleep 0.05; done; kill $!; cat followed")


def environment(node):
    programs = [node.build / "store", node.build / "fcgi", node.build / "cluster-agent"]
    return {**os.environ, "RILL_CONFIG": str(node.data / "run/rill.json"),
            "PATH": ":".join([*map(str, programs), os.environ["PATH"]]),
            "PYTHONPATH": str(SOURCE / "clients/python")}


def run(page, node, folder):
    """One shell runs the page's commands, and leaves the files stdout and stderr.
    Whatever hangs, or still runs in the background, is ended."""
    save_programs(page.read_text(), folder, node.port)
    script = "".join(f"{with_an_end(command)}\necho '{MARKER}'\n"
                     for command, _ in session(page))
    with open(folder / "stdout", "wb") as stdout, open(folder / "stderr", "wb") as stderr:
        shell = subprocess.Popen(
            ["timeout", str(SECONDS), "bash", "-c", script.replace(PRINTED_PORT, str(node.port))],
            cwd=folder, env=environment(node), stdin=subprocess.DEVNULL, stdout=stdout,
            stderr=stderr, start_new_session=True)
    shell.wait()
    with contextlib.suppress(ProcessLookupError):
        os.killpg(shell.pid, signal.SIGKILL)


def settle(text):
    """Without what varies, and without blanks at the ends of lines."""
    text = text.replace("\r", "")
    for pattern, shown in VARIES:
        text = re.sub(pattern, shown, text, flags=re.M)
    return "\n".join(line.rstrip() for line in text.strip().splitlines())


def agrees(printed, expected):
    """Whether they are the same but for what "..." stands for."""
    parts = map(re.escape, settle(expected).split("..."))
    return re.fullmatch(".*".join(parts), settle(printed), re.S) is not None


def assert_as_printed(page: pathlib.Path, port: int, folder: pathlib.Path) -> None:
    """What run() left in the folder."""
    print("on standard error:", (folder / "stderr").read_text(errors="replace"))
    *outputs, rest = (folder / "stdout").read_text(errors="replace").split(MARKER + "\n")
    wanted = session(page)
    for (command, expected), printed in zip(wanted, outputs):
        expected = expected.replace(PRINTED_PORT, str(port))
        assert agrees(printed, expected), (
            f"{command}\nprints:\n{printed}\n{page.name} says:\n{expected}")
    assert len(outputs) == len(wanted), (
        f"{wanted[len(outputs)][0]}\nhangs, or ends the shell, after it has printed:\n{rest}")
