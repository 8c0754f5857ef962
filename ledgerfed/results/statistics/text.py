"""A study's tables as journals print them: rounded, with groups side by side and intervals in one cell.

The rows of an `AnalysisResult` have one number a cell, with all digits, for JSON and CSV. This file makes the
`Grid` of texts that people read: `grid_of` for Table 1, a life table, coefficients or a validation's
measures, and `grid_of_part` for a further table. `basis_of` and `marking_of` give the sentences below a
table. All of it is made from the result's own figures, so a *released* result, which is for readers outside
the study, stays as it was redacted.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import groupby
from math import exp
from typing import Any, Final

from ledgerfed.consensus.totals.statistics.newton import REFERENCE
from ledgerfed.display.numbers import decimals_for_size, readable, share_decimals, tell_apart
from ledgerfed.protocol.statistics.analysis_plan import ROUND_TO, Curves, Describe, Regression
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.analysis import AnalysisResult
from ledgerfed.results.statistics.curves import LogRank
from ledgerfed.results.statistics.estimable import reasons
from ledgerfed.results.statistics.fits import ratio_name
from ledgerfed.results.statistics.incidence import estimate_name
from ledgerfed.results.statistics.labels import column_label, term_labels
from ledgerfed.results.statistics.methods import HETEROGENEITY
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.splines import SPLINE_CURVES
from ledgerfed.results.statistics.survival import AT_TIMES, MEDIANS
from ledgerfed.results.statistics.validation.text import part_grid, performance_grid
from ledgerfed.results.statistics.words import p_value
from ledgerfed.results.value import NO_FIGURE, Grid

NOT_FOR_PUBLICATION: Final = "Exact figures, for the study's members and auditors: not for publication."
RELEASED: Final = "Released: small counts are redacted and the others rounded, as the plan says."
_INTERVAL: Final = "{} ({} to {})"
_PIECE: Final = "part of a spline"
"""Stands in place of a ratio: a piece of a spline cannot change while the other pieces stay."""
_LARGEST_EXPONENT: Final = 700
"""`exp` overflows a float a little above 709."""
_TIMES: Final = 5
"""Into how many parts the times of the numbers at risk divide a curve."""

Record = Mapping[str, Any]


def marking_of(result: AnalysisResult) -> str:
    """Return for whom a result is meant; empty for a plug-in's totals, which have no release."""
    if result.plan is None:
        return ""
    if not result.is_released:
        return NOT_FOR_PUBLICATION
    if result.plan.min_cell > 1:
        return RELEASED
    counts = "rounded" if _is_rounded(result) else "exact"
    return f"Released without redaction, as the plan says: all counts are shown, and are {counts}."


def _is_rounded(result: AnalysisResult) -> bool:
    plan = result.plan
    return result.is_released and plan is not None and max(plan.min_cell, plan.round_to or ROUND_TO) > 1


def count_text(count: int | None) -> str:
    """Return a count, or the mark of a redacted one."""
    return _format_number(count, ",")


def grid_of(result: AnalysisResult) -> Grid:
    """Return the readable table of an analysis that has rows."""
    if isinstance(result.analysis, Describe):
        return _format_table_one(result)
    if isinstance(result.analysis, Curves):
        return _format_life_table(result, result.analysis)
    if isinstance(result.analysis, Regression):
        return _format_coefficients(result, result.analysis)
    if isinstance(result.analysis, Validation):
        return performance_grid(result.analysis, result.records())
    return Grid(result.header, tuple(tuple(map(str, row)) for row in result.rows))


def basis_of(result: AnalysisResult) -> str:
    """Return on how many rows and events a result rests, and its log-rank test; empty for plain totals."""
    if result.rows_used is None:
        return ""
    words = f"{result.rows_used:,} rows"
    if result.is_released:
        words = f"About {words}"

    patients = result.table.get("patients") or result.rows_used
    are_repeated = patients < result.rows_used and isinstance(result.analysis, Regression | Validation)
    if are_repeated:
        words += f" of {patients:,} patients"

    members = result.table.get("members")
    if result.sites is not None and members is not None:
        words += f" from {members} of {result.sites} sites"

    events = result.table.get("events")
    if isinstance(events, list):  # curves count them by group and time bin
        events = sum(map(sum, events))
    if events is not None and getattr(result.analysis, "family", "") not in ("gaussian", "poisson"):
        # Events after a curve's last bin are not in the table.
        at_least = "at least " if any(result.table.get("beyond", ())) else ""
        noun = "patients with an event" if are_repeated else "events"
        words += f", {at_least}{events:,} {noun}"
    words += "."

    if result.logrank is not None:
        is_binned = result.plan is not None and not result.plan.rule_set.has_fine_time_bins
        words += _describe_test(
            "Log-rank test on binned times" if is_binned else "Log-rank test", result.logrank
        )
    if result.stratified_logrank is not None:
        words += _describe_test("Stratified by member", result.stratified_logrank)
    return words


