"""Why a person must check a result before others read it. The reasons have exact counts.

A result needs a check if:
1. its plan redacts or rounds less than the defaults;
2. a set of its rows is within NEAR of a set of another result, in any study of the site. If other conditions
   select that set, equal sizes count too: they may be other rows, and otherwise the check itself would tell
   its readers whether a filter has found somebody;
3. it has the mean of a number that is derived piecewise from another whose mean is shown;
4. another study has the same analysis with as many rows, and other figures;
5. an analysis of its plan with other conditions is not finished, and so may become its neighbour.

Internal: it may change in any release.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import isclose
from operator import attrgetter
from typing import Final

from ledgerfed.display.wording import Wording, compose
from ledgerfed.protocol.statistics.analysis_plan import ROUND_TO, Analysis, AnalysisPlan
from ledgerfed.results.statistics.result import NEAR, AnalysisResult
from ledgerfed.results.value import RUNNING
from ledgerfed.tasks.statistics.kinds.table import kind_of
from ledgerfed.tasks.statistics.row_sets import Condition, Definition, RowSet, conditions_of

USUAL_MIN_CELL: Final = 5
_LABELS: Final = ("column", "level", "group", "term", "time")
_FIGURES: Final = ("count", "mean", "coef", "events", "expected", "auroc", "against", "brier")
_TOLERANCE: Final = 1e-7
"""Two studies of the same rows differ by less, which is the rounding of their sums."""
_SIZE: Final = attrgetter("size")


@dataclass(frozen=True, slots=True)
class _Output:
    """An exact `result` with its `sets` by size; `study` is None for the study that is checked."""

    study: str | None
    result: AnalysisResult
    sets: Sequence[RowSet]

    @property
    def in_words(self) -> str:
        name = repr(self.result.name)
        return name if self.study is None else f"{name} in the study {self.study!r}"

    def sets_near(self, size: int, distance: int) -> Sequence[RowSet]:
        first = bisect_left(self.sets, size - distance, key=_SIZE)
        return self.sets[first : bisect_right(self.sets, size + distance, key=_SIZE)]


def reasons_to_check(
    plan: AnalysisPlan,
    results: Sequence[AnalysisResult],
    other_studies: Mapping[str, Sequence[AnalysisResult]],
) -> dict[str, tuple[str, ...]]:
    """Return the reasons for each exact result of a plan that is not running, by name; most have none."""
    own = [_output(None, result) for result in results if result.status != RUNNING]
    others = [_output(study, result) for study, theirs in other_studies.items() for result in theirs]
    running = [result for result in results if result.status == RUNNING]
    distance = max(NEAR, plan.min_cell - 1)
    reasons = {}
    for output in own:
        of_pairs = (next(_differences(output, other, distance), None) for other in (*own, *others))
        reasons[output.result.name] = (
            *_weakened_redaction(plan),
            *filter(None, of_pairs),
            *_unfinished_neighbours(output.result, running, plan),
        )
    return reasons


def _output(study: str | None, result: AnalysisResult) -> _Output:
    analysis, plan = result.analysis, result.plan
    if analysis is None or plan is None or not result.rows:  # it shows no figures
        return _Output(study, result, [])
    whole = RowSet(
        size=result.table["rows"], conditions=_conditions(analysis, plan), columns=frozenset(), is_whole=True
    )
    sets = kind_of(analysis).row_sets(analysis, result.table, plan, whole)
    return _Output(study, result, sorted((rows for rows in sets if rows.size), key=_SIZE))


def _conditions(analysis: Analysis, plan: AnalysisPlan) -> frozenset[Condition]:
    return conditions_of(analysis.subset, kind_of(analysis).weights(analysis), plan)


def _weakened_redaction(plan: AnalysisPlan) -> Iterator[str]:
    if plan.min_cell < USUAL_MIN_CELL:
        yield compose(
            "Its plan has {}{}, below the usual {}, so it can show figures of very few patients.",
            Wording("min_cell = ", "a smallest count of "),
            plan.min_cell,
            USUAL_MIN_CELL,
        )
    if plan.round_to is not None and plan.round_to < ROUND_TO:
        yield compose(
            "Its plan has {}{}, below the usual {}, so differences of its counts can show very few patients.",
            Wording("round_to = ", "counts rounded to "),
            plan.round_to,
            ROUND_TO,
        )


def _unfinished_neighbours(
    result: AnalysisResult, running: Sequence[AnalysisResult], plan: AnalysisPlan
) -> Iterator[str]:
    if result.analysis is None or not result.rows:
        return
    for other in running:
        if other.analysis and _conditions(other.analysis, plan) != _conditions(result.analysis, plan):
            yield f"{other.name!r} has other filters and is not finished, so the two cannot be compared yet."


def _differences(output: _Output, other: _Output, distance: int) -> Iterator[str]:
    """Yield how the difference of two results can show a few patients; rules 2 to 4."""
    for ours in sorted(output.sets, key=lambda rows: not rows.is_whole):
        for theirs in sorted(other.sets_near(ours.size, distance), key=lambda rows: not rows.is_whole):
            are_whole = ours.is_whole and theirs.is_whole
            if not (are_whole and other.study is None) and not _may_be_the_same_patients(ours, theirs):
                continue
            if ours.mean_of and theirs.mean_of and _are_variants(ours.mean_of, theirs.mean_of):
                yield (
                    f"It has the mean of {ours.mean_of.text}, and {other.in_words} that of "
                    f"{theirs.mean_of.text}. As they are derived, they may differ in only a few patients."
                )
            if other is output:
                continue
            both = f"It has {ours.in_words}, and {other.in_words} has {theirs.in_words}"
            if ours.size != theirs.size:
                yield f"{both}. Subtracting the results can show the patients who are in only one of them."
            elif ours.conditions != theirs.conditions:
                yield f"{both}, selected in another way. If a few differ, subtracting can show them."
            elif (
                are_whole
                and 0 < (output.result.left_out or 0) <= distance
                and _need_other_columns(ours, theirs)
            ):
                yield f"{both}, but they need other columns, so each may leave out other patients."
            elif are_whole and other.study is not None and _disagree(output.result, other.result):
                yield f"{both}, but other figures. Subtracting can show the rows that were changed."


def _may_be_the_same_patients(ours: RowSet, theirs: RowSet) -> bool:
    """Return whether figures of one column may be of nearly the same rows, and not of as many by chance."""
    if ours.columns.isdisjoint(theirs.columns):
        return False
    if ours.conditions <= theirs.conditions or theirs.conditions <= ours.conditions:
        return True
    levels = {condition.subject: condition.level for condition in ours.conditions if condition.level}
    exclude_each_other = any(
        condition.level and levels.get(condition.subject, condition.level) != condition.level
        for condition in theirs.conditions
    )
    return (
        not exclude_each_other and _selects_by_group_of(ours, theirs) and _selects_by_group_of(theirs, ours)
    )


def _selects_by_group_of(rows: RowSet, other: RowSet) -> bool:
    selecting = {name for condition in rows.conditions for name in condition.subject.sources}
    return all(selecting & group.subject.sources for group in other.groups)


def _are_variants(first: Definition, second: Definition) -> bool:
    if first == second or first.sources.isdisjoint(second.sources):
        return False
    return first.is_piecewise or second.is_piecewise


def _need_other_columns(ours: RowSet, theirs: RowSet) -> bool:
    return not (ours.columns <= theirs.columns or theirs.columns <= ours.columns)


def _disagree(result: AnalysisResult, other: AnalysisResult) -> bool:
    if result.title != other.title:
        return False
    ours, theirs = _figures(result), _figures(other)
    return not all(isclose(ours[key], theirs[key], rel_tol=_TOLERANCE) for key in ours.keys() & theirs.keys())


def _figures(result: AnalysisResult) -> dict[tuple[object, ...], float]:
    return {
        (*map(row.get, _LABELS), name): row[name]
        for row in result.records()
        for name in _FIGURES
        if row.get(name) is not None
    }
