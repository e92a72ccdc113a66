"""A move brings KurrentDB's connectors along."""

import pathlib

from chunks import Event, Folder
from connectors import Connector, Receiver, ask
from events import started
from node import Node, rillctl


def write_source(path: pathlib.Path, connectors: dict[str, tuple[dict, list[str]]]) -> None:
    """Each has delivered the first of two events, and then has these events of its own."""
    with Folder(path) as folder:
        def record(name: str, what: str, **data: object) -> None:
            folder.append(f"$connectors/{name}", Event(f"$conn-mngt-connector-{what}", {"connectorId": name, **data}))
        for name, (settings, _) in connectors.items():
            record(name, "created", settings=settings)
            record(name, "activating", settings=settings)
        position = folder.position
        folder.append("order-1", Event("placed", {"n": 0}))
        folder.append("order-1", Event("paid", {"n": 1}))
        for name, (_, later) in connectors.items():
            folder.append(f"$connectors/{name}/checkpoints", Event("$conn-ctrl-checkpoint", {"logPosition": str(position)}))
            for what in later:
                record(name, what)


def move(node: Node, source: pathlib.Path) -> str:
    status, said = rillctl(node.data / "run/rill.json", "migrate", source)
    assert status == 0, said
    return said


def test_a_move_from_a_folder_resumes_what_was_running(tmp_path: pathlib.Path, receiver: Receiver) -> None:
    write_source(tmp_path / "db", {"running": (receiver.settings, ["running", "stopped"]),
                                   "stopped": (receiver.settings, ["deactivating", "stopped"]),
                                   "deleted": (receiver.settings, ["deactivating", "deleted"]),
                                   "mongo": ({"InstanceTypeName": "mongo-db-sink"}, [])})
    with started(Node(tmp_path / "node", connector=True)) as node:
        assert 'connector "mongo": Rill has no connector of type "mongo-db-sink"' in move(node, tmp_path / "db")
        Connector(node, "running").await_status(delivered=1, lag=0)
        assert receiver.data(1) == [{"n": 1}]
        assert {each["connectorId"]: (each["state"], each["lag"]) for each in ask(node, "GET", "/connectors").json()["items"]} == {
            "running": ("CONNECTOR_STATE_RUNNING", 0), "stopped": ("CONNECTOR_STATE_STOPPED", 1)}
        assert '"running" is managed here already' in move(node, tmp_path / "db")


def test_a_node_that_starts_on_kurrentdbs_folder_delivers(tmp_path: pathlib.Path, receiver: Receiver) -> None:
    write_source(tmp_path / "db", {"orders": (receiver.settings, [])})
    node = Node(tmp_path / "db", connector=True)
    node.launch()
    try:
        assert receiver.data(1) == [{"n": 1}]
    finally:
        node.stop()


def test_a_secret_is_asked_for(tmp_path: pathlib.Path, receiver: Receiver) -> None:
    key = "Authentication:Bearer:Token"
    write_source(tmp_path / "db", {"signed": ({**receiver.settings, "Authentication:Method": "Bearer", key: "Q2lwaGVy"}, [])})
    with started(Node(tmp_path / "node", connector=True)) as node:
        assert f"rillctl connectors set signed {key}=@FILE" in move(node, tmp_path / "db")
        connector = Connector(node, "signed")
        connector.await_error(f"Enter these secrets again: {key}")
        connector.restart({key: "plain"})
        assert [(each.data, each.headers["Authorization"]) for each in receiver.accepted(1)] == [({"n": 1}, "Bearer plain")]


def test_a_position_that_is_renumbered_is_not_guessed(tmp_path: pathlib.Path, receiver: Receiver) -> None:
    write_source(tmp_path / "db", {"orders": (receiver.settings, [])})
    with started(Node(tmp_path / "node")) as node:
        node.append("earlier", {})
        assert "has lost its position" in move(node, tmp_path / "db")
        assert b"could not keep" in Connector(node, "orders").ask("POST", "/start").body