def _describe_test(name: str, test: LogRank) -> str:
    """Return the sentence on a log-rank test, behind a space."""
    degrees = "degree" if test.df == 1 else "degrees"
    p = p_value(test.pvalue)
    if not p.startswith("<"):
        p = f"= {p}"
    return f" {name}: chi-square {test.statistic:.2f}, {test.df} {degrees} of freedom, p {p}."


def grid_of_part(result: AnalysisResult, part: Part) -> Grid:
    """Return the readable form of one of an analysis's further tables."""
    if isinstance(result.analysis, Validation) and (grid := part_grid(result.analysis, part)):
        return grid
    fit = result.analysis
    ratio: str | None = None
    spline_pieces: set[str] = set()
    if isinstance(fit, Regression):
        ratio = ratio_name(fit)
        spline_pieces = {fit.terms[position].name for position in fit.spline_terms}

    def format_effect(row: Record) -> str:
        """Return a coefficient with its interval, as a ratio if the model has ratios."""
        if ratio and row.get("term") in spline_pieces:
            return _PIECE
        value, lower, upper = (
            exp(min(row[name], _LARGEST_EXPONENT)) if ratio and row[name] is not None else row[name]
            for name in ("coef", "lower", "upper")
        )
        return with_interval(value, lower, upper)

    def plain_columns(names: Sequence[str]) -> dict[str, Callable[[Record], str]]:
        return {name: partial(_format_cell, name) for name in names}

    # Each heading of the grid, with the function that makes its cell from a row.
    if part.name == AT_TIMES:
        estimate = part.header[3]
        columns = {name.replace("_", " "): cell for name, cell in plain_columns(part.header[:3]).items()}
        columns[f"{estimate} (95 % CI)"] = partial(_format_curve_estimate, result, estimate)
    elif part.name == SPLINE_CURVES:
        columns = plain_columns(part.header[:2])
        columns[f"{ratio or 'difference'} (95 % CI)"] = format_effect
    elif part.name == MEDIANS:
        columns = plain_columns(part.header[:3])
        columns["median (95 % CI)"] = _format_median
    elif part.name == HETEROGENEITY:
        columns = plain_columns(part.header[:5])
        columns["I²"] = lambda row: _format_number(row["I2"], ".0%")
        columns["tau²"] = partial(_format_cell, "tau2")
        columns[f"random-effects {ratio or 'coefficient'} (95 % CI)"] = format_effect
    else:
        columns = plain_columns(part.header)
    header = tuple(name.replace("smd_", "SMD ") for name in columns)
    rows = tuple(tuple(make_cell(row) for make_cell in columns.values()) for row in part.records())
    return Grid(header, rows, part.title)


def _format_curve_estimate(result: AnalysisResult, name: str, row: Record) -> str:
    """Return survival or incidence with its interval; a rounded one has the decimals for its group's size."""
    decimals = 3
    if _is_rounded(result):
        size: Any = next(at_risk for group, _, at_risk, *_ in result.rows if group == row["group"])
        decimals = decimals_for_size(size)
    shares = [row[key] for key in (name, "lower", "upper") if row[key] is not None]
    texts = [f"{share:.{share_decimals(share, decimals)}f}" for share in shares]
    if len(texts) == 3:
        return _INTERVAL.format(*texts)
    return texts[0] if texts else NO_FIGURE


def label_of(result: AnalysisResult, column: str) -> str:
    """Return what a table or a figure calls a column: from protocol version 9 on, its label with its unit."""
    plan = result.plan
    return column_label(plan.variable(column)) if plan is not None and plan.rule_set.shows_labels else column


