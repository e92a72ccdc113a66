"""KurrentDB's management API by HTTP and gRPC, rillctl connectors, and the metrics."""

import pathlib
from collections.abc import Callable, Iterator

import grpc
import pytest

from calls import Client, pb
from audit_log import await_record
from connectors import FILTER, Connector, Receiver, ask
from erasing import lines
from events import ADMIN
from metrics import read_metrics
from node import Node
from rillctl_client import assert_refused, said

HTTP = {"instanceTypeName": "http-sink", "url": "http://127.0.0.1:1"}  # never started
SQL = {"instanceTypeName": "sql-sink", "connectionString": "x"}


@pytest.mark.parametrize("settings, sentence", [
    ({"instanceTypeName": "mongo-db-sink"}, 'no connector of type "mongo-db-sink"'),
    ({"instanceTypeName": "HttpSink"}, '"url" is missing'),
    ({**HTTP, "url": "file:///tmp/x"}, "must start with http"),
    ({**HTTP, "url": "http://{stream}.example/"}, "only in its path"),
    ({**HTTP, "URL": "x"}, "given twice"),
    ({**HTTP, "concurrency": "0"}, "from 1 to 256"),
    ({**HTTP, "defaultHeaders:A": "1\nB: 2"}, "must be one line"),
    ({**HTTP, "signature:secret": "whsec_c2hvcnQ="}, "at least 24 bytes"),
    ({**HTTP, "signature:secret": "********"}, "no earlier value"),
    ({**HTTP, FILTER + "expresion": "a"}, 'did you mean "subscription:filter:expression"'),
    ({**HTTP, FILTER + "filterType": "regex", FILTER + "expression": "("}, "regular expression"),
    ({**HTTP, FILTER + "filterType": "jsonPath", FILTER + "expression": "$[?"}, "not valid JSONPath"),
    ({**HTTP, "transformer:enabled": True, "transformer:function": "function("}, "Base64"),
    ({**SQL, "type": "SqlServer"}, 'cannot be "SqlServer"'),
    ({**SQL, "sql": "-- on: a\nSELECT 1; /* x */ commit"}, "cannot use COMMIT"),
    ({**SQL, "sql": "SELECT @a"}, "-- on: "),
    ({**SQL, "sql": "-- on: a\nSELECT @$steam"}, "no parameter @$steam"),
    ({**SQL, "sql": "SELECT 'a"}, "not closed")])
def test_bad_settings_are_refused_with_the_cause(connector: Connector, settings: dict, sentence: str) -> None:
    answer = connector.ask("POST", "", {"settings": settings})
    assert answer.status == 400 and sentence in answer.body.decode()
    assert connector.ask("GET").status == 404


def test_commands_must_fit_the_state(connector: Connector, receiver: Receiver) -> None:
    assert connector.create(receiver.settings).status["state"] == "CONNECTOR_STATE_STOPPED"
    assert connector.ask("POST", "", {"settings": HTTP}).status == 409
    assert connector.ask("POST", "/start/99999999").status == 400
    connector.start()
    assert {connector.ask(*command).status for command in [("POST", "/start"), ("POST", "/reset"), ("DELETE", "")]} == {400}
    connector.stop()
    connector.do("DELETE")
    assert connector.ask("POST", "/start").status == 404
    connector.create(receiver.settings).start().append([0])
    assert receiver.data(1) == [[0]]


def test_new_settings_wait_for_the_next_start(connector: Connector, receiver: Receiver) -> None:
    connector.create(receiver.settings).start()
    connector.do("PUT", "/settings", {**connector.status["settings"], "url": receiver.url + "/new"})
    connector.append([0])
    assert connector.await_status(delivered=1)["needsRestart"]
    connector.restart({})
    connector.append([1])
    assert [each.path for each in receiver.accepted(2)] == ["/", "/new"]


def test_a_configuration_is_the_settings_nested(connector: Connector) -> None:
    connector.do("POST", "", {"configuration": {**HTTP, "Resilience": {"Enabled": False}}})
    assert connector.do("GET", "/settings")["settings"] == {**HTTP, "Resilience:Enabled": "false"}
    assert connector.do("GET", "/configuration")["configuration"] == {**HTTP, "Resilience": {"Enabled": "false"}}


def test_the_list_is_filtered_and_paged(node: Node) -> None:
    ids = [Connector(node).create(HTTP).id for _ in range(3)]
    ask(node, "DELETE", f"/connectors/{ids[1]}")

    def listed(query: str) -> list[int]:
        items = ask(node, "GET", f"/connectors?{query}" + "".join(f"&connectorId={each}" for each in ids)).json()["items"]
        return [ids.index(item["connectorId"]) for item in items]
    assert listed("state=CONNECTOR_STATE_STOPPED") == [0, 2]
    assert listed("show_deleted=true") == [0, 1, 2]
    assert listed("paging.page=2&paging.pageSize=1") == [2]
    assert listed("state=2") == listed("instanceTypeName=sql-sink") == []


def test_changes_are_audited(connector: Connector) -> None:
    connector.create(HTTP).do("DELETE")
    records = [line["data"] for line in lines(connector.node, "$audit-log", ADMIN)]
    assert [each["action"] for each in records if each.get("connector") == connector.id] == ["ConnectorCreated", "ConnectorDeleted"]


