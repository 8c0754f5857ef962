"""Survival curves as a life table, with 95 % log-log intervals by Greenwood's formula, and log-rank tests.

A row is a group in a time bin: `time` is the bin's end, `at_risk` counts at its start, and `survival` is the
Kaplan-Meier estimate at its end. With a competing event, the row has the cumulative `incidence` instead.

The certified table has a list for each group, with an entry for each bin, under each of these keys:
- `at_risk`, `at_end`, `events` and `censored` are counts;
- `survival`, and `greenwood`, the variance of its logarithm, are decimal texts. They stop where the curve
  ends. With a competing event, `survival` is one less the incidence.

A plan writes its times in millionths, and all its groups have its bins. Only in a plan with flags were each
group's bins merged until they had `min_cell` events; its `edges` say how, and `beyond` counts those who are
still at risk after the last.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, zip_longest
from math import erfc, exp, lgamma, log, sqrt
from statistics import NormalDist
from sys import float_info
from typing import Any, Final

from ledgerfed.display.notes import Note, decisive
from ledgerfed.display.numbers import readable
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves
from ledgerfed.results.site_confounding import CONFOUNDED, holds_only_across_sites
from ledgerfed.results.statistics.parts import Counter, exactly
from ledgerfed.results.statistics.weights import note_capped_weights, note_propensity, rows_in_words
from ledgerfed.results.statistics.words import Z_95, Row, Table, figure, group_names, rows_left_out

HEADER: Final = ("group", "time", "at_risk", "events", "censored", "survival", "lower", "upper")
_INCIDENCE_HEADER: Final = (*HEADER[:5], "incidence", "lower", "upper", "competing")
_UNLIKE_TESTS: Final = 0.25
"""Without confounding, stratification seldom changes a z statistic by this share."""
_LARGEST_EXPONENT: Final = 700.0
"""`exp` overflows a float a little above 709."""


@dataclass(frozen=True, slots=True)
class LogRank:
    """A log-rank test of the hypothesis that all groups have the same curve.

    Attributes:
        statistic: the chi-square statistic.
        df: its degrees of freedom.
        pvalue: the probability of a larger statistic under that hypothesis.
        most_events: the test's direction, which is the group with the most events beyond those expected; only
            the stratified test has it, in plans from version 0.6.0 on.
    """

    statistic: float
    df: int
    pvalue: float
    most_events: str | None = None


def header_of(analysis: Curves) -> tuple[str, ...]:
    """Return the header of the rows; those of cumulative incidence end with the competing events."""
    return HEADER if analysis.competing is None else _INCIDENCE_HEADER


def make_rows(analysis: Curves, table: Table, plan: AnalysisPlan) -> Iterator[Row]:
    """Yield the bins of every group; where a curve has ended, only its counts."""
    if plan.rule_set.has_fine_time_bins:
        return _make_rows_of_planned_bins(analysis, table, plan)
    return _make_rows_of_merged_bins(analysis, table, plan)


def _make_rows_of_planned_bins(analysis: Curves, table: Table, plan: AnalysisPlan) -> Iterator[Row]:
    """Yield the bins in which any group has somebody at risk, and later ones that end at an asked time."""
    followed_bins = max(len(curve) for curve in table["survival"])
    for place, group in enumerate(group_names(analysis.by, plan)):
        estimates = [
            (figure(survival), figure(greenwood))
            for survival, greenwood in zip(table["survival"][place], table["greenwood"][place], strict=True)
        ]
        for bin_index, end in enumerate(analysis.edges[1:]):
            is_asked = end in analysis.times
            if bin_index >= followed_bins and not is_asked:
                continue
            if bin_index < len(estimates):
                survival, greenwood = estimates[bin_index]
            elif is_asked or not estimates[-1][0]:  # carried forward on request, or because 0 stays 0
                survival, greenwood = estimates[-1]
            else:
                survival, greenwood = None, None
            counts = [table[key][place][bin_index] for key in ("at_risk", "events", "censored")]
            row: Row = (group, end / MILLION, *counts, *estimate_of(analysis, survival, greenwood))
            if analysis.competing:
                row = (*row, table["competing"][place][bin_index])
            yield row


def _make_rows_of_merged_bins(analysis: Curves, table: Table, plan: AnalysisPlan) -> Iterator[Row]:
    """Yield each group's own bins, in a plan with flags."""
    for place, group in enumerate(group_names(analysis.by, plan)):
        ends = [float(edge) for edge in table["edges"][place][1:]]
        columns = [table[key][place] for key in ("at_risk", "events", "censored", "survival", "greenwood")]
        for end, at_risk, events, censored, survival_text, greenwood_text in zip_longest(ends, *columns):
            survival = figure(survival_text)
            lower, upper = interval_of(survival, figure(greenwood_text))
            yield group, end, at_risk, events, censored, survival, lower, upper


