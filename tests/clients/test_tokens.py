"""Official clients append and subscribe with a real provider's tokens, while it rotates its key."""

import pathlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from applications import Application
from authority import Authority
from events import ADMIN, set_metadata, started
from node import wait_until
from oidc import Provider
from secure_node import SecureNode
from test_streams import event
from tokens import issuer

WRITERS = 3


def keep_appending(application: Application, written: list[str], done: threading.Event) -> None:
    while not done.is_set():
        sent = event()
        answer = application.append("order-1", events=[sent], expect="any")
        assert "error" not in answer, answer
        written.append(sent["id"])


@pytest.mark.parametrize("library", ["go", "node-kurrentdb"])
def test_no_call_fails_while_keys_rotate(library: str, tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch,
                                         request: pytest.FixtureRequest) -> None:
    def start() -> Application:
        application = Application(library, f"esdb://127.0.0.1:{node.port}?tls=true&tlsCaFile={node.authority.root}")
        request.addfinalizer(application.end)
        return application

    def renew_token() -> None:
        (tmp_path / "draft").write_text(provider.token())
        (tmp_path / "draft").replace(tmp_path / "token")

    def await_appends() -> None:
        goal = len(written) + 50
        wait_until(lambda: len(written) >= goal or any(w.done() for w in writers), 60, "appends go on")

    monkeypatch.setenv("TOKEN_FILE", str(tmp_path / "token"))
    written, done = [], threading.Event()
    with Provider() as provider, ThreadPoolExecutor() as pool, started(SecureNode(
            tmp_path / "data", Authority(tmp_path), workers=2, issuers=[issuer(issuer=provider.url)])) as node:
        set_metadata(node, "order-1", {"$acl": {"$r": "sales", "$w": "sales"}}, ADMIN)
        renew_token()
        follower = start()
        follower.tell("follow", stream="order-1")
        follower.news(lambda news: "live" in news)
        writers = [pool.submit(keep_appending, start(), written, done) for _ in range(WRITERS)]
        try:
            await_appends()
            for algorithm in "PS256", "ES256", "EdDSA":
                provider.rotate(algorithm)
                renew_token()
                await_appends()
        finally:
            done.set()
        for writer in writers:
            writer.result()
        heard = follower.news(lambda news: news.get("event", {}).get("number") == len(written) - 1)
        assert not any("lost" in news for news in heard)
        assert sorted(news["event"]["id"] for news in heard if "event" in news) == sorted(written)
        assert "using 4 of its 4 key(s)" in node.output
