"""What a webhook's receiver gets, and what its answers cause."""

import os
import pathlib
import signal
import ssl
import threading

import pytest

from authority import Authority
from connectors import FILTER, SECONDS, Connector, Receiver, ask, encoded
from events import started
from node import free_port, wait_until
from secure_node import SecureNode


def test_an_event_comes_with_kurrentdbs_headers(connector: Connector, receiver: Receiver) -> None:
    connector.create({**receiver.settings, "url": receiver.url + "/{stream}/{event-type}", "method": "put",
                      "defaultHeaders:X-Tenant": "north", "authentication:method": "Basic",
                      "authentication:basic:username": "ann", "authentication:basic:password": "pw"}).start()
    position = connector.append({"total": 19}, kind="OrderPlaced", metadata={"by": "ann", "$hidden": "x"})
    [got] = receiver.accepted(1)
    assert (got.method, got.path, got.body) == ("PUT", f"/{connector.id}-a/order-placed", b'{"total": 19}')
    wanted = {"Content-Type": "application/json", "X-Tenant": "north", "Authorization": "Basic " + encoded("ann:pw"),
              "esdb-connector-id": connector.id, "esdb-record-stream-revision": "0", "esdb-record-schema-subject": "OrderPlaced",
              "esdb-record-log-position": str(position), "esdb-record-headers-by": "ann", "esdb-record-headers-$hidden": None}
    assert {name: got.headers[name] for name in wanted} == wanted
    connector.await_status(state="CONNECTOR_STATE_RUNNING", delivered=1, lag=0)


def test_binary_data_comes_as_it_is(connector: Connector, receiver: Receiver) -> None:
    connector.create(receiver.settings).start().append(None, dataBase64="AP8K")
    [got] = receiver.accepted(1)
    assert (got.headers["Content-Type"], got.body) == ("application/octet-stream", b"\0\xff\n")


def test_cloudevents_come_in_batches(connector: Connector, receiver: Receiver) -> None:
    for n in range(5):
        connector.append({"n": n})
    connector.create({**receiver.settings, "format": "cloudEvents", "batchSize": 3}).start("/start/0")
    batches = receiver.data(2)
    assert [[each["data"]["n"] for each in batch] for batch in batches] == [[0, 1, 2], [3, 4]]
    assert (batches[0][0]["source"], batches[0][0]["subject"]) == (f"/connectors/{connector.id}", f"{connector.id}-a")
    assert receiver.requests[0].headers["Content-Type"] == "application/cloudevents-batch+json"


def test_a_slow_stream_holds_up_only_itself(connector: Connector, receiver: Receiver) -> None:
    go_on = threading.Event()
    receiver.decide = lambda request: 200 if request.data != ["a", 0] or go_on.wait(SECONDS) else 500
    for n in range(3):
        for stream in "ab":
            connector.append([stream, n], stream)
    connector.create(receiver.settings).start("/start/0")
    assert receiver.data(3) == [["b", n] for n in range(3)]
    go_on.set()
    assert [n for stream, n in receiver.data(6) if stream == "a"] == [0, 1, 2]


def test_one_request_at_a_time_keeps_the_order_of_the_log(connector: Connector, receiver: Receiver) -> None:
    for n in range(230):
        connector.append([n], str(n * n % 7))
    connector.create({**receiver.settings, "concurrency": 1}).start("/start/0")
    assert receiver.data(230) == [[n] for n in range(230)]


def test_what_keeps_failing_is_parked_and_can_be_replayed(connector: Connector, receiver: Receiver) -> None:
    receiver.decide = lambda request: 500 if request.data == [0] else 200
    connector.append([0])
    connector.append([1])
    connector.create({**receiver.settings, "resilience:maxRetries": 2}).start("/start/0")
    assert "answered 500" in connector.await_status(parked=1, delivered=1)["lastError"]
    assert [each.data for each in receiver.requests] == [[0], [0], [0], [1]]
    assert len({each.headers["webhook-id"] for each in receiver.requests}) == 2
    assert "answered 500" in ask(connector.node, "GET", connector.group + "/parked").json()["parked"][0]["reason"]
    receiver.decide = lambda _: 200
    ask(connector.node, "POST", connector.group + "/replayParked")
    assert receiver.data(2) == [[1], [0]]


def test_a_rejected_batch_parks_only_the_bad_event(connector: Connector, receiver: Receiver) -> None:
    receiver.decide = lambda request: 422 if [2] in request.data else 200
    for n in range(5):
        connector.append([n], str(n % 2))
    connector.create({**receiver.settings, "batchSize": 10, "resilience:maxRetries": 0}).start("/start/0")
    connector.await_status(parked=1, delivered=4, lag=0)
    assert sorted(sum(receiver.data(1), [])) == [[0], [1], [3], [4]]