def labels_of(result: AnalysisResult, *, short: bool = False) -> dict[str, str]:
    """Return what pages call a regression's terms; `short` labels, for a plot, lack the reference level."""
    if not isinstance(result.analysis, Regression) or result.plan is None:
        return {}
    terms = [term.name for term in result.analysis.terms]
    labels = term_labels(terms, result.plan.variables, short=short, references=result.references)
    # A forest plot shows a term without its interaction with a spline, so the label says where it holds.
    for spline in result.analysis.splines:
        linear = terms[spline.terms[0]]
        for term in terms:
            if f"{term}:{linear}" in terms or f"{linear}:{term}" in terms:
                labels[term] = f"{labels.get(term, term)}, at {spline.column} = 0"
    return labels


def _format_cell(name: str, row: Record) -> str:
    """Return the cell of a further table, in the form that suits its column and its type."""
    value = row[name]
    if name == "p":
        return p_value(value)
    if isinstance(value, str):
        return value
    if isinstance(value, int):
        return count_text(value)
    return _format_number(value, "z.3f" if "smd" in name else "")


def _format_median(row: Record) -> str:
    if row["events"] is None:  # a release has redacted the events, and the median with them
        return NO_FIGURE
    median, lower, upper = (
        "not reached" if row[key] is None else readable(row[key]) for key in ("median", "lower", "upper")
    )
    return median if row["lower"] is None else _INTERVAL.format(median, lower, upper)


def numbers_at_risk(result: AnalysisResult) -> Grid:
    """Return how many of each group are at risk at a few times, as journals print it below the curves."""
    lines: list[tuple[str, ...]] = []
    at_times = result.part(AT_TIMES)
    if at_times is not None:
        after_start = [row for row in at_times.records() if row["time"]]
        for group, rows in by_group(result).items():
            counts = [rows[0]["at_risk"], *(row["at_risk"] for row in after_start if row["group"] == group)]
            lines.append((group, *map(count_text, counts)))
        later_times = dict.fromkeys(row["time"] for row in after_start)
        return Grid(("at risk at", "0", *map(readable, later_times)), tuple(lines), "Numbers at risk")

    # A plan from before protocol version 8 has no such table, and each of its groups has its own bins. Take
    # evenly spread starts of the bins that they have in `common`.
    *starts, end = map(float, result.table["common"])
    times = sorted({_find_nearest(starts, end * part / _TIMES) for part in range(_TIMES + 1)})
    for place, group in enumerate(by_group(result)):
        edges = map(float, result.table["edges"][place])
        counts = [*result.table["at_risk"][place], result.table["beyond"][place]]
        at_risk = dict(zip(edges, counts, strict=True))
        lines.append((group, *(count_text(at_risk.get(time)) for time in times)))
    return Grid(("at risk after", *map(readable, times)), tuple(lines), "Numbers at risk")


def by_group(result: AnalysisResult) -> dict[str, list[dict[str, Any]]]:
    """Return the rows of each group's curve, in all its time bins."""
    return {
        group: [*rows] for group, rows in groupby(result.in_all_bins().records(), lambda row: row["group"])
    }


def _find_nearest(values: Sequence[float], wanted: float) -> float:
    return min(values, key=lambda value: abs(value - wanted))


def _format_table_one(result: AnalysisResult) -> Grid:
    """Return Table 1 with a column for each group, and last the standardised mean difference (SMD)."""
    lines: list[tuple[str, ...]] = []
    smd_by_line: dict[int, float | None] = {}
    for name, records in groupby(result.records(), lambda row: row["column"]):
        label = label_of(result, name)
        # A numeric column has one level, None. Each level has a row for each group.
        levels = [list(rows) for _, rows in groupby(records, lambda row: row["level"])]
        first_level = levels[0]
        smd_by_line[len(lines)] = first_level[-1].get("smd")  # it stands in the column's first line
        for rows in levels:
            lines += _format_level(label, rows)
        if any(row["missing"] for row in first_level):
            lines.append((f"{label}, missing", *(count_text(row["missing"]) for row in first_level)))

    groups = [row["group"] for row in first_level]
    header = ("variable", *groups)
    sizes = ("n", *map(count_text, result.table["groups"][: len(groups)]))
    if "smd" not in result.header or len(groups) <= 2:  # it takes two groups beside that of all rows
        return Grid(header, (sizes, *lines))
    lines_with_smd: list[tuple[str, ...]] = [(*sizes, "")]
    for position, line in enumerate(lines):
        smd = _format_number(smd_by_line[position], ".3f") if position in smd_by_line else ""
        lines_with_smd.append((*line, smd))
    return Grid((*header, "SMD"), tuple(lines_with_smd))


