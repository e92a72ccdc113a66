"""rillctl migrate: consumer groups resume where they were, with their parked messages."""

import json
import types
import urllib.parse

import pytest

from event_store import TOMB, EventStore
from events import ADMIN, basic, started
from kurrent import Kurrent
from migration import event, migrate
from node import Node, rillctl
from recorded import SAMPLE_LOGIN, Log, Recorded

CONFIG = "$persistentSubscriptionConfig"
PAID = {"context": "eventtype", "type": "regex", "data": "^Paid$"}
JSON = {"Content-Type": "application/json"}


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0)) as node:
        yield node


def own_stream(stream, group, kind):
    return f"$persistentsubscription-{stream}::{group}-{kind}"


class History(Log):
    """What KurrentDB writes for its groups."""

    def __init__(self):
        super().__init__()
        self.entries = {}

    def configure(self, stream, group="g", **settings):
        if not self.revisions[CONFIG]:
            self.add("$$" + CONFIG, "$metadata", {"$maxCount": 2})
        self.entries[stream, group] = {
            "stream": stream, "group": group, "messageTimeout": 600000,
            **({"startPosition": "C:0/P:0"} if stream == "$all" else {}), **settings}
        return self.save()

    def save(self):
        return self.add(CONFIG, "$PersistentConfig", {"entries": list(self.entries.values())})

    def delete(self, stream, group):
        del self.entries[stream, group]
        for kind in "checkpoint", "parked":
            self.add("$$" + own_stream(stream, group, kind), "$metadata", {"$tb": TOMB})
        self.save()

    def fill(self, stream, count, kind="Paid"):
        return [self.add(stream, kind, {}) for _ in range(count)]

    def checkpoint(self, stream, value, group="g"):
        if isinstance(value, dict):
            value = f"C:{value['commit']}/P:{value['prepare']}"
        self.add(own_stream(stream, group, "checkpoint"), "$SubscriptionCheckpoint", value)

    def park(self, stream, target, number, group="g"):
        self.link(own_stream(stream, group, "parked"), target, metadata={
            "reason": "no stock", **({"subscriptionEventNumber": number} if number else {})})

    def replay(self, stream, group="g"):
        name = own_stream(stream, group, "parked")
        self.add("$$" + name, "$metadata", {"$tb": self.revisions[name]})


class Group:
    def __init__(self, node, stream, name="g", login=None):
        self.node, self.login = node, login or ADMIN
        self.path = f"/subscriptions/{urllib.parse.quote(stream)}/{name}"

    def ask(self, method, path, body=None):
        answer = self.node.request(method, self.path + path, body, {**JSON, **self.login})
        assert answer.status < 300, answer
        return answer

    def info(self):
        return self.ask("GET", "/info").json()

    def take(self, count=100):
        return self.ask("GET", f"/{count}?embed=body").json()["entries"]

    def titles(self):
        return sorted(f"{e['eventNumber']}@{e['streamId']}" for e in self.take())

    def park_next(self):
        self.ask("POST", f"/nack/{self.take(1)[0]['eventId']}?action=Park")

    def replay(self):
        self.ask("POST", "/replayParked")
        return self.titles()


@pytest.fixture
def log():
    return History()


@pytest.fixture
def move(node, log):
    with Recorded(log) as old:
        def run(*arguments, status=0):
            old.grow()
            return migrate(node, old, *arguments or ("--groups", "--verify"), status=status)
        yield run


@pytest.fixture(params=["preserved", "renumbered"])
def either_numbering(request, node):
    if request.param == "renumbered":
        assert node.append("earlier", {}).status == 201


def test_settings_that_the_source_leaves_out_are_zero(node, log, move):
    log.configure("jobs", startFrom=7, historyBufferSize=9, readBatchSize=3, checkPointAfter=5)
    log.checkpoint("jobs", 8)
    move()
    info = Group(node, "jobs").info()
    assert info["lastProcessedEventNumber"] == 8
    assert info["config"].items() >= {
        "startFrom": 7, "bufferSize": 9, "readBatchSize": 3, "maxRetryCount": 0,
        "checkPointAfterMilliseconds": 5, "maxSubscriberCount": 0, "kurrentdbRules": True,
        "namedConsumerStrategy": "DispatchToSingle"}.items()


@pytest.mark.usefixtures("either_numbering")
def test_a_group_from_the_end_gets_what_came_since_it_was_created(node, log, move):
    log.link("$ce-job", log.add("job-1", "Paid", {}))
    log.configure("job-1", startFrom=-1)
    log.configure("$ce-job", startPosition="-1", resolveLinkTos=True)
    log.configure("$all", startPosition="C:-1/P:-1", filter=PAID)
    log.link("$ce-job", log.add("job-1", "Paid", {}))
    log.configure("job-1", startFrom=-1, maxRetryCount=4)
    move()
    for stream in "job-1", "$ce-job", "$all":
        assert Group(node, stream).titles() == ["1@job-1"]


