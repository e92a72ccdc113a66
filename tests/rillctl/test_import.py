"""rillctl import: lines that other programs and older versions wrote."""

import json
import uuid
from pathlib import Path

import pytest

import groups
from events import ADMIN, fill, link, new_name, post, started
from node import Node, rillctl


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("target"),
                      password_cost=1)) as node:
        yield node


def take(node, path, status=0):
    found, output = rillctl(node.data / "run/rill.json", "import", path)
    assert found == status, output
    return output


def line_of(stream, **more):
    return json.dumps({"stream": stream, "number": 0, "id": str(uuid.uuid4()),
                       "type": "t", "data": {}, **more}) + "\n"


@pytest.mark.parametrize("written,updated", [
    ("2026-03-04T08:00:00Z", "2026-03-04T08:00:00Z"),
    ("2026-03-04T08:00:00.000Z", "2026-03-04T08:00:00Z"),
    ("2026-03-04T08:00:00.123456+00:00", "2026-03-04T08:00:00.123456Z"),
    ("2026-03-04T08:00Z", "2026-03-04T08:00:00Z"),
    ("2026-03-04 01:30:00+02:00", "2026-03-03T23:30:00Z"),
    ("2026-03-04 01:30:00 +0200", "2026-03-03T23:30:00Z")])
def test_times_are_taken_as_programs_write_them(
        node, written, updated, tmp_path):
    stream = new_name()
    (tmp_path / "x").write_text(line_of(stream, created=written))
    take(node, tmp_path / "x")
    entry = node.request("GET", f"/streams/{stream}").json()["entries"][0]
    assert entry["updated"] == updated


@pytest.mark.parametrize("metadata,number", [({"$tb": 1}, 2), ({"$maxCount": 1}, 2), ({"$maxCount": 9}, 0)])
def test_an_id_leads_to_its_newer_event_if_the_older_was_hidden(
        node: Node, metadata: dict[str, int], number: int, tmp_path: Path) -> None:
    stream, twice = new_name(), str(uuid.uuid4())
    (tmp_path / "x").write_text(
        line_of(stream, id=twice) + line_of(stream, number=1) +
        line_of("$$" + stream, type="$metadata", data=metadata) + line_of(stream, number=2, id=twice, type="new"))
    take(node, tmp_path / "x")
    retry = post(node, f"/streams/{stream}?rules=kurrentdb", [{"eventId": twice, "eventType": "new", "data": {}}])
    assert retry.headers["location"].endswith(f"/{stream}/{number}")


def category_of(node, category):
    page = node.request("GET", f"/streams/%24ce-{category}/0/forward/10",
                        headers={"ES-ResolveLinkTos": "False",
                                 "Accept": "application/x-ndjson"})
    return [json.loads(line)["data"] for line in page.body.splitlines()]


@pytest.mark.parametrize("more,counts", [
    ({}, True), ({"position": 9}, False),
    ({"position": 9, "inCategory": True}, True)])
def test_a_link_counts_if_it_did_where_it_was_exported(
        node, more, counts, tmp_path):
    """In version 0.2 none did, and readers of a category keep their place."""
    category = uuid.uuid4().hex
    first, links, last = (f"{category}-{n}" for n in range(3))
    (tmp_path / "x").write_text(
        line_of(first) + json.dumps({
            "stream": links, "number": 0, "id": str(uuid.uuid4()), "type": "$>",
            "dataText": f"0@{first}", **more}) + "\n" + line_of(last))
    take(node, tmp_path / "x")
    assert category_of(node, category) == [
        f"0@{first}", *[f"0@{first}"] * counts, f"0@{last}"]


def test_lines_over_http_mark_links_if_asked_to(node):
    """rillctl of 0.2 refuses members that it does not know."""
    target = new_name()
    fill(node, target, 1)
    link(node, new_name(), "0@" + target)
    for query, marked in [("", False), ("?links=marked", True)]:
        lines = node.request("GET", "/admin/export/0" + query, headers={
            **ADMIN, "Accept": "application/x-ndjson"}).body
        assert (b'"inCategory":true' in lines) == marked


def test_a_time_without_its_zone_is_refused(node, tmp_path):
    (tmp_path / "x").write_text(
        line_of(new_name(), created="2026-03-04T08:00:00"))
    assert "must be a timestamp with a time zone" in take(
        node, tmp_path / "x", status=65)


def exported_group(node, stream):
    """Its line as version 0.2 wrote it, if the acl stood on several lines."""
    groups.make(node, stream, maxRetryCount=7, acl=["billing"])
    lines = node.request("GET", "/admin/export/groups", headers={
        **ADMIN, "Accept": "application/x-ndjson"}).body.decode()
    line = next(line for line in lines.splitlines() if stream in line)
    assert '["billing"]' in line
    return line.replace('["billing"]', '[\n  "billing"\n]') + "\n"


def test_a_group_on_several_lines_is_made(node, tmp_path):
    stream, other = new_name(), new_name()
    text = exported_group(node, stream).replace(stream, other)
    (tmp_path / "x").write_text(line_of(other) + text + line_of(new_name()))
    assert "2 events written" in take(node, tmp_path / "x")
    config = groups.info(node, other, ADMIN)["config"]
    assert config["maxRetryCount"] == 7 and config["acl"] == ["billing"]


def test_a_group_that_is_cut_off_is_said(node, tmp_path):
    text = exported_group(node, new_name())
    (tmp_path / "x").write_text(text[:text.index("billing")])
    assert "a consumer group, is incomplete" in take(
        node, tmp_path / "x", status=65)
