"""rillctl from any machine: groups, parked messages, metadata, deleting,
projections, the node's upkeep, and completion of names."""

import json
import shutil
import socket
import subprocess

import pytest

import skips
import projections
from events import JSON, event, fill, get, new_name, path, set_metadata, started, write
from node import BUILD, Node, wait_until
from rillctl_client import RILLCTL, SECONDS, assert_refused, rillctl, said
from test_client import a_server_of_our_own  # noqa: F401
from test_user import Terminal
from users import knows

SIGNED_IN = {"RILL_USER": "admin", "RILL_PASSWORD": "changeit"}


def admin(node, *words, **more):
    return rillctl(node, *words, **{**SIGNED_IN, **more})


def documents(node, *words, **more):
    return [json.loads(line) for line in said(admin(node, *words, "--json", **more))]


def on_a_terminal(node, *words):
    terminal = Terminal(["/usr/bin/env", "RILL_USER=admin", "RILL_PASSWORD=changeit",
                         RILLCTL, *words, "--url", node.base])
    assert terminal.end() == 0, terminal.shown
    return terminal.shown.splitlines()


def group_path(stream, *rest):
    return path(stream, *rest).replace("/streams/", "/subscriptions/", 1)


def receive(node, stream):
    """The messages of the group g."""
    answer = get(node, group_path(stream, "g", 100), "application/x-ndjson")
    return [json.loads(line) for line in answer.body.splitlines()]


def settle(node, stream, messages, how="ack?"):
    ids = ",".join(message["messageId"] for message in messages)
    where = f"{group_path(stream, 'g')}/{how}ids={ids}"
    assert node.request("POST", where).status == 202


def backlog(node, stream):
    row, = said(admin(node, "groups", "list", stream))
    return row.split("\t")[2]


# Groups.

def test_the_backlog_leaves_out_what_is_done_after_a_stuck_message(node, name):
    fill(node, name, 5)
    said(admin(node, "groups", "create", name, "g", "messageTimeoutMilliseconds=0"))
    settle(node, name, receive(node, name)[1:])
    assert backlog(node, name) == "1 behind"


def test_the_backlog_counts_what_waits_for_a_stuck_pinned_message(node):
    category = new_name("pinned").replace("-", "")
    index = "$ce-" + category
    fill(node, category + "-stuck", 3)
    fill(node, category + "-fine", 1)
    said(admin(node, "groups", "create", index, "g", "messageTimeoutMilliseconds=0",
               "namedConsumerStrategy=Pinned"))
    settle(node, index, [message for message in receive(node, index)
                         if message["streamId"].endswith("-fine")])
    assert backlog(node, index) == "3 behind"


def test_a_terminal_gets_a_header_and_aligned_columns(node, name):
    fill(node, name, 12)
    for group in "g", "日本語ü":
        said(admin(node, "groups", "create", name, group))
    assert [line[len(name):] for line in on_a_terminal(node, "groups", "list", name)] == [
        "  GROUP    BACKLOG  IN FLIGHT  AWAITING RETRY  PARKED  CONSUMERS  STATUS",
        "  g             12          0               0       0          0  Live",
        "  日本語ü       12          0               0       0          0  Live"]


def test_a_script_gets_the_rows_of_earlier_versions(node, name):
    fill(node, name, 2)
    said(admin(node, "groups", "make", name, "g"))
    assert said(admin(node, "groups", "list", name)) == [
        f"{name}\tg\t2 behind\t0 out\t0 to retry\t0 parked"]
    assert said(admin(node, "streams", name)) == [name]
    assert documents(node, "streams", name) == [{"streamId": name, "currentVersion": 1}]


@pytest.mark.parametrize("words, sentence", [
    (["groups", "create", "a", "g", "maxRetries=3"], 'did you mean "maxRetryCount"?'),
    (["groups", "change", "a", "g", "timeout=3"], '"messageTimeoutMilliseconds"?'),
    (["groups", "create", "a", "g", "colour=red"], "The settings are resolveLinktos,"),
    (["groups", "create", "a", "g", "filter={type:a}"], "not valid JSON"),
    (["projections", "set", "a", "emit=true"], 'did you mean "emitEnabled"?'),
    (["metadata", "set", "a", "maxCount=3"], 'did you mean "$maxCount"?'),
    (["metadata", "set", "a", "$maxAeg=3"], 'did you mean "$maxAge"?'),
    (["metadata", "set", "a", "=3"], "single quotes")], ids=range(8))
