"""When a load has warmed up and holds still.  One rule for every contender.

A mark is a time in seconds, and how many requests there had been by then.
"""

import time

STEP_SECONDS = 0.5  # from mark to mark
WARM_STEPS, WARM_REQUESTS = 2, 50  # the latter for each client
TOLERANCE = 0.05
MAX_STEPS = 24  # beyond those that are counted


def rate_between(first, last):
    return (last[1] - first[1]) / (last[0] - first[0])


def steady_rate(marks, clients, window):
    """That of the last two windows, each of so many steps, if both come after the
    warm-up and they agree; else None.  Time alone is no proof of a warm-up: many
    cold connections are evenly slow for seconds."""
    warm = [mark for mark in marks[WARM_STEPS:]
            if mark[1] - marks[0][1] >= WARM_REQUESTS * clients]
    if len(warm) <= 2 * window:
        return None
    first, middle, last = warm[-1 - 2 * window::window]
    lower, higher = sorted([rate_between(first, middle), rate_between(middle, last)])
    return rate_between(first, last) if lower > higher * (1 - TOLERANCE) else None


def watch(progress, clients, seconds, sleep=time.sleep):
    """The rate of so many seconds, and whether it held still.  If it never did, the
    rate is that of the second half of the run.  progress() gives a mark."""
    window = round(seconds / 2 / STEP_SECONDS)
    marks = [progress()]
    for _ in range(MAX_STEPS + 2 * window):
        sleep(STEP_SECONDS)
        marks.append(progress())
        if rate := steady_rate(marks, clients, window):
            return rate, True
    return rate_between(marks[len(marks) // 2], marks[-1]), False


def count(progress, clients, seconds, sleep=time.sleep):
    """The rate of the first so many seconds after a short warm-up, steady or not."""
    first = progress()
    for _ in range(MAX_STEPS):
        sleep(STEP_SECONDS)
        warm = progress()
        if warm[1] - first[1] >= WARM_REQUESTS * clients:
            break
    sleep(seconds)
    return rate_between(warm, progress())
