"""Measures how far a released result is from the pooled answer, beside what its stated rounding allows.

The limits are worked out here from the manual's rule with its defaults, and use none of the release's code.
A redacted figure has no error; `withheld` counts those.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import combinations
from math import floor, isnan, log10, sqrt

import numpy as np
import pandas as pd
from scipy.special import ndtri, stdtrit

import ledgerfed as lf
from support.statistics.conformance import (
    EXACT,
    EXACT_FIT,
    LOG_RANK,
    MEDIAN,
    Answer,
    Deviation,
    Result,
    analyse,
    auroc_limit,
    by_name,
    deviations,
    exact_curve,
    plain,
)
from support.statistics.conformance_cases import Case
from support.statistics.conformance_forms import form_deviations

COUNT = 4
"""Rounding moves a count by 2, or by 4 where it is rounded down; a total lacks a redacted one of up to 4."""
HALF_STEP = 3
"""So far is each cumulative count of a curve from the exact one."""
OF_INTERVAL = 1.5
"""Among few events, the upper end of an interval moves up to so many times as far as the estimate."""
LARGE_GROUP, MOST_WITHHELD = 50, 0.02
_OF_FIT = ("coefficient in SEs", "SE")
_DIGITS_OF_R = 1e-7


def release_of(exact: Result) -> Result | None:
    """Return the released result, unless it is withheld."""
    try:
        return exact.release()
    except lf.FitError:
        return None


def all_deviations(case: Case, exact: Result, answer: Answer) -> Iterator[Deviation]:
    """Yield the errors of the exact result, and then those of its release in every form."""
    yield from deviations(case, exact, answer)
    yield from release_deviations(case, exact, answer)


def misses(case: Case, rows: pd.DataFrame, answer: Answer) -> list[str]:
    """Run a case, and return a line for each error beyond its limit, the worst first."""
    missed = [error for error in all_deviations(case, analyse(case, rows), answer) if error.is_miss]
    return [str(error) for error in sorted(missed, key=lambda error: -error.severity)]


def release_deviations(case: Case, exact: Result, answer: Answer) -> Iterator[Deviation]:
    """Yield each released figure's error, as a share of what rounding allows."""
    if (public := release_of(exact)) is None:
        return
    if case.method == "validate":
        errors = [*_validation(public, answer)]
    else:
        compare = {"describe": _table_one, "glm": _fit, "mmrm": _fit, "cox": _fit}.get(case.method, _curves)
        errors = [*compare(case, public, answer), *_rows(exact, public, answer), *form_deviations(public)]
    for error in errors:
        if not isnan(error.error):
            yield Deviation(f"released {error.quantity}", error.place, error.severity, 1)


def withheld(case: Case, exact: Result) -> dict[str, bool]:
    """Return whether the release lacks each summary and main term of a large group.

    Summaries are the means of Table 1, estimates at times with a large group at risk, medians, log-rank
    tests and AUROCs. Main terms are the slopes that have an estimate and are no interaction, however rare
    their level.
    """
    public = release_of(exact)
    wanted = _headline_figures(case, exact, LARGE_GROUP)
    given = set() if public is None else _headline_figures(case, public, 0)
    return {name: name not in given for name in sorted(wanted)}


def _headline_figures(case: Case, result: Result, least: int) -> set[str]:
    if case.method == "describe":
        rows = result.table.dropna(subset="mean")
        return {f"mean of {row.column}, {row.group}" for row in rows[rows["count"] >= least].itertuples()}
    if case.method == "validate":
        rows = result.table.dropna(subset="auroc")
        return {f"AUROC of {group}" for group in rows.group[rows["rows"] >= least]}
    if case.method in ("glm", "mmrm", "cox"):
        terms = result.params.dropna().index if result.nobs >= least else ()
        return {term for term in terms if term != "Intercept" and ":" not in term}
    rows = result.at_times.dropna(subset=result.at_times.columns[3])
    names = {f"{row.group} at {row.time:g}" for row in rows[rows.at_risk >= least].itertuples()}
    if case.method == "kaplan_meier":
        medians = result.medians.dropna(subset="median")
        names |= {f"median of {group}" for group in medians.group[medians.rows >= least]}
        if result.logrank is not None and result.medians.rows.min() >= least:
            names.add("log-rank test")
    return names