def test_an_unknown_setting_is_refused(node, words, sentence):
    assert_refused(admin(node, *words), 65, sentence)


def test_a_stream_without_groups_is_named(node, name):
    assert_refused(admin(node, "groups", "list", name), 66,
                   f'stream "{name}" has no consumer groups')


# Parked messages.

def park(node, stream, count):
    fill(node, stream, count)
    said(admin(node, "groups", "create", stream, "g", "messageTimeoutMilliseconds=0"))
    while messages := receive(node, stream):
        settle(node, stream, messages, "nack?action=park&")


def parked(node, stream, *options):
    return [row["number"] for row in documents(node, "parked", "list", stream, "g", *options)]


def test_parked_messages_are_listed_across_pages(node, name):
    park(node, name, 103)
    assert parked(node, name) == list(range(103))
    assert parked(node, name, "--from", 1, "-n", 101) == list(range(1, 102))
    header, *rows = said(admin(node, "parked", "list", name, "g"))
    assert header == "NUMBER\tPARKED AT\tSTREAM\tEVENT\tTYPE\tREASON"
    assert len(rows) == 103 and rows[0].split("\t")[2:5] == [name, "0", "tested"]


def test_parked_messages_are_replayed_and_discarded_one_by_one(node, name):
    park(node, name, 4)
    said(admin(node, "parked", "replay", name, "g", 1))
    said(admin(node, "parked", "discard", name, "g", 0, 3))
    assert parked(node, name) == [2]
    assert [message["eventNumber"] for message in receive(node, name)] == [1]
    assert_refused(admin(node, "parked", "discard", name, "g", 3), 66,
                   "has no parked message 3")


@pytest.mark.parametrize("action, redelivered", [("replay", 2), ("discard", 0)])
def test_all_parked_messages_need_an_option(node, name, action, redelivered):
    park(node, name, 2)
    assert_refused(admin(node, "parked", action, name, "g"), 64, "--all")
    said(admin(node, "parked", action, name, "g", "--all"))
    assert (parked(node, name), len(receive(node, name))) == ([], redelivered)


# Metadata and deleting.

def test_setting_metadata_keeps_the_other_members(node, name):
    said(admin(node, "metadata", "set", name, "price=19.90", "old=1", "by=ann"))
    said(admin(node, "metadata", "set", name, "$maxCount=9", "$maxCount=2", "old=null"))
    assert said(admin(node, "metadata", "show", name, "--json")) == [
        '{"price":19.90,"by":"ann","$maxCount":2}']


def test_an_index_gets_its_first_metadata(node, name):
    write(node, name, [event(event_type=name)])
    said(admin(node, "metadata", "set", "$et-" + name, "team=x"))
    assert '"team":"x"' in said(admin(node, "metadata", "show", "$et-" + name, "--json"))[0]


def test_setting_metadata_expects_the_version_that_was_read(mock):
    mock.page = lambda _: (200, JSON, "{}")
    mock.answers = [(400, {"ES-CurrentVersion": "0"})]
    assert_refused(rillctl(mock, "metadata", "set", "a", "b=1"), 73, "try again")
    assert mock.asked[-1][1]["ES-ExpectedVersion"] == "-1"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_replaces_metadata(node, name, tmp_path, encoding):
    set_metadata(node, name, {"old": 1})
    (tmp_path / "new").write_bytes('{\r\n  "by": "Zoë"\r\n}\r\n'.encode(encoding))
    said(admin(node, "metadata", "replace", name, tmp_path / "new"))
    assert documents(node, "metadata", "show", name) == [{"by": "Zoë"}]


@pytest.mark.parametrize("text, sentence", [
    ("", "is empty"), ("[]", "JSON object"), ('{\n"a": 1,}', "line 2, column")])
