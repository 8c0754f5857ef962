"""The calibration plot and the decision curve of a validation, as data that a page or a plot draws.

Both come from further tables of the result, which may be exact or redacted; a figure that is missing or
redacted is None there, and has no point in a chart.
- CALIBRATION has a row for each group of ascending risk: its mean risk (`expected`), and the `observed` share
  with an event, with the `lower` and `upper` end of its interval.
- NET_BENEFIT has a row for each `threshold` of risk, with the net benefit of each *strategy*: to treat by the
  `model`, by an existing score, or to treat all.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Final

from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.validation.cells import CALIBRATION, NET_BENEFIT
from ledgerfed.results.statistics.validation.groups import leading_record
from ledgerfed.results.statistics.validation.text import label_strategies
from ledgerfed.results.value import CalibrationPlot, Curve, LineChart

_DEPTH: Final = 0.25
"""How far below 0 a decision curve is drawn, as a share of the prevalence; "treat all" falls without end."""


def validation_charts(result: AnalysisResult, analysis: Validation) -> Iterator[LineChart]:
    """Yield the calibration plot, and the decision curve if the model has two points on it."""
    for part in result.parts:
        if part.name == CALIBRATION:
            yield _make_calibration_plot(part)
        elif part.name == NET_BENEFIT and len(_list_model_benefits(part)) > 1:
            # Both tables are of the leading group of patients, the one that the model is judged by.
            prevalence = leading_record(result.records())["observed"]
            yield _make_decision_curve(part, analysis, prevalence)


def _list_model_benefits(part: Part) -> list[float]:
    return [row["model"] for row in part.records() if row["model"] is not None]


def _make_calibration_plot(part: Part) -> CalibrationPlot:
    rows = [row for row in part.records() if row["observed"] is not None]
    columns = ([row[name] for row in rows] for name in ("expected", "observed", "lower", "upper"))
    return CalibrationPlot(
        title=part.title,
        x_title="predicted risk",
        y_title="observed share",
        curves=[Curve("risk groups", *columns)],
        caption=f"{part.title}: groups of ascending risk, with 95 % intervals. Below the diagonal, the model "
        "overpredicts.",
        of_shares=True,
    )


def _make_decision_curve(part: Part, analysis: Validation, prevalence: float) -> LineChart:
    rows = part.records()
    # The floor is lowered where the model's curve would otherwise have fewer than two points.
    floor = min(-_DEPTH * prevalence, *_list_model_benefits(part)[:2])
    curves = []
    for strategy, label in label_strategies(analysis, rows).items():
        points = [(100 * row["threshold"], row[strategy]) for row in rows if row[strategy] is not None]
        if visible := _cut_at_floor(points, floor):
            thresholds, benefits = zip(*visible, strict=True)
            curves.append(Curve(label, thresholds, benefits))
    curves.append(Curve("treat none", [100 * rows[0]["threshold"], 100 * rows[-1]["threshold"]], [0, 0]))
    return LineChart(
        title=part.title,
        x_title="threshold of risk (%)",
        y_title="net benefit",
        curves=curves,
        caption=f"{part.title}: at each threshold, the highest curve is the best rule for whom to treat. "
        "A curve ends where it falls well below 0; the table has all values.",
    )


def _cut_at_floor(points: Sequence[tuple[float, float]], floor: float) -> list[tuple[float, float]]:
    """Return a line up to where it first falls below the floor; it then ends at the crossing."""
    line = list(takewhile(lambda point: point[1] >= floor, points))
    if 0 < len(line) < len(points):
        (x0, y0), (x1, y1) = line[-1], points[len(line)]
        line.append((x0 + (x1 - x0) * (floor - y0) / (y1 - y0), floor))
    return line
