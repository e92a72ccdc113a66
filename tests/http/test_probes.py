"""What tools made for KurrentDB ask a single node: /health/live, /info, /gossip and /admin."""

import http.client
import json
import types

import pytest

import fastcgi
import projections
import rillctl_client
from events import ADMIN, assert_refused, event, get, new_id, set_metadata, started, write
from node import START_SECONDS, STOP_SECONDS, Node, wait_until
from users import make_user

LIVE = "/health/live"
OPERATIONS = [("POST", "shutdown"), ("POST", "reloadconfig"), ("POST", "mergeindexes"),
              ("GET", "scavenge/current"), ("GET", "scavenge/last"),
              ("DELETE", "scavenge/current")]


@pytest.fixture(name="leader", scope="module")
def a_node_with_kurrentdbs_defaults(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("probes") / "node", projector=True,
                      password_cost=1, state_names="leader", sign_in="required",
                      permissions="kurrentdb")) as node:
        wait_until(lambda: is_live(node), START_SECONDS, "the node is live")
        yield node


def is_live(node):
    try:
        return node.request("GET", LIVE).status == 204
    except (OSError, http.client.HTTPException):
        return False


def admin(node, method, what):
    return node.request(method, f"/admin/{what}", headers=ADMIN)


@pytest.mark.parametrize("method", ["GET", "HEAD"])
@pytest.mark.parametrize("query,status", [("", 204), ("?liveCode=200", 200), ("?liveCode=x", 204)])
def test_the_probe_needs_no_account_and_has_no_body(leader, method, query, status):
    answer = leader.request(method, LIVE + query)
    assert (answer.status, answer.body) == (status, b"")
    assert answer.headers["cache-control"] == "no-store"


@pytest.mark.parametrize("code", [-1, 199, 600])
def test_a_live_code_must_be_a_final_status(leader, code):
    assert_refused(get(leader, f"{LIVE}?liveCode={code}"), 400, "from 200 to 599")


def test_a_worker_without_a_store_is_not_live(tmp_path):
    (tmp_path / "run").mkdir()
    (tmp_path / "run/rill.json").write_text('{"data": "."}')
    worker = fastcgi.Worker(types.SimpleNamespace(data=tmp_path), tmp_path / "socket")
    worker.start()
    try:
        assert worker.request("GET", LIVE + "?liveCode=200").status == 503
    finally:
        assert worker.stop() == 0


def test_a_new_node_takes_a_signed_in_append_as_soon_as_it_is_live(tmp_path):
    node = Node(tmp_path / "node", workers=2, sign_in="required")
    node.launch()
    try:
        wait_until(lambda: is_live(node), START_SECONDS, "the node is live")
        assert node.append("first", {}, headers=ADMIN).status == 201
    finally:
        node.stop()


def test_info_has_kurrentdbs_state_and_version(leader):
    info = get(leader, "/info").json()
    assert info["state"] == "leader"
    assert info["esVersion"] == info["dbVersion"] == "26.1.0"
    assert info["features"] == {"projections": True, "userManagement": True, "atomPub": True}
    assert info["authentication"] == {"type": "internal", "properties": []}


def test_info_keeps_event_stores_state_and_version_by_default(node):
    info = get(node, "/info").json()
    assert (info["state"], info["esVersion"], info["dbVersion"]) == ("master", "4.1.1.0", "26.1.0")


def test_info_says_that_sign_in_is_off(node_factory):
    info = get(node_factory(sign_in="off"), "/info").json()
    assert info["authentication"]["type"] == "insecure"
    assert info["features"]["userManagement"] is False


def test_gossip_names_the_mapped_port_by_which_the_client_came(leader):
    member, = get(leader, "/gossip", headers={"Host": "localhost:32768"}).json()["members"]
    assert member["state"] == "Leader"
    assert (member["httpEndPointIp"], member["httpEndPointPort"]) == ("localhost", 32768)
    assert member["internalHttpEndPointPort"] == leader.port


def test_projections_run_on_a_leader(leader, name):
    leader.append(name, {}, headers=ADMIN)
    source = f"fromStream('{name}')" + projections.COUNT
    assert projections.make(leader, name, source).status == 201
    projections.await_state(leader, name, {"n": 1})


def test_rillctl_takes_a_leader_for_the_master(leader):
    said = rillctl_client.rillctl(leader, "status", "--url", leader.base, "--json").stdout
    assert json.loads(said)["role"] == "master"


def test_operators_read_the_options_under_kurrentdbs_permissions_only(node, leader):
    assert get(leader, "/info/options", headers=make_user(leader, "$ops")[1]).status == 200
    assert get(node, "/info/options", headers=make_user(node, "$ops")[1]).status == 401


@pytest.mark.parametrize("method,what", OPERATIONS)
def test_operations_are_for_operators(node, method, what):
    for who in ({}, make_user(node)[1]):
        assert_refused(node.request(method, f"/admin/{what}", headers=who), 401, "$ops")


def test_an_operator_shuts_the_node_down(tmp_path):
    with started(Node(tmp_path / "node", password_cost=1)) as node:
        _, operator = make_user(node, "$ops")
        assert node.request("POST", "/admin/shutdown", headers=operator).status == 200
        assert node.process.wait(STOP_SECONDS) == 0


def test_a_script_follows_a_scavenge_to_its_end(leader):
    assert admin(leader, "GET", "scavenge/last").json() == {"scavengeResult": "Unknown"}
    begun = admin(leader, "POST", "scavenge?threads=2").json()["scavengeId"]
    wait_until(lambda: admin(leader, "GET", "scavenge/current").json() == {}, 60, "it is over")
    assert admin(leader, "GET", "scavenge/last").json() == {
        "scavengeId": begun, "scavengeLink": f"/admin/scavenge/{begun}",
        "scavengeResult": "Success"}


def test_a_running_scavenge_is_stopped_through_its_link(tmp_path):
    """A pass may end by itself before the stop arrives; then there is the next one."""
    def stopped():
        write(node, "hidden", [event() for _ in range(2000)])
        admin(node, "POST", "scavenge")
        link = admin(node, "GET", "scavenge/current").json().get("scavengeLink")
        return link and node.request("DELETE", link, headers=ADMIN).status == 200 and \
            admin(node, "GET", "scavenge/last").json()["scavengeResult"] == "Stopped"

    with started(Node(tmp_path / "node", password_cost=1)) as node:
        set_metadata(node, "hidden", {"$maxCount": 1})
        wait_until(stopped, START_SECONDS, "a pass is caught running")


def test_only_a_running_scavenge_can_be_stopped(leader):
    for which in ("current", new_id(), "nonsense"):
        assert_refused(admin(leader, "DELETE", f"scavenge/{which}"), 404, "No scavenge")


def test_merging_indexes_and_reloading_succeed(node):
    assert admin(node, "POST", "mergeindexes").json()["mergeIndexesId"]
    assert admin(node, "POST", "reloadconfig").status == 200


def test_login_says_who_the_caller_is(node):
    login, who = make_user(node, "sales")
    data = get(node, "/admin/login", headers=who).json()["data"]
    assert (data["loginName"], data["groups"]) == (login, ["sales"])
    assert get(node, "/admin/login").status == 401
