"""The requests of tags.lua, for UmaDB.  Prints how many were answered.

usage: umadb_client.py URL fill|both|either|condition SECONDS CLIENTS BYTES
"""

import concurrent.futures
import itertools
import random
import sys
import time
import uuid

from umadb import AppendCondition, Client, Event, Query, QueryItem

import schools

COURSES, STUDENTS = 1000, 10000  # that appends go to, of all clients


def tags_of(course, student):
    return [f"course:{course}", f"student:{student}"]


def either(tags):
    return Query([QueryItem(tags=[tag]) for tag in tags])


def fill(client):
    for _, pairs in schools.terms(0):
        client.append([Event("enrolled", b'{"seat":%d}' % seat, tags_of(*pair), uuid.uuid4())
                       for seat, pair in enumerate(pairs)])


def queries(client, case):
    while True:
        tags = tags_of(*schools.enrolment(
            0, random.randrange(schools.STUDENTS), random.randrange(schools.TERMS)))
        found = list(client.read(Query([QueryItem(tags=tags)]) if case == "both"
                                 else either(tags)))
        assert len(found) == (1 if case == "both" else 29), found
        yield


def appends(client, number, clients, size):
    """Each client has its own courses and students, so none is refused."""
    after, data = client.head(), b"x" * size
    for n in itertools.count():
        tags = tags_of(f"{number}.{n % (COURSES // clients)}",
                       f"{number}.{n % (STUDENTS // clients)}")
        after = client.append([Event("benched", data, tags, uuid.uuid4())],
                              AppendCondition(either(tags), after))
        yield


def count(requests, seconds):
    end = time.monotonic() + seconds
    return sum(1 for _ in itertools.takewhile(lambda _: time.monotonic() < end, requests))


def main():
    url, case = sys.argv[1:3]
    seconds, clients, size = map(int, sys.argv[3:])
    if case == "fill":
        fill(Client(url))
        print(schools.TERMS)
        return
    loads = [appends(Client(url), n, clients, size) if case == "condition"
             else queries(Client(url), case) for n in range(clients)]
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        print(sum(pool.map(count, loads, [seconds] * clients)))


if __name__ == "__main__":
    main()