def test_the_deletion_of_its_group_is_audited(connector: Connector, receiver: Receiver) -> None:
    connector.create(receiver.settings).start().append([0])
    receiver.accepted(1)
    connector.stop()
    connector.do("DELETE")
    found = await_record(connector.node, action="GroupDeleted", connector=connector.id)
    assert (found["user"], found["with"]) == ("$node", "connector")


def test_metrics_show_a_failure_and_name_it_to_operators(connector: Connector, receiver: Receiver) -> None:
    receiver.decide = lambda _: 503
    connector.create(receiver.settings).start().append([0])
    connector.await_error("503")
    named, anonymous = read_metrics(connector.node, ADMIN), read_metrics(connector.node)
    assert [named[f'rill_connector_{name}{{connector="{connector.id}"}}']
            for name in ("enabled", "failing", "lag_events", "delivered_total")] == [1, 1, 1, 0]
    assert anonymous["rill_connectors_failing"] == 1 and connector.id not in str(anonymous)


@pytest.fixture
def call(node: Node) -> Iterator[Callable]:
    def make(method: str, request: object, who: dict = ADMIN) -> bytes:
        service = "Query" if method.startswith(("Get", "List")) else "Command"
        return client.channel.unary_unary(f"/eventstore.connectors.v1.Connectors{service}Service/{method}")(
            request.SerializeToString(), timeout=30, metadata=[(name.lower(), value) for name, value in who.items()])
    with Client(f"{node.host}:{node.port}") as client:
        yield make


def as_map(settings: dict) -> list[dict]:
    return [{"key": key.encode(), "value": {"value": value.encode()}} for key, value in settings.items()]


def test_grpc_manages_a_connector(call: Callable, connector: Connector, receiver: Receiver) -> None:
    it = pb.ConnectorRequest(id=connector.id.encode())
    settings = {**receiver.settings, "autocommit:interval": "20", "authentication:method": "Basic",
                "authentication:basic:username": "ann", "authentication:basic:password": "x"}
    first, second = connector.append([0]), connector.append([1])
    call("Create", pb.NewConnectorRequest(id=it.id, settings=as_map(settings)))
    call("Rename", pb.ConnectorNameRequest(id=it.id, name=b"Orders"))
    nested = pb.ConnectorConfiguration.FromString(call("GetConfiguration", it)).configuration
    assert b"autocommit" in [member.name for member in nested.members]
    call("Reconfigure", pb.ConnectorSettingsRequest(id=it.id, configuration=nested))
    flat = pb.ConnectorSettings.FromString(call("GetSettings", it)).settings
    assert {each.key.decode(): each.value.value.decode() for each in flat} == {**settings, "authentication:basic:password": "********"}
    call("Start", pb.ConnectorRequest(id=it.id, start={"position": {"value": first}}))
    connector.await_status(delivered=1)
    [item] = pb.ConnectorList.FromString(call("List", pb.ConnectorListRequest(ids=[{"value": it.id}], states=[2]))).items
    assert (item.name, item.type, item.state) == (b"Orders", b"http-sink", 2) and item.position.value >= second
    call("Stop", it)
    call("Reset", pb.ConnectorRequest(id=it.id, start={"position": {"value": first - 1}}))
    assert receiver.data(3) == [[1], [0], [1]]
    call("Stop", it)
    call("Delete", it)
    assert connector.ask("GET").status == 404


def test_grpc_fails_with_kurrentdbs_codes(call: Callable, connector: Connector, receiver: Receiver) -> None:
    def failure(*arguments: object) -> grpc.RpcError:
        with pytest.raises(grpc.RpcError) as caught:
            call(*arguments)
        return caught.value
    it = pb.ConnectorRequest(id=connector.create(receiver.settings).start().id.encode())
    assert failure("Stop", it, {}).code().name == "PERMISSION_DENIED"
    assert failure("Start", it).code().name == "FAILED_PRECONDITION"
    assert failure("Create", it).code().name == "ALREADY_EXISTS"
    assert failure("GetSettings", pb.ConnectorRequest(id=b"absent")).code().name == "NOT_FOUND"
    invalid = failure("Reconfigure", it)
    assert invalid.code().name == "INVALID_ARGUMENT"
    assert b"google.rpc.BadRequest" in dict(invalid.trailing_metadata())["grpc-status-details-bin"]


def test_rillctl_manages_a_connector(connector: Connector, receiver: Receiver, tmp_path: pathlib.Path) -> None:
    run = connector.rillctl
    (script := tmp_path / "t.js").write_text("function transform(r) { r.value = 'é' }\r\n", "utf-16")
    assert_refused(run("create", "http-sink", "batch=2"), 64, "batchSize")
    said(run("create", "http-sink", f"url={receiver.url}", "authentication:method=Bearer", "authentication:bearer:token=abc"))
    assert said(run("test")) == ["The destination accepted a test event."]
    said(run("start"))
    assert "restart" in said(run("set", "transformer:enabled=true", f"transformer:function=@{script}"))[0]
    said(run("restart"))
    connector.append({})
    assert receiver.data(2) == [{"test": True}, "é"] and receiver.requests[1].headers["Authorization"] == "Bearer abc"
    shown = said(run("show"))
    assert "running" in "".join(shown[:2]) and "authentication:bearer:token=********" in shown
    receiver.decide = lambda _: 404
    assert_refused(run("test"), 69, "answered 404")
    said(run("stop"))
    said(run("delete"))
    assert_refused(run("show"), 66, connector.id)
