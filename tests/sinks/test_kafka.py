"""The kafka-sink, against Kafka; and all destinations under kills, which needs the same broker."""

import pathlib

import pytest

import kills
from connectors import Connector
from destinations import Kafka, Postgres, Webhooks
from events import started
from node import Node, noise


def test_a_message_has_the_stream_as_its_key_and_headers(connector: Connector, kafka: Kafka) -> None:
    connector.create({**kafka.settings, "topic": connector.id, "defaultHeaders:tenant": "north"}).start()
    for n in range(3):
        connector.append([n], metadata={"by": "ann"})
    connector.await_status(delivered=3, lag=0)
    assert kafka.messages(connector.id, "%k %s") == [f"{connector.id}-a [{n}]" for n in range(3)]
    assert {"tenant=north", "esdb-record-headers-by=ann", "esdb-record-stream-revision=2", "esdb-record-schema-subject=tested"} <= set(
        kafka.messages(connector.id, "%h")[2].split(","))


@pytest.mark.parametrize("source, expression, key", [
    ("streamSuffix", "", "7_data"), ("stream", "-(.*)_data$", "x-7"), ("headers", "region, zone", "north-1")])
def test_the_key_can_be_extracted(connector: Connector, kafka: Kafka, source: str, expression: str, key: str) -> None:
    connector.create({**kafka.settings, "topic": connector.id,
                      "partitionKeyExtraction": {"enabled": True, "source": source, "expression": expression}})
    connector.start().append({}, "x-7_data", metadata={"region": "north", "zone": 1})
    connector.await_status(delivered=1)
    assert kafka.messages(connector.id, "%k") == [key]


@pytest.mark.parametrize("change, error", [
    ({}, ""), ({"authentication:saslMechanism": "scramSha512"}, ""),
    ({"authentication:password": "wrong"}, "uthentication"), ({"tls:ca": ""}, "certificate")])
def test_sasl_over_tls(connector: Connector, kafka: Kafka, change: dict, error: str) -> None:
    connector.create({**kafka.settings, "topic": connector.id, "bootstrapServers": f"localhost:{kafka.secure_port}",
                      "tls:ca": kafka.authority.root.read_text(), "authentication:securityProtocol": "saslSsl",
                      "authentication:username": "shop", "authentication:password": "pw", **change}).start().append({})
    status = connector.await_error(error) if error else connector.await_status(lag=0)
    assert status["delivered"] == (not error)


@pytest.mark.parametrize("limit", [1000000, 9000000], ids=["by the producer", "by the broker"])
def test_nothing_overtakes_a_message_that_is_refused(connector: Connector, kafka: Kafka, limit: int) -> None:
    connector.create({**kafka.settings, "topic": connector.id, "maxMessageBytes": limit}).start().append([0])
    connector.await_status(delivered=1)
    connector.stop()
    large = connector.append([noise(2000000)])
    connector.append([2])
    connector.start().await_error(f"at position {large}")
    assert kafka.messages(connector.id, "%s") == ["[0]"]
    connector.restart({}, f"/start/{large}")
    connector.await_status(lag=0)
    assert kafka.messages(connector.id, "%s") == ["[0]", "[2]"]


def test_an_advertised_broker_must_be_listed_too(tmp_path: pathlib.Path, kafka: Kafka) -> None:
    with started(Node(tmp_path / "node", connector=True, connector_hosts=["localhost"])) as node:
        connector = Connector(node).create({**kafka.settings, "bootstrapServers": f"localhost:{kafka.port}", "topic": "unlisted",
                                            "resilience:commandTimeout": 3})
        connector.start().append({})
        assert connector.await_error("not listed in connector_hosts")["delivered"] == 0


def test_kills_lose_nothing_and_repeat_nothing_in_postgres(tmp_path: pathlib.Path, kafka: Kafka) -> None:
    with Postgres() as postgres, Webhooks() as webhooks, kills.cluster(tmp_path) as nodes:
        kills.Trial(nodes, postgres, kafka, webhooks).run(kills.append_events, 6000, len(kills.VICTIMS))
