"""Reads the services of a compose file.  A key that is not imitated here is refused."""

import re
import shlex

import yaml

from container import Mount, Service

IMITATED = {"cap_drop", "command", "depends_on", "entrypoint", "environment", "healthcheck",
            "networks", "ports", "read_only", "user", "volumes"}
IGNORED = {"build", "image", "restart", "stop_grace_period"}


def words(command):
    return shlex.split(command) if isinstance(command, str) else command


def read_environment(given):
    return given if isinstance(given, dict) else dict(each.split("=", 1) for each in given)


def read_health_check(test):
    if test is None:
        return None
    kind, *command = ["CMD-SHELL", test] if isinstance(test, str) else test
    return {"CMD": command, "CMD-SHELL": ["sh", "-c", *command]}[kind]


def read_mount(text, folder):
    source, *rest = text.split(":")
    assert not source.startswith("/"), f"{source} is outside the deployment's folder"
    if source.startswith("."):
        return Mount(folder / source, *rest)
    return Mount(folder / "volumes" / source, *rest, is_volume=True)


def read_service(name, keys, folder):
    assert not set(keys) - IMITATED - IGNORED, f"{name} has keys that are not imitated"
    network, = keys.get("networks", {"default": {}}).values()
    return Service(
        name=name,
        environment=read_environment(keys.get("environment", {})),
        entrypoint=words(keys.get("entrypoint")),
        arguments=words(keys.get("command", [])),
        health_check=read_health_check(keys.get("healthcheck", {}).get("test")),
        user=keys.get("user", "root"),
        drops_capabilities="ALL" in keys.get("cap_drop", []),
        is_read_only=keys.get("read_only", False),
        mounts=[read_mount(each, folder) for each in keys.get("volumes", [])],
        ports=[tuple(map(int, each.split(":")[-2:])) for each in keys.get("ports", [])],
        aliases=network.get("aliases", []),
        address=network.get("ipv4_address"))


def read(path, variables):
    """Relative paths start at the file's folder, and named volumes are in volumes/ there."""
    text = re.sub(r"\$\{(\w+)(:\?[^}]*)?\}", lambda use: variables[use[1]], path.read_text())
    described = yaml.safe_load(text)["services"]
    services = {name: read_service(name, keys, path.parent) for name, keys in described.items()}
    for keys in described.values():
        for name, dependency in keys.get("depends_on", {}).items():
            assert dependency["condition"] == "service_completed_successfully"
            services[name].is_job = True
    return list(services.values())