def test_a_scavenged_creation_loses_no_message(node, log, move):
    log.fill("jobs", 1)
    log.remove(log.configure("jobs", startFrom=-1))
    log.fill("jobs", 1)
    log.configure("other")
    assert "has scavenged the record" in move()
    assert Group(node, "jobs").titles() == ["1@jobs"]


def test_a_recreated_group_has_nothing_of_the_deleted_one(node, log, move):
    for name in "g", "deleted":
        log.configure("jobs", name, startFrom=-1)
        log.park("jobs", log.add("jobs"), 0, name)
        log.checkpoint("jobs", "0", name)
        log.delete("jobs", name)
    log.configure("jobs", startFrom=-1)
    log.fill("jobs", 1)
    assert "1 groups compared" in move()
    assert Group(node, "jobs").replay() == ["2@jobs"]


@pytest.mark.usefixtures("either_numbering")
def test_a_checkpoint_at_a_skipped_event_acknowledges_nothing(node, log, move):
    paid = log.fill("pay", 3)
    log.configure("$all", filter=PAID)
    for place in f"C:{paid[2]['commit']}/P:0", paid[0], f"C:{paid[1]['commit']}/P:0", log.add("x"):
        log.checkpoint("$all", place)
    assert "may skip unacknowledged messages" in move()
    assert Group(node, "$all").titles() == ["1@pay", "2@pay"]


def test_such_a_checkpoint_counts_if_the_server_has_nothing_waiting(node):
    with Kurrent() as old:
        old.groups = [("$all", "idle"), ("$all", "busy")]
        old.append(**event("pay", 0, "Paid", {}))
        old.append(**event(CONFIG, 1, "$PersistentConfig", {"entries": [
            {"stream": stream, "group": name, "filter": PAID} for stream, name in old.groups]}))
        info = {"start": "C:0/P:0", "status": "Live", "processed": old.position(CONFIG, 1)}
        old.infos = {"idle": info, "busy": {**info, "behind": 1}}
        migrate(node, old, "--groups")
    assert Group(node, "$all", "idle").titles() == []
    assert "0@pay" in Group(node, "$all", "busy").titles()


def test_a_checkpoint_inside_a_transaction_loses_none_of_it(node, log, move):
    log.configure("$all")
    commit = log.end + 500
    records = [log.add("pay", "Paid", {}, commit=commit) for _ in range(2)]
    log.close_chunk()
    log.checkpoint("$all", records[0])
    move("--groups")
    assert Group(node, "$all").titles() == ["0@pay", "1@pay"]


@pytest.mark.usefixtures("either_numbering")
def test_parked_messages_are_replayed_whatever_they_link_to(node, log, move):
    events = log.fill("job-1", 4)
    log.revisions["$ce-job"] = 1000
    entries = [log.link("$ce-job", each) for each in events]
    picks = [log.link("picks", each) for each in reversed(events)]
    cases = [("job-1", "g", events[2], 2, "3"), ("$all", "g", events[2], 2, events[3]),
             ("$ce-job", "g", events[2], 1002, "1003"), ("picks", "g", events[2], 1, "3"),
             ("$ce-job", "raw", entries[2], 1002, "1003"), ("picks", "raw", picks[1], 1, "3")]
    for stream, name, target, number, checkpoint in cases:
        log.configure(stream, name, resolveLinkTos=name == "g",
                      **({"filter": PAID} if stream == "$all" else {}))
        log.park(stream, target, number, name)
        log.park(stream, events[0], 0, name)
        log.replay(stream, name)
        log.park(stream, target, 0, name)  # parked again, so it has the first link's number
        log.park(stream, {"stream": "gone", "revision": 1}, 1, name)
        log.checkpoint(stream, checkpoint, name)
    move()
    for stream, name, *_ in cases:
        group = Group(node, stream, name)
        assert group.info()["parkedMessageCount"] == 2
        assert group.ask("GET", "/parked").body.count(b"no stock") == 2
        group.ask("POST", "/replayParked")
        message, = group.take()
        link = f"/streams/{urllib.parse.quote(message['streamId'])}/{message['eventNumber']}"
        assert node.request("GET", link, headers=ADMIN).json()["title"] == "2@job-1"
        assert group.info()["parkedMessageCount"] == 0
    assert rillctl(node.data / "run/rill.json", "verify")[0] == 0


def test_parked_messages_come_over_atompub(node):
    with EventStore() as old:
        old.groups = [("jobs", "g")]
        for number in range(3):
            old.append(**event("jobs", number, "Job", {}))
        old.append_link(own_stream("jobs", "g", "parked"), 0, "1@jobs")
        old.append(**event(own_stream("jobs", "g", "checkpoint"), 0, "SubscriptionCheckpoint", 2))
        migrate(node, old, "--groups", "--verify")
    assert Group(node, "jobs").replay() == ["1@jobs"]


