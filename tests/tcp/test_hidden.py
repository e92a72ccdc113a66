"""The TCP protocol: events that are hidden, for filters and for subscribers."""

import tcp
from calls import pb
from tcp import ADMIN, data_of, event, numbered


def read_filtered(connection, chosen, who=None):
    return data_of(connection.call(tcp.READ_FILTERED_BACK, pb.TcpReadFiltered(
        commit=-1, prepare=-1, count=2, filter=chosen), who).events)


def test_a_filter_shows_deleted_events_to_those_who_may_read_all(connection, name):
    connection.append(name, event(b"7"))
    connection.delete(name, hard=True)
    assert read_filtered(connection, tcp.prefixes(name), ADMIN) == [b"", b"7"]
    assert read_filtered(connection, tcp.prefixes(name)) == [b""]


def test_a_filter_without_texts_takes_everything(connection, name):
    connection.append(name, *numbered(2))
    assert read_filtered(connection, tcp.prefixes()) == [b"1", b"0"]


def test_a_subscriber_gets_what_max_count_hides_and_the_tombstone(connection, name):
    connection.set_metadata(name, b'{"$maxCount": 1}')
    subscription, _ = connection.subscribe(name)
    connection.append(name, *numbered(3))
    connection.delete(name, hard=True)
    came = connection.events(subscription, 4)
    assert (data_of(came[:3]), came[3].event.type) == ([b"0", b"1", b"2"], b"$streamDeleted")


def test_a_link_to_number_minus_one_leads_to_the_newest_event(connection, name):
    connection.append(name, *numbered(2))
    connection.append(f"{name}-links", event(f"-1@{name}".encode(), "$>", json=False))
    assert data_of(connection.read(f"{name}-links", resolve_links=True).events) == [b"1"]
