"""Who may ask for a tag, and what a filter or a list gives away about closed streams."""

import urllib.parse
from collections.abc import Iterator
from typing import Any

import pytest

import groups
from events import (ADMIN, JSON, assert_refused, event, get, links, new_name, path, post,
                    set_metadata, started, write)
from node import Node
from tagged import LINES, append_unless, item, post_json, set_rules, tagged
from users import make_user

STAFF, ANYONE = {"$r": "staff"}, {"$r": "$all"}
CLOSED_PAY = {"$categoryAcl": {"pay": STAFF}}


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("tags") / "node")) as node:
        yield node


def refusals(node: Node, tag: str, who: dict[str, str]) -> set[bool]:
    """Whether each way to ask for the tag is refused."""
    index = "$tag-" + tag
    return {answer.status == 401 for answer in [
        *(get(node, where, JSON, who) for where in (
            path(index), path(index, "metadata"), path("$all") + "?tag=" + tag,
            path("$streams") + "?tag=" + tag, groups.group(index, "info"),
            path("$all", "filtered") + "?context=streamid&type=prefix&data=$idx-tag-" + tag)),
        post_json(node, "/query", {"query": {"items": [item(types=["a"]), item(tag)]}}, who),
        append_unless(node, new_name(), [event()], item(tag), headers=who),
        post_json(node, "/streams", {"append": [
            {"stream": new_name(), "events": [event()]},
            {"stream": index, "expectedVersion": -1}]}, who)]}


@pytest.mark.parametrize("categories, settings, is_closed", [
    ([], CLOSED_PAY, False), (["order"], CLOSED_PAY, False), (["pay"], CLOSED_PAY, True),
    (["order", "pay"], CLOSED_PAY, True), ([None], CLOSED_PAY, True), ([None], {}, False),
    (["order"], {"$userStreamAcl": STAFF}, True),
    (["order"], {"$userStreamAcl": STAFF, "$categoryAcl": {"order": ANYONE}}, False),
    (["pay"], {**CLOSED_PAY, "$tagAcl": {"mail": ANYONE}}, False),
    (["pay"], {**CLOSED_PAY, "$tagAcl": {"*": ANYONE}}, True),
    ([], {"$tagAcl": {"mail": STAFF}}, True), ([], {"$tagAcl": {"other": STAFF}}, False),
    ([], {"$tagAcl": {"*": STAFF}}, True), ([], {"$tagAcl": {"*": STAFF, "mail": ANYONE}}, False)])
def test_a_key_has_its_own_acl_or_that_of_its_rules(
        own: Node, categories: list[str | None], settings: dict[str, Any], is_closed: bool) -> None:
    set_rules(own, *({"tag": "mail", "from": "/mail", **({"category": each} if each else {})}
                     for each in categories), settings=settings)
    assert refusals(own, "mail:ann", {}) == {is_closed}
    assert refusals(own, "mail:ann", make_user(own, "staff")[1]) == {False}


def test_the_page_of_a_closed_tag_is_private(own: Node, name: str) -> None:
    set_rules(own, settings={"$tagAcl": {"*": STAFF}})
    write(own, name, [tagged(name)])
    page = get(own, path("$tag-" + name, 0, "forward", 1), headers=ADMIN)
    assert page.headers["cache-control"].endswith("private")


def test_access_names_the_acl_of_the_key(own: Node) -> None:
    set_rules(own, settings={"$tagAcl": {"mail": STAFF}})
    right = get(own, path("$tag-mail:ann", "access"), JSON, ADMIN).json()["rights"][0]
    assert (right["roles"], right["from"]) == ("staff", "$tagAcl")


def test_a_type_beside_a_tag_needs_its_right_too(node: Node, name: str) -> None:
    set_metadata(node, "$et-" + name, {"$acl": STAFF}, ADMIN)
    wanted = item("any", types=["tested", name])
    assert post_json(node, "/query", {"query": {"items": [wanted]}}).status == 401
    assert append_unless(node, name, [event()], wanted).status == 401


@pytest.mark.parametrize("settings, sentence", [
    ({"$tagAcl": []}, "must be an object"), ({"$tagAcl": {"mail": "staff"}}, "must be an object"),
    ({"$tagAcl": {"mail:ann": STAFF}}, "before the first colon"),
    ({"$tagAcl": {"mail": {"$w": "staff"}}}, 'only have "$r"'),
    ({"tagAcl": {"mail": STAFF}}, '"$tagAcl"')])
def test_an_acl_without_effect_is_refused(
        own: Node, settings: dict[str, Any], sentence: str) -> None:
    assert_refused(post(own, path("$settings"), [event(settings)], ADMIN), 400, sentence)


def test_a_pattern_does_not_fail_on_a_closed_name(own: Node) -> None:
    stream = "a" * 60 + "!b"
    set_metadata(own, stream, {"$acl": STAFF}, ADMIN)
    write(own, stream, [event()])
    where = (path("$all", "filtered") + "?context=streamid&type=regex&data="
             + urllib.parse.quote(r"^(a+)+\1b"))
    assert [get(own, where, LINES, who).status for who in ({}, ADMIN)] == [200, 400]


def test_the_longest_list_has_a_next_page(own: Node, name: str) -> None:
    for first in range(0, 4100, 100):
        assert post_json(own, "/streams", {"append": [
            {"stream": f"{name}-{n}", "events": [event()]}
            for n in range(first, first + 100)]}).status == 201
    assert "next" in links(get(own, f"/streams?prefix={name}&count=4096", JSON, ADMIN).json())


def test_a_closed_stream_gives_a_list_no_next_page(own: Node, name: str) -> None:
    set_metadata(own, name + "b", {"$acl": STAFF}, ADMIN)
    for stream in name + "a", name + "b":
        write(own, stream, [event()])
    pages = [get(own, f"/streams?prefix={name}&count=1", JSON, who).json() for who in ({}, ADMIN)]
    assert ["next" in links(page) for page in pages] == [False, True]
