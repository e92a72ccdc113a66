"""/metrics for each group and projection, under KurrentDB's names, and what monitoring/ ships."""

import contextlib
import json
import os
import re
import socket

import pytest
import yaml

import projections
from connectors import Connector
from events import ADMIN, fill, get, new_name, path, set_metadata, started
from groups import answer_for, group, make, take
from metrics import Scrape, parse_labels
from node import SOURCE, Node, rillctl, wait_until
from shipping import await_shipped
from users import make_user

SECONDS = 60

# What Kurrent's dashboards select, but for groups and projections.
DASHBOARDS = """statuses{name="Node",status="Leader"}
statuses{name="Index",status="Idle"}
statuses{name="Scavenge",status="Idle"}
checkpoints{name="writer",read="non-flushed"}
checkpoints{name="replication",read="non-flushed"}
incoming_grpc_calls_total{kind="deadline-exceeded"}
disk_io_bytes_total{activity="written"}
disk_io_operations_total{activity="read"}
cache_hits_misses_total{kind="misses"}
sys_cpu
sys_mem_bytes{kind="free"}
sys_disk_bytes{kind="total"}
queue_queueing_duration_max_seconds{range="16-20 seconds"}
writer_flush_duration_max_seconds
proc_up_time_seconds_total
proc_mem_bytes{kind="working-set"}
proc_thread_count""".splitlines()

PANELS = json.loads((SOURCE / "monitoring/grafana-dashboard.json").read_text())["panels"]
RULES = yaml.safe_load((SOURCE / "monitoring/alerts.yml").read_text())["groups"][0]["rules"]
# Each query, and the text in which its labels are used.
QUERIES = [pytest.param(target["expr"], target["legendFormat"], id=panel["title"])
           for panel in PANELS for target in panel.get("targets", [])] + [
    pytest.param(rule["expr"], str(rule["annotations"]), id=rule["alert"]) for rule in RULES
    if not re.search("certificate|problem_since", rule["expr"])]  # tests/operations has nodes with TLS, and with problems


@pytest.fixture(name="node", scope="module")
def a_node_that_nothing_else_uses(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("metrics") / "node", projector=True, tcp=True,
                      password_cost=1)) as node:
        make(node, "orders")
        Connector(node, "idle").do("POST", "", {"settings": {"instanceTypeName": "http-sink", "url": node.base}})
        yield node


@pytest.fixture(name="shipper", scope="module")
def a_node_with_a_continuous_backup(tmp_path_factory):
    top = tmp_path_factory.mktemp("shipper")
    with started(Node(top / "node", backup_url=str(top / "bucket"))) as node:
        await_shipped(node)
        assert rillctl(node.data / "run/rill.json", "backup", top / "backup")[0] == 0
        yield node


@pytest.fixture(name="busy")
def a_stream_whose_group_is_busy(node, name):
    """Of ten messages, one is acknowledged, two are parked and three are in flight."""
    fill(node, name, 10)
    make(node, name, messageTimeoutMilliseconds=600_000)
    ids = take(node, name, 6)
    answer_for(node, name, ids[:1])
    answer_for(node, name, ids[1:3], "nack", action="park")
    return name


def streams_in(scrape):
    return {labels["stream"] for labels, _ in scrape.select("rill_group_lag_messages")}


def states_of(node, name):
    found = Scrape(node).select("rill_projection_state", projection=name)
    return [labels["state"] for labels, value in found if value == 1]


def test_a_group_has_its_lag_and_its_messages(node, busy):
    now = Scrape(node)
    assert [now.value(f"rill_group_{what}_messages", stream=busy, group="billing")
            for what in ("lag", "in_flight", "parked")] == [4, 3, 2]
    assert now.value("rill_group_oldest_parked_seconds", stream=busy) > 0


def test_a_group_has_kurrentdbs_series(node, busy):
    now = Scrape(node)
    wanted = {"in_flight_messages": 3, "parked_messages": 2, "items_processed_total": 6,
              "last_known_event_number": 9, "checkpointed_event_number": 2,
              "parked_message_replays": 0}
    assert {what: now.value(f"kurrentdb_persistent_sub_{what}", event_stream_id=busy,
                            group_name="billing") for what in wanted} == wanted


def test_replayed_messages_still_count_as_once_parked(node, busy):
    assert node.request("POST", group(busy, "replayParked"), headers=ADMIN).status == 200
    now = Scrape(node)
    wanted = {"parked_messages": 0, "oldest_parked_message_seconds": 0,
              "park_message_requests": 2, "parked_message_replays": 1}
    assert {what: now.value(f"kurrentdb_persistent_sub_{what}", event_stream_id=busy)
            for what in wanted} == wanted


def test_a_group_on_all_has_positions_in_place_of_numbers(node):
    make(node, "$all")
    now, known = Scrape(node), "kurrentdb_persistent_sub_last_known_event_"
    assert now.value(known + "commit_position", event_stream_id="$all") > 0
    assert now.select(known + "number", event_stream_id="$all") == []


def test_a_name_cannot_break_out_of_its_label(node):
    stream = new_name('é"} 1 \\n\\')
    make(node, stream)
    assert stream in streams_in(Scrape(node))


def test_a_closed_streams_group_is_named_to_its_readers_and_to_operators(node, name):
    set_metadata(node, name, {"$acl": {"$r": "sales"}}, ADMIN)
    make(node, name)
    for role in ("sales", "$ops"):
        assert name in streams_in(Scrape(node, make_user(node, role)[1]))
    for who in ({}, make_user(node)[1]):
        now = Scrape(node, who)
        assert name not in str(now.series) and "orders" in streams_in(now)
        assert now.value("rill_groups") == Scrape(node).value("rill_groups")


