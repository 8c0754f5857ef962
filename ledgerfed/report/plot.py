"""A plot with two axes as SVG, of the few shapes that the PDF draws too; it needs no script or style."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from math import ceil, floor, log, log10
from unicodedata import east_asian_width

from markupsafe import Markup, escape

from ledgerfed.display.text import visible, without_middle

INK, GRID, MAIN, OTHER = "currentColor", "#9999994d", "#1f78c1", "#c77700"
"""Colours that show on a light and on a dark page."""
_RIGHT, _TOP, _BOTTOM = 20, 12, 42
"""The margins around the area within the axes. All lengths are pixels."""
_ROW, _KEY, _GAP = 20, 28, 6
"""The height of a row, the length of a line in the legend, and the least room beside a label."""
LINE_HEIGHT = 14
_Y_TITLE = 24
"""The width of the vertical axis's title."""
_MOST_LINES = 4
"""A row's label of more lines loses its middle."""

Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Axis:
    """One axis of a plot.

    Attributes:
        title: what it measures.
        low: the value at its left or lower end.
        high: the value at its other end.
        ticks: the value and the label of each grid line; on a vertical axis a label may have several lines.
        logarithmic: whether equal ratios are equally long.
        has_rows: whether its ticks name rows, and are no scale.
    """

    title: str
    low: float
    high: float
    ticks: Sequence[tuple[float, str]]
    logarithmic: bool = False
    has_rows: bool = False

    def share(self, value: float) -> float:
        """Return where a value lies, from 0 to 1; what is beyond an end lies at it."""
        values = self.low, min(max(value, self.low), self.high), self.high
        low, inside, high = map(log, values) if self.logarithmic else values
        return (inside - low) / (high - low)


def linear_axis(title: str, low: float, high: float, spelled: str = ".10g") -> Axis:
    """Return an axis with round ends that holds both values; `spelled` is the format of its labels."""
    # About five steps of 1, 2 or 5 times a power of ten. The 1e-9 keep a rounding error from adding a step.
    rough_step = max(high - low, 0.04) / 5
    power = 10.0 ** floor(log10(rough_step))
    step = next(power * digit for digit in (1, 2, 5, 10) if power * digit >= rough_step * (1 - 1e-9))
    first = floor(low / step + 1e-9)
    last = max(ceil(high / step - 1e-9), first + 1)
    values = [multiple * step for multiple in range(first, last + 1)]
    return Axis(title, values[0], values[-1], [(value, format(value, spelled)) for value in values])


def log_axis(title: str, values: Sequence[float], ticks: Sequence[float]) -> Axis:
    """Return a logarithmic axis between the nearest of the ascending `ticks` that enclose the values."""
    low = max((tick for tick in ticks[:-1] if tick < min(values)), default=ticks[0])
    high = min((tick for tick in ticks if tick > max(*values, low)), default=ticks[-1])
    return Axis(title, low, high, [(tick, f"{tick:g}") for tick in ticks if low <= tick <= high], True)


def rows_axis(labels: Sequence[str]) -> Axis:
    """Return a vertical axis on which row k, counted from the top, has the value -k."""
    return Axis("", 0.4 - len(labels), 0.6, [(-k, label) for k, label in enumerate(labels)], has_rows=True)