def merge_to_asked_times(rows: Sequence[Row], analysis: Curves) -> Iterator[Row]:
    """Yield for each group one row for the bins up to each asked time, and one for those after the last.

    It has the number at risk of its first bin, the estimate of its last, and the sums of the other counts.
    """
    header = header_of(analysis)
    asked_times = [time / MILLION for time in analysis.times]

    def find_period(record: dict[str, Any]) -> tuple[str, int]:
        return record["group"], sum(time < record["time"] for time in asked_times)

    records = [dict(zip(header, row, strict=True)) for row in rows]
    for _, period in groupby(records, find_period):
        bins: list[dict[str, Any]] = list(period)
        merged = {**bins[-1], "at_risk": bins[0]["at_risk"]}
        for count in ("events", "censored", "competing"):
            if count in header:
                merged[count] = sum(record[count] for record in bins)
        yield tuple(merged.values())


def estimate_of(analysis: Curves, survival: float | None, greenwood: float | None) -> Row:
    """Return the estimate and the ends of its interval: survival, or with a competing event the incidence."""
    lower, upper = interval_of(survival, greenwood)
    if analysis.competing is None:
        return survival, lower, upper
    return tuple(None if share is None else 1 - share for share in (survival, upper, lower))


def interval_of(survival: float | None, greenwood: float | None) -> tuple[float | None, float | None]:
    """Return the 95 % interval of log(-log survival), transformed back; a survival of 0 or 1 has none."""
    if survival is None or greenwood is None or not 0 < survival < 1:
        return None, None
    half_width = Z_95 * sqrt(greenwood) / -log(survival)
    power = exp(min(_LARGEST_EXPONENT, half_width))
    return survival**power, survival ** (1 / power)


