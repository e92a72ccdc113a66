"""The master judges a replica's conditions and tags, and the replica says why they fail."""

from concurrent.futures import ThreadPoolExecutor
from typing import Any

from events import assert_refused, event, new_name, path, post, write
from tagged import append_unless, item, set_rules, tagged


def test_the_end_of_all_is_the_masters(cluster: Any, name: str) -> None:
    end = int(write(cluster.master, name, [event()]).headers["es-position"])
    replica = cluster.followers[0]
    assert append_unless(replica, name, [event()], item(name), after=end).status == 201
    assert_refused(append_unless(replica, name, [event()], item(name), after=end + 1000),
                   400, "past the end of $all")


def test_only_one_long_condition_wins_across_nodes(cluster: Any, name: str) -> None:
    write(cluster.master, name, [tagged(name) for _ in range(3000)])
    assert cluster.master.request("DELETE", path(name)).status == 204
    nodes = [cluster.master, *cluster.followers] * 4
    with ThreadPoolExecutor(len(nodes)) as pool:
        statuses = pool.map(lambda node: append_unless(
            node, new_name(), [tagged(name)], item(name)).status, nodes)
    assert sorted(statuses) == [201] + [409] * (len(nodes) - 1)


def test_a_replica_names_the_event_with_too_many_tags(cluster: Any, name: str) -> None:
    set_rules(cluster.master, {"tag": "sku", "from": "/skus"})
    answer = post(cluster.followers[0], path(name), [event(), event({"skus": list(range(1001))})])
    assert_refused(answer, 400, "Event 1 would get more than 1000 tags")
