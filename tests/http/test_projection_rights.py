"""Who reads what a projection has computed, and what $ops may do with projections."""

import pytest

from calls import Client, pb
from events import ADMIN, event, fill, new_name, set_metadata, write
from projection_calls import call
from projections import COUNT, await_fault, await_state, command, make
from user_calls import credentials
from users import make_user

SCRIPT = {"Content-Type": "application/javascript"}


def counting(node, source, headers=ADMIN):
    name = new_name("rights")
    assert make(node, name, source + COUNT, headers=headers).status == 201
    return name


def readers(node, name, *callers):
    """The status that each gets, which is the same for all that it has computed."""
    found = [{node.request("GET", f"/projection/{name}/{what}", headers=who).status
              for what in ("state", "result", "partitions")} for who in callers]
    assert all(len(each) == 1 for each in found)
    return [each.pop() for each in found]


@pytest.mark.parametrize("source", [
    "fromStream('{}-1')", "fromStreams('other', '{}-1')", "fromCategory('{}')", "fromStream('$ce-{}')",
    "fromStream('$et-tested')", "fromAll()"])
def test_the_state_is_for_those_who_may_read_every_source(projecting, source):
    category = new_name().replace("-", "")
    callers = ({}, make_user(projecting)[1], make_user(projecting, "staff")[1])
    fill(projecting, f"{category}-1", 1)
    name = counting(projecting, source.format(category))
    set_metadata(projecting, f"{category}-1", {"$acl": {"$r": "staff"}}, ADMIN)
    assert readers(projecting, name, *callers) == [401, 401, 200]
    set_metadata(projecting, f"{category}-1", {}, ADMIN)
    assert readers(projecting, name, *callers) == [200, 200, 200]
    command(projecting, name, "disable")


def test_a_closed_stream_hides_a_count_by_type_only_if_it_has_that_type(projecting):
    kind, name, closed = new_name("kind"), new_name("rights"), new_name("closed")
    source = "fromAll().when({'%s': () => ({seen: true})})" % kind
    assert make(projecting, name, source).status == 201
    set_metadata(projecting, closed, {"$acl": {"$r": "staff"}}, ADMIN)
    write(projecting, new_name("open"), [{**event(), "eventType": kind} for _ in range(300)])
    assert readers(projecting, name, {}) == [200]
    write(projecting, closed, [{**event(), "eventType": kind}])
    assert readers(projecting, name, {}) == [401]
    set_metadata(projecting, closed, {}, ADMIN)
    command(projecting, name, "disable")


def test_a_closed_stream_of_another_category_hides_nothing(projecting):
    name = counting(projecting, "fromCategory('cart')")
    set_metadata(projecting, "carts-1", {"$acl": {"$r": "staff"}}, ADMIN)
    assert readers(projecting, name, {}) == [200]
    set_metadata(projecting, "carts-1", {}, ADMIN)


@pytest.mark.parametrize("settings", [{"$userStreamAcl": {"$r": "$accounts"}},
                                      {"$categoryAcl": {"bill": {"$r": "$accounts"}}}])
def test_default_acls_guard_the_state_too(projecting, settings):
    names = [counting(projecting, source) for source in ("fromCategory('bill')", "fromAll()")]
    _, who = make_user(projecting)
    write(projecting, "$settings", [event(settings)], ADMIN)
    try:
        assert [readers(projecting, name, {}, who) for name in names] == [[401, 200]] * 2
    finally:
        write(projecting, "$settings", [event({})], ADMIN)


def test_ops_run_projections(projecting, name):
    _, operator = make_user(projecting, "$ops")
    fill(projecting, name, 2)
    await_state(projecting, counting(projecting, f"fromStream('{name}')", operator), {"n": 2})
    of_admin = counting(projecting, f"fromStream('{name}')")
    for word in ("reset", "disable", "enable", "abort"):
        assert command(projecting, of_admin, word, operator).status == 200
    assert command(projecting, "$by_category", "enable", operator).status == 200
    assert projecting.request("DELETE", f"/projection/{of_admin}", headers=operator).status == 200
    with Client(f"{projecting.host}:{projecting.port}") as client:
        call(client, "RestartSubsystem", pb.Nothing(), headers=credentials(operator))


def test_ops_do_not_get_an_owners_rights_by_replacing_the_source(projecting, name):
    _, operator = make_user(projecting, "$ops")
    fill(projecting, name, 1)
    set_metadata(projecting, name, {"$acl": {"$r": "$admins"}}, ADMIN)
    secret, public = (counting(projecting, f"fromStream('{each}')") for each in (name, "public"))

    def replace(projection):
        return projecting.request("PUT", f"/projection/{projection}/query",
                                  f"fromStream('{name}')" + COUNT, {**SCRIPT, **operator}).status

    assert [replace(secret), replace(public)] == [401, 200]
    assert name in await_fault(projecting, public)