@dataclass(slots=True)
class Plot:
    """Collects shapes, whose points are in the axes' values, and renders them.

    Attributes:
        title: the SVG's title, for screen readers.
        x: the horizontal axis.
        y: the vertical axis.
        width: the whole width.
        height: the height without the legend, which adds a row below for each `curve`.
        left: the room for the labels of the vertical axis; it grows if they need more.
        right: the room on the other side, likewise.
        top: the room above the axes.
    """

    title: str
    x: Axis
    y: Axis
    width: int = 420
    height: int = 320
    left: int = 58
    right: int = _RIGHT
    top: int = _TOP
    _shapes: list[str] = field(default_factory=list)
    _legend_rows: int = 0

    def __post_init__(self) -> None:
        y_labels = widest([line for _, label in self.y.ticks for line in label.split("\n")])
        overhang = (
            widest([label for _, label in self.x.ticks]) // 2 + _GAP
        )  # of a label at an end of the axis
        self.left = max(self.left, overhang, y_labels + _GAP + (_Y_TITLE if self.y.title else _GAP))
        self.right = max(self.right, overhang)

    def line(self, points: Sequence[Point], colour: str = MAIN, *, dashed: bool = False) -> None:
        """Draw a line through the points; a dashed one is thin, for reference."""
        through = self._format_points(points)
        look = 'stroke-dasharray="5 4"' if dashed else f'stroke-width="{1 if colour in (GRID, INK) else 2}"'
        self._shapes.append(f'<polyline points="{through}" fill="none" stroke="{colour}" {look} />')

    def curve(self, points: Sequence[Point], label: str, colour: str, dashes: str = "") -> None:
        """Draw a line, and name it in a legend below the plot; `dashes` tell lines apart without colour."""
        look = f'fill="none" stroke="{colour}" stroke-width="2"'
        if dashes:
            look += f' stroke-dasharray="{dashes}"'
        y, start = self.height + _ROW * self._legend_rows + 10, self.left + _KEY + 6
        key = f"{self.left},{y} {self.left + _KEY},{y}"
        self._shapes += [
            f'<polyline points="{through}" {look} />' for through in (self._format_points(points), key)
        ]
        self._shapes.append(_svg_text(start, y + 4, fitted(label, self.width - start), "start"))
        self._legend_rows += 1

    def band(self, lower: Sequence[Point], upper: Sequence[Point], colour: str = MAIN) -> None:
        """Shade the area between two lines."""
        around = self._format_points([*lower, *upper[::-1]])
        self._shapes.append(f'<polygon points="{around}" fill="{colour}" fill-opacity="0.15" />')

    def dot(self, point: Point, colour: str = MAIN, *, hollow: bool = False) -> None:
        """Mark a point."""
        (x, y), fill = self._to_pixels(point), "none" if hollow else colour
        self._shapes.append(
            f'<circle cx="{x}" cy="{y}" r="3.5" fill="{fill}" stroke="{colour}" stroke-width="1.5" />'
        )

    def mark(self, point: Point, colour: str, corners: Sequence[Point]) -> None:
        """Mark a point with a polygon, whose corners are pixels from it."""
        x, y = self._to_pixels(point)
        around = " ".join(f"{x + right:g},{y + down:g}" for right, down in corners)
        self._shapes.append(f'<polygon points="{around}" fill="{colour}" fill-opacity="1" />')

    def add_column(self, heading: str, cells: Sequence[str]) -> None:
        """Write a text to the right of each row; the plot grows by their room, and its axes stay."""
        room = widest([heading, *cells]) + 2 * _GAP
        self.width, self.right = self.width + room, self.right + room
        start = self.width - room
        self._shapes.append(_svg_text(start, self.top - _GAP, heading, "start"))
        for row, cell in enumerate(cells):
            self._shapes.append(_svg_text(start, self._to_pixels((self.x.low, -row))[1] + 4, cell, "start"))

    def svg(self, classes: str = "plot") -> Markup:
        """Return the plot over its grid, with all text escaped."""
        grid = replace(self, _shapes=[])
        floor_at, texts, free_from = self.height - _BOTTOM, [], 0.0
        for value, label in self.x.ticks:
            grid.line([(value, self.y.low), (value, self.y.high)], GRID)
            x, half = self._to_pixels((value, self.y.low))[0], _estimate_width(label) / 2
            if x - half >= free_from:  # a label that would touch the last one is left out
                texts.append(_svg_text(x, floor_at + 18, label, "middle"))
                free_from = x + half + _GAP
        for value, label in self.y.ticks:
            if not self.y.has_rows:  # in a row, a grid line would look like an interval
                grid.line([(self.x.low, value), (self.x.high, value)], GRID)
            lines = label.split("\n")
            first = self._to_pixels((self.x.low, value))[1] + 4 - LINE_HEIGHT * (len(lines) - 1) / 2
            x, anchor = (_GAP, "start") if self.y.has_rows else (self.left - _GAP, "end")
            texts += [_svg_text(x, first + LINE_HEIGHT * n, line, anchor) for n, line in enumerate(lines)]
        grid.line([(self.x.low, self.y.low), (self.x.high, self.y.low)], INK)
        if not self.y.has_rows:
            grid.line([(self.x.low, self.y.low), (self.x.low, self.y.high)], INK)

        middle = (self.left + self.width - self.right) / 2
        x_title = fitted(self.x.title, 2 * min(middle, self.width - middle))
        y_title = fitted(self.y.title, floor_at + self.top)
        texts.append(_svg_text(middle, self.height - 6, x_title, "middle"))
        texts.append(_svg_text(16, (self.top + floor_at) / 2, y_title, "middle", upright=True))
        size = f'viewBox="0 0 {self.width} {self.height + _ROW * self._legend_rows}" width="{self.width}"'
        if self.y.has_rows:  # a page lets it scroll, as a table does, since its text must not shrink
            size += ' data-rows=""'
        opening = f'<svg class="{classes}" {size} role="img"><title>{escape(visible(self.title))}</title>'
        return Markup("".join([opening, *grid._shapes, *self._shapes, *texts, "</svg>"]))

    def _format_points(self, points: Sequence[Point]) -> str:
        return " ".join("{},{}".format(*self._to_pixels(point)) for point in points)

    def _to_pixels(self, point: Point) -> Point:
        across, up = self.width - self.left - self.right, self.height - self.top - _BOTTOM
        x, y = self.left + across * self.x.share(point[0]), self.top + up * (1 - self.y.share(point[1]))
        return round(x, 1), round(y, 1)


