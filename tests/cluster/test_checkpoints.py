"""A reader's checkpoint is refused only if the master does not have it either."""

import concurrent.futures
import dataclasses
import signal
from collections.abc import Callable

import grpc
import pytest

import tcp
from calls import Client, pb, read_request
from events import ADMIN, get, new_name
from lab import TCP_PORT, ClusterNode, Lab
from metrics import Scrape
from netns import PRIVATE
from node import START_SECONDS, wait_until
from sse import Feed, live_path

BATCH = "application/cloudevents-batch+json"
SIGNED_IN = [("authorization", ADMIN["Authorization"])]
SERVED, REFUSED, LATER = "served", "refused", None


@dataclasses.dataclass
class Checkpoint:
    stream: str
    number: int
    position: int  # as gRPC and TCP count
    event_id: str


def by_grpc(node: ClusterNode, at: Checkpoint) -> str | None:
    with Client(f"{node.host}:{node.port}") as client:
        call = client.call_read(read_request(None, start=at.position), SIGNED_IN)
        try:
            first = next(each.event.event for each in call if each.HasField("event"))
        except grpc.RpcError as error:
            return {"OUT_OF_RANGE": REFUSED, "UNAVAILABLE": LATER}[error.code().name]
        call.cancel()
    assert first.number == at.number + 1
    return SERVED


def by_tcp(node: ClusterNode, at: Checkpoint) -> str | None:
    with tcp.Connection(TCP_PORT, host=node.host) as connection:
        answer = connection.ask(tcp.READ_ALL, pb.TcpReadAll(
            commit=at.position + 1, prepare=at.position + 1, count=9), tcp.ADMIN)
    if answer.command == tcp.NOT_HANDLED:
        return LATER
    if "past the end" in str(answer.message):
        return REFUSED
    return SERVED if answer.message.events else LATER


def by_live_feed(node: ClusterNode, at: Checkpoint) -> str | None:
    with Feed(node, live_path(at.stream), {"Last-Event-ID": str(at.number)}) as feed:
        return {0: REFUSED, at.number + 1: SERVED}[feed.events(1)[0].id]


def by_long_poll(node: ClusterNode, at: Checkpoint) -> str | None:
    page = get(node, f"/streams/{at.stream}/{at.number + 1}/forward/20",
               headers={"ES-LongPoll": "1"})
    if page.status == 307:
        return REFUSED
    return SERVED if page.json()["entries"] else LATER


def by_batch(node: ClusterNode, at: Checkpoint) -> str | None:
    batch = get(node, f"/streams/{at.stream}?after={at.number}", BATCH).json()
    return {0: REFUSED, at.number + 1: SERVED}[batch[0]["data"]["n"]] if batch else LATER


def by_event_id(node: ClusterNode, at: Checkpoint) -> str | None:
    answer = get(node.once, f"/streams/{at.stream}?lastEventId={at.event_id}", BATCH)
    return {200: SERVED, 400: REFUSED, 503: LATER}[answer.status]


READERS = [by_grpc, by_tcp, by_live_feed, by_long_poll, by_batch, by_event_id]


def resume_all(node: ClusterNode, at: Checkpoint,
               meanwhile: Callable[[], None] = lambda: None) -> dict[str, str]:
    """What each kind of reader is told in the end."""
    def resume(reader: Callable) -> str:
        return wait_until(lambda: reader(node, at), START_SECONDS, f"an answer {reader.__name__}")

    with concurrent.futures.ThreadPoolExecutor(len(READERS)) as pool:
        outcomes = {reader.__name__: pool.submit(resume, reader) for reader in READERS}
        meanwhile()
        return {name: outcome.result() for name, outcome in outcomes.items()}


def begin_stream(lab: Lab) -> str:
    stream = new_name()
    lab.master.store_event(stream, {"n": 0})
    wait_until(lambda: all(get(node, f"/streams/{stream}/0").status == 200 for node in lab.nodes),
               START_SECONDS, "all nodes have the stream")
    return stream


def write_past_checkpoint(master: ClusterNode, stream: str) -> Checkpoint:
    for n in 1, 2, 3:
        master.store_event(stream, {"n": n})
    return Checkpoint(stream, 2, int(Scrape(master).value("rill_next_position")) - 1,
                      get(master, f"/streams/{stream}", BATCH).json()[2]["id"])


def assert_served_after(node: ClusterNode, at: Checkpoint, repair: Callable[[], None]) -> None:
    def repair_late() -> None:
        by_long_poll(node, at)  # it takes longer than a node waits before it refuses
        repair()

    assert resume_all(node, at, repair_late) == {each.__name__: SERVED for each in READERS}


def freeze_replica(lab: Lab) -> tuple[ClusterNode, Checkpoint]:
    """A replica whose agent stands still, and a checkpoint that it lacks."""
    stream, master, replica = begin_stream(lab), lab.master, lab.followers[0]
    replica.signal("agent", signal.SIGSTOP)  # or it would replace its child
    replica.signal("custodian", signal.SIGSTOP)
    return replica, write_past_checkpoint(master, stream)


def test_a_replica_that_takes_itself_for_current_refuses_nothing(healed: Lab) -> None:
    replica, at = freeze_replica(healed)
    assert_served_after(replica, at, lambda: replica.machine.signal_all(signal.SIGCONT))


def test_a_long_poll_is_answered_though_its_question_to_the_master_is_not(healed: Lab) -> None:
    """Among other readers it is chance which of them asks."""
    assert by_long_poll(*freeze_replica(healed)) is LATER


def test_a_deposed_master_refuses_nothing(healed: Lab) -> None:
    stream, deposed, others = begin_stream(healed), healed.master, healed.followers
    healed.networks.cut_off([deposed.machine], PRIVATE)
    master, = wait_until(lambda: [node for node in others if node.role == "master"],
                         START_SECONDS, "another node is master")
    assert_served_after(deposed, write_past_checkpoint(master, stream), healed.networks.heal)


@pytest.mark.parametrize("role", ["master", "replica"])
def test_a_checkpoint_that_the_master_lacks_is_refused(cluster: Lab, role: str) -> None:
    node = cluster.master if role == "master" else cluster.followers[0]
    lost = Checkpoint(begin_stream(cluster), 99, 10**6, "unknown")
    assert resume_all(node, lost) == {each.__name__: REFUSED for each in READERS}
