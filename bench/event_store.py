"""The shop's results relative to Event Store 24.10: the table and the chart of docs/benchmarks.md.

make bench cannot run Event Store.  It was measured once beside Rill 0.4.0, so each
ratio is that release's against Event Store, times this build's against that release.
"""

from collections.abc import Iterator
from typing import NamedTuple

import chart
from targets import Target

TITLE = "Rill's speed relative to Event Store 24.10, by way of Rill 0.4.0"
WIDTH, LEFT, RIGHT, TOP, ROW = 720, 290, 660, 44, 26


class Case(NamedTuple):
    label: str
    target: str  # how the label of the shop's target begins
    event_store: int  # a second
    release: int  # the same, on the same machine


CASES = [
    Case("Appends; its standard projections off", "the first", 10_600, 7_300),
    Case("Appends; its standard projections on", "the first", 2_600, 7_300),
    Case("Loading a stream", "loading any stream", 2_400, 5_800),
    Case("Reading `$all`", "reading `$all`", 47_000, 66_000),
    Case("Reading a category", "reading a category", 11_000, 62_000),
]
Comparison = list[tuple[Case, Target, float]]


def compare(shop: list[Target]) -> Comparison:
    """Empty if the shop was not measured beside the release."""
    return [(case, target, target.value * case.release / case.event_store)
            for case in CASES for target in shop if target.label.startswith(case.target)]


def times(ratio: float) -> str:
    return f"{ratio:.{0 if ratio >= 3 else 1}f}×"


def table(comparison: Comparison) -> Iterator[str]:
    yield "| | Rill today | Today ÷ 0.4.0 (range) | 0.4.0 ÷ Event Store | Today ÷ Event Store |"
    yield "|---|--:|--:|--:|--:|"
    for case, target, ratio in comparison:
        yield (f"| {case.label} | {target.figures[0]} | {target.value:.2f} ({target.spread()}) "
               f"| {case.release:,} ÷ {case.event_store:,} | **{times(ratio)}** |")


def draw(comparison: Comparison) -> str:
    unit = (RIGHT - LEFT) / max(1, *(ratio for _, _, ratio in comparison))
    bottom, parts = TOP + ROW * len(comparison), []
    for n, (case, _, ratio) in enumerate(comparison):
        y = TOP + ROW * (n + 0.5)
        parts += [chart.text(LEFT - 10, y + 4, case.label.replace("`", ""), text_anchor="end"),
                  chart.bar("met", LEFT, y, ratio * unit),
                  chart.text(LEFT + max(1, ratio) * unit + 8, y + 4, times(ratio), font_weight="bold")]
    parts += [chart.line("mark", (LEFT + unit, TOP), (LEFT + unit, bottom)),
              chart.text(LEFT + unit, bottom + 16, "Event Store", text_anchor="middle")]
    return chart.document(TITLE, WIDTH, bottom + 28, parts)
