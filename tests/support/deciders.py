"""Writers that read by a random query, and then append on the condition that nothing
else has matched it.  boundaries.py checks what they note.

All writers use the same few tags, so their conditions overlap.  Which those are moves on
as the store grows, so that a condition without `after` can hold too.  An append whose
outcome is in doubt is sent again, with the same event ids, until that is known.
"""

import json
import time
import uuid

import boundaries
from boundaries import RULE, START, Append, Event, Read, Sent, tags_of
from events import ADMIN, JSON
from tagged import LINES, set_rules

WRITERS = 32
TYPES = ["opened", "booked", "moved", "closed"]
GIVEN_KEYS, KEYS = ["course", "student"], ["course", "student", RULE["tag"]]
STREAMS = [f"{category}-{n}" for category in (RULE["category"], "note") for n in range(4)]
VALUES, EVENTS_A_VALUE = 10, 25  # of a key that are in use; until the next one is
RECENT = 100  # positions that a query reads if it does not begin at the start
RETRY_SECONDS = 0.02
TIMEOUT_SECONDS = 60  # within which it is known what came of a request
MIN_COUNT = 10  # of each outcome
PAGE = 4096


class Decider:
    """To be mixed into a client of a suite, which has ask(), random and troubles."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.history = []
        self.acknowledged = []  # the appends that were written
        self.times = []         # when they were
        self.repeats = 0        # of them that an earlier try had written
        self.newest = START     # position that it knows of

    def act(self):
        query, earlier = self.new_query(), self.newest
        if read := self.read(query):
            self.history.append(read)
            self.newest = max(self.newest, read.after)
            self.append(query, self.random.choice([read.after] * 3 + [earlier, None]))

    def chance(self, share):
        return self.random.random() < share

    def some(self, things, *counts):
        return self.random.sample(things, self.random.choice(counts))

    def new_value(self):
        return self.newest // EVENTS_A_VALUE + self.random.randrange(VALUES)

    def new_tags(self, keys, *counts):
        return [f"{key}:{self.new_value()}" for key in self.some(keys, *counts)]

    def new_item(self):
        if self.chance(0.05):
            return {"types": self.some(TYPES, 1, 2)}
        item = {"tags": self.new_tags(KEYS, 1, 1, 1, 2, 2, 3)}
        return {**item, "types": self.some(TYPES, 1, 2, 3)} if self.chance(0.5) else item

    def new_query(self):
        return [] if self.chance(0.02) else [
            self.new_item() for _ in range(self.random.randint(1, 3))]

    def new_event(self):
        tags = self.new_tags(GIVEN_KEYS, 0, 1, 2, 2)
        if self.chance(0.1):
            tags += self.new_tags(KEYS, 1)  # a second of its key, or one that the rule gives
        event = {"eventId": str(uuid.uuid4()), "eventType": self.random.choice(TYPES),
                 "data": {"room": {"id": self.new_value()}} if self.chance(0.8) else {}}
        if tags:
            event["metadata"] = {"$tags": ",".join(tags) if self.chance(0.2) else tags}
        return event

    def post(self, path, document, *statuses, minimum=START):
        """The body of the first reply that leaves no doubt; None after a trouble."""
        headers = {"Content-Type": JSON}
        if minimum != START:
            headers["ES-MinimumPosition"] = str(minimum)
        request = "POST", path, json.dumps(document), headers
        end = time.monotonic() + TIMEOUT_SECONDS
        while (reply := self.ask(*request)) is None and time.monotonic() < end:
            time.sleep(RETRY_SECONDS)
        if reply is None or reply.status not in statuses:
            self.troubles.append(f"{path} {document}: {reply or 'no answer'}")
            return None
        return json.loads(reply.body)

    def read(self, query):
        is_narrow = query and all("tags" in item for item in query)
        begin = START if is_narrow and self.chance(0.8) else max(START, self.newest - RECENT)
        backwards = self.chance(0.25)
        asked = {"query": {"items": query}, "after": begin, "backwards": backwards,
                 "limit": self.random.choice([5, 20, 1000, 1000] if is_narrow else [50, 1000])}
        onwards, pages = "before" if backwards else "after", []
        reached = START  # the next page may come from a replica that is behind
        while page := self.post("/query", asked, 200, minimum=reached):
            assert page["after"] >= reached or backwards, f"{asked} goes back to {page['after']}"
            reached = max(reached, page["after"])
            pages.append(page)
            if not page["more"]:
                events = [event_of(line, tuple(line["tags"]))
                          for each in pages for line in each["events"]]
                return (Read(query, begin, pages[0]["after"], events[::-1]) if backwards
                        else Read(query, begin, page["after"], events))
            asked[onwards] = page[onwards]
        return None

    def append(self, query, after):
        items = [{"stream": stream,
                  "events": [self.new_event() for _ in range(self.random.choice([1, 1, 2]))]}
                 for stream in self.some(STREAMS, 1, 1, 2, 3)]
        answer = self.post("/streams", {
            "append": items, "failIfEventsMatch": {"items": query},
            **({} if after is None else {"after": after})}, 201, 409)
        if answer is None:
            return
        append = Append(query, after, sent_in(items), answer.get("position"), matched_in(answer))
        self.history.append(append)
        if not append.matched:
            self.acknowledged.append(append)
            self.times.append(time.monotonic())
            self.repeats += answer["repeated"]


def sent_in(items):
    return [Sent(event["eventId"], item["stream"], event["eventType"],
                 tags_of(item["stream"], event["data"], event.get("metadata")))
            for item in items for event in item["events"]]


def matched_in(answer):
    return event_of(answer["failed"][0]["matched"], ())[:5] if "failed" in answer else None


def event_of(line, tags):
    return Event(line["position"], line["eventId"], line["streamId"], line["eventNumber"],
                 line["eventType"], tags)


def prepare(node):
    set_rules(node, RULE)


def stored_events(node):
    """Of ordinary streams, as $all has them, with the tags that the model gives them."""
    lines, path = [], f"/streams/%24all/{'0' * 32}/forward/{PAGE}"
    while path:
        answer = node.request("GET", path, seconds=60, headers={"Accept": LINES, **ADMIN})
        assert answer.status == 200, answer.body
        lines += map(json.loads, answer.body.splitlines())
        link = answer.headers.get("link")
        path = link and link[1:link.index(">")].removeprefix(node.base)
    return [event_of(line, tags_of(line["streamId"], line["data"], line.get("metadata")))
            for line in lines if not line["streamId"].startswith("$")]


def history_of(writers):
    return [operation for writer in writers for operation in writer.history]


def check(node, writers):
    boundaries.check(stored_events(node), history_of(writers), STREAMS)


def has_every_outcome(writers):
    """Many times: appends written and refused, with and without `after`, and reads with
    and without events."""
    counts = boundaries.outcomes(history_of(writers))
    return len(counts) == 6 and min(counts.values()) >= MIN_COUNT


def summary(writers):
    return (f"{dict(boundaries.outcomes(history_of(writers)))}, "
            f"repeated {sum(writer.repeats for writer in writers)}")
