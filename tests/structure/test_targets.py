"""bench/targets.py: when make bench calls a target met, and how it prints one."""

import runpy

import source

targets = runpy.run_path(str(source.TOP / "bench/targets.py"))
Target = targets["Target"]


def test_a_ratio_is_judged_by_the_median_round():
    assert Target("rate", [0.9, 1.3, 1.4], 1.25).is_met
    assert not Target("rate", [1.1, 1.2, 2.0], 1.25).is_met


def test_a_limit_is_met_from_below():
    assert Target("cost", [0.2], 0.3, is_limit=True).is_met
    assert not Target("cost", [0.4], 0.3, is_limit=True).is_met


def test_a_time_is_judged_by_the_worst_round():
    assert not Target("failover", [200, 210, 310], 300, is_limit=True, unit=" ms").is_met


def test_a_near_miss_does_not_print_as_the_goal():
    assert Target("rate", [1.498], 1.5).measured() == "1.498"


def test_what_was_not_measured_says_why():
    *_, last = targets["table"]([("UmaDB", [], "umadb is not installed")])
    assert "umadb is not installed" in last and "not measured" in last
