"""The validation of predicted risks, as the task plans, answers and checks it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cached_property
from math import sqrt
from typing import Final

from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.display.wording import compose
from ledgerfed.membership.scored_cases import input_doubts
from ledgerfed.protocol.statistics.analysis_plan import (
    AnalysisPlan,
)
from ledgerfed.protocol.statistics.plan_words import (
    name_column,
    validation_in_words,
)
from ledgerfed.protocol.statistics.validation import VALIDATE, Validation
from ledgerfed.protocol.totals import Ask
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.validation.doubts import on_reversed_site
from ledgerfed.results.statistics.words import Z_95, Table
from ledgerfed.tasks.statistics.kinds.kind import Kind, PlanContext
from ledgerfed.tasks.statistics.plans.planned_fits import (
    Entry,
)
from ledgerfed.tasks.statistics.plans.planned_validation import (
    VALIDATION_KEYS,
    validation_of,
    written_validation,
)
from ledgerfed.tasks.statistics.plans.variables import (
    format_millionths,
)
from ledgerfed.tasks.statistics.row_sets import Condition, RowSet, define_column, list_groups, sources_of
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.cell_counts import count_validated
from ledgerfed.tasks.statistics.site_sums.counts import (
    Sums,
)
from ledgerfed.tasks.statistics.site_sums.validation_answers import ValidationAnswers
from ledgerfed.tasks.statistics.subsets import apply_filters
from ledgerfed.tasks.statistics.unit_check import MeanComparison


def _plan(name: str, entry: Entry, subset: tuple[str, ...], context: PlanContext) -> Validation:
    return validation_of(name, entry, subset, context.codebook)


def _in_words(analysis: Validation) -> str:
    words = compose("validation of {}", validation_in_words(analysis))
    if analysis.trained is not None:
        words = compose("{}, training patients marked by {}", words, name_column(analysis.trained))
    return compose("{}, net benefit at {}", words, ", ".join(map(format_millionths, analysis.thresholds)))


class _Answers:
    def __init__(self, plan: AnalysisPlan, analysis: Validation, rows: Rows) -> None:
        self._plan, self._analysis, self._rows = plan, analysis, rows

    @cached_property
    def _sums(self) -> ValidationAnswers:
        rows, _ = apply_filters(self._rows, self._analysis.subset, self._plan)
        return ValidationAnswers(self._plan, self._analysis, rows)

    def answer(self, ask: Ask) -> Sums | None:
        return self._sums.answer(ask) if ask.step in (VALIDATE, SITES) else None

    def compare_means(self, _table: Table, /) -> Iterable[MeanComparison]:
        return ()

    def find_doubts(self, result: AnalysisResult, site: str, /) -> Iterator[str]:
        """Yield the doubts about a certified model's predictors, and one if the risks are reversed here."""
        if result.inputs:
            for doubt in input_doubts(self._rows.notes):
                yield f"{doubt.removesuffix('.')} at {site}."
        auroc = self._sums.own_estimates[0]
        if auroc is None:
            return
        logit, variance = auroc
        if logit + Z_95 * sqrt(variance) < 0:  # the whole interval is below the AUROC of chance
            yield on_reversed_site(site, self._analysis)


def _row_sets(analysis: Validation, table: Table, plan: AnalysisPlan, whole: RowSet) -> Iterator[RowSet]:
    """Yield all rows, those outside and inside the training, and those of each subgroup."""
    whole = replace(whole, columns=sources_of(analysis.columns, plan))
    yield replace(whole, mean_of=define_column(analysis.risk, plan))
    groups = list_groups(analysis.trained, plan)
    if analysis.trained is not None and not groups:  # a number of 0 and 1 has no levels
        groups = [Condition(define_column(analysis.trained, plan), level) for level in ("0", "1")]
    groups += list_groups(analysis.by, plan)
    for group, stratum in zip(groups, table["strata"][1:], strict=False):  # the first stratum is of all
        yield whole.in_group(group, stratum["patients"])


KIND: Final[Kind[Validation]] = Kind(
    keys={VALIDATE: VALIDATION_KEYS},
    plan=_plan,
    written=written_validation,
    require_derivable=None,
    columns=lambda analysis: analysis.columns,
    weights=lambda _: None,
    in_words=_in_words,
    answers=_Answers,
    select=lambda _, analysis, rows: rows.has(analysis.columns),
    count_cells=count_validated,
    row_sets=_row_sets,
)
