"""What a release ships beside the programs stays in step with them."""

import re

import yaml

import source


def test_every_library_is_in_the_list_of_dependencies() -> None:
    listed = {line.split("\t")[3] for line in source.text("deploy/release/dependencies.tsv").splitlines()}
    assert set(re.findall(r"\S+-dev\b", source.text("debian/control"))) - listed == set()


def test_the_chart_has_rills_version() -> None:
    chart = yaml.safe_load(source.text("deploy/helm/rill/Chart.yaml"))
    assert chart["version"] == chart["appVersion"]
    assert f"AC_INIT([rill], [{chart['version']}])" in source.text("configure.ac")


def test_every_alert_has_its_paragraph() -> None:
    rules = yaml.safe_load(source.text("monitoring/alerts.yml"))["groups"][0]["rules"]
    assert {rule["alert"]: rule["annotations"]["runbook"] for rule in rules} == {
        name: f"docs/alerts.md#{name.lower()}" for name in re.findall(r"^### (\w+)", source.text("docs/alerts.md"), re.M)}


def test_every_kind_of_problem_has_an_alert() -> None:
    """A node that does not serve has no metrics: RillNodeDown covers that."""
    kinds = set(re.findall(r'\[PROBLEM_\w+\] = \{"(\w+)"', source.text("store/problems/problems.c")))
    assert "damaged" in kinds
    assert set(re.findall(r'kind="(\w+)"', source.text("monitoring/alerts.yml"))) == kinds - {"not_serving"}
