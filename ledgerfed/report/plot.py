"""A plot with two axes as SVG, of the few shapes that the PDF draws too; it needs no script or style."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from math import ceil, floor, log, log10
from unicodedata import east_asian_width

from markupsafe import Markup, escape

from ledgerfed.display.text import visible, without_middle

INK, GRID, MAIN, OTHER = "currentColor", "#9999994d", "#1f78c1", "#c77700"
"""Colours that show on a light and on a dark page."""
_RIGHT, _TOP, _BOTTOM = 20, 12, 42
"""The margins around the area within the axes. All lengths are pixels."""
_ROW, _KEY, _LEAST_AXIS = 20, 28, 260
"""The height of a row, the length of a line in the legend, and that of an axis beside long labels."""
_NARROW, _CAPTIONED_ROW = 380, 36
"""The width at which labels can still be read on a phone, and the height of a row with its label above it."""

Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Axis:
    """One axis of a plot.

    Attributes:
        title: what it measures.
        low: the value at its left or lower end.
        high: the value at its other end.
        ticks: the value and the label of each grid line.
        logarithmic: whether equal ratios are equally long.
    """

    title: str
    low: float
    high: float
    ticks: Sequence[tuple[float, str]]
    logarithmic: bool = False

    def share(self, value: float) -> float:
        """Return where a value lies, from 0 to 1; what is beyond an end lies at it."""
        values = self.low, min(max(value, self.low), self.high), self.high
        low, inside, high = map(log, values) if self.logarithmic else values
        return (inside - low) / (high - low)


def linear_axis(title: str, low: float, high: float, spelled: str = "g") -> Axis:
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
    return Axis("", 0.4 - len(labels), 0.6, [(-k, label) for k, label in enumerate(labels)])


@dataclass(slots=True)
class Plot:
    """Collects shapes, whose points are in the axes' values, and renders them.

    Attributes:
        title: the SVG's title, for screen readers.
        x: the horizontal axis.
        y: the vertical axis.
        width: the whole width.
        height: the height without the legend, which adds a row below for each `curve`.
        left: the room for the labels of the vertical axis.
    """

    title: str
    x: Axis
    y: Axis
    width: int = 420
    height: int = 320
    left: int = 58
    _shapes: list[str] = field(default_factory=list)
    _legend_rows: int = 0

    def line(self, points: Sequence[Point], colour: str = MAIN, *, dashed: bool = False) -> None:
        """Draw a line through the points; a dashed one is thin, for reference."""
        through = self._format_points(points)
        look = 'stroke-dasharray="5 4"' if dashed else f'stroke-width="{1 if colour == GRID else 2}"'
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

    def caption(self, value: float, label: str) -> None:
        """Write a label above the row with this value."""
        x, y = self._to_pixels((self.x.low, value))
        self._shapes.append(_svg_text(x + 3, y - 9, fitted(label, self.width - x - 3), "start"))

    def svg(self) -> Markup:
        """Return the plot over its grid, with all text escaped."""
        grid = Plot(self.title, self.x, self.y, self.width, self.height, self.left)
        floor_at, texts = self.height - _BOTTOM, []
        for value, label in self.x.ticks:
            grid.line([(value, self.y.low), (value, self.y.high)], GRID)
            texts.append(_svg_text(self._to_pixels((value, self.y.low))[0], floor_at + 16, label, "middle"))
        for value, label in self.y.ticks:
            grid.line([(self.x.low, value), (self.x.high, value)], GRID)
            texts.append(_svg_text(self.left - 6, self._to_pixels((self.x.low, value))[1] + 4, label, "end"))
        texts.append(
            _svg_text((self.left + self.width - _RIGHT) / 2, self.height - 6, self.x.title, "middle")
        )
        texts.append(_svg_text(16, (_TOP + floor_at) / 2, self.y.title, "middle", upright=True))
        size = f'viewBox="0 0 {self.width} {self.height + _ROW * self._legend_rows}" width="{self.width}"'
        opening = f'<svg class="plot" {size} role="img"><title>{escape(visible(self.title))}</title>'
        return Markup("".join([opening, *grid._shapes, *self._shapes, *texts, "</svg>"]))

    def _format_points(self, points: Sequence[Point]) -> str:
        return " ".join("{},{}".format(*self._to_pixels(point)) for point in points)

    def _to_pixels(self, point: Point) -> Point:
        across, up = self.width - self.left - _RIGHT, self.height - _TOP - _BOTTOM
        x, y = self.left + across * self.x.share(point[0]), _TOP + up * (1 - self.y.share(point[1]))
        return round(x, 1), round(y, 1)


def plot_with_rows(
    title: str, x: Axis, labels: Sequence[str], *, width: int = 720, longest: int = 42
) -> Plot:
    """Return a plot with a row for each label; a long one loses its middle, and a table has it whole."""
    short = [without_middle(text, longest) for text in labels]
    left = round(16 + max(map(_estimate_width, short)))
    return Plot(title, x, rows_axis(short), max(width, left + _LEAST_AXIS), 58 + _ROW * len(labels), left)


def narrow_plot_with_rows(title: str, x: Axis, labels: Sequence[str]) -> Plot:
    """Return a plot that fits a phone, with a row for each short label beside it."""
    room = _NARROW - _LEAST_AXIS - 16
    return plot_with_rows(title, x, [fitted(label, room) for label in labels], width=_NARROW)


def plot_with_captions(title: str, x: Axis, labels: Sequence[str]) -> Plot:
    """Return a plot that fits a phone, with a row for each long label above it."""
    rows = Axis("", 0.6 - len(labels), 0.7, [(-row, "") for row in range(len(labels))])
    plot = Plot(title, x, rows, _NARROW, _TOP + _BOTTOM + _CAPTIONED_ROW * len(labels), _RIGHT)
    for row, label in enumerate(labels):
        plot.caption(-row, label)
    return plot


def fitted(text: str, room: float) -> str:
    """Return a user's text as it is shown, without as much of its middle as it needs to fit the room."""
    shown = visible(text)
    shorter = (without_middle(shown, letters) for letters in range(min(len(shown), int(room)), 3, -1))
    return next((label for label in shorter if _estimate_width(label) <= room), without_middle(shown, 4))


def _estimate_width(text: str) -> float:
    """Return about how wide a label is, in a wide font."""
    return sum(map(_estimate_letter_width, text))


def _estimate_letter_width(letter: str) -> float:
    if east_asian_width(letter) in "WF" or letter in "MW@%…mw":
        return 12
    if letter.isupper() or letter in "<=>+~#&":
        return 9
    return 6.8


def _svg_text(x: float, y: float, words: str, anchor: str, *, upright: bool = False) -> str:
    turned = f' transform="rotate(-90 {x:g} {y:g})"' if upright else ""
    return f'<text x="{x:g}" y="{y:g}" text-anchor="{anchor}"{turned}>{escape(words)}</text>' if words else ""