def test_a_message_that_cannot_be_found_stays_parked(node, log, move):
    log.configure("picks", resolveLinkTos=True)
    log.park("picks", log.add("jobs"), 5)
    move()
    assert Group(node, "picks").replay() == []
    assert Group(node, "picks").info()["parkedMessageCount"] == 1


def test_an_old_replay_hides_nothing_that_is_parked_here(node, log, move):
    log.configure("$all", filter=PAID)
    log.park("$all", log.add("pay", "Paid", {}), 0)
    log.replay("$all")
    assert "the server shows no checkpoint" in move()
    Group(node, "$all").park_next()
    assert Group(node, "$all").replay() == ["0@pay"]


def test_a_later_run_updates_only_groups_that_are_unused_here(node, log, move):
    events = log.fill("jobs", 3)
    for name in "unused", "used":
        log.configure("jobs", name)
    move()
    Group(node, "jobs", "used").park_next()
    for name in "unused", "used":
        log.park("jobs", events[0], 0, name)
        log.replay("jobs", name)
        log.checkpoint("jobs", "1", name)
    move("--groups")
    assert Group(node, "jobs", "unused").replay() == ["2@jobs"]
    assert Group(node, "jobs", "used").replay() == ["0@jobs", "1@jobs", "2@jobs"]


def test_verify_names_the_groups_that_differ(log, move):
    paid = log.add("pay", "Paid", {})
    for name in "ahead", "parking", "changed", "same":
        log.configure("$all", name)
    move()
    log.checkpoint("$all", paid, "ahead")
    log.park("$all", paid, 0, "parking")
    log.configure("$all", "changed", maxRetryCount=1)
    said = move("--verify", status=65)
    assert '"ahead" of "$all" differs: it resumes at 0 here' in said
    assert '"parking" of "$all" differs: other messages are parked' in said
    assert '"changed" of "$all" differs: it has other settings' in said
    assert "4 groups compared, 3 differ" in said
    assert "4 groups compared, 0 differ" in move()


def test_a_malformed_configuration_is_reported(log, move):
    log.add(CONFIG, "$PersistentConfig", b"{")
    assert "has no list of entries" in move(status=65)
    log.add(CONFIG, "$PersistentConfig", {"entries": [7, {"stream": "a", "group": "b"}]})
    said = move("--groups", status=65)
    assert "was not created: its name" in said and 'group "b" of "a" resumes' in said


def test_the_backlog_counts_events_not_positions(node, log, move):
    log.configure("$all")
    log.configure("$all", "paid", filter=PAID)
    log.configure("$ce-job")
    log.link("$ce-job", log.add("job-1"), revision=10**9)
    for _ in range(4):
        log.fill("pay", 1500)
        log.close_chunk()
    move("--groups")
    for name in "g", "paid":
        assert 5000 < Group(node, "$all", name).info()["readBufferCount"] < 7000
    assert Group(node, "$ce-job").info()["readBufferCount"] == 1
    assert Group(node, "$ce-job").titles() == ["1000000000@$ce-job"]


@pytest.mark.usefixtures("either_numbering")
def test_parked_messages_come_from_a_rill(node, node_factory):
    old = node_factory(password_cost=1)
    source = types.SimpleNamespace(url=f"esdb://{old.host}:{old.port}?tls=false")
    streams = "job-1", "$ce-job", "$all"
    for stream in streams:
        Group(old, stream).ask("PUT", "", "{}")
    for _ in range(2):
        old.append("job-1", {})
        for stream in streams:
            Group(old, stream).park_next()
        said = migrate(node, source, "--groups", "--verify")
        assert "3 groups compared, 0 differ" in said and "later position" not in said
    for stream in streams:
        assert Group(node, stream).replay() == ["0@job-1", "1@job-1"]


def test_an_export_keeps_the_unanswered_messages_after_one_that_is_gone(node):
    for stream in "job-1", "job-2":
        node.append(stream, {})
    Group(node, "$ce-job").ask("PUT", "", "{}")
    Group(node, "$ce-job").take()
    node.request("DELETE", "/streams/job-1", headers=ADMIN)
    assert rillctl(node.data / "run/rill.json", "scavenge")[0] == 0
    last = rillctl(node.data / "run/rill.json", "export")[1].splitlines()[-1]
    assert json.loads(last)["unanswered"] == ["0@job-2"]


def test_the_groups_of_a_real_folder(node, sample_folder, sample_records):
    said = rillctl(node.data / "run/rill.json", "migrate", sample_folder, "--verify")[1]
    assert "16 groups compared, 0 differ" in said
    login = basic(*SAMPLE_LOGIN)
    assert len(Group(node, "jobs-1", "tail", login).take()) == 5
    paid = Group(node, "$all", "paid", login)
    assert paid.titles() == sorted(
        f"{r['revision']}@{r['stream']}" for r in sample_records
        if r["system"]["type"] == "Paid" and r["commit"] > 416721)
    assert paid.replay() == ["2@payment-2", "3@payment-1"]