def test_a_wrong_file_replaces_nothing(node, name, text, sentence):
    assert_refused(admin(node, "metadata", "replace", name, "-", text=text), 65, sentence)


@pytest.mark.parametrize("options, status", [([], 404), (["--hard"], 410)])
def test_a_stream_is_deleted(node, name, options, status):
    fill(node, name, 2)
    assert_refused(admin(node, "delete", name, "--expect", 0, *options), 73, name)
    said(admin(node, "delete", name, "--expect", 1, *options))
    assert get(node, path(name)).status == status
    assert_refused(admin(node, "delete", name, *options), 66, "already deleted")


def test_an_abbreviation_of_the_last_release_still_works(node, name):
    fill(node, name, 2)
    assert_refused(admin(node, "delete", name, "--e", 0), 73, name)


def test_a_misspelt_stream_is_not_deleted_permanently(node, name):
    assert_refused(admin(node, "delete", name, "--hard"), 66, "does not exist")
    assert get(node, path(name)).status == 404


# Projections.

COUNTING = "fromStream('%s').when({$init: () => ({n: 0}), $any: s => { s.n += %d }})\n"


def test_a_projections_rights_are_set_and_shown(projecting: Node, name: str) -> None:
    set_metadata(projecting, f"{name}.pay", {"$acl": {"$r": "hr"}})
    write(projecting, f"{name}.pay", [event()])
    said(admin(projecting, "projections", "create", name, "-", "--disabled", text=f"fromStreams('{name}', '{name}.pay')"))
    said(admin(projecting, "projections", "set", name, "rights=sales,billing"))
    said(admin(projecting, "projections", "start", name))
    wait_until(lambda: "Events skipped for lack of rights: 1" in said(admin(projecting, "projections", "show", name)), SECONDS, "it is counted")
    assert "rights=sales,billing" in said(admin(projecting, "projections", "show", name))


def test_the_life_of_a_projection(projecting, name):
    def run(action, *words, **more):
        return admin(projecting, "projections", action, name, *words, **more)

    fill(projecting, name, 2)
    said(run("create", "-", "--disabled", text=COUNTING % (name, 1)))
    assert_refused(run("state"), 66, "has no state yet")
    said(run("set", "emitEnabled=true"))
    assert "emitEnabled=true" in said(run("show"))
    said(run("enable"))
    projections.await_state(projecting, name, {"n": 2})
    assert said(run("state")) == said(run("result")) == ['{"n":2}']
    said(run("change", "-", text=COUNTING % (name, 10)))
    assert run("source").stdout == COUNTING % (name, 10)
    said(run("reset"))
    projections.await_state(projecting, name, {"n": 20})
    header, *rows = said(admin(projecting, "projections", "list"))
    assert header.startswith("NAME\tMODE\tSTATUS\t")
    assert any(row.startswith(f"{name}\tContinuous\tRunning\t") for row in rows)
    said(run("disable"))
    said(run("delete"))
    assert_refused(run("show"), 66, f'projection "{name}"')


# The node.

@pytest.fixture(name="own", scope="module")
def node_with_a_backup_folder(tmp_path_factory):
    top = tmp_path_factory.mktemp("remote")
    with started(Node(top / "node", backup_folder=str(top / "backup"))) as node:
        yield node


def remote(node, *words, **more):
    return documents(node, *words, "--url", node.base, **more)


def test_status_and_cluster_need_only_a_url(own):
    status, = remote(own, "status", RILL_USER="")
    assert (status["role"], status["url"]) == ("master", own.base)
    member, = remote(own, "cluster", RILL_USER="")
    assert (member["role"], member["position"], member["behind"], member["isSelf"]) == (
        "master", status["position"], 0, True)
    assert remote(own, "clients") == []


def test_cluster_counts_lag_in_events_not_in_positions(mock):
    members = [{"state": "Master", "lastCommitPosition": 9000, "skippedPositions": 8990},
               {"state": "Slave", "lastCommitPosition": 500, "skippedPositions": 493}]
    mock.page = lambda _: (200, "application/json", json.dumps({"members": members}))
    assert [row["behind"] for row in remote(mock, "cluster")] == [0, 3]


