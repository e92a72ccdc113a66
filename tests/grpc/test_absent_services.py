"""Which version Rill reports, and what it says to calls of the services that it lacks."""

import threading

import grpc
import pytest

from calls import Client


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def test_the_version_is_the_first_that_has_all_its_calls(client):
    features = client.features()
    assert features.server_version == "26.1.0"
    assert {"appendsession", "appendrecords"} <= {each.method for each in features.methods}
    assert {each.method for each in features.methods if "indexes" in each.service} == {
        "create", "start", "stop", "delete", "list", "get"}


@pytest.mark.parametrize("path,service", [
    ("/kurrentdb.protocol.registry.v2.SchemaRegistryService/GetSchema", "SchemaRegistryService"),
    ("/arrow.flight.protocol.FlightService/GetFlightInfo", "Arrow Flight")])
def test_the_error_names_the_service(client, path, service):
    with pytest.raises(grpc.RpcError) as caught:
        client.channel.unary_unary(path)(b"", timeout=30)
    assert caught.value.code() == grpc.StatusCode.UNIMPLEMENTED
    assert f"Rill has no {service}" in caught.value.details()


@pytest.mark.parametrize("path,service", [
    ("/kurrent.client.redaction.Redaction/SwitchChunks", "Redaction"),
    ("/arrow.flight.protocol.FlightService/Handshake", "Arrow Flight")])
def test_a_client_that_waits_for_an_answer_gets_the_error_too(client, path, service):
    answered = threading.Event()

    def messages():
        yield b""
        answered.wait(30)

    with pytest.raises(grpc.RpcError) as caught:
        list(client.channel.stream_stream(path)(messages(), timeout=20))
    answered.set()
    assert f"Rill has no {service}" in caught.value.details()
