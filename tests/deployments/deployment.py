"""Services on a bridge of their own.  The test's network namespace plays the host."""

import ipaddress
import itertools
import json
import os
import pathlib
import subprocess
import sys

import netns
from container import Container
from node import SOURCE, START_SECONDS, wait_until
from published_port import PublishedPort
from skips import machine_cannot

BRIDGE = "services"
CLIENT = pathlib.Path(__file__).resolve().with_name("client.py")
CLIENT_LIBRARY = SOURCE / ".clients/python/kurrentdbclient"
LOCALHOST = "127.0.0.1 localhost\n"
serials = itertools.count()


class Deployment:
    def __init__(self, image, services, folder):
        self.image, self.services, self.folder = image, services, folder
        self.containers = {}  # by the name of their service
        self.ports = {}  # likewise
        self.hosts = folder / "hosts"
        self.hosts.write_text(LOCALHOST)
        fixed = [service.address for service in services if service.address]
        subnet = ipaddress.ip_network(f"{[*fixed, '172.18.0.0'][0]}/24", strict=False)
        # None is used twice: a container that is created again has a new address.
        self.addresses = (str(each) for each in subnet.hosts() if str(each) not in fixed)
        self.gateway = next(self.addresses)
        netns.ip([f"link add {BRIDGE} address 02:00:00:00:00:01 type bridge",
                  f"link set {BRIDGE} up", f"address add {self.gateway}/24 dev {BRIDGE}"])

    def __getitem__(self, name):
        return self.containers[name]

    def start(self, service):
        """As with an engine's DNS, its names resolve only from now on."""
        serial = next(serials)
        address = service.address or next(self.addresses)
        container = Container(self.image, service, self.folder / f"container{serial}")
        self.containers[service.name] = container
        container.network.plug_in(f"veth{serial}", BRIDGE, address)
        netns.ip([f"route add default via {self.gateway}"], container.network.enter())
        with open(self.hosts, "a") as hosts:
            print(address, service.name, *service.aliases, file=hosts)
        self.ports[service.name] = [
            PublishedPort(outer, (address, inner)) for outer, inner in service.ports]
        container.start(self.hosts)
        return container

    def up(self):
        """As `docker compose up --wait` does."""
        for service in self.services:
            if service.is_job:
                assert self.start(service).process.wait(START_SECONDS) == 0
        for container in [self.start(each) for each in self.services if not each.is_job]:
            wait_until(container.is_healthy, START_SECONDS,
                       f"{container.service.name} is healthy")
        return self

    def down(self):
        """Stop and remove the containers.  Named volumes stay."""
        for container in self.containers.values():
            assert container.process.poll() == 0 or container.stop() == 0
        self.remove_containers()

    def remove(self, name):
        """As `docker rm --force` does."""
        for port in self.ports.pop(name, ()):
            port.close()
        container = self.containers.pop(name)
        container.remove()
        print(f"--- {name}\n{container.output}")

    def remove_containers(self):
        for name in list(self.containers):
            self.remove(name)
        self.hosts.write_text(LOCALHOST)

    def close(self):
        self.remove_containers()
        netns.ip([f"link del {BRIDGE}"])

    def client(self, connection, *actions):
        """{action: result} of client.py, which runs in the deployment's folder and knows
        the services' names."""
        if not CLIENT_LIBRARY.exists():
            machine_cannot("use KurrentDB's client, which tests/clients/install.sh gets")
        done = subprocess.run(
            ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"',
             self.hosts, sys.executable, CLIENT, connection, *actions], cwd=self.folder,
            env={"PATH": os.environ["PATH"], "PYTHONPATH": CLIENT_LIBRARY,
                 "GRPC_DNS_RESOLVER": "native"},
            capture_output=True, text=True, timeout=2 * START_SECONDS, check=False)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def assert_serves(self, connection, earlier=0):
        """A client appends an event, and reads it after the earlier ones."""
        assert self.client(connection, "append", "count") == {
            "append": "ok", "count": earlier + 1}
