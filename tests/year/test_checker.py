"""The checker finds each kind of fault, in events that are made up."""

import collections
import dataclasses
import json

import pytest

import checker
from growth import check_growth
from history import CLOSED, Event, History, mail_of


def event(stream: str, number: int, customer: int, acknowledged_at: float | None) -> Event:
    data = f'{{"mail": "{mail_of(customer)}", "amount": 5}}'
    return Event(f"id{stream}{number}", stream, number, customer, 5, data, acknowledged_at=acknowledged_at)


def line(stream: str, number: int, event_id: str, position: int, data: str = '""') -> str:
    return json.dumps({"streamId": stream, "eventNumber": number, "eventId": event_id, "position": position})[:-1] + f',"data":{data}}}'


def lines_of(history: History) -> list[str]:
    return [line(each.stream, each.number, each.id, 10 + n, each.data) for n, each in enumerate(history.acknowledged())]


def check(history: History, lines: list[str], **more: float) -> list[str]:
    return list(checker.check_log(history, checker.parse(lines), **more))


@pytest.fixture
def history() -> History:
    made = History()
    made.send([event("order-a", 0, 1, 100), event("order-a", 1, 1, 101), event("order-b", 0, 2, 102), event("order-b", 1, 2, None)])
    assert check(made, lines_of(made)) == []
    return made


def test_a_lost_event(history: History) -> None:
    assert check(history, lines_of(history)[:2]) == ["0@order-b was acknowledged, and is gone"]


def test_a_backup_needs_only_what_it_called_safe(history: History) -> None:
    assert check(history, lines_of(history)[:1], safe_until=101.5) == ["1@order-a was acknowledged, and is gone"]


def test_a_deleted_stream_may_be_gone(history: History) -> None:
    history.deleted.add("order-b")
    assert check(history, lines_of(history)[:2]) == []


@pytest.mark.parametrize("more, fault", [
    (line("order-b", 2, "idorder-b0", 20), "2@order-b is there twice"),
    (line("order-c", 0, "other", 20), "0@order-c was never sent, and is there"),
    (line("$other", 0, "other", 12), "position 12 follows 12"),
])
def test_an_event_too_many(history: History, more: str, fault: str) -> None:
    assert check(history, [*lines_of(history), more]) == [fault]


def test_an_event_that_was_given_up(history: History) -> None:
    lines = lines_of(history)
    history.give_up(history.acknowledged()[2:])
    assert check(history, lines) == ["0@order-b was given up, and is there"]


@pytest.mark.parametrize("old, new, fault", [
    ('"amount": 5', '"amount":5', "has other data"),
    ('"position": 12', '"position": 13', "had position 12"),
    ('"eventNumber": 1', '"eventNumber": 2', "is now 2@order-a"),
])
def test_a_changed_event(history: History, old: str, new: str, fault: str) -> None:
    assert fault in check(history, [each.replace(old, new) for each in lines_of(history)])[0]


@pytest.mark.parametrize("kind, fault", [("erased", "0@order-b was erased, and has data"), ("without_mail", "0@order-b has other data")])
def test_an_erasure_that_is_undone(history: History, kind: str, fault: str) -> None:
    getattr(history, kind).add(2)
    assert [each[:len(fault)] for each in check(history, lines_of(history))] == [fault]


def test_a_copy_of_an_erased_address(history: History) -> None:
    history.forgotten = frozenset([7])
    assert check(history, [*lines_of(history), line("$state", 0, "other", 20, json.dumps(mail_of(7)))]) == [
        "0@$state has the erased address of customer 7"]
    assert list(checker.check_residue(history, {"a": [mail_of(17).encode()], "b": [b"", mail_of(7).encode()]})) == [
        "b has the erased address of customer 7"]


def test_what_a_reader_must_not_see(history: History) -> None:
    for text in mail_of(17), mail_of(7), CLOSED:
        history.inspect("Ann", text, frozenset([7]))
    assert history.findings == ["Ann has got the erased address of customer 7", "Ann has got an event of the payroll"]


def test_a_selection_in_the_wrong_order(history: History) -> None:
    log = checker.parse(lines_of(history))
    assert list(checker.check_selection("it", history.acknowledged(), log)) == []
    assert len(list(checker.check_selection("it", history.acknowledged(), log[::-1]))) == 1


def test_wrong_receipts(history: History) -> None:
    receipts = [line("receipt-a", 0, "r", 1, '{"of": "idorder-a0"}'), line("receipt-a", 1, "r", 2), line("receipt-a", 2, "r", 3)]
    assert list(checker.check_receipts(history, checker.parse(receipts))) == [
        "1@receipt-a is not the receipt of 1@order-a", "0@order-b has no receipt", "2@receipt-a is the receipt of nothing"]


def test_the_receipt_of_an_order_with_an_erased_id_may_be_erased_only_once_that_order_is_deleted(history: History) -> None:
    history.send([dataclasses.replace(event("order-c", 0, 3, 103), id="idorder-b0")])
    history.erased.add(2)
    receipts = checker.parse([*(line("receipt-a", n, "r", n, f'{{"of": "idorder-a{n}"}}') for n in (0, 1)),
                              line("receipt-b", 0, "r", 2), line("receipt-c", 0, "r", 3)])
    assert list(checker.check_receipts(history, receipts)) == ["0@receipt-c is not the receipt of 0@order-c"]
    history.deleted.add("order-c")
    assert list(checker.check_receipts(history, receipts)) == []


def test_a_wrong_state(history: History) -> None:
    assert [len(list(checker.check_totals(history, {"count": 3, "total": total}))) for total in (15, 20)] == [0, 1]


def test_wrong_deliveries(history: History) -> None:
    delivered = {("order-a", "idorder-a0"), ("order-a", "idorder-a1"), ("order-staging", "other")}
    assert list(checker.check_deliveries(history, "it", delivered)) == [
        "it has not got 0@order-b", "it has got an event of order-staging that was never sent"]


def test_wrong_rows(history: History) -> None:
    history.without_mail.add(2)
    first = f"order-a|0|5|{mail_of(1)}"
    assert list(checker.check_table(history, [first, first, "order-b|0|5|"])) == [
        f"the table has a row too many: {first}", f"the table lacks a row: order-a|1|5|{mail_of(1)}"]


def test_a_leak_but_not_a_peak() -> None:
    samples = [collections.Counter({"descriptors": 100 + 20 * n, "threads": 900 if n == 7 else 100}) for n in range(8)]
    assert list(check_growth(samples)) == ["130 descriptors have become 210"]


def test_warm_nodes_may_grow_less() -> None:
    samples = [collections.Counter({"MiB of memory": 400 + 10 * n}) for n in range(9)]
    assert [list(check_growth(samples, is_warm)) for is_warm in (False, True)] == [[], ["415 MiB of memory have become 460"]]
