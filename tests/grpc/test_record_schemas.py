"""A record's schema is checked, and comes back in its metadata."""

import json
import uuid

import grpc
import pytest

from calls import Client, pb
from events import started
from node import Node
from record_calls import append_records, details, record

SCHEMA_ID = str(uuid.uuid4())


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture(scope="module")
def strict(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("strict"), strict_schemas=True)) as node:
        with Client(f"{node.host}:{node.port}") as connected:
            yield connected


def with_schema(stream, kind="tested", form=1, schema_id="", **properties):
    made = record(stream, **properties)
    made.schema.CopyFrom(pb.RecordSchema(format=form, type=kind.encode(), id=schema_id.encode()))
    return made


def members_of(client, sent):
    """Append a record, and return the members of its metadata."""
    append_records(client, sent)
    metadata = client.read(sent.stream)[0].event.event.metadata
    return json.loads(metadata, object_pairs_hook=sorted)


def refusal(client, sent):
    with pytest.raises(grpc.RpcError) as caught:
        append_records(client, sent)
    assert caught.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert details(caught.value, pb.BadRequestDetails)[0] == "BAD_REQUEST"
    return caught.value.details()


@pytest.mark.parametrize("form,word", [(1, "Json"), (2, "Protobuf"), (3, "Avro"), (4, "Bytes")])
def test_the_metadata_has_the_name_and_format(client, name, form, word):
    assert members_of(client, with_schema(name, "Placed", form)) == [
        ("$schema.format", word), ("$schema.name", "Placed")]


def test_the_schema_replaces_properties_of_its_names(client, name):
    stale = {f"$schema.{key}": "stale" for key in ("name", "format", "id")}
    assert members_of(client, with_schema(name, "Placed", 2, SCHEMA_ID, by="anna", **stale)) == [
        ("$schema.format", "Protobuf"), ("$schema.id", SCHEMA_ID), ("$schema.name", "Placed"),
        ("by", "anna")]


@pytest.mark.parametrize("schema,why", [
    ({"kind": ""}, "needs a name"), ({"form": 5}, "formats"), ({"form": -1}, "formats"),
    ({"schema_id": "17"}, "not a UUID"), ({"schema_id": str(uuid.UUID(int=0))}, "all zeros")])
def test_a_schema_that_cannot_be_kept_is_refused(client, name, schema, why):
    assert why in refusal(client, with_schema(name, **schema))


@pytest.mark.parametrize("schema,why", [
    ({"kind": "order placed"}, "other characters"), ({"kind": "\u20ac"}, "other characters"),
    ({"form": 0}, "formats")])
def test_only_strict_schemas_refuse_what_earlier_versions_took(client, strict, name, schema, why):
    append_records(client, with_schema(name, **schema))
    assert why in refusal(strict, with_schema(name, **schema))


@pytest.mark.parametrize("kind", ["shop.v1:Order-Placed_$2", "Gr\xf6\xdfe.\u6ce8\u6587"])
def test_strict_names_may_have_letters_of_any_script(strict, name, kind):
    assert ("$schema.name", kind) in members_of(strict, with_schema(name, kind))
