"""What requests are made of: for each header, parameter and field its usual values,
and its rare ones, most of which are refused.

In a text, # stands for the round, so that each round has streams and accounts of its
own, and {name} for a value of that name.  A function is called with the step.
"""

import json
import uuid
from typing import TYPE_CHECKING

from calls import pb
from events import ATOM, BYTES, EVENT, EVENTS, JSON
from groups import MESSAGES
from record_calls import value

if TYPE_CHECKING:
    from step import Step

MAX_EVENT_BYTES, MAX_BODY_BYTES = 100_000, 2_000_000
NDJSON, SSE = "application/x-ndjson", "text/event-stream"
CLOUD, CLOUD_BATCH = "application/cloudevents+json", "application/cloudevents-batch+json"
DESCRIPTION = "application/vnd.eventstore.streamdesc+json"
ADMIN = ("admin", "changeit")
TRUSTED = "an administrator for whom a web server vouches"
HUGE = 2**63 - 1
BAD_NAMES = ["", "n" * 1001, "a\x01b", "\udcff", "a/b ä%"]
COUNTING = "fromStream('fixed').when({$init: () => ({n: 0}), $any: (s) => { s.n++ }})"


def known_id(round_number, n):
    """That of event n in each of the streams that a round begins with."""
    return str(uuid.UUID(int=(round_number + 1 << 64) + n))


def new_id(s):
    return str(uuid.UUID(int=s.random.getrandbits(128)))


def event_id(s):
    is_known = s.reuses_ids and s.chance(0.7)
    return known_id(s.round, s.random.randrange(5)) if is_known else new_id(s)


def several(name, most=3):
    return lambda s: [s.draw(name) for _ in range(s.random.randint(1, most))]


def document(*required, **optional):
    """A JSON object.  Each member has a value of its own name, or of the one given."""
    return lambda s: {**{name: s.draw(name) for name in required if s.chance(0.98)},
                      **{name: s.draw(kind) for name, kind in optional.items() if s.chance(0.3)}}


def serialized(kind):
    return lambda s: s.message(kind).SerializeToString()


def too_many(item):
    return lambda s: [item] * 20_001 if s.chance(0.3) else []


def misspelt_setting(s: "Step") -> dict[str, int]:
    """With up to four typos, so that some get a suggestion and some do not."""
    name = s.random.choice(["maxRetryCount", "startFrom", "resolveLinktos", "bufferSize", "filter",
                            "messageTimeoutMilliseconds", "minCheckPointCount", "acl"])
    for _ in range(s.random.randint(1, 4)):
        at = s.random.randint(0, len(name))
        pair = name[at:at + 2]
        name = name[:at] + s.random.choice([pair[1:], pair[::-1], "_" + pair, "x"]) + name[at + 2:]
    return {name: 1}


