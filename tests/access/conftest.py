"""The node of this suite trusts two issuers, whose keys are in files."""

from collections.abc import Iterator

import pytest

from events import started
from group_calls import GroupClient
from node import Node
from tokens import Key, issuer, key_set


@pytest.fixture(scope="session")
def keys() -> dict[str, Key]:
    made = {name: Key(name) for name in ("RS256", "RS512", "PS256", "ES256", "ES384", "ES512", "EdDSA")}
    made.update({"short": Key("RS256", "short", bits=1024), "partner": Key(),
                 **{name: Key(name=name) for name in ("encrypting", "off-curve")}})
    made["encrypting"].jwk["use"] = "enc"
    made["off-curve"].jwk["y"] = made["off-curve"].jwk["x"]
    return made


@pytest.fixture(scope="session")
def key(keys: dict[str, Key]) -> Key:
    return keys["ES256"]


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory, keys: dict[str, Key]) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("access")
    (folder / "corp").write_text(key_set(*(key for name, key in keys.items() if name != "partner")))
    (folder / "partner").write_text(key_set(keys["partner"]))
    issuers = [issuer(keys_file=str(folder / "corp")),
               issuer(name="partner", issuer="partner", keys_file=str(folder / "partner"), name_claim="email",
                      roles_claim=["realm_access.roles", "scope"], token_type="at+jwt",
                      groups={"dba": ["$ops", "staff"], "orders:read": "sales"})]
    with started(Node(folder / "data", tcp=True, projector=True, issuers=issuers)) as shared:
        yield shared


@pytest.fixture
def client(node: Node) -> Iterator[GroupClient]:
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected
