"""What the task needs of a kind of analysis."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Protocol

from ledgerfed.data.series.arrays import Booleans
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Describe, Term
from ledgerfed.protocol.totals import Ask
from ledgerfed.protocol.versions import Rules
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.words import Table
from ledgerfed.tasks.statistics.plans.planned_fits import Entry
from ledgerfed.tasks.statistics.plans.variables import Codebook
from ledgerfed.tasks.statistics.row_sets import RowSet
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.counts import Sums
from ledgerfed.tasks.statistics.unit_check import MeanComparison

DO_NOT_TAKE_PART: Final = "do not take part, and ask the founder to make the plan with ledgerfed"
"""The remedy for a plan that does not follow from its own settings."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanContext:
    """What an analysis is made from, besides its own `[[analysis]]`.

    Attributes:
        codebook: the plan's columns.
        rules: the version of the rules that the analysis is made under; None before rules 9.
        rule_set: how the plan is read and computed.
        by_patient: whether a patient's rows stay apart, as a cluster.
        described: in a plan with flags its Tables 1, on which a regression's guards depend; otherwise None.
    """

    codebook: Codebook
    rules: int | None
    rule_set: Rules
    by_patient: bool
    described: Sequence[Describe] | None


class AnalysisAnswers(Protocol):
    """A site's rows in one analysis."""

    def answer(self, ask: Ask) -> Sums | None:
        """Return the sums for each quantity of an ask; None if the analysis has no such step."""

    def compare_means(self, table: Table, /) -> Iterable[MeanComparison]:
        """Return the site's values of each column whose mean over all sites the certified table has."""

    def find_doubts(self, result: AnalysisResult, site: str, /) -> Iterable[str]:
        """Return what the site's own rows say against a result; `site` is its name."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Kind[Analysis]:
    """A row of the table of analyses.

    Attributes:
        keys: for each value of `kind` that gives this analysis, the further keys that an `[[analysis]]` may
            have besides `name` and `subset`.
        plan: makes the analysis from its name, its `[[analysis]]` and its filters, or raises
            InvalidValueError.
        written: returns those keys of an analysis as a person writes them; an empty value is left out.
        require_derivable: raises InvalidValueError for an analysis of another organisation's plan that must
            be refused under all rules. It gets a function that makes the analysis again from `written`.
        columns: returns the columns that a site must have for it, besides those of its filters.
        weights: returns its column of weights, if it has one.
        in_words: returns what it computes, for those who approve it.
        answers: returns a site's part in it, from all the site's rows. It must apply the filters.
        select: returns which of a site's rows it uses, if they pass its filters.
        count_cells: yields the counts of its `cells` in consensus, from just the rows that it uses.
        row_sets: yields the sets of rows of which a certified table shows figures, all its rows first. It
            gets that set, still without its columns.
    """

    keys: Mapping[str, Sequence[str]]
    plan: Callable[[str, Entry, tuple[str, ...], PlanContext], Analysis]
    written: Callable[[Analysis], dict[str, Any]]
    require_derivable: Callable[[Analysis, AnalysisPlan, Callable[[], Analysis]], None] | None
    columns: Callable[[Analysis], Iterable[str]]
    weights: Callable[[Analysis], Term | None]
    in_words: Callable[[Analysis], str]
    answers: Callable[[AnalysisPlan, Analysis, Rows], AnalysisAnswers]
    select: Callable[[AnalysisPlan, Analysis, Rows], Booleans]
    count_cells: Callable[[AnalysisPlan, Analysis, Rows], Iterable[int]]
    row_sets: Callable[[Analysis, Table, AnalysisPlan, RowSet], Iterable[RowSet]]
