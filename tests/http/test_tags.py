"""Tags from metadata and from rules, and their indexes."""

import pytest

from events import (ADMIN, JSON, assert_refused, await_accounts, event, get, link,
                    new_name, path, post, set_metadata, write)
from node import rillctl
from sse import Feed
from tagged import item, names, query, read_feed, set_rules, tagged

CUSTOMER = {"category": "order", "tag": "customer", "from": "/customer/id"}


@pytest.fixture
def own(node_factory):
    node = node_factory(password_cost=1)
    await_accounts(node)
    return node


def order(customer):
    return event({"customer": {"id": customer}})


def test_an_index_has_each_event_of_its_tag_once(node, name):
    tag = new_name("tag:" + "long" * 20)
    write(node, name, [tagged(tag, tag), tagged("other"), tagged("other", tag)])
    assert names(read_feed(node, "$tag-" + tag)) == [f"0@{name}", f"2@{name}"]


@pytest.mark.parametrize("given, wanted", [
    (["b", "a", "b"], ["a", "b"]), (["a,b"], ["a,b"]), ("b, a,,", ["a", "b"]),
    (["é\"", 1, None, "", ["x"]], ["é\""]), ({"a": "b"}, []), (7, [])])
def test_tags_are_the_strings_of_the_metadata(node, name, given, wanted):
    write(node, name, [event(metadata={"$tags": given})])
    assert read_feed(node, name, "withTags=true")[0]["tags"] == wanted


def test_lines_have_no_tags_unless_asked(node, name):
    write(node, name, [tagged("a")])
    assert "tags" not in read_feed(node, name)[0]


def test_limits_are_refused_with_a_sentence(node, name):
    write(node, name, [tagged("x" * 255, *map(str, range(99)))])
    assert_refused(post(node, path(name), [tagged("x" * 256)]), 400, "more than 255 bytes")
    assert_refused(post(node, path(name), [event(), tagged(*map(str, range(101)))]),
                   400, "Event 1 has more than 100 tags")


def test_links_and_system_streams_have_no_tags(node, name):
    write(node, name, [tagged(name)])
    write(node, "$" + name, [tagged(name)], ADMIN)
    link(node, new_name(), f"0@{name}")
    write(node, new_name(), [tagged(name, event_type="$>", data=f"0@{name}")])
    assert names(read_feed(node, "$tag-" + name, headers=ADMIN)) == [f"0@{name}"]


def test_an_index_shows_only_what_its_reader_may_read(node, name):
    closed = new_name()
    set_metadata(node, closed, {"$acl": {"$r": "$admins"}})
    write(node, closed, [tagged(name)])
    write(node, name, [tagged(name)])
    assert names(read_feed(node, "$tag-" + name)) == [f"0@{name}"]
    assert len(read_feed(node, "$tag-" + name, headers=ADMIN)) == 2


def test_nobody_writes_to_an_index(node, name):
    assert post(node, path("$tag-" + name), [event()], ADMIN).status == 401


def test_a_live_feed_waits_for_a_tag(node, name):
    with Feed(node, path("$tag-" + name)) as feed:
        feed.caught_up()
        write(node, name, [event(), tagged(name)])
        assert names(each.data for each in feed.events(1)) == [f"1@{name}"]


def test_a_group_delivers_a_tag(node, name):
    write(node, name, [event(), tagged(name)])
    where = f"/subscriptions/%24tag-{name}/workers"
    assert node.request("PUT", where, '{"startFrom": 0}',
                        {"Content-Type": JSON, **ADMIN}).status == 201
    answer = get(node, where + "/10", "application/x-ndjson", ADMIN)
    assert names([answer.json()]) == [f"1@{name}"]


def test_a_secondary_index_has_a_tag(node, name):
    write(node, name, [event(), tagged(name)])
    answer = get(node, "/streams/$all/filtered?context=streamid&type=prefix&data=$idx-tag-" + name,
                 "application/x-ndjson")
    assert names([answer.json()]) == [f"1@{name}"]