def _rows(exact: Result, public: Result, answer: Answer) -> Iterator[Deviation]:
    room = COUNT
    if "group" in exact.table:  # a group without a curve has up to two steps of rows
        groups = exact.table.group.nunique()
        room = COUNT * groups + 4 * HALF_STEP * (groups - public.table.group.nunique())
    yield Deviation("count", "rows", abs(public.nobs - answer["nobs"]), room)
    if (remaining := answer.get("flow", ()))[2:]:  # a release has a flow only with a filter
        for row, gone, left in zip(
            public.flow.itertuples(), [0, *-np.diff(remaining)], remaining, strict=True
        ):
            yield Deviation("count", row.step, abs(row.removed - gone), COUNT)
            yield Deviation("count", row.step, abs(row.remaining - left), room + COUNT * len(remaining))


def _half_of_third_digit(value: float) -> float:
    return 0.5 * 10.0 ** (floor(log10(abs(value))) - 2) if value else 0.0


# Table 1


def _table_one(case: Case, public: lf.Description, answer: Answer) -> Iterator[Deviation]:
    for column, rows in by_name(public.table, "column").items():
        theirs, groups = answer["columns"][column], by_name(rows, "group")
        for group, shown in groups.items():
            place, wanted = f"{column}, {group}", theirs["groups"][group]
            room = COUNT * max(1, len(groups) - 1) if group == "all" else COUNT
            yield Deviation("count", place, abs(shown["missing"].iloc[0] - wanted["missing"]), room)
            yield from (_levels if "levels" in wanted else _numbers)(place, shown, wanted, room)
        if "smd" in theirs and not isnan(smd := groups.pop("all")["smd"].iloc[0]):
            yield _difference(column, smd, [*groups.values()])


def _levels(place: str, shown: pd.DataFrame, wanted: Answer, room: int) -> Iterator[Deviation]:
    whole = sum(wanted["levels"].values())
    for row in shown.to_dict("records"):
        count = wanted["levels"].get(plain(row["level"]), 0)
        yield Deviation("count", place, abs(row["count"] - count), room)
        of_whole = room * max(2, len(shown))
        limit = (room + of_whole * count / whole) / max(1, whole - of_whole)
        yield Deviation("percentage", place, abs(row["percent"] / 100 - count / whole), limit)
    yield Deviation("percentage", f"{place}, sum", max(0, shown["percent"].sum() - 100), 1e-9)


def _numbers(place: str, shown: pd.DataFrame, wanted: Answer, room: int) -> Iterator[Deviation]:
    row = shown.iloc[0]
    yield Deviation("count", place, abs(row["count"] - wanted["count"]), room)
    for name in ("mean", "sd", "q25", "median", "q75"):
        of_search = _DIGITS_OF_R if name in ("mean", "sd") else 1 / 2000
        limit = _half_of_third_digit(wanted["sd"]) + of_search * abs(wanted[name])
        yield Deviation("mean, SD or quartile", f"{place}, {name}", abs(row[name] - wanted[name]), limit)


def _difference(column: str, smd: float, groups: list[pd.DataFrame]) -> Deviation:
    """Compare it with what tableone gives for the released cells, each of which is compared with R's."""

    def between(a: pd.DataFrame, b: pd.DataFrame) -> float:
        if a["level"].isna().all():
            spread = sqrt((a["sd"].item() ** 2 + b["sd"].item() ** 2) / 2)
            return abs(a["mean"].item() - b["mean"].item()) / spread
        p, q = (cells["count"].to_numpy()[1:] / cells["count"].sum() for cells in (a, b))
        covariance = (np.diag(p + q) - np.outer(p, p) - np.outer(q, q)) / 2
        return sqrt((p - q) @ np.linalg.solve(covariance, p - q))

    return Deviation(
        "SMD", column, abs(smd - np.mean([between(*two) for two in combinations(groups, 2)])), 1e-6
    )


