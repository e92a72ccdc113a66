"""Reading /metrics as strictly as Prometheus does."""

import json
import re

from events import ADMIN

LABEL = r'([a-z_]+)="((?:[^"\\\n]|\\["\\n])*)"'
SAMPLE = re.compile(rf"(?P<name>[a-z_]+)(?P<labels>\{{{LABEL}(?:,{LABEL})*\}})? "
                    r"(?P<value>[0-9.e+-]+)")


def read_metrics(node, headers=None):
    """{name and labels: value} of an answer that must be well-formed."""
    answer = node.request("GET", "/metrics", headers=headers)
    assert answer.status == 200, answer.body
    families, values = set(), {}
    for line in answer.body.decode().removesuffix("\n").split("\n"):
        if line.startswith("# HELP "):
            assert len(line.split(" ", 3)) == 4
        elif line.startswith("# TYPE "):
            _, _, family, kind = line.split()
            assert family not in families
            assert family.endswith("_total") == (
                kind == "counter" and not family.startswith("eventstore_"))
            families.add(family)
        else:
            name, labels, value = SAMPLE.fullmatch(line).group("name", "labels", "value")
            endings = ["_bucket", "_sum", "_count"] if kind == "histogram" else [""]
            assert name in [family + ending for ending in endings], line
            assert name + (labels or "") not in values
            values[name + (labels or "")] = float(value)
    return values


def parse_labels(text):
    return {name: json.loads(f'"{value}"', strict=False) for name, value in re.findall(LABEL, text)}


class Scrape:
    """The series of one answer."""

    def __init__(self, node, headers=ADMIN):
        self.series = [(key.partition("{")[0], parse_labels(key), value)
                       for key, value in read_metrics(node, headers).items()]
        self.names = {name for name, _, _ in self.series}

    def select(self, metric, /, **labels):
        """The labels and the value of each series that has these labels."""
        return [(own, value) for name, own, value in self.series
                if name == metric and labels.items() <= own.items()]

    def value(self, metric, /, **labels):
        (_, value), = self.select(metric, **labels)
        return value
