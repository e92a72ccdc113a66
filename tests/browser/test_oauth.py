"""The UI signs in at a real provider, with Rill's settings and with KurrentDB's."""

import pathlib
import subprocess

import pytest

from installed import HERE, chromium, nodejs
from node import BUILD, Node, wait_until
from oidc import Provider
from tokens import issuer


@pytest.mark.parametrize("name", ["corp", "oauth"])
def test_the_code_flow(name: str, tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    node = Node(tmp_path / "data", workers=2, sign_in="required")
    with Provider(node.base) as provider:
        if name == "corp":
            node.settings["issuers"] = [issuer(issuer=provider.url, client_id="rill-ui")]
        else:
            for key, value in {"DISABLE_TLS": "true", "AUTHENTICATION_TYPE": "oauth", "OAUTH__ISSUER": provider.url,
                               "OAUTH__AUDIENCE": "kurrentdb", "OAUTH__CLIENT_ID": "kurrentdb",
                               "OAUTH__CLIENT_SECRET": "secret"}.items():
                monkeypatch.setenv(f"KURRENTDB_{key}", value)
        node.start()
        try:
            wait_until(lambda: node.output.count("using 1 of its 1 key") == 2, 60, "both workers know the provider")
            run = subprocess.run(
                [nodejs("playwright-core", "axe-core"), HERE / "oauth.mjs", chromium(), node.base,
                 BUILD / "browser-shots", name], capture_output=True, text=True, timeout=240, check=False)
        finally:
            node.stop()
    assert run.returncode == 0, run.stderr + node.output
