"""Lines drawn as SVG by the server: they need no script, print well, and are read out by their title."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import floor, isfinite, log10

from markupsafe import Markup, escape

WIDTH, HEIGHT = 720, 260
LEFT, RIGHT, TOP, BOTTOM = 56, 12, 12, 24

Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Line:
    """Points of one line; `kind` is its class in results.css. A gap is a value that is not finite."""

    kind: str
    points: Sequence[Point]


def chart(
    title: str, lines: Sequence[Line], labels: Sequence[tuple[float, str]], band: Sequence[Point] = ()
) -> Markup:
    """Return a chart; `labels` name places on the horizontal axis, `band` is the outline of an area."""
    shown = [p for line in lines for p in line.points if isfinite(p[1])] + [p for p in band if isfinite(p[1])]
    if not shown:
        return Markup("")
    xs, ys = [x for x, _ in (*shown, *labels)], [y for _, y in shown]
    low, high, ticks = _scale(min(ys), max(ys))
    across = (WIDTH - LEFT - RIGHT) / ((max(xs) - min(xs)) or 1)
    up = (HEIGHT - TOP - BOTTOM) / (high - low)

    left = min(xs)

    def at(x: float, y: float) -> str:
        return f"{LEFT + (x - left) * across:.1f},{HEIGHT - BOTTOM - (y - low) * up:.1f}"

    parts = [f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img"><title>{escape(title)}</title>']
    for tick in ticks:
        y = at(left, tick).partition(",")[2]
        parts.append(f'<line class="axis" x1="{LEFT}" x2="{WIDTH - RIGHT}" y1="{y}" y2="{y}"/>')
        parts.append(f'<text x="{LEFT - 6}" y="{float(y) + 4:.1f}" text-anchor="end">{tick:,g}</text>')
    for x, label in labels:
        place = at(x, low).partition(",")[0]
        anchor = "start" if x == left else "end" if x == max(xs) else "middle"
        parts.append(f'<text x="{place}" y="{HEIGHT - 6}" text-anchor="{anchor}">{escape(label)}</text>')
    if len(band) == 2:  # the ends at a single time enclose no area
        parts.append(f'<polyline class="bar" points="{" ".join(at(*point) for point in band)}"/>')
    elif band:
        parts.append(f'<polygon class="band" points="{" ".join(at(*point) for point in band)}"/>')
    for line in lines:
        parts += [_drawn(line.kind, [at(*point) for point in piece]) for piece in _pieces(line.points)]
    return Markup("".join([*parts, "</svg>"]))


def _drawn(kind: str, places: Sequence[str]) -> str:
    """Return a line through the places, or a dot at a single one."""
    if len(places) > 1:
        return f'<polyline class="{kind}" points="{" ".join(places)}"/>'
    x, y = places[0].split(",")
    return f'<circle class="{kind}" cx="{x}" cy="{y}" r="1.5"/>'


def _pieces(points: Sequence[Point]) -> list[list[Point]]:
    """Return the stretches of a line between its gaps."""
    pieces: list[list[Point]] = [[]]
    for point in points:
        if isfinite(point[1]):
            pieces[-1].append(point)
        elif pieces[-1]:
            pieces.append([])
    return [piece for piece in pieces if piece]


def _scale(low: float, high: float) -> tuple[float, float, list[float]]:
    """Return round ends of the vertical axis, and where its lines stand."""
    span = (high - low) or abs(high) or 1.0
    rough = span / 4
    unit = 10.0 ** floor(log10(rough))
    step = next(unit * k for k in (1, 2, 5, 10) if unit * k >= rough)
    first, last = floor(low / step), -floor(-high / step)
    return (
        first * step,
        max(last, first + 1) * step,
        [k * step for k in range(first, max(last, first + 1) + 1)],
    )