@pytest.mark.parametrize("status", [401, 429, 503])
def test_an_outage_parks_nothing(connector: Connector, receiver: Receiver, status: int) -> None:
    receiver.decide = lambda _: status if len(receiver.requests) < 5 else 200
    connector.create({**receiver.settings, "resilience:maxRetries": 0}).start().append([0])
    connector.await_status(delivered=1, parked=0, errorDetails=None)


def test_an_event_that_breaks_the_receiver_is_parked_while_others_pass(connector: Connector, receiver: Receiver) -> None:
    receiver.decide = lambda request: 502 if request.data == ["bad"] else 200
    connector.create({**receiver.settings, "resilience:maxRetries": 1}).start().append(["bad"])
    connector.await_error("answered 502")
    connector.append(["good"], "b")
    connector.await_status(delivered=1, parked=1)


def test_events_wait_for_a_receiver_that_is_down(connector: Connector) -> None:
    port = free_port()
    connector.create({"instanceTypeName": "http-sink", "url": f"http://127.0.0.1:{port}", "resilience:maxRetries": 0})
    connector.start().append([0])
    assert connector.await_error("connect")["lag"] == 1
    with Receiver(port) as receiver:
        assert receiver.data(1) == [[0]]


def test_retry_after_is_heeded(connector: Connector, receiver: Receiver) -> None:
    receiver.reply_headers = {"Retry-After": "1"}
    receiver.decide = lambda request: 200 if request.time - receiver.requests[0].time >= 1 else 429
    connector.create(receiver.settings).start().append([0])
    receiver.accepted(1)
    assert [each.status for each in receiver.requests] == [429, 200]


def test_410_stops_the_connector_and_keeps_the_event(connector: Connector, receiver: Receiver) -> None:
    receiver.decide = lambda _: 410
    connector.create(receiver.settings).start().append([0])
    assert "410" in connector.await_status(state="CONNECTOR_STATE_STOPPED")["errorDetails"]["message"]
    receiver.decide = lambda _: 200
    connector.start()
    assert receiver.data(1) == [[0]]


def test_what_a_killed_process_held_is_sent_again(connector: Connector, receiver: Receiver) -> None:
    def kill_sender(_: object) -> int:
        if len(receiver.requests) == 1:
            os.kill(connector.pids()[0], signal.SIGKILL)
        return 200
    receiver.decide = kill_sender
    connector.create(receiver.settings).start().append([0])
    connector.append([1])
    assert receiver.data(3) == [[0], [0], [1]]


def test_a_stop_and_a_start_repeat_nothing_and_a_reset_everything(connector: Connector, receiver: Receiver) -> None:
    connector.append(["early"])
    first = connector.create(receiver.settings).start().append([0])
    receiver.accepted(1)
    connector.stop()
    connector.append([1])
    connector.start().await_status(delivered=2)
    connector.restart({}, f"/start/{first}")
    receiver.accepted(3)
    connector.restart({}, "/reset")
    assert receiver.data(6) == [[0], [1], [1], ["early"], [0], [1]]


def test_a_new_filter_goes_on_from_the_checkpoint(connector: Connector, receiver: Receiver) -> None:
    connector.create(receiver.settings).start().append([0], "b")
    receiver.accepted(1)
    connector.restart({FILTER + "expression": f"{connector.id}-b"})
    connector.append([1], "a")
    connector.append([2], "b")
    connector.await_status(delivered=2, lag=0)
    assert receiver.data(2) == [[0], [2]]


def test_a_new_filter_does_not_discard_parked_messages(connector: Connector, receiver: Receiver) -> None:
    receiver.decide = lambda _: 400
    connector.create({**receiver.settings, "resilience:enabled": False}).start().append([0])
    connector.await_status(parked=1)
    connector.restart({FILTER + "expression": "other"})
    assert connector.await_error("while messages are parked")["parked"] == 1


def test_its_group_goes_with_a_deleted_connector(connector: Connector, receiver: Receiver) -> None:
    connector.create(receiver.settings).start().await_status(state="CONNECTOR_STATE_RUNNING")
    connector.stop()
    assert ask(connector.node, "GET", connector.group + "/info").status == 200
    connector.do("DELETE")
    wait_until(lambda: ask(connector.node, "GET", connector.group + "/info").status == 404, SECONDS, "the group is gone")


def test_certificates_are_checked_on_both_sides(tmp_path: pathlib.Path) -> None:
    authority, tls = Authority(tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.node())
    with started(SecureNode(tmp_path / "node", authority, connector=True)) as node, Receiver(tls=tls) as receiver:
        connector = Connector(node).create(receiver.settings).start()
        connector.append([0])
        connector.await_error("certificate")
        connector.restart({"tls:ca": authority.root.read_text()})
        assert receiver.data(1) == [[0]]
