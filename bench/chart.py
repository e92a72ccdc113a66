"""The ratios beside their targets, as SVG that is readable on light and dark pages.

It brings its own background, since a page may be light where the browser asks for dark.
"""

import html
import math

TITLE = "Measured ratios and their targets"
WIDTH, LEFT, RIGHT, TOP = 880, 370, 750, 58
ROW, BAR = 19, 11
STEP, MOST = 0.5, 4  # of the scale; longer bars are cut off

STYLE = ("<style>text{fill:#1f2328}.ground{fill:#fff}.grid{stroke:#d1d9e0}"
         ".mark{stroke:#1f2328}.met{fill:#79b8ff}.missed{fill:#f0883e}"
         "@media(prefers-color-scheme:dark){text{fill:#f0f6fc}.ground{fill:#0d1117}"
         ".grid{stroke:#3d444d}.mark{stroke:#f0f6fc}.met{fill:#1f6feb}"
         ".missed{fill:#bf5b04}}</style>")


def attributes(more):
    return "".join(f' {name.replace("_", "-")}="{value}"' for name, value in more.items())


def text(x, y, what, **more):
    return f'<text x="{x:.1f}" y="{y:.1f}"{attributes(more)}>{html.escape(what)}</text>'


def line(kind, start, end, **more):
    path = "L".join(f"{x:.1f} {y:.1f}" for x, y in (start, end))
    return f'<path class="{kind}" d="M{path}"{attributes(more)}/>'


def bar(kind, x, middle, width):
    return (f'<rect class="{kind}" x="{x}" y="{middle - BAR / 2}" width="{width:.1f}" '
            f'height="{BAR}"/>')


def goal_mark(x, middle):
    return line("mark", (x, middle - 8), (x, middle + 8), stroke_width=2.5)


def legend(y):
    return [bar("met", 10, y, 20), text(35, y + 4, "met"),
            bar("missed", 75, y, 20), text(100, y + 4, "missed"),
            goal_mark(165, y), text(173, y + 4, "target"),
            line("mark", (230, y), (250, y)), text(255, y + 4, "range of the rounds")]


def row(target, y, x_of):
    return [text(LEFT - 10, y + 4, target.label.replace("`", ""), text_anchor="end"),
            bar("met" if target.is_met else "missed", LEFT, y, x_of(target.value) - LEFT),
            line("mark", (x_of(min(target.values)), y), (x_of(max(target.values)), y)),
            goal_mark(x_of(target.goal), y),
            text(RIGHT + 50, y + 4, target.measured(), text_anchor="end", font_weight="bold"),
            text(RIGHT + 62, y + 4, target.wanted())]


def draw(groups):
    """groups: a heading, and targets that are ratios."""
    largest = max((max(t.goal, *t.values) for _, targets in groups for t in targets), default=1)
    steps = math.ceil(min(largest, MOST) / STEP)

    def x_of(value):
        return LEFT + (RIGHT - LEFT) * min(1, value / (steps * STEP))

    y, parts = TOP, legend(38)
    for heading, targets in groups:
        parts.append(text(10, y + 14, heading, font_weight="bold"))
        y += ROW + 2
        parts += [line("grid", (x_of(n * STEP), y), (x_of(n * STEP), y + ROW * len(targets)))
                  for n in range(steps + 1)]
        for target in targets:
            parts += row(target, y + ROW / 2, x_of)
            y += ROW
    parts += [text(x_of(n * STEP), y + 16, f"{n * STEP:g}", text_anchor="middle")
              for n in range(steps + 1)]
    return document(TITLE, WIDTH, y + 28, parts)


def document(title: str, width: int, height: int, parts: list[str]) -> str:
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" '
        'font-family="sans-serif" font-size="12" role="img">', f"<title>{title}</title>", STYLE,
        f'<rect width="{width}" height="{height}" rx="6" class="ground"/>',
        text(10, 20, title, font_weight="bold", font_size=14), *parts, "</svg>", ""])