def test_cluster_shows_each_nodes_address_and_who_does_not_vote(mock):
    members = [{"state": state, "internalTcpIp": host, "internalTcpPort": 7001,
                "externalHttpIp": host, "externalHttpPort": 2113, "lastCommitPosition": -1}
               for state, host in [("Master", "a"), ("ReadOnlyReplica", "::1"), ("Unknown", "c")]]
    mock.page = lambda _: (200, "application/json", json.dumps({"members": members}))
    assert [(row.get("role"), row["listen"], row.get("isVoter"))
            for row in remote(mock, "cluster")] == [
        ("master", "a:7001", True), ("replica", "[::1]:7001", False), (None, "c:7001", None)]
    assert said(admin(mock, "cluster", "--url", mock.base))[2].endswith(
        "  http://[::1]:2113 (does not vote)")
    assert [line.split()[-1] for line in on_a_terminal(mock, "cluster")] == [
        "ADDRESS", "a:7001", "[::1]:7001", "c:7001"]


@pytest.mark.parametrize("words", [["add-node", "a:1"], ["remove-node", "a:1"],
                                   ["replace-node", "a:1", "b:1"], ["rebuild-cluster"]])
def test_a_single_node_refuses_changes_of_its_cluster(own, words):
    run = rillctl(own, *words, RILL_CONFIG=str(own.data / "run/rill.json"))
    assert_refused(run, 65, "not in a cluster")


def test_a_remote_backup_is_complete_when_the_command_ends(own, tmp_path):
    fill(own, new_name(), 3)
    status, = remote(own, "status")
    first, = remote(own, "backup", "--full")
    second, = remote(own, "backup")
    assert (first["isIncrement"], second["isIncrement"]) == (False, True)
    restored, = documents(own, "restore", second["folder"], "--to", tmp_path / "copy",
                          "--config", own.data / "run/rill.json")
    assert (restored["faults"], restored["events"]) == (0, status["position"])


def test_a_remote_backup_needs_a_configured_folder(node):
    assert_refused(admin(node, "backup", "--url", node.base), 78, '"backup_folder"')
    assert_refused(admin(node, "backup", "/tmp", "--url", node.base), 64, "leave out")


RUNNING = {"running": {"pass": 2, "begunAt": "now"}, "last": {"pass": 1}}
IDLE = {"running": None, "last": {"pass": 1}}


def ended(error):
    return {"running": None, "last": {"pass": 2, "events": 7, "error": error}}


@pytest.mark.parametrize("command", ["backup", "scavenge"])
@pytest.mark.parametrize("reports, status, sentence", [
    ([IDLE, RUNNING, ended(None)], 0, '"events":7'),
    ([IDLE, RUNNING, ended("disk full")], 74, "failed: disk full"),
    ([IDLE, RUNNING, IDLE], 69, "did not finish"),
    ([RUNNING], 75, "already running")], ids=range(4))
def test_remote_upkeep_reports_how_it_ended(mock, command, reports, status, sentence):
    rest = iter(reports)
    mock.page = lambda _: (200, JSON, json.dumps({"folder": "/b", **next(rest)}))
    mock.answers = [(202, {})]
    run = rillctl(mock, command, "--url", mock.base, "--json")
    assert run.returncode == status and sentence in run.stdout + run.stderr


def test_a_remote_scavenge_reports_what_it_removed(own, name):
    fill(own, name, 5)
    set_metadata(own, name, {"$maxCount": 2})
    assert [remote(own, "scavenge")[0]["events"] for _ in range(2)] == [3, 0]


def test_an_older_node_starts_a_scavenge_without_a_report(mock):
    mock.page = lambda _: (405, "text/plain", "Method Not Allowed")
    mock.answers = [(200, {})]
    assert "cannot report" in said(rillctl(mock, "scavenge", "--url", mock.base))[0]
    assert mock.answers == []


