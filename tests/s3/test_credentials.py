"""Where credentials come from.  AWS's own services cannot run here, so a stand-in on loopback
hands out the key, and the real server checks the signature."""

import http.server
import json
import pathlib
import threading
import urllib.parse
from collections.abc import Iterator

import pytest

from node import free_port
from seaweed import KEY_ID, SECRET, S3Bucket
from shipping import run_rillctl

TOKEN = "a+token/of=ours"
ROLES = "/latest/meta-data/iam/security-credentials/"
KEYS = {"AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "Expiration": "2100-01-01T00:00:00Z"}


class Issuer(http.server.BaseHTTPRequestHandler):
    def find_answer(self) -> str | None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()))
        signature = self.headers.get("Authorization", "")
        if form.get("RoleArn") == "arn:role" and (form.get("WebIdentityToken") == TOKEN or "=source/" in signature):
            keys = "".join(f"<{name}>{value}</{name}>" for name, value in KEYS.items())
            return "<{0}Response><{0}Result><Credentials>{1}</Credentials></{0}Result></{0}Response>".format(
                form["Action"], keys)
        return {("GET", "/pod", TOKEN): json.dumps(KEYS), ("PUT", "/latest/api/token", ""): TOKEN,
                ("GET", ROLES, TOKEN): "node\n", ("GET", ROLES + "node", TOKEN): json.dumps(KEYS),
                }.get((self.command, self.path, self.headers.get("X-aws-ec2-metadata-token", signature)))

    def answer(self) -> None:
        text = self.find_answer()
        self.send_response(403 if text is None else 200)
        self.end_headers()
        self.wfile.write((text or "").encode())

    do_GET = do_PUT = do_POST = answer


@pytest.fixture
def issuer(monkeypatch: pytest.MonkeyPatch, tmp_path: pathlib.Path) -> Iterator[str]:
    with http.server.HTTPServer(("127.0.0.1", free_port()), Issuer) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        monkeypatch.delenv("AWS_ACCESS_KEY_ID")
        monkeypatch.setenv("AWS_ENDPOINT_URL_STS", url)
        monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", url + "/")
        monkeypatch.chdir(tmp_path)
        (tmp_path / "token").write_text(TOKEN + "\n")
        (tmp_path / ".aws").mkdir()
        (tmp_path / ".aws/credentials").write_text(
            f"\ufeff[keys]\r\n# ours\r\naws_access_key_id = '{KEY_ID}' # CI\r\nAWS_SECRET_ACCESS_KEY={SECRET}\r\n"
            "[source]\naws_access_key_id=source\naws_secret_access_key=x")
        (tmp_path / ".aws/config").write_text("[profile role]\nrole_arn = arn:role\nsource_profile = source\n")
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield url
        server.shutdown()


ACCEPTED = "holds no continuous backup"
CASES = {
    "a profile": ({"AWS_PROFILE": "keys"}, ACCEPTED),
    "a profile's role": ({"AWS_PROFILE": "role"}, ACCEPTED),
    "a service account": ({"AWS_ROLE_ARN": "arn:role", "AWS_WEB_IDENTITY_TOKEN_FILE": "token"}, ACCEPTED),
    "a pod": ({"AWS_CONTAINER_CREDENTIALS_FULL_URI": "{}/pod",
               "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "token"}, ACCEPTED),
    "an instance": ({"AWS_EC2_METADATA_DISABLED": "false"}, ACCEPTED),
    "none": ({}, "no credentials for S3"),
    "an unknown profile": ({"AWS_PROFILE": "other"}, 'profile "other"'),
    "a refused pod": ({"AWS_CONTAINER_CREDENTIALS_FULL_URI": "{}/pod"}, "gave no credentials: 403"),
    "a wrong secret": ({"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": "x"}, "SignatureDoesNotMatch"),
}


@pytest.mark.parametrize("variables,said", CASES.values(), ids=CASES)
def test_credentials_are_found_or_the_cause_is_named(bucket: S3Bucket, issuer: str, monkeypatch,
                                                     variables: dict[str, str], said: str) -> None:
    for name, value in variables.items():
        monkeypatch.setenv(name, value.format(issuer))
    done = run_rillctl("backup", "list", bucket.url)
    assert said in done.stderr and SECRET not in done.stderr


def test_a_session_token_is_sent_and_signed(bucket: S3Bucket, monkeypatch: pytest.MonkeyPatch) -> None:
    seen = []
    bucket.choose_fault = lambda request: seen.append(request.headers) or "403 InvalidToken"
    monkeypatch.setenv("AWS_SESSION_TOKEN", TOKEN)
    run_rillctl("backup", "list", bucket.url)
    assert seen[0]["x-amz-security-token"] == TOKEN and "x-amz-security-token" in seen[0]["Authorization"]
