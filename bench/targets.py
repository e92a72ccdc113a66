"""The performance targets: what was measured of each, and their table."""

import dataclasses
import statistics

# The parts that `targets` stands for, and the heading of each one's rows.
PARTS = {
    "shop": "A shop: a stream for each order, events of 880 bytes",
    "shop-growth": "The shop as it grows",
    "shop-wide": "The shop with many open streams",
    "scavenge": "A scavenge of the shop",
    "scavenge-idle": "A scavenge with nothing else to do",
    "recovery": "The shop's recovery",
    "worst": "Appends in the worst cases",
    "batch": "Small events, compared with Rill 0.4.0",
    "release": "Compared with Rill 0.3.0",
    "umadb": "Compared with UmaDB",
    "gateway": "The gateway's CPU time, as a share of the worker's",
    "tls": "gRPC with TLS, compared with plain gRPC",
    "port": "HTTP on the shared port, compared with an empty responder",
    "tags-condition": "A condition on two tags, compared with an expected version",
    "large": "A large store, compared with one of 10⁴ events",
    "cluster": "Three nodes on one machine",
    "long-links": "Three nodes with a round trip of 20 ms between them",
    "failover": "Time until the next append succeeds, in the worst round"}


@dataclasses.dataclass
class Target:
    """values has one ratio for each round; with a unit, a figure instead."""

    label: str
    values: list
    goal: float
    is_limit: bool = False  # less is better
    unit: str = ""
    figures: tuple = ("", "")  # Rill's and the other's, as text

    @property
    def value(self):
        """A time has to hold in every round."""
        return max(self.values) if self.unit else statistics.median(self.values)

    @property
    def is_met(self):
        return self.value <= self.goal if self.is_limit else self.value >= self.goal

    @property
    def digits(self):
        """Enough that a near miss does not print as the goal."""
        min_digits = 0 if self.unit else 2
        return next((n for n in range(min_digits, min_digits + 3)
                     if self.is_met or round(self.value, n) != self.goal), min_digits + 3)

    def measured(self):
        return f"{self.value:.{self.digits}f}{self.unit}"

    def spread(self):
        digits = 0 if self.unit else 2
        return (f"{min(self.values):.{digits}f}–{max(self.values):.{digits}f}"
                if len(self.values) > 1 else "")

    def wanted(self):
        return f"{'≤' if self.is_limit else '≥'} {self.goal:g}{self.unit}"


def table(groups):
    """Lines of Markdown.  groups: a heading, its targets, and why some are absent."""
    yield "| Case | Rill | The other | Measured | Range | Target | Result |"
    yield "|---|---:|---:|---:|---:|---:|---|"
    for heading, targets, absence in groups:
        yield f"| **{heading}** | | | | | | |"
        for t in targets:
            cells = [t.label, *t.figures, t.measured(), t.spread(), t.wanted(),
                     "met" if t.is_met else "**missed**"]
            yield "| " + " | ".join(cells) + " |"
        if absence:
            yield f"| {absence} | | | | | | not measured |"
