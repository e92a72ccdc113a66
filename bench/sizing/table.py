"""Figures by the size of the store, their targets, and their table."""

import dataclasses
import json
import pathlib
from collections.abc import Iterator

MAX_GROWTH = 1.3  # of a job's time for an event, in a store of ten times the size


@dataclasses.dataclass(frozen=True)
class Figure:
    label: str
    value: float
    unit: str = ""
    at_least: float | None = None
    at_most: float | None = None
    must_scale: bool = False  # a rate to which MAX_GROWTH applies

    def __str__(self) -> str:
        digits = 0 if self.value >= 100 or self.value % 1 == 0 else 1 if self.value >= 10 else 2
        return f"{self.value:,.{digits}f}{self.unit}"

    def verdict(self) -> list[str]:
        """The target and the result."""
        if self.at_least is not None:
            target, is_met = f"≥ {self.at_least:,}", self.value >= self.at_least
        elif self.at_most is not None:
            target, is_met = f"≤ {self.at_most:,}", self.value <= self.at_most
        else:
            return ["", ""]
        return [target + self.unit, "met" if is_met else "**missed**"]


def save_json(file: pathlib.Path, value: object) -> None:
    """An interruption leaves the old file."""
    draft = file.with_suffix(".draft")
    draft.write_text(json.dumps(value, indent=1) + "\n")
    draft.replace(file)


class Table:
    """It begins with the figures that its file has, and saves each new one at once."""

    def __init__(self, file: pathlib.Path, origin: str) -> None:
        self.file, self.origin = file, origin
        self.cells: list[dict] = json.loads(file.read_text()) if file.exists() else []

    def has(self, part: str, events: int) -> bool:
        return any((c["part"], c["events"]) == (part, events) for c in self.cells)

    def forget(self, part: str, events: int) -> None:
        self.cells = [c for c in self.cells if (c["part"], c["events"]) != (part, events)]
        save_json(self.file, self.cells)

    def add(self, part: str, events: int, figure: Figure) -> None:
        self.cells.append({"part": part, "events": events, "origin": self.origin,
                           "figure": dataclasses.asdict(figure)})
        save_json(self.file, self.cells)

    def rows(self, part: str) -> Iterator[dict[int, Figure]]:
        """Each has its figures by the number of events."""
        found: dict[str, dict[int, Figure]] = {}
        for cell in (c for c in self.cells if c["part"] == part):
            figure = Figure(**cell["figure"])
            found.setdefault(figure.label, {})[cell["events"]] = figure
        for row in found.values():
            yield row
            growth = {n: Figure("its time for an event, against a tenth of the size",
                                row[n // 10].value / rate.value, at_most=MAX_GROWTH)
                      for n, rate in row.items() if rate.must_scale and n // 10 in row}
            if growth:
                yield growth

    def lines(self, parts: list[str]) -> Iterator[str]:
        """Markdown.  A row is judged at the largest size that it has."""
        sizes = sorted({cell["events"] for cell in self.cells})
        yield from (" ".join(dict.fromkeys(cell["origin"] for cell in self.cells)), "")
        yield "| " + " | ".join(["Events", *(f"{n:,}" for n in sizes), "Target", "Result"]) + " |"
        yield "|---|" + "---:|" * (len(sizes) + 1) + "---|"
        for part in parts:
            rows = list(self.rows(part))
            for row in rows:
                last = row[max(row)]
                cells = [last.label, *(str(row.get(n, "")) for n in sizes), *last.verdict()]
                yield "| " + " | ".join(cells) + " |"
            if not rows:
                yield f"| `{part}` |" + " |" * (len(sizes) + 1) + " not measured |"