def _format_level(label: str, rows: Sequence[Record]) -> Iterator[tuple[str, ...]]:
    """Yield the line of a level, or the two of a numeric column, from its row in each group."""
    level = rows[0]["level"]
    if level is not None:
        yield (f"{label} = {level}, n (%)", *map(_format_count_with_percent, rows))
        return
    yield (f"{label}, mean (SD)", *map(_format_mean_with_sd, rows))
    medians = (with_interval(row["median"], row["q25"], row["q75"]) for row in rows)
    yield (f"{label}, median (quartiles)", *medians)


def _format_mean_with_sd(row: Record) -> str:
    mean, sd = row["mean"], row["sd"]
    # The mean gets enough digits to tell it from a value one SD away.
    mean_text = tell_apart(mean, mean, mean + sd)[0] if sd else _format_number(mean)
    return f"{mean_text} ({_format_number(sd)})"


def _format_count_with_percent(row: Record) -> str:
    count, percent = count_text(row["count"]), row["percent"]
    if percent is None:
        return count
    decimals = share_decimals(percent / 100, 3) - 2  # a percentage has two fewer than its share
    return f"{count} ({percent:.{decimals}f})"


def _format_life_table(result: AnalysisResult, curves: Curves) -> Grid:
    estimate = estimate_name(curves)
    counts = ["at_risk", "events"]
    if curves.competing:
        counts.append("competing")
    counts.append("censored")
    header = (
        "group" if curves.by is None else label_of(result, curves.by),
        label_of(result, curves.time),
        *(count.replace("_", " ") for count in counts),
        f"{estimate} (95 % CI)",
    )
    rows = []
    for row in result.records():
        count_texts = [count_text(row[count]) for count in counts]
        estimate_text = _format_curve_estimate(result, estimate, row)
        rows.append((row["group"], readable(row["time"]), *count_texts, estimate_text))
    return Grid(header, tuple(rows), "Life table")


def _format_coefficients(result: AnalysisResult, fit: Regression) -> Grid:
    """Return each term's effect and test; where the effect is a ratio, its coefficient follows."""
    ratio, why_not_estimable, spline_terms = ratio_name(fit), reasons(result.table), fit.spline_terms
    # Members see the terms as the formula has them. A release has labels, from protocol version 9 on.
    labels = labels_of(result) if result.is_released and result.sites is not None else {}
    effect_columns = ("ratio", "ratio_lower", "ratio_upper") if ratio else ("coef", "lower", "upper")
    header = ["term", f"{ratio or 'coefficient'} (95 % CI)", "p"]
    if ratio:
        header.append("coefficient")
    header += ["SE", "z"]

    rows = []
    for position, row in enumerate(result.records()):
        effect = with_interval(*(row[name] for name in effect_columns))
        p, z = row["p"], row["z"]
        if position in why_not_estimable:
            effect = "reference" if why_not_estimable[position] == REFERENCE else "not estimable"
        elif position in spline_terms and row["coef"] is not None:
            p, z = None, None  # a spline is tested as a whole
            if ratio:
                effect = _PIECE
        cells = [labels.get(row["term"], row["term"]), effect, p_value(p)]
        if ratio:
            cells.append(_format_number(row["coef"]))
        cells += [_format_number(row["se"]), _format_number(z, "z.2f")]
        rows.append(tuple(cells))
    return Grid(tuple(header), tuple(rows))


def with_interval(value: float | None, low: float | None, high: float | None) -> str:
    """Return a value with its interval, in as many digits as tell them apart."""
    if value is None or low is None or high is None:
        return _format_number(value)
    return _INTERVAL.format(*tell_apart(value, low, high))


def _format_number(value: float | None, format_spec: str = "") -> str:
    """Return a number in that format, by default with few digits."""
    if value is None:
        return NO_FIGURE
    return format(value, format_spec) if format_spec else readable(value)
