"""Redacts and rounds the counts of Table 1, of survival curves and of flows, for `study_release`.

Rules:
- no redacted count follows from the other counts. Where it would, a size or a column's largest cell is
  rounded down instead of up. Other rows give that table by plain rounding, so knowing the rule is no help;
- the rows that remain in a flow of patients are sums of its rounded counts;
- a mean, an SD and quartiles need `min_cell` rows outside the fullest bin. With three bins or fewer they give
  the counts away, so then each needs so many. They are rounded to the SD's third digit;
- a curve's size and cumulative counts go to the middle of steps that are wider than `min_cell`, and 0 stays
  0. It ends where fewer than `min_cell` seem to be at risk.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate, groupby
from math import floor, log10
from typing import Any, Final

from ledgerfed.audit.results.study import Shown
from ledgerfed.audit.results.study_curves import interval_of
from ledgerfed.audit.results.study_parts import Part
from ledgerfed.audit.results.study_survival import AT_TIMES, MEDIANS
from ledgerfed.audit.results.study_words import Row

Count = int | None
"""None is redacted."""
_FIGURES: Final = ("mean", "sd", "q25", "median", "q75")
_DETERMINED: Final = 3
"""A size, a mean and an SD are three equations."""


@dataclass(frozen=True, slots=True)
class Rule:
    """Counts below `min_cell` are redacted, and the others rounded to a multiple of `round_to`."""

    min_cell: int
    round_to: int

    def count(self, exact: int) -> Count:
        """Return a count as it is released; it is never rounded to below `min_cell`."""
        if self.min_cell > 1 and exact < self.min_cell:
            return None
        nearest = (exact + self.round_to // 2) // self.round_to * self.round_to
        return nearest + self.round_to if nearest < self.min_cell > 1 else nearest

    def between(self, shown: int) -> tuple[int, int]:
        """Return the least and the greatest exact count behind a released one."""
        near = range(max(0, shown - 2 * self.round_to), shown + self.round_to)
        found = [exact for exact in near if self.count(exact) == shown]
        return found[0], found[-1]

    @property
    def step(self) -> int:
        """The width to whose middle a curve's counts are rounded: 6 by default, and 1 without any control."""
        widest = max(self.min_cell, self.round_to)
        return 1 if widest == 1 else widest // 2 * 2 + 2

    def midpoint(self, exact: int) -> int:
        """Return the middle of a count's step."""
        return exact and -(-exact // self.step) * self.step - self.step // 2


def released_table_one(bare: Shown, exact: Shown, rule: Rule) -> Shown:
    """Return Table 1 in the rows of the `exact` one."""
    columns = [column for column in exact.table["columns"] if not column["withheld"]]
    groups = [
        released_group(size, [cells_of(column, place) for column in columns], rule)
        for place, size in enumerate(exact.table["groups"][:-1])
    ]
    sizes = [size for size, _ in groups]
    rows: list[Row] = []
    for at, (_, records) in enumerate(groupby(exact.records(), lambda row: row["column"])):
        rows += _rows_of_column(columns[at], [*records], [cells[at] for _, cells in groups], rule)
    if (whole := _margin(sizes)) is None:
        return bare
    notes = [
        f"counts below {rule.min_cell} are redacted, with any figure that would show one"
        * (rule.min_cell > 1),
        f"counts are rounded to {rule.round_to}" * (rule.round_to > 1),
        "totals and percentages are of the counts that are shown",
    ]
    table = {"rows": whole, "groups": [*sizes, whole]}
    return replace(bare, rows=tuple(rows), table=table, notes=tuple(filter(None, notes)))


def cells_of(column: Mapping[str, Any], place: int) -> list[int]:
    """Return a group's count of each level, or the one of its numbers, and then its missing values."""
    counts = column["counts"][place]
    return [*([sum(counts)] if "mean" in column else counts), column["missing"][place]]


def released_group(
    size: int, columns: Sequence[Sequence[int]], rule: Rule
) -> tuple[Count, list[list[Count]]]:
    """Return a group's size and its columns' cells, each of which add up to that size.

    A redacted cell can follow from the others only if they all leave one possible size.
    """
    found = [[*map(rule.count, cells)] for cells in ([size], *columns)]
    while any(None in cells for cells in found):
        lows, highs = zip(*(_ends(cells, rule) for cells in found), strict=True)
        if max(lows) != min(highs):
            break
        for cells in (cells for cells, low in zip(found, lows, strict=True) if low == max(lows)):
            largest = max(filter(None, cells))
            cells[cells.index(largest)] = rule.count(rule.between(largest)[0] - 1)
    return found[0][0], found[1:]


def _ends(cells: Iterable[Count], rule: Rule) -> tuple[int, int]:
    """Return the least and the greatest sum behind released cells."""
    ends = [(0, rule.min_cell - 1) if cell is None else rule.between(cell) for cell in cells]
    return sum(low for low, _ in ends), sum(high for _, high in ends)


def released_flow(exact: Part, rows: int, rule: Rule) -> Part:
    """Return a flow of patients that ends with the released number of `rows`."""
    steps = exact.records()
    removed = [0, *(rule.count(step["removed"]) for step in steps[1:])]
    remaining = (rows + (_margin(removed[at + 1 :]) or 0) for at in range(len(steps)))
    return replace(exact, rows=tuple(zip((step["step"] for step in steps), removed, remaining, strict=True)))


def _margin(cells: Iterable[Count]) -> Count:
    visible = [cell for cell in cells if cell is not None]
    return sum(visible) if visible else None


def _rows_of_column(
    column: Mapping[str, Any], records: Sequence[Mapping[str, Any]], groups: list[list[Count]], rule: Rule
) -> Iterator[Row]:
    """Yield a column's rows; `groups` has its cells, and the last of its `records` may be of all groups."""
    are_shown = [
        cells[0] is not None and _hides_its_counts(bins, rule)
        for cells, bins in zip(groups, column["counts"], strict=False)
    ]
    are_shown.append(all(are_shown))
    groups = [*groups, [*map(_margin, zip(*groups, strict=True))]]
    width = len(records) // (len(groups[0]) - 1)
    for at, row in enumerate(records):
        cell, place = divmod(at, width)
        *counts, missing = groups[place]
        count, whole = counts[cell], _margin(counts)
        percent = 100 * count / whole if count is not None and whole and "mean" not in column else None
        figures = _rounded(row) if "mean" in column and are_shown[place] else [None] * len(_FIGURES)
        yield row["column"], row["level"], row["group"], count, missing, percent, *figures


def _hides_its_counts(bins: Sequence[int], rule: Rule) -> bool:
    filled = sorted(filter(None, bins))
    if len(filled) <= _DETERMINED and any(rule.count(rows) is None for rows in filled):
        return False
    return rule.count(sum(filled[:-1])) is not None


def _rounded(row: Mapping[str, Any]) -> list[float | None]:
    if not row["sd"]:
        return [row[name] for name in _FIGURES]
    return [round(row[name], 2 - floor(log10(row["sd"]))) for name in _FIGURES]


def released_curves(bare: Shown, exact: Shown, rule: Rule) -> Shown:
    """Return the curves of the groups that are large enough, computed from rounded counts."""
    curves, sizes, events, small = [], [], [], []
    for place, (group, records) in enumerate(groupby(exact.records(), lambda row: row["group"])):
        own = [*records]
        if rows := [*_curve(own, rule)] if rule.count(own[0]["at_risk"]) else []:
            curves.append((exact.table["edges"][place][: len(rows) + 1], rows))
            sizes.append(rule.midpoint(own[0]["at_risk"]))
            events.append(rule.midpoint(sum(row["events"] for row in own)))
        else:
            small.append(group)
    table = {
        "rows": sum(sizes),
        "events": _unless_small(sum(events), rule) or None,
        "common": exact.table["common"],
        "edges": [edges for edges, _ in curves],
        "at_risk": [[row[2] for row in rows] for _, rows in curves],
        "beyond": [None] * len(curves),
    }
    rounded = (
        f"each group's size, and its events and censored up to each time, are rounded to the middle of steps "
        f"of {rule.step}, and survival follows from these. Counts below {rule.min_cell} are redacted, and a "
        "curve ends where fewer are at risk. Log-rank tests and medians are of the exact counts"
    )
    notes = [rounded] * (rule.step > 1)
    notes += ["a group has too few rows for a curve, and so for a log-rank test"] * bool(small)
    rows = [row for _, own_rows in curves for row in own_rows]
    found = replace(bare, rows=tuple(rows), table=table, notes=tuple(notes))
    found = replace(found, parts=tuple(_parts_of_curves(found, exact, rule)))
    return (
        found if small else replace(found, logrank=exact.logrank, stratified_logrank=exact.stratified_logrank)
    )


def _parts_of_curves(found: Shown, exact: Shown, rule: Rule) -> Iterator[Part]:
    """Yield the estimates at times from the released curves, and the medians of groups with enough events."""
    at_times, medians = exact.part(AT_TIMES), exact.part(MEDIANS)
    if at_times is None or medians is None:
        return
    curves = {group: [*own] for group, own in groupby(found.rows, lambda row: row[0])}
    rows: list[Row] = []
    for row in (row for row in at_times.records() if row["group"] in curves):
        estimates = [own[5:] for own in curves[row["group"]] if own[1] == row["time"]] or [(None,) * 3]
        at_risk = _unless_small(rule.midpoint(row["at_risk"]), rule) or None
        rows.append((row["group"], row["time"], at_risk, *estimates[0]))
    yield at_times if rule.step == 1 else replace(at_times, rows=tuple(rows))
    rows = []
    for row in (row for row in medians.records() if row["group"] in curves):
        events = _unless_small(rule.midpoint(row["events"]), rule)
        times = (row[key] and events and float(f"{row[key]:.3g}") for key in ("median", "lower", "upper"))
        rows.append((row["group"], rule.midpoint(row["rows"]), events, *times))
    yield medians if rule.step == 1 else replace(medians, rows=tuple(rows))


def _curve(records: Sequence[Mapping[str, Any]], rule: Rule) -> Iterator[Row]:
    size, survival, greenwood = rule.midpoint(records[0]["at_risk"]), 1.0, 0.0
    died, left = (
        [*map(rule.midpoint, accumulate((row[key] for row in records), initial=0))]
        for key in ("events", "censored")
    )
    for at, row in enumerate(records):
        if (at_risk := size - died[at] - left[at]) < max(1, rule.min_cell):
            return
        events = min(at_risk, died[at + 1] - died[at])
        survival *= 1 - events / at_risk
        greenwood += events / (at_risk * (at_risk - events)) if survival else 0.0
        estimate = [None] * 3 if row["survival"] is None else [survival, *interval_of(survival, greenwood)]
        if rule.step == 1:
            estimate = [row["survival"], row["lower"], row["upper"]]
        counts = (_unless_small(count, rule) for count in (events, left[at + 1] - left[at]))
        yield row["group"], row["time"], at_risk, *counts, *estimate


def _unless_small(rounded: int, rule: Rule) -> Count:
    return None if 0 < rounded < rule.min_cell else rounded
