"""The setting "profile" stands for those that make a node behave as KurrentDB."""

from collections.abc import Callable
from pathlib import Path

from events import basic
from users import call


def test_a_node_with_the_profile_behaves_as_kurrentdb(launch: Callable, tmp_path: Path) -> None:
    node = launch("--set", "profile=kurrentdb", tmp_path / "data", until="Ctrl-C")
    assert call(node, "GET", "/streams/orders", who={}).status == 401
    assert call(node, "GET", "/info").json()["state"] == "leader"
    options = call(node, "GET", "/info/options", who=basic("ops", "changeit")).json()
    values = {option["name"]: option["value"] for option in options}
    assert (values["permissions"], values["strict_url"]) == ("kurrentdb", "true")


def test_kurrentdbs_settings_bring_its_documents_and_pages(launch: Callable, tmp_path: Path) -> None:
    node = launch("--disable-tls", f"--db={tmp_path / 'data'}")
    assert call(node, "GET", "/users/admin").json()["data"]["dateLastUpdated"] is None
    assert [call(node, "GET", path, who={}).status for path in ("/users/", "/ui/users")] == [401, 302]


def test_a_setting_wins_over_the_profile(launch: Callable, tmp_path: Path) -> None:
    node = launch("--set", "sign_in=optional", "--set", "profile=kurrentdb", tmp_path / "data",
                  until="Ctrl-C")
    assert call(node, "GET", "/streams/orders", who={}).status == 404
    assert call(node, "GET", "/info").json()["state"] == "leader"


def test_kurrentdbs_settings_refuse_another_profile(what_if: Callable, tmp_path: Path) -> None:
    refusal = what_if("--dev", f"--db={tmp_path}", "--set", "profile=rill").refusal
    assert '"profile" contradicts' in refusal
