"""The server that a test switches from and back to: a second Rill, which passes for KurrentDB.

kurrentdb_proxy.py says how far that goes.  The fixtures are in tests/switch/conftest.py.
"""

import functools
import pathlib
import shutil
import types

from calls import Client, event
from events import basic
from group_calls import GroupClient
from kurrentdb_disguise import REPEATED
from kurrentdb_proxy import AS_SERVER, Proxy
from node import BUILD, START_SECONDS, Node, free_port, wait_until
from rillctl_client import rillctl
from shipping import crash


class SignedClient(GroupClient):
    """Its calls sign in, unless they have headers of their own.  They wait for a server that restarts."""

    def __init__(self, address: str, login: str = "admin", password: str = "changeit", seconds: int = 30):
        super().__init__(address, seconds)
        plain, signed = self.channel, [("authorization", basic(login, password)["Authorization"])]

        def method(kind: str, *description):
            call = getattr(plain, kind)(*description)
            return lambda request, metadata=(), **more: call(
                request, metadata=metadata or signed, wait_for_ready=True, **more)

        self.channel = types.SimpleNamespace(close=plain.close, **{
            kind: functools.partial(method, kind)
            for kind in ("unary_unary", "unary_stream", "stream_unary", "stream_stream")})


class LaunchedNode(Node):
    """A Rill with KurrentDB's settings: clients sign in, without TLS, and ACLs apply.

    Flags are those of `rill`, and settings those of rill.json.
    """

    def __init__(self, data: pathlib.Path, *flags: str, **settings):
        super().__init__(data, **settings)
        self.flags = flags
        self.address = f"{self.host}:{self.port}"  # for clients
        self.config = self.data / "rill/run/rill.json"
        self.clients: dict[tuple[str, str], SignedClient] = {}

    def command(self) -> list[str]:
        settings = {**self.usual_settings, **self.settings}
        return [str(BUILD / "launcher/rill"), f"--db={self.data}", "--disable-tls", "--port", str(self.port),
                "--tcp", "off", *self.flags, *(f"--set={key}={value}" for key, value in settings.items())]

    def start(self) -> None:
        """Also after a stop or a kill."""
        self.launch()
        self.await_start()

    def launch(self) -> None:
        self.log_start = len(self.output) if self.log.exists() else 0
        super().launch()

    def await_start(self) -> None:
        wait_until(lambda: "IS LEADER" in self.output[self.log_start:] or self.process.poll() is not None,
                   START_SECONDS, "the node serves")
        assert self.process.poll() is None, "the node died:\n" + self.output

    def client_as(self, login: str, password: str) -> SignedClient:
        """It is closed when the node stops or is killed, so ask again afterwards."""
        if (login, password) not in self.clients:
            self.clients[login, password] = SignedClient(self.address, login, password)
        return self.clients[login, password]

    @property
    def client(self) -> SignedClient:
        return self.client_as("admin", "changeit")

    @property
    def url(self) -> str:
        """For rillctl."""
        return f"esdb://admin:changeit@{self.address}?tls=false"

    def scavenge(self) -> None:
        """To its end."""
        done = rillctl(self, "scavenge", "--user", "admin", RILL_PASSWORD="changeit")
        assert done.returncode == 0, done.stderr

    def disconnect(self) -> None:
        while self.clients:
            self.clients.popitem()[1].channel.close()

    def stop(self, *how) -> int | None:
        self.disconnect()
        return super().stop(*how)

    def kill(self) -> None:
        """All of its processes, by SIGKILL."""
        crash(self)
        self.disconnect()


class OldServer(LaunchedNode):
    """`address`, `url` and the clients lead through `proxy`, which a test can slow down or stall."""

    def __init__(self, data: pathlib.Path, *flags: str, **settings):
        super().__init__(data, "--max-append-size=1048576", '--set=trusted_auth=["127.0.0.1"]', *flags, **settings)
        self.proxy = Proxy(free_port(), behind=self.address)
        self.address = f"{self.host}:{self.proxy.port}"
        self.saved = pathlib.Path(f"{data}.snapshot")
        self.saved_end = 0

    def await_start(self) -> None:
        super().await_start()
        self.proxy.start()

    def disconnect(self) -> None:
        super().disconnect()
        self.proxy.stop()

    def scavenge(self) -> None:
        self.proxy.spare_records()
        super().scavenge()

    def slow_down(self, seconds: float) -> None:
        """Each call, and each append of a batch, takes so much longer."""
        self.proxy.delay = seconds

    def stall(self) -> None:
        """Calls and appends are accepted, but do not begin until resume()."""
        self.proxy.is_flowing.clear()

    def resume(self) -> None:
        self.proxy.is_flowing.set()

    def snapshot(self) -> None:
        """Stop, copy the disk, and start."""
        self.saved_end = self.proxy.newest(None).commit
        self.stop()
        shutil.rmtree(self.saved, ignore_errors=True)
        shutil.copytree(self.data, self.saved, symlinks=True, ignore=shutil.ignore_patterns("*.socket", "run"))
        self.start()

    def roll_back(self) -> None:
        """Start again from the snapshot.  Later records get other positions than the lost ones had."""
        self.kill()
        shutil.rmtree(self.data)
        self.saved.rename(self.data)
        self.proxy.roll_back(self.saved_end)
        self.start()

    def repeat_link(self, category: str) -> None:
        """Have $ce-CATEGORY list its newest event again, as after a restart: later numbers shift."""
        with Client(self.proxy.behind) as rill:
            for newest in rill.read("$ce-" + category, count=1, start="end", back=True, links=True,
                                    headers=AS_SERVER):
                if newest.event.HasField("event") and not newest.event.link.data.endswith(REPEATED):
                    rill.append(category + REPEATED.decode(), event(
                        newest.event.event.SerializeToString(), "$repeated", json=False), headers=AS_SERVER)
