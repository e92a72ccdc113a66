"""A real OpenID provider on loopback: tests/browser/provider.mjs."""

import http.client
import json
import shutil
import subprocess
import urllib.parse

from node import SOURCE, free_port
from skips import machine_cannot

FOLDER = SOURCE / "tests/browser"


class Provider:
    def __init__(self, *node_urls: str) -> None:
        """node_urls are those whose web UI may sign in."""
        if not (FOLDER / "node_modules/oidc-provider").is_dir():
            machine_cannot("import oidc-provider, which is not installed")
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.process = subprocess.Popen(
            [shutil.which("node") or "nodejs", FOLDER / "provider.mjs", self.url, *node_urls],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.rotate("RS256")

    def __enter__(self) -> "Provider":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def rotate(self, algorithm: str) -> None:
        """Sign with a new key at once, and keep publishing the others."""
        print(algorithm, file=self.process.stdin, flush=True)
        assert "ready\n" in self.process.stdout

    def token(self) -> str:
        """Of the service "shop", whose role is "sales"."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        form = {"grant_type": "client_credentials", "client_id": "shop", "client_secret": "secret"}
        connection.request("POST", "/token", urllib.parse.urlencode(form), {
            "Content-Type": "application/x-www-form-urlencoded", "Connection": "close"})
        return json.load(connection.getresponse())["access_token"]
