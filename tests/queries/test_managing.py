"""Creating, stopping and deleting indexes, by KurrentDB's routes and calls."""

import concurrent.futures
from collections.abc import Callable

import grpc
import pytest

from audit_log import await_record
from calls import Client, pb, trailers
from erasing import lines
from events import ADMIN, await_accounts, event, write
from node import Node, wait_until
from user_indexes import SECONDS, Index, computed, field
from users import make_user

SERVICE = "/kurrentdb.protocol.v2.indexes.IndexesService/"
SIGNED_IN = [("authorization", ADMIN["Authorization"])]
NONE = "rec => false"


def test_a_definition_comes_back_in_kurrentdbs_form(index: Index) -> None:
    given = {"Name": "n", "Selector": "rec => rec.value.n", "Type": "INDEX_FIELD_TYPE_INT_32"}
    assert index.do("POST", "", {"Filter": NONE, "Fields": [given], "Start": False}) == {}
    shown = {"name": index.name, "filter": NONE, "fields": [field("n", kind="INT_32")], "state": "INDEX_STATE_STOPPED"}
    assert index.do("GET") == {"index": shown}
    assert shown in index.node.request("GET", "/v2/indexes/", headers=ADMIN).json()["indexes"]


def test_each_command_can_be_repeated_and_is_recorded_once(index: Index) -> None:
    for command in ("POST", "", {"filter": NONE}), ("POST", "/stop"), ("POST", "/start"), ("DELETE",):
        assert index.do(*command) == index.do(*command) == {}
    assert [line["eventType"] for line in lines(index.node, f"$UserIndex-{index.name}")] == [
        f"$Index{each}" for each in "Created Started Stopped Started Stopped Deleted".split()]
    await_record(index.node, action="IndexDeleted", index=index.name, user="admin")


def test_another_definition_under_the_same_name_is_a_conflict(index: Index) -> None:
    answer = index.create(NONE).ask("POST", "", {"filter": "rec => true"})
    assert (answer.status, answer.json()["code"], answer.json()["details"][1]["name"]) == (409, 6, index.name)


@pytest.mark.parametrize("method, rest", [("GET", ""), ("DELETE", ""), ("POST", "/start"), ("POST", "/stop")])
def test_an_unknown_index_is_not_found(index: Index, method: str, rest: str) -> None:
    answer = index.ask(method, rest)
    assert (answer.status, answer.json()["details"][0]["reason"]) == (404, "INDEX_NOT_FOUND")


@pytest.mark.parametrize("body, cause", [
    ({}, "needs a"), ({"filter": 5}, "must be a string"), ({"filter": NONE, "start": "no"}, "true or false"),
    ({"filter": "x" * 70000}, "64 KiB"), ({"fields": [field("Big")]}, "lowercase"),
    ({"fields": [field("a", kind="UNSPECIFIED")]}, "type must be"), ({"fields": [field("a")] * 2}, "same name"),
    ({"fields": [field(f"a{n}") for n in range(65)]}, "64 fields"), ({"fields": [field("a", "5")]}, "selector of a"),
    *(({"filter": each}, "function of one argument") for each in [
        "rec ==> true", "(a, b) => true", "rec\n=> true", "rec => rec.id ?? 1 || 2", "rec => 010", "eval => 1"])])
def test_a_bad_definition_is_refused_with_its_cause(index: Index, body: dict, cause: str) -> None:
    answer = index.ask("POST", "", body)
    assert answer.status == 400 and cause in answer.json()["message"]


def test_operators_manage_and_accounts_list(index: Index) -> None:
    (_, plain), (_, operator) = make_user(index.node), make_user(index.node, "$ops")
    assert index.ask("POST", "", {"filter": NONE}, plain).status == 401
    index.create(NONE, who=operator)
    assert [index.ask("GET", who=who).status for who in ({}, plain)] == [401, 200]
    assert index.ask("DELETE", who=plain).status == 401
    assert index.node.request("GET", "/index-runtime/events?id=4&from=0&filled=0", headers=ADMIN).status == 401


def test_an_operators_program_cannot_pass_on_what_it_has_seen(index: Index) -> None:
    _, operator = make_user(index.node, "$ops")
    index.create(computed(NONE), who=operator)
    assert [index.node.request("GET", index.path(), headers=who).status for who in (operator, ADMIN)] == [401, 200]


def test_indexes_can_be_created_at_the_same_time(node: Node) -> None:
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for index in list(pool.map(lambda _: Index(node).create(NONE), range(16))):
            assert index.do("DELETE") == {}


def test_only_compiled_forms_work_without_the_projector(node_factory: Callable) -> None:
    await_accounts(node := node_factory())
    write(node, "order-1", [event({}, "a"), event({}, "t499")])
    assert Index(node).create("rec => " + " || ".join(f'rec.schema.name == "t{n}"' for n in range(500))).numbers() == [1]
    answer = Index(node).ask("POST", "", {"filter": computed(NONE)})
    assert answer.status == 501 and b"rill-projector" in answer.body


@pytest.mark.parametrize("source", ["rec => rec.value.link == 1", "rec => { return\ntrue }", "rec => " + "(" * 99 + "1" + ")" * 99])
def test_what_the_compiler_is_not_sure_of_is_computed(index: Index, source: str) -> None:
    assert index.create(source).status()["compiled"] is False


def test_an_event_that_a_function_never_finishes_is_left_out(node_factory: Callable, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KURRENTDB_INSECURE", "true")
    monkeypatch.setenv("KURRENTDB_RUN_PROJECTIONS", "All")
    monkeypatch.setenv("KURRENTDB_PROJECTION_EXECUTION_TIMEOUT", "300")
    await_accounts(node := node_factory(projector=True))
    write(node, "order-1", [event({"spins": n == 1}) for n in range(3)])
    assert Index(node).create("rec => { while (rec.value.spins); return true }").filled().numbers() == [0, 2]
    wait_until(lambda: "is left out, since it takes more than" in node.output, SECONDS, "the log says so")


def test_the_service_manages_an_index(index: Index) -> None:
    def call(method: str, **members: object) -> list:
        request = pb.IndexRequest(name=index.name.encode(), **members)
        return list(client.one(SERVICE + method, request, pb.IndexList, SIGNED_IN).indexes)

    def refusal(method: str, **members: object) -> tuple:
        with pytest.raises(grpc.RpcError) as caught:
            call(method, **members)
        details = pb.ErrorStatus.FromString(trailers(caught.value)["grpc-status-details-bin"]).details
        return caught.value.code().name, details[1].type_url.rpartition("/")[2], pb.IndexRequest.FromString(details[1].value).name

    fields = [pb.IndexField(name=b"n", selector=b"rec => rec.value.n", type=5, optimize_lookups=True)]
    errors = "kurrentdb.protocol.v2.indexes.errors.Index"
    with Client(f"{index.node.host}:{index.node.port}") as client:
        call("Create", fields=fields, start=False)
        assert call("Get") == [pb.IndexInfo(name=index.name.encode(), fields=fields, state=2)]
        assert refusal("Create", fields=fields) == ("ALREADY_EXISTS", errors + "AlreadyExistsErrorDetails", index.name.encode())
        call("Start")
        assert pb.IndexInfo(name=index.name.encode(), fields=fields, state=1) in call("List")
        call("Stop")
        assert index.status()["state"] == "INDEX_STATE_STOPPED"
        call("Delete")
        assert refusal("Get") == ("NOT_FOUND", errors + "NotFoundErrorDetails", index.name.encode())