@pytest.mark.parametrize("settings", [{"permissions": "kurrentdb"},
                                      {"sign_in": "required", "anonymous_access": "both"}], ids=str)
def test_a_caller_who_may_not_list_gets_only_sums(tmp_path, settings):
    with started(Node(tmp_path / "node", password_cost=1, **settings)) as node:
        make(node, "orders")
        now = Scrape(node, {})
    assert now.value("rill_groups") == 1
    assert "orders" not in str(now.series) and "$by_category" not in str(now.series)


def test_shared_caches_do_not_keep_what_an_account_sees(node):
    assert get(node, "/metrics", headers=ADMIN).headers["cache-control"] == "max-age=1, private"
    assert "Authorization" in get(node, "/metrics").headers["vary"]


def test_groups_beyond_the_limit_are_only_counted(tmp_path):
    with started(Node(tmp_path / "node", password_cost=1, durability="os")) as node:
        for number in range(1002):
            make(node, f"s{number}")
        now = Scrape(node)
    assert (len(streams_in(now)), now.value("rill_omitted", what="groups")) == (1000, 2)
    assert now.value("rill_groups") == 1002


def test_a_projection_is_shown_running_and_then_stopped(node, name):
    fill(node, name, 3)
    projections.make(node, name, f"fromStream('{name}')" + projections.COUNT)
    projections.await_state(node, name, {"n": 3})
    assert states_of(node, name) == ["running"]
    now = Scrape(node)
    wanted = {"running": 1, "progress": 1, "events_processed_after_restart_total": 3,
              "state_size": len('{"n":3}')}
    assert {what: now.value(f"kurrentdb_projection_{what}", projection=name)
            for what in wanted} == wanted
    projections.command(node, name, "disable")
    assert states_of(node, name) == ["stopped"]


def test_a_faulted_projection_is_shown_and_the_node_stays_live(node, name):
    fill(node, name, 1)
    projections.make(node, name, f"fromStream('{name}').when({{$any: (s, e) => e.no.such}})")
    projections.await_fault(node, name)
    assert states_of(node, name) == ["faulted"]
    assert Scrape(node).value("rill_projections_faulted") == 1
    assert get(node, "/health/live").status == 204


@pytest.mark.parametrize("selector", DASHBOARDS)
def test_kurrents_dashboards_find_their_series(node, selector):
    assert Scrape(node).select("kurrentdb_" + selector.partition("{")[0], **parse_labels(selector))


@pytest.mark.parametrize("setting,names", [
    ("eventstore", {"eventstore_io_events"}), ("off", set()),
    ("both", {"eventstore_io_events", "kurrentdb_io_events_total"})])
def test_a_setting_selects_the_dashboards_names(node_factory, setting, names):
    found = Scrape(node_factory(dashboard_metrics=setting), {}).names
    assert {name for name in found if "_io_events" in name} == names


def test_events_are_counted_as_they_are_written_and_read(node, name):
    before = Scrape(node)
    fill(node, name, 7)
    get(node, path(name))
    after = Scrape(node)
    for activity in ("read", "written"):
        for metric in ("kurrentdb_io_events_total", "kurrentdb_io_bytes_total"):
            assert after.value(metric, activity=activity) >= \
                before.value(metric, activity=activity) + 7


def test_a_large_commit_is_the_recent_peak(node, name):
    wait_until(lambda: node.append(name, "x" * 50_000) and
               Scrape(node).value("kurrentdb_writer_flush_size_max") > 50_000, SECONDS, "the peak")


def test_open_connections_are_counted(node):
    with contextlib.ExitStack() as stack:
        for port in [node.tcp_port] * 3 + [node.port] * 30:
            stack.enter_context(socket.create_connection((node.host, port)))
        wait_until(lambda: get(node, "/stats/proc/tcp").json()["connections"] == 3 and
                   Scrape(node).value("kurrentdb_kestrel_connections") > 30, SECONDS, "all count")


def test_stats_have_the_machines_memory(node):
    machine = get(node, "/stats/sys").json()
    assert machine["totalMem"] == os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE")
    assert 0 < machine["freeMem"] < machine["totalMem"]


def test_stats_show_that_the_node_works(node, name):
    def is_busy():
        fill(node, name, 100)
        now = get(node, "/stats").json()
        return (now["proc"]["cpu"] > 0 and 0 < now["sys"]["cpu"] <= 100 and
                now["es"]["queue"]["writer"]["idleTimePercent"] < 100 and
                now["proc"]["diskIo"]["writeOps"] > before["writeOps"])

    before = get(node, "/stats/proc/diskIo").json()
    wait_until(is_busy, SECONDS, "the work shows")


@pytest.mark.parametrize("query,text", QUERIES)
def test_shipped_queries_select_series_and_labels_that_exist(node, shipper, query, text):
    now, known = Scrape(shipper if "rill_backup_" in query else node), {"job", "instance"}
    selectors = re.findall(r"\b(rill_\w+)(\{[^}]*\})?", query)
    assert selectors
    for metric, matchers in selectors:
        found = now.select(metric, **parse_labels(matchers))
        assert found, metric + matchers
        known |= set(found[0][0])
    assert set(re.findall(r"\{\{(?: \$labels\.)?(\w+) ?\}\}", text)) <= known
    assert set(re.findall(r"\w+", str(re.findall(r"\bby \((.*?)\)", query)))) <= known
