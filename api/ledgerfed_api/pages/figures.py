"""Charts with hover and zoom: their data for static/charts.js, and a drawing for browsers without scripts."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from math import isfinite, nan
from typing import Final

from markupsafe import Markup

from ledgerfed.display.text import visible
from ledgerfed_api.pages.charts import Line, Point, chart

Values = Sequence[float | None]
"""A value for each place on the horizontal axis; None, or one that is not finite, is a gap."""
FAINT: Final = "faint"
"""The kind of a curve that is one of many: grey, without an entry in the legend, and named on hover."""


@dataclass(frozen=True, slots=True)
class Curve:
    """A line; `kind` is its class in results.css."""

    name: str
    kind: str
    values: Values


@dataclass(frozen=True, slots=True)
class Band:
    """An interval around a line."""

    name: str
    low: Values
    high: Values


@dataclass(frozen=True, slots=True)
class Axis:
    """Ascending `places` with their `labels`; without labels they are the numbers of rounds.

    A place means the same when the page is renewed, so that a zoom stays where it is.
    """

    places: Sequence[int]
    labels: Sequence[str] | None = None

    def label(self, at: int) -> str:
        """Return what the place with an index is called."""
        return f"round {self.places[at]}" if self.labels is None else self.labels[at]


def figure(
    key: str,
    title: str,
    axis: Axis,
    curves: Sequence[Curve],
    bands: Sequence[Band] = (),
    ends: tuple[float, float] | None = None,
) -> Markup:
    """Return a chart, or nothing if it has no value; `key` is its id, `ends` fix the vertical axis."""
    curves = [curve for curve in curves if any(value is not None for value in _numbers(curve.values))]
    if not curves:
        return Markup("")
    data = {
        "title": visible(title),
        "places": [*axis.places],
        "labels": axis.labels,
        "ends": ends,
        "curves": [{"name": visible(c.name), "kind": c.kind, "values": _numbers(c.values)} for c in curves],
        "bands": [{"name": b.name, "low": _numbers(b.low), "high": _numbers(b.high)} for b in bands],
    }
    return Markup('<figure id="{}" class="chart" data-chart="{}"><noscript>{}</noscript></figure>').format(
        key, json.dumps(data, separators=(",", ":")), _drawing(title, axis, curves, bands)
    )


def _drawing(title: str, axis: Axis, curves: Sequence[Curve], bands: Sequence[Band]) -> Markup:
    lines = [Line(curve.kind, _points(axis, curve.values)) for curve in curves if curve.kind != FAINT]
    outline = [p for b in bands[:1] for p in (*_points(axis, b.low), *reversed(_points(axis, b.high)))]
    labels = [(float(axis.places[at]), axis.label(at)) for at in (0, -1)]
    return chart(title, lines, labels, [point for point in outline if isfinite(point[1])])


def _points(axis: Axis, values: Values) -> list[Point]:
    return [(x, nan if y is None else y) for x, y in zip(axis.places, values, strict=True)]


def _numbers(values: Iterable[float | None]) -> list[float | None]:
    return [float(f"{value:.7g}") if value is not None and isfinite(value) else None for value in values]