def make_notes(analysis: Curves, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield notes on what was left out and merged, where curves end early, and why a test is missing."""
    needed = [analysis.time, analysis.event]
    if analysis.competing:
        needed.append(analysis.competing)
    if analysis.by:
        needed.append(analysis.by)
    if analysis.weights or analysis.propensity:
        needed.append("a weight above 0")
    yield from rows_left_out(table, f"{', '.join(needed[:-1])} or {needed[-1]}")
    if plan.rule_set.has_fine_time_bins:
        yield from _note_planned_bins(analysis, table, plan)
    else:
        yield from _note_merged_bins(analysis, table, plan)


def _note_planned_bins(analysis: Curves, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield a note for each group whose follow-up ends before an asked time, and any on the tests."""
    for place, survival in enumerate(table["survival"]):
        at_end = table["at_end"][place]
        unreached = [time for time in analysis.times if time and not at_end[analysis.edges.index(time) - 1]]
        if unreached and float(survival[-1]):
            nobody = f"nobody with {plan.group_name(analysis.by, place)}" if analysis.by else "nobody"
            yield (
                f"{nobody} is followed until {readable(unreached[0] / MILLION)}; the last estimate is "
                "carried forward"
            )
    has_groups = len(table["survival"]) > 1
    if analysis.is_adjusted:
        yield from note_adjustment(analysis, table)
    if not analysis.has_tests:
        return
    if has_groups and table["chi2"] is None:
        yield "there is no log-rank test, because no two groups are at risk of an event together"
    elif has_groups and table["stratified"]["chi2"] is None:
        yield "there is no log-rank test within members, because none has two groups at risk of an event"


def note_adjustment(analysis: Curves, table: Table, show_count: Counter = exactly) -> Iterator[str]:
    """Yield the notes on curves with weights or a competing event.

    `show_count` gives a number of rows as the reader may see it; a release passes its rounding.
    """
    if analysis.is_standardised:
        yield (
            "the groups' shares differ between sites, so each site weights a row by 1 / its group's share "
            "there; every curve is then of the same mix of sites"
        )
        if table["without_weight"]:
            rows = rows_in_words(show_count, table["without_weight"])
            yield f"sites that lack a group have no weight in the curves; they have {rows}"
    if analysis.is_weighted:
        yield "estimates are weighted, and counts are not; robust intervals take the weights as known"
        yield from note_capped_weights(table, show_count)
        yield from note_propensity(table, show_count)
    if len(table["survival"]) > 1 and not analysis.has_tests:
        adjustments = []
        if analysis.competing:
            adjustments.append("competing event")
        if analysis.weights or analysis.propensity:
            adjustments.append("weights")
        same = " and ".join(adjustments)
        yield f"to test the difference between groups, fit a Cox model with the same {same}"


def _note_merged_bins(analysis: Curves, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield how a plan with flags has merged the bins, and what that did to the curves and the test."""
    bins_by_group = [len(edges) - 1 for edges in table["edges"]]
    fewest, most, planned = min(bins_by_group), max(bins_by_group), len(analysis.edges) - 1
    has_groups, has_test = len(bins_by_group) > 1, table["chi2"] is not None

    bins = f"{fewest} to {most}" if fewest < most else f"{most}"
    bins += " bin" if most == 1 else " bins"
    if has_groups:
        bins += " for each group"
    if fewest < planned:
        bins += f", merged from {planned} so that each has {plan.min_cell} events or more"
    yield f"times are in {bins}; survival is estimated at their ends"

    for place, survival in enumerate(table["survival"]):
        of_group = f" of {plan.group_name(analysis.by, place)}" if analysis.by else ""
        edges = [float(edge) for edge in table["edges"][place]]
        estimated_bins = len(survival)
        if estimated_bins < bins_by_group[place] and table["at_risk"][place][estimated_bins]:
            yield decisive(
                f"the curve{of_group} ends at {readable(edges[estimated_bins])}: in the next bin, the "
                "unknown order of events and censoring would matter; give other times",
                "curves that end early",
            )
        if beyond := table["beyond"][place]:
            left_out_of = "the table and the log-rank test" if has_test else "the table"
            yield (
                f"after {readable(edges[-1])}, with {beyond:,}{of_group} still at risk, no bin is shown to "
                f"have enough events: any are left out of {left_out_of}"
            )

    if has_test:
        common_bins = len(table["common"]) - 1
        if common_bins < most:
            noun = "bin" if common_bins == 1 else "bins"
            yield f"the log-rank test compares the groups in {common_bins} common {noun}"
    elif has_groups:
        yield "there is no log-rank test, because a group is never at risk of an event beside the others"


def log_rank(table: Table, groups: Sequence[str] = ()) -> LogRank | None:
    """Return the test of a certified table, or of its `stratified` part; None if it has no statistic.

    `groups` are the plan's, also the empty ones.
    """
    statistic = figure(table["chi2"])
    if statistic is None:
        return None
    df = table["df"] if "df" in table else len(table["at_risk"]) - 1
    most_events = groups[table["most_events"]] if "most_events" in table and statistic else None
    return LogRank(statistic, df, chi_square_tail(statistic, df), most_events)


def note_pooled_curves(
    analysis: Curves, table: Table, pooled: LogRank | None, stratified: LogRank | None
) -> Iterator[str]:
    """Yield that sites may explain why the groups differ, if a plan pools them whatever their shares."""
    if analysis.site_effects or analysis.by is None:
        return
    if analysis.is_adjusted and table.get("members", 0) > 1:
        yield Note("the curves are not adjusted for site, which may explain why they differ", CONFOUNDED)
    if pooled is None:
        return
    pooled_z, within_z = _as_z(pooled), 0.0 if stratified is None else _as_z(stratified)
    if holds_only_across_sites(pooled_z, within_z):
        yield decisive(
            "differences between sites may explain why the curves differ: the log-rank test within sites "
            "does not confirm the pooled one",
            CONFOUNDED,
        )
    elif max(pooled_z, within_z) > Z_95 and abs(within_z - pooled_z) > max(1, pooled_z * _UNLIKE_TESTS):
        yield decisive(
            "the log-rank test within sites is far from the pooled one, and may even point the other way; "
            "a Cox model gives the direction within sites",
            CONFOUNDED,
        )


def _as_z(test: LogRank) -> float:
    """Return the z statistic with the same two-sided p-value."""
    return -NormalDist().inv_cdf(min(0.5, max(float_info.min, test.pvalue / 2)))


def chi_square_tail(statistic: float, df: int) -> float:
    """Return the probability that a chi-square variable with `df` degrees of freedom exceeds `statistic`.

    That is Q(df / 2, statistic / 2), the regularised upper incomplete gamma function. It starts from
    Q(0, x) = 0 or Q(1/2, x) = erfc(sqrt x), and climbs by Q(a + 1, x) = Q(a, x) + x^a e^-x / Gamma(a + 1).
    """
    x = statistic / 2
    if x <= 0:
        return 1.0
    start = erfc(sqrt(x)) if df % 2 else 0.0
    shapes = [twice / 2 for twice in range(df % 2, df, 2)]
    return min(1.0, start + sum(exp(a * log(x) - x - lgamma(a + 1)) for a in shapes))
