"""Checks that a result's CSV file, printed tables, figures and section of the report have its numbers."""

from __future__ import annotations

import html
import io
import re
from collections.abc import Iterator, Sequence
from decimal import Decimal
from math import exp, inf, isnan

import numpy as np
import pandas as pd

from ledgerfed.report.result_sections import result_sections
from ledgerfed.results.statistics.tables import AnalysisTable, table_of
from ledgerfed.results.value import ForestPlot, MeansChart, Results, Table
from support.statistics.conformance import Deviation, Result

_NUMBER = re.compile(r"-?\d[\d,]*(?:\.\d+)?(?:e[-+]\d+)?")
_TWO_DIGITS = 0.05
"""Two significant digits are within this share of a value."""


def form_deviations(result: Result) -> Iterator[Deviation]:
    """Yield how far each form is from `result.table` and the further tables."""
    numbers, table = result.table.select_dtypes("number"), table_of(result._shown)
    saved = pd.read_csv(io.StringIO(result.to_csv()), dtype=object)[numbers.columns].map(float)
    yield Deviation("CSV", "", int(not np.array_equal(saved, numbers, equal_nan=True)), 0)
    page = str(result_sections(Results(tables=(table,))))
    texts = " ".join(html.unescape(re.sub("<[^>]*>", " ", page)).split()), " ".join(result.summary().split())
    for own in (table, *table.parts):
        yield from _table_one(result.table, own) if own.kind == "describe" else _printed(own)
        for cells in own.grid.rows:
            line = " ".join(" ".join(cells[1:]).split())
            yield Deviation("report", line, int(line not in texts[0]), 0)
            if own.summary is None:  # else that stands for it in a terminal
                yield Deviation("summary", line, int(line not in texts[1]), 0)
    yield from _figures(table)


def _cell(text: str, values: Sequence[float | None], *, needs_digits: bool = True) -> Iterator[Deviation]:
    """Yield the errors of a cell that should show these values, as far as they are given."""
    given, printed = [x for x in values if x is not None and not isnan(x)], _NUMBER.findall(text)
    yield Deviation("printed number", text, abs(len(printed) - len(given)), 0)
    for digits, value in zip(printed, given, strict=False):
        number = Decimal(digits.replace(",", ""))
        half = 0.500001 * 10.0 ** number.as_tuple().exponent
        limit = min(half, _TWO_DIGITS * abs(value) if needs_digits else inf)
        yield Deviation("printed number", text, abs(float(number) - value), limit)


def _table_one(rows: pd.DataFrame, table: Table) -> Iterator[Deviation]:
    lines = {cells[0]: dict(zip(table.grid.header, cells, strict=True)) for cells in table.grid.rows}
    for row in rows.to_dict("records"):
        column = row["column"]
        if pd.isna(row["level"]):
            keys = {f"{column}, mean (SD)": "mean sd", f"{column}, median (quartiles)": "median q25 q75"}
        else:
            keys = {f"{column} = {row['level']}, n (%)": "count percent"}
        if row["missing"] > 0:
            keys[f"{column}, missing"] = "missing"
        for line, names in keys.items():
            yield from _cell(lines[line][row["group"]], [row[name] for name in names.split()])
            if row["group"] == "all" and lines[line].get("SMD"):
                yield from _cell(lines[line]["SMD"], [row["smd"]], needs_digits=False)


def _records(table: Table) -> list[dict]:
    return [dict(zip(table.header, row, strict=True)) for row in table.rows]


def _printed(table: Table) -> Iterator[Deviation]:
    renamed = {"coefficient": "coef", "SE": "se", "at risk": "at_risk", "tau²": "tau2"}
    for row, cells in zip(_records(table), table.grid.rows, strict=True):
        for heading, text in zip(table.grid.header, cells, strict=True):
            name = renamed.get(heading, heading.replace("SMD ", "smd_"))
            if heading.endswith("(95 % CI)"):
                yield from _cell(text, _with_interval(row, is_ratio="ratio" in heading))
            elif text.startswith("< "):
                yield Deviation("printed number", text, row[name], float(text[2:]))
            elif isinstance(row.get(name), int | float) and _NUMBER.fullmatch(text):
                yield from _cell(text, [row[name]], needs_digits=name not in ("p", "z", "t", "df"))


def _with_interval(row: dict, *, is_ratio: bool) -> list[float | None]:
    if is_ratio and "ratio" in row:
        return [row["ratio"], row["ratio_lower"], row["ratio_upper"]]
    name = next(
        name for name in ("survival", "incidence", "median", "coef", "estimate", "mean") if name in row
    )
    values = [row[name], row["lower"], row["upper"]]
    return [exp(value) for value in values if value is not None] if is_ratio else values


def _figures(table: AnalysisTable) -> Iterator[Deviation]:
    """Yield whether a figure has a point that its table lacks, or lacks one of a curve."""
    for figure in table.figures:
        if isinstance(figure, ForestPlot):
            rows = {(row["term"], *_with_interval(row, is_ratio=figure.of_ratios)) for row in _records(table)}
            drawn = {(row.label, row.value, row.lower, row.upper) for row in figure.estimates}
            yield Deviation("figure", figure.title, len(drawn - rows), 0)
            continue
        if isinstance(figure, MeansChart):
            levels, means = dict(figure.ticks), next(p for p in table.parts if p.name == "adjusted_means")
            rows = {
                (row["group"], row["level"], *_with_interval(row, is_ratio=False)) for row in _records(means)
            }
            drawn = {
                (curve.label, levels[x], *figures)
                for curve in figure.curves
                for x, *figures in zip(curve.x, curve.y, curve.lower, curve.upper, strict=True)
            }
            yield Deviation("figure", figure.title, len(drawn ^ {row for row in rows if None not in row}), 0)
            continue
        source = table if figure.of_shares else next(p for p in table.parts if p.name == "spline_curves")
        points = set()
        for row in _records(source):
            value, *ends = _with_interval(row, is_ratio="ratio" in figure.y_title)
            is_start = figure.of_shares and value == float("survival" in row)
            if value is not None and not is_start and row.get("column", figure.x_title) == figure.x_title:
                points.add(
                    (row.get("time", row.get("value")), value, *(value if x is None else x for x in ends))
                )
        drawn = {point for c in figure.curves for point in zip(c.x, c.y, c.lower, c.upper, strict=True)}
        invented = {y for _, y, *_ in drawn} - {0, 1, *(y for _, y, *_ in points)}
        yield Deviation("figure", figure.title, len(points - drawn) + len(invented), 0)