VALUES = {
    "who": ([ADMIN] * 7 + [None, None, ("alice", "pass"), ("alice", "pass"), ("ops", "pass"),
                           lambda s: (f"user{s.round}", "pass")],
            [("admin", "wrong"), ("nobody", "pass"), ("ä", ""), TRUSTED]),
    "tcp-writer": "who",
    "stream": (["order-#"] * 6 + ["cart-#", "cart-#", "new-#", "new-{number}", "links-#", "soft-#",
                                  "gone-#", "secret-#", "short-#", "$$order-#", "$all", "cloud-#"],
               BAD_NAMES + ["..", "$$", "$$gone-#", "$$$$x", "$own", "long", "long", "$streams",
                            "$ce-order", "$ce-links", "$et-placed", "$category-cart", "$bc-1",
                            "$persistentsubscription-order-#::billing-parked"]),
    "group": (["billing"] * 3 + ["audit"], BAD_NAMES + ["g" * 970]),
    "login": (["user#", "user#", "other#"], BAD_NAMES + ["$admins", "a:b", "$current"]),
    "password": (["pass", "pass", "other"], ["", "p" * 501, "a\0b"]),
    "full_name": (["A User", ""], BAD_NAMES),
    "groups": ([["staff"], [], ["$ops"]], [[""], ["g"] * 257, ["a\x01"]]),
    "projection": (["count#", "count#", "other#", "$by_category"], BAD_NAMES + ["$own"]),
    "source": ([COUNTING, COUNTING, COUNTING.replace("s.n++", "throw 'no'"),
                COUNTING.replace(".when", ".partitionBy((e) => e.eventType).when"),
                COUNTING.replace("s.n++", "emit('gone-0', 'counted', {})")],
               ["", "fromAll(", "\udcff", " " * (2**20 + 1)]),
    "partition": (["", "placed"], BAD_NAMES),
    "number": ([0, 0, 1, 2, 3, 4, 9], [-1, -2, 300, 100_000, 2**31, HUGE]),
    "position": ([0, 5, 20, 1000, lambda s: 1050 + s.round * 50], [-1, -2, 10**6, HUGE]),
    "count": ([1, 2, 5, 20], [0, -1, 101, 400, 4097]),
    "expected": ([-2] * 6 + [-1, -4, 0, 4, 5], [-3, -5, HUGE]),
    "flag": ([False, False, True], []),
    "id": ([event_id], [event_id, "", "no-id", str(uuid.UUID(int=0))]),
    "type": (["placed", "placed", "paid", "$>", "$metadata"], ["paid"] * 5 + BAD_NAMES),
    "data": (['{"n": {number}}', '{"$maxCount": 3}', "0@cart-#", "{}"],
             ["", "{", "\udcff", '{"$maxAge": "x"}', '{"$maxcount": 1}', '{"$tb": 2}',
              '"%s"' % ("d" * 70_000), '"%s"' % ("d" * MAX_EVENT_BYTES),
              lambda s: "d" * MAX_BODY_BYTES * s.chance(0.5)]),
    "metadata": (["", "", '{"$correlationId": "1"}'], ["{", "7"]),
    "prefix": (["order", "cart-#", "p"], ["", "$", "$$", "p" * 2001, "\udcff"]),
    "regex": (["^order", "d$", "(a+)+$"], ["(", "(a*)*b\\1", "r" * 4097]),
    "strategy": (["RoundRobin", "Pinned", "DispatchToSingle", ""],
                 ["Nobody", "PinnedByCorrelation"]),
    "setting": ([10, 20, 500], [0, -1, 2**31 - 1]),
    "timeout_ms": ([5000, 30_000], [0, -1]),

    # Bodies of HTTP.
    "eventId": "id", "eventType": "type", "loginName": "login", "fullName": "full_name",
    "newPassword": "password", "currentPassword": "password",
    "json": ([{"n": 1}, {"$maxCount": 3}, {"$acl": {"$r": "staff"}}, {}],
             ["{data}", None, {"$maxAge": 5}, {"$acl": 7}, {"$cacheControl": 9}]),
    "event": ([lambda s: {"data": s.draw("json"),
                          **document("eventId", "eventType", metadata="json")(s)}], [7]),
    "events": ([several("event")], [too_many({"eventId": known_id(0, 0), "eventType": "t",
                                              "data": {}}), {}]),
    "item": ([document("stream", "events", expectedVersion="expected")],
             [document("stream", expectedVersion="expected")]),
    "append": ([several("item")], [[], 7]),
    "done": ([lambda s: [{"subscription": s.fill("{stream}/{group}"),
                          "events": [known_id(s.round, s.draw("number") % 5)]}]], [7]),
    "appends": ([document("append", done="done")], [document(apend="append")]),
    "cloud": ([lambda s: {"specversion": "1.0", "source": f"/{s.draw('flag')}",
                          "id": s.random.choice(["one", event_id(s)]),
                          **document("type", data="json")(s)}], [{}]),
    "clouds": ([several("cloud")], [[]]),
    "account": ([document("loginName", "password", "fullName", groups="groups")], [7]),
    "passwords": ([document("currentPassword", "newPassword")], [7]),
    "filter": ([document(type="prefix", streamRegex="regex")], [7]),
    "settings": ([document(startFrom="number", maxRetryCount="number", resolveLinktos="flag",
                           namedConsumerStrategy="strategy")] * 3
                 + [{"acl": "staff"}, {"acl": None}, document("filter"), misspelt_setting],
                 [7, {"maxRetries": 1}]),
    "config": ([document(emitEnabled="flag", maxWriteBatchLength="setting")],
               [7, {"emitEnable": True}]),
    "batch": ([lambda s: (EVENTS, json.dumps(s.draw("events")))] * 5 + [
        lambda s: (NDJSON, "".join(json.dumps(each) + "\n" for each in several("event")(s))),
        lambda s: (CLOUD, json.dumps(s.draw("cloud"))),
        lambda s: (CLOUD_BATCH, json.dumps(s.draw("clouds"))),
        lambda s: (EVENTS.replace("json", "xml"), s.fill(
            "<Events><Event><EventId>{id}</EventId><EventType>{type}</EventType>"
            "<Data><a/></Data></Event></Events>"))],
              [(EVENTS, "["), (ATOM, "[]"), (DESCRIPTION, "{}")]),

    # Paths, parameters and headers of HTTP.
    "place": (["{number}"], ["head", "x", "01"]),
    "all-place": (["{position}", "head"], ["x", "0" * 32, "F" * 32]),
    "direction": (["forward", "backward"], ["sideways"]),
    "ids": ([lambda s: known_id(s.round, s.random.randrange(5))], ["{id},{id}", "x"]),
    "kind": (["continuous", "continuous", "onetime", "transient"], ["any", "all-non-transient"]),
    "at-once": ([0], ["x"]),
    "script": (["js"], ["x"]),
    "command": (["enable", "disable", "disable", "reset", "abort"], ["other"]),
    "part": (["statistics", "state", "result", "partitions", "query", "config"], []),
    "priority": ([0, -1], ["x", 2**31]),
    "embed": (["body", "rich", "content", "tryharder", "pretty"], ["x"]),
    "format": (["json", "xml", "atom"], ["x"]),
    "names": (["placed", "order-*", "paid,cart-#"], [",", "n" * 2001]),
    "since": (["2026-01-01T00:01:00Z"], ["x", "2026-01-01T00:01:00 01:00"]),
    "after": (["{number}", "end"], ["x", "null", "{ids}", "one"]),
    "action": (["retry", "park", "park", "skip"], ["x"]),
    "order": (["name", "recent"], ["x"]),
    "yes": (["yes", "no", "true", "false"], ["x"]),
    "bool": (["true", "False"], ["x"]),
    "content": ([JSON, JSON, BYTES, "text/xml"], ["text/html", "", JSON + "; charset=latin1"]),
    "feed-type": ([ATOM, ATOM, JSON, NDJSON, "application/atom+xml", CLOUD_BATCH],
                  ["image/png", "*/*", "text/html", DESCRIPTION]),
    "event-type": ([ATOM, JSON, EVENT, CLOUD, "text/xml", BYTES, "application/atom+xml"],
                   ["image/png", "text/html"]),
    "messages-type": ([MESSAGES, NDJSON, MESSAGES.replace("json", "xml")], [JSON]),
    "form": ([JSON, JSON, "text/xml"], ["image/png"]),
    "etag": (["*", '"4"', '"1", "4", "5"'], ['W/"4"', ",", '"1",' * 33]),
    "odd-header": ([{"Content-Encoding": "gzip"}, {"Authorization": "Bearer x"},
                    {"X-Requested-With": "rill-web"}, {"Sec-Fetch-Site": "cross-site"},
                    {"Host": "elsewhere"}, {"X-Forwarded-Host": "proxy:8"},
                    {"ES-TrustedAuth": "$bob"}, {"ES-MinimumPosition": "x"},
                    {"ES-MinimumPosition": 0}, {"Kurrent-LongPoll": "x"},
                    {"Kurrent-ExpectedVersion": "x"},
                    {"ES-LongPoll": 0}], []),

    # Fields of messages, by their own name or with that of their message; cases of oneofs.
    "StreamName.name": "stream", "Uuid.text": "id", "Record.id": "id", "name": "projection",
    "commit": "position", "prepare": "position", "from": "number", "start": "number",
    "old_number": "number", "stop_at": "number", "max": "count", "retries": "number",
    "current": "password", "wanted": "password", "consumers": "number",
    "ExportRequest.after": "prefix", "TcpFilter.texts": "prefixes", "is_json": "flag",
    "high": ([lambda s: uuid.UUID(event_id(s)).int >> 64 & HUGE], []),
    "low": ([0, 1, 4], [-1]),
    "pb.ReadOptions.choice": (["no_filter"] * 4 + ["filter"], []),
    "pb.ReadOptions.feed": (["stream", "stream", "all"], []),
    "StreamCheck.stream": (["{stream}", "{stream}", "gone-#"], []),
    "checkpoint_windows": ([1, 2], [0]),
    "PriorityRequest.priority": ([0, -1], []),
    "seconds": ([3600], [-1, HUGE]),
    "nanos": ([999_999_999], []),  # a deadline of under a millisecond would be a race
    "period_ms": ([60_000], [HUGE]),
    "compatibility": ([0, 1], []),
    "is_last": ([True, True, False], []),
    "with_flags": ([False], [True]),
    "buffer": ([500], [0, -1]),
    "batch_size": ([20], [0, 500]), "GroupSettings.batch": "batch_size",
    "TcpGroup.batch": "batch_size",
    "stored_least": ([10], [-1, 2000]),
    "prefixes": ([several("prefix", 2), []], []),
    "Expression.regex": (["{regex}", ""], []),
    "system_metadata": ([lambda s: [
        pb.Pair(key=b"type", value=s.encode(s.draw("type"))),
        pb.Pair(key=b"content-type", value=s.random.choice([JSON, BYTES]).encode())]], [[]]),
    "RecordSchema.format": ([1, 4], [0]),
    "Property.name": (["a", "b", "$correlationId"], BAD_NAMES),
    "Property.value": ([value(each).SerializeToString() for each in ("1", 2, {"a": [None]})],
                       [b"\xff", b""]),
    "TcpNewEvent.id": ([lambda s: uuid.UUID(event_id(s)).bytes_le], [b"", bytes(16)]),
    "record": ([serialized(pb.Record)] * 9, [b"\xff"] + [serialized(pb.Record)] * 3),
    "records": ([several("record")], [too_many(b"")]),
    "check": ([serialized(pb.RecordsCheck)], [b"\xff"]),
    "checks": ([[], several("check", 2)], []),
    "tcp-event": ([serialized(pb.TcpNewEvent)], [b"\xff"]),
    "TcpAppend.events": ([several("tcp-event")], [too_many(
        pb.TcpNewEvent(id=b"i" * 16, type=b"t").SerializeToString())]),
    "TcpTransactionWrite.events": "TcpAppend.events",
    "TcpSubscribe.stream": (["{stream}", ""], []),
}
