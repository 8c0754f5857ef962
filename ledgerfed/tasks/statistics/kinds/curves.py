"""Survival curves and cumulative incidence, as the task plans, answers and checks them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count
from typing import Any, Final

import numpy as np

from ledgerfed.display.wording import compose, join
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    MAX_TIMES,
    MILLION,
    AnalysisPlan,
    Curves,
)
from ledgerfed.protocol.statistics.fit_methods import ATE, AUTO, NO_EFFECTS
from ledgerfed.protocol.statistics.plan_words import (
    curves_in_words,
    grouping_in_words,
    name_column,
)
from ledgerfed.protocol.totals import Ask
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.words import Table
from ledgerfed.tasks.statistics.kinds.kind import DO_NOT_TAKE_PART, Kind, PlanContext
from ledgerfed.tasks.statistics.kinds.regression import modelled_columns
from ledgerfed.tasks.statistics.plans.planned_fits import (
    Entry,
    competing_of,
    default_edges,
    grouping_of,
    propensity_of,
    require_estimand_used,
    text_of,
    time_edges,
    weights_of,
)
from ledgerfed.tasks.statistics.plans.variables import (
    as_number,
    find_variable,
    format_millionths,
    millionths,
    range_from_zero,
    require_binary,
    times_of,
)
from ledgerfed.tasks.statistics.row_sets import RowSet, list_groups, sources_of
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.cases import columns_of, select_cases
from ledgerfed.tasks.statistics.site_sums.cell_counts import count_followed
from ledgerfed.tasks.statistics.site_sums.counts import (
    Sums,
)
from ledgerfed.tasks.statistics.site_sums.curve_answers import CurveRows
from ledgerfed.tasks.statistics.site_sums.fit_answers import (
    answer_fit_step,
    is_fit_step,
    read_ranges,
)
from ledgerfed.tasks.statistics.site_sums.follow_up import event_windows, merged_life_table
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel
from ledgerfed.tasks.statistics.subsets import narrow_codebook
from ledgerfed.tasks.statistics.unit_check import FOLLOW_UP_FACTOR, MeanComparison

_INCIDENCE: Final = "cumulative_incidence"
_KEYS: Final = ("time", "event", "by", "times", "weights_col", "propensity", "estimand", "site_effects")
_MOST_TICKS: Final = 20


def _plan(name: str, entry: Entry, subset: tuple[str, ...], context: PlanContext) -> Curves:
    codebook, rules = context.codebook, context.rules
    require_estimand_used(entry)
    if entry["kind"] == _INCIDENCE:
        text_of(entry, "competing")  # raises if it is missing
    time, event = text_of(entry, "time"), text_of(entry, "event")
    if time == event:
        raise InvalidValueError(f"{time!r} is both the time and the event; name two columns")
    _, longest = range_from_zero(find_variable(codebook, time), "a time")
    require_binary(find_variable(codebook, event), "an event")

    asked: tuple[int, ...] = ()
    if "times" in entry:
        asked = _read_asked_times(entry["times"], time, longest)
    inner_edges: Sequence[int]
    if context.rule_set.has_fine_time_bins:
        reported = asked or _choose_round_times(longest)
        inner_edges = (*reported, *time_edges(longest))
    else:  # a plan with flags has the asked times only as its edges
        inner_edges = asked or default_edges(longest)
        asked = ()
    edges = tuple(sorted({0, *inner_edges, longest}))

    plain = Curves(
        name=name, time=time, event=event, by=grouping_of(entry, codebook), edges=edges, times=asked
    )
    return replace(
        plain,
        subset=subset,
        competing=competing_of(entry, codebook),
        weights=weights_of(entry, codebook),
        propensity=propensity_of(entry, narrow_codebook(codebook, subset, rules), rules),
        estimand=entry.get("estimand", ATE),
        site_effects=_read_site_effects(entry, context),
    )


def _read_site_effects(entry: Entry, context: PlanContext) -> str | None:
    effects = entry.get("site_effects", AUTO if context.rule_set.compares_within_sites else NO_EFFECTS)
    if effects not in (AUTO, NO_EFFECTS):
        raise InvalidValueError(f'site_effects of curves is "{AUTO}" or "{NO_EFFECTS}", got {effects!r:.80}')
    return AUTO if effects == AUTO and "by" in entry else None


def _read_asked_times(given: object, column: str, longest: int) -> tuple[int, ...]:
    times = sorted({round(millionths(time, "times")) for time in times_of(given)})
    for time in times:
        if not 0 <= time <= longest:
            raise InvalidValueError(
                f"times has {format_millionths(time)}, and {column!r} runs from 0 to "
                f"{format_millionths(longest)}; leave that time out, or widen the range"
            )
    if len(set(times) - {0}) > MAX_TIMES:
        raise InvalidValueError(f"it asks for {len(times)} times; give 1 to {MAX_TIMES} times")
    return tuple(times)


def _choose_round_times(longest: int) -> tuple[int, ...]:
    """Return the multiples of a round step, some of which stand in for asked times."""
    steps = (digit * 10**power for power in count() for digit in (1, 2, 5))
    step = next(step for step in steps if longest // step <= _MOST_TICKS)
    return tuple(range(step, longest, step))


def _written(curves: Curves) -> dict[str, Any]:
    keys: dict[str, Any] = {
        "time": curves.time,
        "event": curves.event,
        "by": curves.by,
        "times": [as_number(time) for time in curves.times],
        "competing": curves.competing,
    }
    if curves.weights is not None:
        keys["weights_col"] = curves.weights.name
    if curves.propensity is not None:
        keys["propensity"] = curves.propensity.formula
    if "estimand" in curves.chosen():
        keys["estimand"] = curves.estimand
    if curves.by is not None and curves.site_effects is None:
        keys["site_effects"] = NO_EFFECTS
    return keys


def _require_derivable(curves: Curves, plan: AnalysisPlan, _make_again: Callable[[], Curves]) -> None:
    _, longest = range_from_zero(find_variable(plan.codebook, curves.time), "a time")
    if curves.edges[-1] != longest:
        raise InvalidValueError(
            f"its bins do not end with the range, at {format_millionths(longest)}; {DO_NOT_TAKE_PART}"
        )


def _in_words(curves: Curves) -> str:
    estimate = "Kaplan-Meier curves" if curves.competing is None else "cumulative incidence"
    time, event = name_column(curves.time), name_column(curves.event)
    words = compose("{} of {} with the event {}{}", estimate, time, event, grouping_in_words(curves.by))
    methods = [*curves_in_words(curves)]
    if curves.site_effects == AUTO:
        methods.append("standardised by site if the groups' shares differ between sites")
    return join(", ", [words, *methods])


@dataclass(frozen=True, slots=True, eq=False)
class _Answers:
    plan: AnalysisPlan
    curves: Curves
    rows: Rows

    def answer(self, ask: Ask) -> Sums | None:
        numbers = [int(number) for number in ask.numbers]
        rows = CurveRows.of(self.plan, self.curves, self.rows)
        propensity = self.curves.propensity
        if propensity is not None and is_fit_step(ask):
            remaining = iter(numbers)
            model = SiteModel(propensity, rows.treatment, ranges=read_ranges(propensity, remaining))
            return answer_fit_step(ask, model, remaining)
        match ask.step:
            case "windows":
                return event_windows(rows.followed, self.curves)
            case "life" if not self.plan.rule_set.has_fine_time_bins:
                return [*merged_life_table(rows.followed, self.curves, numbers), [rows.left_out]]
            case "life":
                return rows.life(numbers)
            case "split":
                return [rows.followed.fates(numbers)]
            case "overlap":
                return rows.overlap(numbers)
            case "fates":
                return rows.fates(iter(numbers))
            case "standardised-fates":
                return replace(rows, curves=self.curves.standardised()).fates(iter(numbers))
        return None

    def compare_means(self, table: Table, /) -> Iterator[MeanComparison]:
        """Yield the follow-up. The totals have only bins, so each time counts as the middle of its bin."""
        edges = np.array(self.curves.edges) / MILLION
        middles = (edges[:-1] + edges[1:]) / 2
        ended_by_bin = -np.diff(np.sum(table["at_risk"], axis=0), append=0)
        pooled_mean = middles @ ended_by_bin / table["rows"]
        times = CurveRows.of(self.plan, self.curves, self.rows).followed.time
        binned_times = middles[np.searchsorted(edges[1:-1], times)]
        yield MeanComparison(self.curves.time, binned_times, pooled_mean, table["rows"], FOLLOW_UP_FACTOR)

    def find_doubts(self, _result: AnalysisResult, _site: str, /) -> Iterable[str]:
        return ()


def _row_sets(curves: Curves, table: Table, plan: AnalysisPlan, whole: RowSet) -> Iterator[RowSet]:
    """Yield all rows, and those of each group, whose figures tell only of the outcome."""
    columns = [curves.time, curves.event, curves.competing, curves.by]
    if curves.propensity is not None:
        columns += modelled_columns(curves.propensity)
    yield replace(whole, columns=sources_of(columns, plan))
    of_outcome = replace(whole, columns=sources_of([curves.time, curves.event], plan))
    for group, at_risk in zip(list_groups(curves.by, plan), table["at_risk"], strict=False):
        yield of_outcome.in_group(group, at_risk[0])


KIND: Final[Kind[Curves]] = Kind(
    keys={"kaplan_meier": _KEYS, _INCIDENCE: (*_KEYS, "competing")},
    plan=_plan,
    written=_written,
    require_derivable=_require_derivable,
    columns=columns_of,
    weights=lambda curves: curves.weights,
    in_words=_in_words,
    answers=_Answers,
    select=select_cases,
    count_cells=count_followed,
    row_sets=_row_sets,
)