def test_a_rule_tags_old_and_new_events_beside_given_ones(own):
    write(own, "order-1", [order(17), order("17"), order(18)])
    write(own, "note-1", [order(17), tagged("customer:17")])
    set_rules(own, CUSTOMER)
    write(own, "order-2", [order(17)])
    wanted = ["0@order-1", "1@order-1", "1@note-1", "0@order-2"]
    assert names(read_feed(own, "$tag-customer:17")) == wanted
    assert names(query(own, item("customer:17"))["events"]) == wanted
    set_rules(own)
    assert names(read_feed(own, "$tag-customer:17")) == ["1@note-1"]


def test_a_rule_that_returns_catches_up(own):
    set_rules(own, CUSTOMER)
    write(own, "order-1", [order(17)])
    set_rules(own)
    write(own, "order-1", [order(17)])
    set_rules(own, CUSTOMER)
    assert names(read_feed(own, "$tag-customer:17")) == ["0@order-1", "1@order-1"]


def test_what_rules_select(own):
    set_rules(own, {"tag": "sku", "from": "/items/*/sku"},
              {"tag": "first", "from": "/items/0/sku"},
              {"tag": "label", "from": "/a~1b"},
              {"tag": "user", "from": "/user", "in": "metadata"},
              {"tag": "never", "from": "/a~1b", "type": "other"},
              {"tag": "none", "from": "/items"}, {"tag": "long", "from": "/long"})
    write(own, "cart-1", [event(
        {"items": [{"sku": "ü"}, {"sku": 2}, {"sku": None}, {"sku": 2}], "a/b": [True, "x"],
         "long": "x" * 300}, metadata={"user": "ann"})])
    assert read_feed(own, "cart-1", "withTags=true")[0]["tags"] == [
        "first:ü", "label:true", "label:x", "sku:2", "sku:ü", "user:ann"]


@pytest.mark.parametrize("rules, sentence", [
    ({}, "must be an array"), ([{"tag": "a"}], 'needs "tag" and "from"'), ([1], 'needs "tag"'),
    ([{"tag": "a:b", "from": "/a"}], "no colon"), ([{"tag": "a", "from": "a"}], "JSON Pointer"),
    ([{"tag": "a", "from": "/a", "in": "body"}], '"data" or "metadata"'),
    ([{"tag": "a", "from": "/a", "category": "a-b"}], "before the first dash"),
    ([{"tag": "a", "from": "/a", "stream": "b"}], "can only have"),
    ([{"tag": "a", "from": "/a"}] * 51, "at most 50"),
    ([{"tag": "a", "from": "/" + "a" * 400}] * 30, "at most 8000")])
def test_an_invalid_rule_is_refused(node, rules, sentence):
    assert_refused(post(node, path("$settings"), [event({"$tagRules": rules})], ADMIN),
                   400, sentence)


def test_rules_are_shown_only_to_readers_of_the_settings(node):
    assert get(node, "/indexes/tags", JSON).status == 401


def test_tags_survive_scavenging_backup_and_export(own, node_factory, tmp_path):
    def run(node, *arguments):
        status, said = rillctl(node.data / "run/rill.json", *arguments)
        assert status == 0, said

    write(own, "order-1", [order(17), order(17), tagged("vip", "customer:17")])
    set_rules(own, CUSTOMER)
    write(own, "order-2", [order(17)])
    set_metadata(own, "order-1", {"$tb": 1})
    run(own, "scavenge")
    run(own, "backup", str(tmp_path / "backup"))
    run(own, "export", str(tmp_path / "events.jsonl"))
    (tmp_path / "node1").mkdir()
    run(own, "restore", str(tmp_path / "backup"), "--to", str(tmp_path / "node1/store"))
    restored, imported = node_factory(), node_factory()
    await_accounts(imported)
    run(imported, "import", str(tmp_path / "events.jsonl"))
    for each in own, imported, restored:
        set_rules(each, CUSTOMER)
        assert names(read_feed(each, "$tag-customer:17")) == ["1@order-1", "2@order-1", "0@order-2"]
        assert names(read_feed(each, "$tag-vip")) == ["2@order-1"]
        run(each, "verify")
