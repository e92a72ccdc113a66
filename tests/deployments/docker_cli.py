"""Carries out docker's command lines on a Deployment.  Other options than these are refused."""

import argparse
import re
import shlex

from compose_file import read_environment, read_mount
from container import Service
from deployment import Deployment
from node import SOURCE, START_SECONDS, wait_until

RUN = argparse.ArgumentParser(prog="docker run")
RUN.add_argument("-d", action="store_true")
RUN.add_argument("--rm", action="store_true")
RUN.add_argument("--name", default="unnamed")
RUN.add_argument("--entrypoint")
RUN.add_argument("--cap-drop", choices=["ALL"])
RUN.add_argument("-e", dest="environment", action="append", default=[])
RUN.add_argument("-p", dest="ports", action="append", default=[])
RUN.add_argument("-v", dest="volumes", action="append", default=[])
RUN.add_argument("image", choices=["rill"])
RUN.add_argument("arguments", nargs=argparse.REMAINDER)


def printed(page: str, heading: str) -> list[str]:
    """The lines of the ```sh blocks under a heading."""
    section = (SOURCE / page).read_text().split(f"# {heading}\n")[1].split("\n## ")[0]
    blocks = re.findall(r"^ *```sh\n(.*?)^ *```$", section, re.M | re.S)
    return [line.strip() for block in blocks for line in block.splitlines()]


class Docker:
    def __init__(self, deployment: Deployment):
        self.deployment = deployment
        self.volumes = deployment.folder / "volumes"

    def __call__(self, line: str, status: int = 0) -> str:
        """The output of a command, which must end with this status."""
        program, verb, *words = shlex.split(line)
        assert program == "docker"
        verbs = {"run": self.run, "exec": self.execute, "stop": self.stop, "rm": self.remove}
        found, output = verbs[verb](*words)
        assert found == status, f"{line}\n{output}"
        return output

    def run(self, *words: str) -> tuple[int, str]:
        """With --rm it waits for the container to end, and otherwise until it is healthy."""
        given = RUN.parse_args(words)
        assert given.name not in self.deployment.containers, "that name is in use"
        container = self.deployment.start(Service(
            given.name, read_environment(given.environment), arguments=given.arguments,
            drops_capabilities=given.cap_drop is not None,
            entrypoint=given.entrypoint and [given.entrypoint],
            mounts=[read_mount(each, self.deployment.folder) for each in given.volumes],
            ports=[tuple(map(int, each.split(":")[-2:])) for each in given.ports]))
        if not given.rm:
            wait_until(container.is_healthy, START_SECONDS, f"{given.name} is healthy")
            return 0, container.output
        status = container.process.wait(START_SECONDS)
        self.deployment.remove(given.name)
        return status, container.output

    def execute(self, name: str, *command: str) -> tuple[int, str]:
        done = self.deployment[name].execute(*command)
        return done.returncode, done.stdout + done.stderr

    def stop(self, name: str) -> tuple[int, str]:
        return self.deployment[name].stop(), self.deployment[name].output

    def remove(self, name: str) -> tuple[int, str]:
        assert self.deployment[name].process.poll() is not None, "it is still running"
        self.deployment.remove(name)
        return 0, ""

    def append(self, name: str, stream: str, data: str) -> None:
        status, output = self.execute(
            name, "sh", "-c", 'echo "$1" | rillctl append "$0"', stream, data)
        assert status == 0, output
