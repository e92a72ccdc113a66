"""Projections made and tried at the same time, and those with many partitions."""

from concurrent.futures import ThreadPoolExecutor

from events import event, new_name, write
from projections import COUNT, await_state, command, make, state, try_out


def test_twelve_can_be_made_at_the_same_time(projecting):
    stream, names = new_name(), [new_name() for _ in range(12)]
    projecting.append(stream, {})
    with ThreadPoolExecutor(len(names)) as pool:
        answers = pool.map(lambda name: make(
            projecting.once, name, f"fromStream('{stream}')" + COUNT), names)
        assert [answer.status for answer in answers] == [201] * 12
    for name in names:
        await_state(projecting, name, {"n": 1})


def test_four_dry_runs_can_be_asked_for_at_the_same_time(projecting):
    stream = new_name()
    projecting.append(stream, {})
    with ThreadPoolExecutor(4) as pool:
        answers = list(pool.map(
            lambda _: try_out(projecting.once, f"fromStream('{stream}')" + COUNT), range(4)))
    assert [answer.status for answer in answers] == [200] * 4


def test_many_partitions_go_on_from_their_newest_states(projecting):
    """Some have none, and the older states of others lie among those that count."""
    name, stream = new_name(), new_name()
    make(projecting, name, f"fromStream('{stream}').partitionBy(e => e.data.of)" + COUNT)
    counts = {}
    for partitions in (range(300), range(0, 300, 3), range(400)):
        assert command(projecting, name, "disable").status == 200
        write(projecting, stream, [event({"of": f"p/{n}"}) for n in partitions])
        assert command(projecting, name, "enable").status == 200
        counts.update({n: counts.get(n, 0) + 1 for n in partitions})
        last = partitions[-1]
        await_state(projecting, name, {"n": counts[last]}, partition=f"p/{last}")
    for n in range(0, 400, 7):
        assert state(projecting, name, f"p/{n}") == {"n": counts[n]}, n