def test_accounts_are_managed_remotely(own):
    def user(*words, **more):
        return admin(own, "user", *words, "--url", own.base, **more)

    said(user("add", "a/n", "--name", "Ann", "--group", "$ops", text="one\n"))
    assert_refused(user("add", "a/n", text="two\n"), 73, "already exists")
    said(user("passwd", "a/n", text="two\n"))
    said(user("disable", "a/n"))
    local = admin(own, "user", "list", "--config", own.data / "run/rill.json")
    assert said(user("list")) == said(local)
    assert "a/n\tdisabled\t$ops\tAnn" in said(local)
    said(user("enable", "a/n"))
    assert knows(own, "a/n", "two")
    assert_refused(user("list", RILL_USER="a/n", RILL_PASSWORD="two"), 77, "$admins")
    said(user("delete", "a/n"))
    assert_refused(user("delete", "a/n"), 67, 'account "a/n" does not exist')


def test_a_configuration_wins_over_the_url_in_the_environment(own, mock, tmp_path):
    config = {"RILL_CONFIG": str(own.data / "run/rill.json")}
    result, = documents(mock, "backup", tmp_path / "here", **config)
    assert result["folder"] == str(tmp_path / "here")
    assert "data" in documents(mock, "status", **config)[0]
    assert mock.asked == []


def test_without_a_configuration_the_url_or_make_run_is_used(own, tmp_path):
    def status(**variables):
        # Without a network, it does not find the nodes of other tests.
        alone = [] if variables else ["/usr/bin/unshare", "--map-root-user", "--net"]
        return subprocess.run([*alone, tmp_path / "store/rillctl", "status", "--json"], cwd="/",
                              env=variables, capture_output=True, text=True,
                              timeout=SECONDS)

    (tmp_path / "store").mkdir()
    shutil.copy(BUILD / "store/rillctl", tmp_path / "store")
    unconfigured = status()
    if unconfigured.stderr.startswith("unshare:"):
        skips.machine_cannot("make network namespaces")
    if unconfigured.returncode != 78:
        pytest.skip("Rill is installed on this machine")
    assert "rill.json" in unconfigured.stderr
    (tmp_path / "var").symlink_to(own.data)
    assert json.loads(status().stdout)["agent"] is True
    assert json.loads(status(RILL_URL=own.base).stdout)["url"] == own.base


def test_local_commands_print_json(own, tmp_path):
    config = {"RILL_CONFIG": str(own.data / "run/rill.json")}
    verified, = documents(own, "verify", **config)
    assert (verified["faults"], verified["messages"]) == (0, [])
    lines = json.dumps({"stream": new_name(), "number": 0, "type": "t", "data": {},
                        "id": "5f8f2c1e-0d0b-4c7e-9a43-0b8e3a1c7d09"})
    assert documents(own, "import", text=lines, **config) == [
        {"written": 1, "skipped": 0, "missing": 0}]


# Completion.

def offered(node, line, word, **more):
    return rillctl(node, "complete", "--", f"rillctl {line}", word, **more).stdout.splitlines()


def test_names_are_completed_and_quoted_for_the_shell(node):
    start = new_name("odd").replace("-", "")
    name = start + "-a b'$(c)!:d"
    fill(node, name, 1)
    said(admin(node, "groups", "create", name, "my group"))
    for quote in "", "'", '"':
        word, = offered(node, f"read {quote}{start}", start)
        echoed = subprocess.run(["bash", "-c", f"printf %s {quote}{word}{quote}"],
                                capture_output=True, text=True, timeout=SECONDS)
        assert echoed.stdout == name
    word, = offered(node, f"parked list {start}", start)
    assert offered(node, f"parked list {word} ", "") == [r"my\ group"]
    assert offered(node, "read " + word[:-1], "") == ["d"]  # bash breaks words at ":"
    assert offered(node, f"tail $ce-{start}", f"$ce-{start}") == [rf"\$ce-{start}"]
    assert offered(node, "projections show '$by_e", "$by_e") == ["$by_event_type"]


def test_completion_asks_for_no_password(node, name):
    fill(node, name, 1)
    terminal = Terminal([RILLCTL, "complete", "--",
                         f"rillctl read --url {node.base} --user admin {name}", name])
    assert (terminal.end(), terminal.shown.split()) == (0, [name])


def test_completion_gives_up_on_a_silent_node():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert offered(f"http://127.0.0.1:{silent.getsockname()[1]}", "read a", "a") == []
