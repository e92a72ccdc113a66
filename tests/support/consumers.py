"""Consumers of a group that die, refuse and answer late, and what must be true
of the messages that they got.

The events are of several streams of one category, which the group reads under
the strategy Pinned or another, or of one stream.
"""

import collections
import json
import threading
import time

from events import ADMIN, await_accounts, fill
from groups import MESSAGES, group, make

# What a group reads, and how many streams the events are of: job-0, ...
Work = collections.namedtuple("Work", "source streams")
CATEGORY, STREAM = Work("$ce-job", 40), Work("job-0", 1)
TIMEOUT_SECONDS = 1
RETRY_SECONDS = 0.02
BATCH = 1000

# A reading, and what became of it: when it was asked for and answered, in
# time.monotonic(), and (stream, number) of each message in their order.
Reading = collections.namedtuple("Reading", "begun ended messages")
# When an answer was first sent, and when the server said that it has it.
Answer = collections.namedtuple("Answer", "begun ended")


def begin(node, work, count, **settings):
    """Write so many events, and make the group."""
    await_accounts(node)
    for number in range(work.streams):
        name, left = f"job-{number}", count // work.streams
        while left > 0:
            fill(node, name, min(left, BATCH))
            left -= BATCH
    make(node, work.source, maxRetryCount=1000000,
         messageTimeoutMilliseconds=1000 * TIMEOUT_SECONDS, **settings)


class Consumer:
    """To be mixed into a client of a suite, which has ask(), random and
    troubles."""

    source = CATEGORY.source
    is_reliable = threading.Event()  # from then on all messages are answered

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.readings, self.answers = [], {}
        # What a suite sees progress by: the readings, and when they were.
        self.acknowledged, self.times = self.readings, []

    def act(self):
        taken = self.take(self.random.choice([1, 5, 20]))
        if not taken:
            time.sleep(RETRY_SECONDS)
            return
        fate = 1 if self.is_reliable.is_set() else self.random.random()
        if fate < 0.05:
            return  # as if it had died
        if fate < 0.1:
            time.sleep(TIMEOUT_SECONDS * self.random.uniform(0.9, 1.5))
        if fate < 0.2:
            self.answer("nack", taken[len(taken) // 2:])
            taken = taken[:len(taken) // 2]
        if taken:
            self.answer("ack", taken)

    def take(self, count):
        """[(id that answers, (stream, number))], in the order of delivery."""
        begun = time.monotonic()
        reply = self.ask("GET", group(self.source, count) + "?embed=rich", None,
                         {"Accept": MESSAGES})
        if reply is None:
            return []
        if reply.status != 200:
            self.troubles.append(f"{self.name}: {reply}")
            return []
        entries = json.loads(reply.body)["entries"][::-1]
        messages = [(entry["streamId"], entry["eventNumber"])
                    for entry in entries]
        self.times.append(time.monotonic())
        self.readings.append(Reading(begun, self.times[-1], messages))
        ids = [entry["links"][2]["uri"].rpartition("/")[2] for entry in entries]
        return list(zip(ids, messages))

    def answer(self, how, taken):
        """Until it is heard, whatever dies meanwhile."""
        begun = time.monotonic()
        path = group(self.source, how) + "?ids=" + ",".join(i for i, _ in taken)
        while (reply := self.ask("POST", path, "", {})) is None:
            time.sleep(RETRY_SECONDS)
        if reply.status != 202:
            self.troubles.append(f"{self.name}: {reply}")
        elif how == "ack":
            ended = time.monotonic()
            for _, message in taken:
                self.answers.setdefault(message, Answer(begun, ended))


def is_done(node, work):
    """Not yet, either, if its worker has just died."""
    answer = node.request("GET", group(work.source, "info"), headers=ADMIN)
    if answer.status != 200:
        return False
    told = answer.json()
    return told["lastProcessedEventNumber"] == told["lastKnownEventNumber"]


def messages(work, count):
    """All that there are: (stream, number)."""
    return {(f"job-{stream}", number) for stream in range(work.streams)
            for number in range(count // work.streams)}


def first_answers(consumers):
    """{message: (when one was first sent, when one was first heard)}"""
    found = {}
    for consumer in consumers:
        for message, answer in consumer.answers.items():
            other = found.get(message, answer)
            found[message] = Answer(min(answer.begun, other.begun),
                                    min(answer.ended, other.ended))
    return found


def is_in_order(messages):
    """Those of each stream; streams may take turns."""
    last = {}
    for stream, number in messages:
        if number <= last.get(stream, -1):
            return False
        last[stream] = number
    return True


def find_faults(readings, answers, wanted, is_pinned=False):
    """What is wrong with what consumers got; empty if nothing is."""
    faults = []
    if set(answers) != wanted:
        faults.append(f"{len(wanted - set(answers))} events were lost")
    for reading in readings:
        got = set(reading.messages)
        if len(got) < len(reading.messages):
            faults.append(f"twice in one reading: {reading}")
        for stream, number in reading.messages:
            answer = answers.get((stream, number))
            if answer and answer.ended < reading.begun:
                faults.append(f"{number}@{stream} came again after its answer")
            before = (stream, number - 1)
            if is_pinned and number > 0 and before not in got and (
                    before not in answers
                    or answers[before].begun > reading.ended):
                faults.append(f"{number}@{stream} came before {before[0]}")
        if is_pinned and not is_in_order(reading.messages):
            faults.append(f"not in order: {reading}")
    return faults