# Curves


def stated_moves(public: Result) -> dict[str, tuple[float, float]]:
    """Return what the note says of each group's rounding: anywhere, and while half of it is at risk."""
    note = next(note for note in public.notes if note.startswith("that rounding can move"))
    groups = [*map(plain, public.table.group.unique())]
    moves = [*map(float, re.findall(r"(?:about|by|,) ([\d.]+)(?= for |;|$)", note))]
    return dict(zip(groups, zip(moves, moves[-len(groups) :], strict=False), strict=False))


def _curves(case: Case, public: lf.SurvivalCurves, answer: Answer) -> Iterator[Deviation]:
    at_times, moves = by_name(public.at_times, "group"), stated_moves(public)
    is_weighted = "standardise" in case.r or not {"weights_col", "propensity"}.isdisjoint(case.arguments)
    for group, table in by_name(public.table, "group").items():
        size, shown = table.at_risk.iloc[0], at_times[group]
        if "adjusted" in answer:
            asked = answer["adjusted"][group]
            pairs = [(shown, _adjusted_curve(asked, is_incidence="incidence" in table))]
        else:
            wanted = answer["groups"][group]
            asked, at_ends = (
                wanted.get("at_times"),
                table.assign(at_risk=table.at_risk.shift(-1, fill_value=1)),
            )
            pairs = [(rows, exact_curve(wanted["steps"], rows.time)) for rows in (shown, at_ends)]
            yield from _counts_and_median(group, table, by_name(public.medians, "group")[group], wanted)
        if asked:
            yield Deviation("count", group, (shown.at_risk - asked["at_risk"]).abs().max(), 4 * HALF_STEP)
        for rows, exact in pairs:
            for ours, theirs in zip(rows.to_dict("records"), exact.to_dict("records"), strict=True):
                anywhere, early = moves[group]
                limit = early if ours["at_risk"] >= size / 2 else anywhere
                if not is_weighted:  # whatever the note says: four rounded counts, and the last digit
                    limit = min(limit, 4 * HALF_STEP / ours["at_risk"] + 5 / size)
                for name, value in theirs.items():
                    quantity, factor = (
                        ("interval", OF_INTERVAL) if name in ("lower", "upper") else ("curve", 1)
                    )
                    yield Deviation(
                        quantity, f"{group}, {ours['time']:g}", abs(ours[name] - value), factor * limit
                    )
    for name, limit in LOG_RANK.items():
        if name in answer and (test := getattr(public, name)) is not None:
            theirs = answer[name]["statistic"]
            yield Deviation(
                "test", name, abs(test.statistic - theirs), 0.005 + limit * (2 * sqrt(theirs) + limit)
            )


def _adjusted_curve(wanted: Answer, *, is_incidence: bool) -> pd.DataFrame:
    free, error = (pd.Series(wanted[name], dtype=float) for name in ("free", "se"))
    inner = free.where((free > 0) & (free < 1))
    power = np.exp(ndtri(0.975) * error / inner / -np.log(inner))
    low, high = inner**power, inner ** (1 / power)
    if is_incidence:
        return pd.DataFrame({"incidence": 1 - free, "lower": 1 - high, "upper": 1 - low})
    return pd.DataFrame({"survival": free, "lower": low, "upper": high})


