"""Content types come back as they were given, and event types as UTF-8, by gRPC and TCP."""

import base64
import json
import uuid
from xml.etree import ElementTree

import grpc
import pytest

import tcp
from calls import Client, event
from events import ADMIN, await_accounts, get, new_name, started
from node import Node, rillctl

JSON, BYTES = b"application/json", b"application/octet-stream"
DEEP = b'{"a":' * 70 + b"1" + b"}" * 70

# Data, metadata and whether it is sent as JSON.  Each suggests the other content type.
MISLEADING = [(b"{bad", b"", True), (b"", b"", True), (b"\xef\xbb\xbf{}", b"{}", True),
              (b"\xff\0", b"", True), (DEEP, b"", True), (b'{"x": 1}', b'{"m": 1}', False)]


def connect(node):
    return Client(f"{node.host}:{node.port}")


@pytest.fixture(scope="module")
def client(node):
    with connect(node) as connected:
        yield connected


def system_metadata(client, stream, key):
    """Its value in each event of the stream."""
    return [pair.value for message in client.read(stream)
            for pair in message.event.event.system_metadata if pair.key == key]


def append_misleading(client):
    stream = new_name()
    client.append(stream, *[event(data, metadata=metadata, json=is_json)
                            for data, metadata, is_json in MISLEADING])
    return stream


def assert_misleading(client, stream):
    assert system_metadata(client, stream, b"content-type") == [
        JSON if is_json else BYTES for _, _, is_json in MISLEADING]


def import_lines(node, path, lines):
    path.write_text(lines)
    status, output = rillctl(node.data / "run/rill.json", "import", path)
    assert status == 0, output


def test_grpc_returns_the_content_type_that_it_was_given(client):
    assert_misleading(client, append_misleading(client))


def test_tcp_returns_the_content_type_that_it_was_given(node, name):
    with tcp.Connection(node.tcp_port) as connection:
        connection.append(name, *[tcp.event(data, metadata=metadata, json=is_json)
                                  for data, metadata, is_json in MISLEADING])
        assert [(each.event.data, each.event.metadata, each.event.is_json)
                for each in connection.read(name).events] == MISLEADING


@pytest.mark.parametrize("given", [b"", b"text/plain", b"application/json; charset=utf-8"])
def test_any_other_content_type_means_bytes(client, name, given):
    sent = event()
    sent.system_metadata[1].value = given
    client.append(name, sent)
    assert system_metadata(client, name, b"content-type") == [BYTES]


def test_http_stays_well_formed_whatever_is_sent_as_json(node, client):
    stream = append_misleading(client)
    lines = get(node, f"/streams/{stream}/0/forward/20", "application/x-ndjson").body
    assert len([json.loads(line) for line in lines.splitlines()]) == len(MISLEADING)
    for number in range(len(MISLEADING)):
        path = f"/streams/{stream}/{number}"
        assert get(node, path, "application/vnd.eventstore.atom+json").json()["summary"] == "tested"
        ElementTree.fromstring(get(node, path, "application/atom+xml").body)


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    """A node with nothing but misleading events, and their stream."""
    with started(Node(tmp_path_factory.mktemp("source"), password_cost=1)) as made:
        with connect(made) as client:
            yield made, append_misleading(client)


def test_export_and_import_keep_the_content_type(source, node_factory, tmp_path):
    target = node_factory(password_cost=1)
    await_accounts(target)
    lines = rillctl(source[0].data / "run/rill.json", "export", "--stream", source[1])[1]
    import_lines(target, tmp_path / "lines", "\n".join(
        line for line in lines.splitlines() if line.startswith("{")))
    with connect(target) as client:
        assert_misleading(client, source[1])


@pytest.mark.parametrize("scheme", ["http://{}", "kurrentdb://{}?tls=false"])
def test_migrate_keeps_the_content_type(source, node_factory, tmp_path, scheme):
    (old, stream), target = source, node_factory(password_cost=1)
    await_accounts(target)
    (tmp_path / "password").write_text("changeit\n")
    status, output = rillctl(
        target.data / "run/rill.json", "migrate", scheme.format(f"{old.host}:{old.port}"),
        "--user", "admin", "--passfile", tmp_path / "password")
    assert status == 0, output
    with connect(target) as client:
        assert_misleading(client, stream)


def test_an_older_rillctl_is_sent_no_member_that_it_would_refuse(source):
    lines = source[0].request("GET", "/admin/export/0?links=marked", headers={
        **ADMIN, "Accept": "application/x-ndjson"}).body
    assert source[1].encode() in lines and b"sentAsJson" not in lines


def test_grpc_refuses_a_type_that_is_not_utf_8(client, name):
    sent = event()
    sent.system_metadata[0].value = b"Caf\xe9"
    with pytest.raises(grpc.RpcError) as caught:
        client.append(name, sent)
    assert caught.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert "not UTF-8" in caught.value.details()


@pytest.mark.parametrize("stream,kind", [(b"menu", b"Caf\xe9"), (b"caf\xe9", b"opened")])
def test_tcp_refuses_a_type_or_stream_that_is_not_utf_8(node, stream, kind):
    sent = tcp.pb.TcpNewEvent(id=uuid.uuid4().bytes, type=kind, data=b"{}", is_json=True)
    message = tcp.appending("replaced", sent.SerializeToString())
    message.stream = stream
    with tcp.Connection(node.tcp_port) as connection:
        assert "UTF-8" in connection.refusal(tcp.APPEND, message)


def test_a_stored_type_that_is_not_utf_8_is_repaired_for_readers(node, client, name, tmp_path):
    import_lines(node, tmp_path / "lines", json.dumps({
        "stream": name, "number": 0, "id": str(uuid.uuid4()), "data": {},
        "typeBase64": base64.b64encode(b"Caf\xe9 \xc3\xbc \xe2\x82").decode()}))
    repaired = "Caf\ufffd \xfc \ufffd"
    assert system_metadata(client, name, b"type") == [repaired.encode()]
    with tcp.Connection(node.tcp_port) as connection:
        assert connection.read(name).events[0].event.type == repaired.encode()
    assert get(node, f"/streams/{name}?embed=rich", "application/json").json()[
        "entries"][0]["eventType"] == repaired