def plot_with_rows(title: str, x: Axis, labels: Sequence[str], *, label_room: int, axis_length: int) -> Plot:
    """Return a plot with a row for each label. The labels are a column at the left, and wrap in its room."""
    rows = [wrapped(label, label_room) for label in labels]
    for lines in rows:
        if len(lines) > _MOST_LINES:
            lines[_MOST_LINES - 1 :] = [fitted(" ".join(lines[_MOST_LINES - 1 :]), label_room)]
    top, row_height = _TOP + LINE_HEIGHT, 8 + LINE_HEIGHT * max(map(len, rows))
    y = rows_axis(["\n".join(lines) for lines in rows])
    plot = Plot(title, x, y, 0, top + round(row_height * (y.high - y.low)) + _BOTTOM, top=top)
    plot.left += _GAP
    plot.width = plot.left + axis_length + plot.right
    return plot


def wrapped(text: str, room: float) -> list[str]:
    """Return a user's text as it is shown, in lines that fit the room; they end at a space if they can."""
    lines = [""]
    for letter in visible(text):
        lines[-1] += letter
        if _estimate_width(lines[-1]) > room:
            start, _, rest = lines[-1].rpartition(" ")
            lines[-1:] = [start, rest] if start else [lines[-1][:-1], letter]
    return [line for line in lines if line] or [""]


def fitted(text: str, room: float) -> str:
    """Return a user's text as it is shown, without as much of its middle as it needs to fit the room."""
    shown = visible(text)
    shorter = (without_middle(shown, letters) for letters in range(min(len(shown), int(room)), 3, -1))
    return next((label for label in shorter if _estimate_width(label) <= room), without_middle(shown, 4))


def widest(texts: Sequence[str]) -> int:
    """Return about how many pixels the longest of the texts needs."""
    return ceil(max(map(_estimate_width, texts), default=0))


def _estimate_width(text: str) -> float:
    """Return about how wide a label is, in a wide font."""
    return sum(map(_estimate_letter_width, text))


def _estimate_letter_width(letter: str) -> float:
    if (
        east_asian_width(letter) in "WF"
        or letter in "MW@%…—mw"
        or (letter.isupper() and not letter.isascii())
    ):
        return 12
    if letter.isupper() or letter in "<=>+~#&^" or not letter.isascii():
        return 10
    if letter in "ijl.,:;'| /":
        return 4.1
    return 5 if letter in "frt()[]-!" else 7.7


def _svg_text(x: float, y: float, words: str, anchor: str, *, upright: bool = False) -> str:
    turned = f' transform="rotate(-90 {x:g} {y:g})"' if upright else ""
    return f'<text x="{x:g}" y="{y:g}" text-anchor="{anchor}"{turned}>{escape(words)}</text>' if words else ""
