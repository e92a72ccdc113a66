"""bench/steady.py: which part of a run make bench counts."""

import itertools
import runpy

import pytest

import source

steady = runpy.run_path(str(source.TOP / "bench/steady.py"))


def watch(rates, clients=1):
    """For two seconds, of a load that has these rates from mark to mark."""
    step = steady["STEP_SECONDS"]
    marks = zip(itertools.count(0, step),
                itertools.accumulate((rate * step for rate in rates), initial=0))
    return steady["watch"](marks.__next__, clients, 2, sleep=lambda _: None)


def test_the_start_is_never_counted():
    assert watch([990, 990] + [1000] * 4) == (1000, True)


def test_a_rising_rate_is_awaited():
    assert watch([*range(1000, 9000, 1000)] + [11000] * 4) == (11000, True)


def test_cold_connections_that_are_evenly_slow_are_awaited():
    assert watch([1800] * 10 + [14000] * 6, clients=256) == (14000, True)


def test_both_windows_are_counted():
    assert watch([1000] * 4 + [1040] * 2) == (1020, True)


def test_a_rate_that_never_holds_still_is_reported():
    rate, is_steady = watch(1000 * 1.1 ** n for n in itertools.count())
    assert rate > 2000 and not is_steady


@pytest.mark.parametrize("start", [[], [1000]])
def test_a_standstill_is_not_steady(start):
    assert watch(itertools.chain(start, itertools.repeat(0))) == (0, False)


def test_a_fixed_count_begins_when_every_client_is_warm():
    marks = iter([(0, 0), (0.5, 100), (1, 500), (3, 4500)])
    assert steady["count"](marks.__next__, 10, 2, sleep=lambda _: None) == 2000