def _counts_and_median(
    group: str, table: pd.DataFrame, median: pd.DataFrame, wanted: Answer
) -> Iterator[Deviation]:
    steps, ours = wanted["steps"], median.iloc[0]
    so_far = np.r_[0, np.cumsum(steps["events"])][np.searchsorted(steps["time"], table.time, side="right")]
    errors = (table.events.fillna(HALF_STEP).cumsum() - so_far).abs()
    yield Deviation("count", f"events of {group}", errors[table.events != table.at_risk].max(), HALF_STEP)
    yield Deviation("count", f"rows of {group}", abs(ours["rows"] - wanted["rows"]), HALF_STEP)
    yield Deviation("count", f"all events of {group}", abs(ours["events"] - sum(steps["events"])), HALF_STEP)
    for name, theirs in wanted["medians"].items():
        if theirs is not None and theirs <= (wanted["ten_at_risk_until"] or 0):
            limit = MEDIAN * theirs + _half_of_third_digit(theirs)
            yield Deviation("median", f"{group}, {name}", abs(ours[name] - theirs), limit)


# Regressions


def _fit(case: Case, public: lf.RegressionResult, answer: Answer) -> Iterator[Deviation]:
    """Yield the errors of an exact fit, with room for the last digit where figures are rounded."""
    is_redacted = public.params.isna().any()
    if "spline_tests" in answer and public._shown.part("spline_tests") is None:
        answer = {key: value for key, value in answer.items() if not key.startswith("spline")}
    for error in deviations(case, public, {key: answer[key] for key in answer.keys() - {"flow"}}):
        is_of_redaction = is_redacted and error.quantity.startswith(("terms", "df of"))
        if error.quantity == "rows" or is_of_redaction:
            continue
        is_rounded = error.quantity.startswith("smd") or re.search("contrasts|means", error.quantity)
        digit = 0.005 if is_redacted or is_rounded else 0
        quantity = "coefficient or SE" if error.quantity in _OF_FIT else "further table"
        yield Deviation(quantity, f"{error.quantity} {error.place}", error.error, error.limit + digit)
    table = public.table
    for name, sign in (("lower", -1), ("coef", 0), ("upper", 1)):
        end = table.coef + sign * stdtrit(table.get("df", np.inf), 0.975) * table.se
        yield Deviation("interval", name, ((table[name] - end) / table.se).abs().max(), 1e-6)
        if "ratio" not in table:
            continue
        ratios = table["ratio" if name == "coef" else f"ratio_{name}"]
        yield Deviation("ratio", name, (np.log(ratios[ratios > 1e-300]) - table[name]).abs().max(), 1e-9)


# Validations


def _validation(public: lf.ValidationResult, answer: Answer) -> Iterator[Deviation]:
    """Yield the errors of estimates that end at their SE's second digit, and of what counts give."""
    for group, rows in by_name(public.table, "group").items():
        ours, wanted = rows.drop(columns="group").astype(float).iloc[0], answer["groups"][group]
        yield Deviation("count", f"events of {group}", abs(ours["events"] - wanted["events"]), COUNT)
        for name, (value, se) in (wanted["areas"] | wanted["calibration"]).items():
            limit = auroc_limit(wanted) if name in wanted["areas"] else EXACT_FIT[0] * se
            yield Deviation(
                "measure of a validation", f"{group}, {name}", abs(ours[name] - value), limit + se / 20
            )
        for name, (value, se) in wanted.get("within", {}).items():
            error = abs(ours[f"{name}_within"] - value)
            yield Deviation("measure of a validation", f"{group}, {name} within", error, EXACT + se / 20)
        # A censoring weight or a patient's rows make one event count for more.
        observed = wanted["means"]["observed"]
        limit = 2 * COUNT * observed / wanted["events"]
        yield Deviation("observed risk", group, abs(ours["observed"] - observed), limit)
    benefit = public.net_benefit.astype(float)
    for name, values in answer["net_benefit"].items():
        yield Deviation("net benefit", name, ((benefit[name] - values).abs() / benefit.rounding).max(), 1)
