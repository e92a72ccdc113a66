"""HTTPS to the members, as an application uses it.  A client belongs to one thread."""

import dataclasses
import http.client
import json
import urllib.parse

import checker
from deployment import PASSWORD, PORT, Deployment, Member
from events import basic

LINES = "application/x-ndjson"
PAGE = 4096


class NoAnswer(Exception):
    """The node cannot serve now, and a write may or may not have happened."""


@dataclasses.dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    text: str

    def json(self) -> dict:
        return json.loads(self.text)


def path_of(stream: str) -> str:
    return "/streams/" + urllib.parse.quote(stream, safe="")


class Client:
    """It signs in with a token that has these roles, or without any as the administrator."""

    def __init__(self, deployment: Deployment, *roles: str, seconds: int = 10) -> None:
        self.deployment, self.roles, self.seconds = deployment, roles, seconds
        self.tls = deployment.authority.context()
        self.connections: dict[str, http.client.HTTPSConnection] = {}

    def authorization(self) -> str:
        return f"Bearer {self.deployment.token(*self.roles)}" if self.roles else basic("admin", PASSWORD)["Authorization"]

    def send(self, host: str, method: str, path: str, body: bytes | None, headers: dict[str, str]) -> Reply:
        if host not in self.connections:
            self.connections[host] = http.client.HTTPSConnection(host, PORT, timeout=self.seconds, context=self.tls)
        try:
            self.connections[host].request(method, path, body, headers)
            response = self.connections[host].getresponse()
            return Reply(response.status, response.headers, response.read().decode())
        except (OSError, http.client.HTTPException) as error:
            self.connections.pop(host).close()
            raise NoAnswer(f"{host}: {error!r}") from None

    def ask(self, member: Member, method: str, path: str, body: object = None, headers: dict[str, str] | None = None) -> Reply:
        """It follows one redirect.  A body that is no text is sent as JSON."""
        encoded = None if body is None else (body if isinstance(body, str) else json.dumps(body)).encode()
        headers = {"Authorization": self.authorization(), "Accept": "application/json", "Content-Type": "application/json",
                   **(headers or {})}
        headers = {name: value for name, value in headers.items() if value}
        reply = self.send(member.host, method, path, encoded, headers)
        if reply.status == 307:
            reply = self.send(urllib.parse.urlsplit(reply.headers["Location"]).hostname, method, path, encoded, headers)
        # The page with 500 is lighttpd's, for a worker that has died.
        if reply.status in (307, 502, 503, 504) or (reply.status == 500 and "<html" in reply.text):
            raise NoAnswer(f"{member.name}: {reply.status} {reply.text[:300]}")
        return reply

    def get(self, member: Member, path: str) -> dict:
        reply = self.ask(member, "GET", path)
        if reply.status != 200 or not reply.text:  # a projection that was just reset has no state yet
            raise NoAnswer(f"{member.name}: {path}: {reply.status} {reply.text[:300]}")
        return reply.json()

    def read(self, member: Member, stream: str, query: str = "") -> list[checker.Stored]:
        """All of it.  A stream that is missing or deleted is empty."""
        found: list[checker.Stored] = []
        path = f"{path_of(stream)}/0/forward/{PAGE}{query}"
        while True:
            reply = self.ask(member, "GET", path, headers={"Accept": LINES, "ES-ResolveLinkTos": str(stream != "$all")})
            if reply.status not in (200, 404, 410):
                raise NoAnswer(f"{member.name}: {path}: {reply.status} {reply.text[:300]}")
            if reply.status != 200:
                return found
            found += checker.parse(reply.text.split("\n")[:-1])
            following = urllib.parse.urlsplit(reply.headers.get("Link", "<>")[1:].partition(">")[0])
            if not following.path or (following := f"{following.path}?{following.query}".rstrip("?")) == path:
                return found
            path = following
