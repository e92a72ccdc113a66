"""What projections store of their states and progress."""

from events import ADMIN, new_name
from node import Node, wait_until
from projections import SECONDS, await_state, make, quote, status


def await_handled(node: Node, name: str, count: int) -> None:
    wait_until(lambda: status(node, name)["eventsProcessedAfterRestart"] == count,
               SECONDS, f"{name} has handled {count}")


def newest(node: Node, stream: str) -> dict:
    return node.request("GET", f"/streams/{quote(stream)}/head", headers={
        "Accept": "application/vnd.eventstore.event+json", **ADMIN}).json()


def test_ignored_events_move_every_checkpoint_and_write_no_state(projecting: Node) -> None:
    stream, names = new_name(), [new_name() for _ in range(8)]
    projecting.append(stream, {})
    for name in names:
        make(projecting, name, f"fromStream('{stream}').when({{$any() {{}}}})")
        await_handled(projecting, name, 1)
    for _ in range(3):
        projecting.append(stream, {})
    for name in names:
        await_handled(projecting, name, 4)
        run = newest(projecting, f"$projection-{name}")["data"]["run"]
        assert newest(projecting, f"$projected-{run}/")["eventNumber"] == 0


def test_a_state_of_nearly_16_mib_is_stored(projecting: Node) -> None:
    name, size = new_name(), (16 << 20) - 4096
    projecting.append(name, {})
    make(projecting, name, f"fromStream('{name}').when({{$any: () => ['x'.repeat({size})]}})")
    await_handled(projecting, name, 1)
    await_state(projecting, name, ["x" * size])
