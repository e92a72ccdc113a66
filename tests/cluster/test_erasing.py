"""An erasure that a replica is asked for reaches every node."""

from erasing import erase, lines, redacted
from events import ADMIN, ATOM, event, get, path, write
from node import START_SECONDS, wait_until

WHERE = "/streams/erased-1?embed=body"


def test_a_replica_has_the_master_erase_and_no_node_serves_the_data_again(lab):
    asked, nodes = lab.followers[0], [lab.master, *lab.followers]
    write(lab.master, "erased-1",
          [event({"name": "Ann"}, metadata={"$tags": ["who:17"]}) for _ in range(600)])
    for node in nodes:
        wait_until(lambda node=node: get(node, WHERE).status == 200, START_SECONDS, "it has them")
    tags = [get(node, WHERE, ATOM).headers["etag"] for node in nodes for _ in range(3)]
    assert erase(asked, tag="who:17")["events"] == 600
    assert len(redacted(asked, "erased-1")) == 600
    for node in nodes:
        wait_until(lambda node=node: len(lines(node, "$erasures")) == 2, START_SECONDS,
                   "it has both records")
        answer = get(node, WHERE, ATOM, {"If-None-Match": ", ".join(set(tags))})
        assert answer.status == 200 and b"Ann" not in answer.body
        assert lines(node, "$tag-who:17") == []


def test_no_node_serves_what_it_had_read_ahead_before_an_erasure(lab):
    nodes = [lab.master, *lab.followers]
    write(lab.master, "ahead-1", [event({"name": "Ann"}) for _ in range(300)])

    def page(node, first):
        return get(node, path("$ce-ahead", first, "forward", 3) + "?embed=body", ATOM, ADMIN)

    for node in nodes:
        wait_until(lambda node=node: b"Ann" in page(node, 0).body, START_SECONDS, "it has them")
    erase(lab.master, stream="ahead-1")
    for node in nodes:
        wait_until(lambda node=node: len(redacted(node, "ahead-1")) == 300, START_SECONDS,
                   "it has erased them")
        answer = page(node, 3)
        assert len(answer.json()["entries"]) == 3 and b"Ann" not in answer.body
