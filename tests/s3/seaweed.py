"""A real S3 server on loopback, and a proxy in front of it that can fail."""

import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import pathlib
import random
import subprocess
import tempfile
import threading
import time
import urllib.parse
import uuid
from collections.abc import Iterator
from xml.etree import ElementTree

from node import SOURCE, free_port, wait_until

WEED = SOURCE / ".clients/seaweedfs/bin/weed"
KEY_ID, SECRET = "rill-test", "not/a+real:secret"
KMS_KEY = "rill-key"
CURL = ["curl", "-sS", "--fail", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{KEY_ID}:{SECRET}",
        "-Hx-amz-content-sha256: UNSIGNED-PAYLOAD"]


class S3Server:
    """Rill's requests must be signed.  So are the tests' own, by curl."""

    port: int
    process: subprocess.Popen

    def is_ready(self) -> bool:
        for path in ("ready", "ready/object"):
            try:
                self.call("PUT", path, b"x" * ("/" in path))
            except subprocess.CalledProcessError:
                if "/" in path:
                    return False
        return True

    def call(self, method: str, path: str, body: bytes = b"", *headers: str) -> bytes:
        md5 = base64.b64encode(hashlib.md5(body).digest()).decode()
        return subprocess.run(
            [*CURL, "-X", method, *(f"-H{header}" for header in headers),
             *(["--data-binary", "@-", f"-HContent-MD5: {md5}", "-HContent-Type: text/xml"] if body else []),
             f"http://127.0.0.1:{self.port}/{path}"], input=body, capture_output=True, check=True).stdout

    def get_all(self, paths: list[str]) -> list[bytes]:
        with tempfile.TemporaryDirectory() as folder:
            files = [pathlib.Path(folder, str(n)) for n in range(len(paths))]
            if paths:
                subprocess.run([*CURL, "--fail-early", *(word for file, path in zip(files, paths)
                                                         for word in ("-o", file, f"http://127.0.0.1:{self.port}/{path}"))], check=True)
            return [file.read_bytes() for file in files]

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


class Seaweed(S3Server):
    def __init__(self, top: pathlib.Path) -> None:
        (top / "s3.json").write_text(json.dumps({"identities": [{
            "name": "rill", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}],
            "actions": ["Admin", "Read", "List", "Write"]}]}))
        ports = {f"{part}.port{kind}": free_port()
                 for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
        self.port = ports["s3.port"]
        with open(top / "weed.log", "wb") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", WEED, "server", f"-dir={top}", "-ip=127.0.0.1",
                 "-ip.bind=127.0.0.1", "-s3", f"-s3.config={top}/s3.json", "-s3.port.iceberg=0",
                 "-master.peers=none", "-master.telemetry=false", "-volume.max=1000",
                 "-volume.minFreeSpace=0", *(f"-{name}={port}" for name, port in ports.items())],
                cwd=top, stdout=log, stderr=log)
        wait_until(self.is_ready, 120, "SeaweedFS stores objects")


class Minio(S3Server):
    def __init__(self, top: pathlib.Path, program: str) -> None:
        self.port = free_port()
        variables = {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_BROWSER": "off",
                     "MINIO_UPDATE": "off", "MINIO_KMS_SECRET_KEY": f"{KMS_KEY}:{base64.b64encode(bytes(32)).decode()}"}
        with open(top / "minio.log", "wb") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", program, "server", "--address", f"127.0.0.1:{self.port}",
                 "--certs-dir", top / "certs", top / "data"], env=os.environ | variables, stdout=log, stderr=log)
        wait_until(self.is_ready, 120, "MinIO stores objects")


class Relay(http.server.BaseHTTPRequestHandler):
    server: "S3Bucket"

    def reply(self, status: int, body: bytes, headers: dict[str, str], fault: str = "") -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        if fault != "no length":
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if fault in ("half", "no length") else body)

    def relay(self) -> None:
        body = self.rfile.read(length := int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(f"{self.command} {self.path}")
        fault = self.server.choose_fault(self)
        if len(body) < length:
            return
        if fault == "answered":
            return
        if fault[:3].isdigit():
            self.reply(int(fault[:3]), f"<Error><Code>{fault[4:]}</Code></Error>".encode(), {})
            return
        time.sleep(0.3 if fault == "slow" else 0)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.weed.port)) as upstream:
            upstream.request(self.command, self.path, body, dict(self.headers))
            answer = upstream.getresponse()
            if fault != "lost response":
                headers = {name: value for name in self.server.relayed if (value := answer.getheader(name))}
                self.reply(answer.status, answer.read(), headers, fault)

    do_GET = do_PUT = do_POST = relay

    def log_message(self, *_) -> None:
        pass


class S3Bucket(http.server.ThreadingHTTPServer):
    """A new bucket that keeps old versions, and the proxy by which Rill reaches it."""

    FAULTS = ("503 SlowDown", "500 InternalError", "half", "no length", "lost response", "slow")
    PREFIX = "a b+c/rill"
    request_queue_size = 128
    relayed = ("ETag", "Content-Type", "Content-Range", "x-amz-server-side-encryption")

    def __init__(self, weed: S3Server, *headers: str, host: str = "127.0.0.1") -> None:
        super().__init__((host, free_port()), Relay)
        self.weed, self.name = weed, f"b{uuid.uuid4().hex}"
        self.url = f"s3://{self.name}/{self.PREFIX}?endpoint=http://{host}:{self.server_port}"
        self.requests: list[str] = []
        self.outage, self.fault_rate = "", 0.0
        weed.call("PUT", self.name, b"", *headers)
        weed.call("PUT", f"{self.name}?versioning=",
                  b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_) -> None:
        """Nodes are killed amid their requests."""

    def choose_fault(self, _request: Relay) -> str:
        """A test's own may also reply by itself, and return "answered"."""
        return self.outage or (random.choice(self.FAULTS) if random.random() < self.fault_rate else "")

    def set_reachable(self, is_reachable: bool) -> None:
        self.outage = "" if is_reachable else "503 ServiceUnavailable"

    def versions(self) -> Iterator[ElementTree.Element]:
        """curl signs the query as it stands, so its parameters must be in order."""
        marker = ""
        while True:
            page = ElementTree.fromstring(self.weed.call("GET", f"{self.name}?{marker}versions="))
            yield from page.iterfind("{*}Version")
            if page.findtext("{*}IsTruncated") == "false":
                return
            key, version = (urllib.parse.quote(page.findtext("{*}" + name, ""), safe="") for name in ("NextKeyMarker", "NextVersionIdMarker"))
            marker = f"key-marker={key}&version-id-marker={version}&"

    def objects(self) -> dict[str, bytes]:
        """Old versions too, as KEY~VERSION."""
        paths = {}
        for entry in self.versions():
            key, version = entry.findtext("{*}Key"), entry.findtext("{*}VersionId")
            name = key.removeprefix(f"{self.PREFIX}/") + f"~{version}" * (entry.findtext("{*}IsLatest") != "true")
            paths[name] = f"{self.name}/{urllib.parse.quote(key)}?versionId={version}"
        return dict(zip(paths, self.weed.get_all(list(paths.values()))))
