"""The results of a statistics study, as the command line, Python, the API and the audit report all show them.

A study's *plan* lists its analyses: Table 1, survival curves, regressions, and validations of a risk model.
The rounds add up the members' sums, and leave in the global model one *certified table* for each analysis: a
JSON object of exact totals and estimates. `build_result` turns it into an `AnalysisResult`, with rows, notes
and further tables. `build_results` does so for a whole plan, and adds what depends on the rest of the study.

Rules:
- every figure follows from the certified table and the plan alone, so a node and a bundle show the same;
- an analysis has rows only if its result stands; if it failed, it has one line with value and remedy;
- all of it is exact, and for members. What is meant for others passes `disclosure/`;
- names stay as users gave them. Whoever prints them makes them safe (`display.text`).

A plan keeps the version of the protocol that it was made under; its `rule_set` says how that version behaves.
One from before version 8 is a *plan with flags*: noisy flags tested its cells before they were opened, and
small cells were merged. Its results have rows and notes, but no further tables.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import compress
from typing import Any, Final

from ledgerfed.consensus.totals.steps import Consent
from ledgerfed.display.notes import alarm, decisive
from ledgerfed.display.wording import Wording, column_name, compose, join
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.statistics.analysis_plan import (
    Analysis,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
    read_plan,
)
from ledgerfed.protocol.statistics.plan_words import curves_in_words, validation_in_words
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import progress_of
from ledgerfed.results.statistics import curves as study_curves
from ledgerfed.results.statistics import describe as study_describe
from ledgerfed.results.statistics import estimable as study_estimable
from ledgerfed.results.statistics import fits as study_fits
from ledgerfed.results.statistics import methods as study_methods
from ledgerfed.results.statistics import splines as study_splines
from ledgerfed.results.statistics import survival as study_survival
from ledgerfed.results.statistics.curves import LogRank
from ledgerfed.results.statistics.differences import with_differences
from ledgerfed.results.statistics.disclosure.regressions import (
    redacted_terms,
    why_curve_is_redacted,
    why_withheld,
)
from ledgerfed.results.statistics.incidence import add_incidence
from ledgerfed.results.statistics.parts import Part, flow_of
from ledgerfed.results.statistics.sites import add_summaries, site_notes, site_parts
from ledgerfed.results.statistics.validation import groups as validation_groups
from ledgerfed.results.statistics.validation.exact import exact_figures
from ledgerfed.results.statistics.validation.model import note_inputs
from ledgerfed.results.statistics.words import Row, Table, problem_of
from ledgerfed.results.value import RUNNING

NEAR: Final = 7
"""Two analyses get a warning if their numbers of rows differ by 1 to so many: subtracting one result from the
other can show these few patients."""
_KEYS_BY_GROUP: Final = (
    *("groups", "counts", "missing", "mean", "variance", "quartiles", "fine_counts"),
    *("edges", "at_risk", "at_end", "events", "censored", "beyond", "survival", "greenwood", "steps"),
    "blocks",
)
"""The lists of a certified table, and of its columns, that have an entry for each group. Those of Table 1 end
with one more, for all rows."""


@dataclass(frozen=True, slots=True)
class AnalysisResult:
    """The result of one analysis, exact or released.

    Attributes:
        name: the analysis's name in the plan.
        kind: its kind, such as "describe" or "cox".
        status: RUNNING, "done", "rough" for a fit that has not fully converged, or why it has no result.
        header: the names of the columns.
        rows: a cell for each column; None where there is no figure.
        notes: remarks for the reader, such as on rows left out, merged cells and large pulls.
        problem: why it has no result, with the remedy; None if it has one or is running.
        table: the certified table, less any empty groups. A release has only the figures that it shows.
        title: the analysis in words.
        analysis: the analysis; None for a result that is of no analysis plan, such as a plug-in's totals.
        logrank: the log-rank test of curves, if there is one.
        pulls: by member's name, a bound on how far a coefficient would move without that member, in standard
            errors; as far as they are known here.
        unexplained: the largest total of all members' pulls on a coefficient, if all are known. True ones add
            up to 0.
        plan: the plan, without the levels of any empty groups; None where `analysis` is.
        neighbours: the analyses whose number of rows differs from this one's by 1 to NEAR.
        is_released: whether it is meant for readers outside the study.
        stratified_logrank: the log-rank test that is stratified by member, if there is one.
        parts: further tables, such as the flow of patients or the median survival.
        all_bins: the rows of every time bin, if curves have only those of the asked times as `rows`.
        sites: how many sites the study has; None before protocol version 9.
        references: a regression's reference level of each categorical column; empty before version 9.
        consenting: by registry index, the names of the members that may be named beside their own estimates.
        inputs: if a certified model is validated, the number of rows by kind of risk, and by how well their
            predictors were read. A release has None for each number.
        doubts: in a validation on one site's table, the doubts about its predictors.
        own_doubts: doubts that come from a site's own rows; they are in no release.
    """

    name: str
    kind: str
    status: str
    header: tuple[str, ...]
    rows: tuple[Row, ...]
    notes: tuple[str, ...]
    problem: str | None
    table: Mapping[str, Any]
    title: str = ""
    analysis: Analysis | None = None
    logrank: LogRank | None = None
    pulls: Mapping[str, int] = field(default_factory=dict)
    unexplained: float | None = None
    plan: AnalysisPlan | None = None
    neighbours: tuple[str, ...] = ()
    is_released: bool = False
    stratified_logrank: LogRank | None = None
    parts: tuple[Part, ...] = ()
    all_bins: tuple[Row, ...] = ()
    sites: int | None = None
    references: Mapping[str, str] = field(default_factory=dict)
    consenting: Mapping[int, str] = field(default_factory=dict)
    inputs: Mapping[str, int | None] = field(default_factory=dict)
    doubts: tuple[str, ...] = ()
    own_doubts: tuple[str, ...] = ()

    def in_all_bins(self) -> AnalysisResult:
        """Return curves with a row for every bin, and not only for the asked times."""
        return replace(self, rows=self.all_bins or self.rows, all_bins=())

    @property
    def rows_used(self) -> int | None:
        """How many of the members' rows are behind the result; None while that is not known."""
        return self.table.get("rows")

    @property
    def left_out(self) -> int | None:
        """How many rows were left out as incomplete; None while that is not known."""
        return self.table.get("left_out")

    def part(self, name: str) -> Part | None:
        """Return one of its further tables, if it has it."""
        return next((part for part in self.parts if part.name == name), None)

    def records(self) -> list[dict[str, Any]]:
        """Return each row by the names of the header."""
        return [dict(zip(self.header, row, strict=True)) for row in self.rows]


def build_results(
    config: FederationConfig, model: GlobalModel, names: Mapping[int, str]
) -> tuple[AnalysisResult, ...]:
    """Return the result of every analysis of the plan, as far as `model` has it.

    `names` are the members' names by registry index, their place in the contract's list of members.

    Raises:
        InvalidValueError: the configuration has no analysis plan, or the model no totals.
    """
    plan = read_plan(config.basis)
    progress = progress_of(model)  # the certified tables so far, and each member's number of rows
    tables = progress.tables or [{"status": RUNNING}] * len(plan.analyses)
    results = [
        build_result(analysis, add_summaries(table), plan, names)
        for analysis, table in zip(plan.analyses, tables, strict=True)
    ]
    if not plan.rule_set.rounds_releases:  # a plan with flags, which has none of what follows
        return tuple(results)

    if plan.rule_set.counts_sites:
        sites = sum(1 for size in progress.sizes if size)
        results = [_add_site_count(result, sites) for result in results]

    # The roster, the list of members, says who consents to be named beside its own estimates.
    consent = Consent.of(config.roster, progress.sizes)
    consenting = {index: names.get(index, f"member {index}") for index in consent.named}
    results = [replace(result, consenting=consenting) for result in results]
    results = [add_named_sites(result, result.table, consenting) for result in results]

    if plan.risk_model is not None:
        results = [_add_model_inputs(result, plan, results) for result in results]

    rows_used = {result.name: result.table["rows"] for result in results if result.rows}
    return tuple(with_neighbours(result, rows_used) for result in results)


def build_result(
    analysis: Analysis, table: Table, plan: AnalysisPlan, names: Mapping[int, str]
) -> AnalysisResult:
    """Return the result of one analysis from its certified table; `names` are by registry index."""
    is_running = table["status"] == RUNNING
    title, header = _make_title_and_header(analysis, plan)
    empty = AnalysisResult(
        name=analysis.name,
        kind=analysis.kind,
        status=table["status"],
        header=header,
        rows=(),
        notes=(),
        problem=None if is_running else problem_of(analysis, table, plan),
        table=table,
        title=title,
        analysis=analysis,
        plan=plan,
    )
    if is_running or empty.problem is not None:
        return empty
    if isinstance(analysis, Validation):
        return replace(empty, **exact_figures(analysis, table, plan)._asdict())
    if not plan.rule_set.opens_all_cells:
        return _fill_from_plan_with_flags(empty, analysis, plan, names)
    if isinstance(analysis, Describe):
        return _fill_table_one(empty, analysis, plan)
    if isinstance(analysis, Curves):
        return _fill_curves(empty, analysis, plan)
    return _fill_regression(empty, analysis, plan)


def _make_title_and_header(analysis: Analysis, plan: AnalysisPlan) -> tuple[str, tuple[str, ...]]:
    """Return an analysis in words, and the header of its rows."""
    if isinstance(analysis, Validation):
        return compose("Validation of {}", validation_in_words(analysis)), validation_groups.HEADER
    if isinstance(analysis, Regression):
        return study_fits.make_title(analysis), study_fits.HEADER

    by_group = "" if analysis.by is None else compose(" by {}", column_name(analysis.by))
    if isinstance(analysis, Describe):
        header = (*study_describe.HEADER, "smd") if plan.rule_set.shows_differences else study_describe.HEADER
        return compose("Table 1{}", by_group), header

    time, event = column_name(analysis.time), column_name(analysis.event)
    if analysis.competing is None:
        title = compose("Kaplan-Meier estimate of {} until {}{}", time, event, by_group)
    else:
        title = compose("Cumulative incidence of {} over {}{}", event, time, by_group)
    return join(", ", [title, *curves_in_words(analysis)]), study_curves.header_of(analysis)


def _fill_table_one(empty: AnalysisResult, analysis: Describe, plan: AnalysisPlan) -> AnalysisResult:
    """Return Table 1, with the standardised mean differences between its groups."""
    table = empty.table
    if analysis.by is not None and analysis.subset:  # a filter may leave a group empty on purpose
        table, plan, _ = _drop_empty_groups(table, plan, analysis.by, sizes=table["groups"][:-1])
    rows = tuple(study_describe.make_rows(analysis, table, plan))
    return replace(
        empty,
        table=table,
        plan=plan,
        rows=tuple(with_differences(rows)),
        notes=(*study_describe.make_notes(analysis, table, plan), *_note_repeated_patients(empty)),
        parts=_make_flow_if_filtered(analysis, table),
    )


def _fill_curves(empty: AnalysisResult, analysis: Curves, plan: AnalysisPlan) -> AnalysisResult:
    """Return survival curves or cumulative incidence as a life table, with the log-rank tests."""
    table = empty.table
    empty_levels: list[str] = []
    if analysis.by is not None:
        sizes = [at_risk[0] for at_risk in table["at_risk"]]
        table, plan, empty_levels = _drop_empty_groups(table, plan, analysis.by, sizes)
    if "blocks" in table:  # with weights or a competing event, the estimate is computed here from their sums
        table = add_incidence(analysis, table)

    rows = tuple(study_curves.make_rows(analysis, table, plan))
    notes = list(study_curves.make_notes(analysis, table, plan))
    if empty_levels and not analysis.subset:  # a filter may leave a group empty on purpose
        notes.append(f"no row has {analysis.by} = {', '.join(empty_levels)}")
    notes += _note_repeated_patients(empty)

    parts: tuple[Part, ...] = ()
    if rows:
        parts = (*_make_flow_if_filtered(analysis, table), *study_survival.parts(analysis, table, plan))
    all_bins: tuple[Row, ...] = ()
    if analysis.times:
        all_bins = rows
        rows = tuple(study_curves.merge_to_asked_times(all_bins, analysis))
    return replace(
        empty,
        table=table,
        plan=plan,
        rows=rows,
        all_bins=all_bins,
        notes=tuple(notes),
        parts=parts,
        logrank=study_curves.log_rank(table),
        stratified_logrank=study_curves.log_rank(table["stratified"]),
    )


def _fill_regression(empty: AnalysisResult, fit: Regression, plan: AnalysisPlan) -> AnalysisResult:
    """Return a regression's coefficients, and tell the members what a release will keep back."""
    table = empty.table
    if "not_estimable" in table:
        table = study_estimable.without_terms(table, study_estimable.reasons(table))
    blank = table.get("blank", ())  # the positions of the terms without an estimate
    rows = tuple(study_fits.make_rows(fit, table))

    notes = [
        *study_estimable.notes(fit, table),
        *study_fits.make_notes(fit, table),
        *study_methods.notes(fit, table, plan),
        *study_splines.notes(fit, blank),
    ]
    if why := why_withheld(fit, table, plan):
        notes.append(compose("a release withholds this model, because {}", why))
    elif redacted := sorted(redacted_terms(fit, table, plan) - set(blank)):
        why = why_curve_is_redacted(fit, table, plan) or "a cell has too few rows or none"
        terms = join(", ", (column_name(fit.terms[position].name) for position in redacted))
        notes.append(compose("a release redacts {}, since {}", terms, why))

    parts = (
        *_make_flow_if_filtered(fit, table),
        *study_methods.parts(fit, table),
        *study_splines.parts(fit, table, blank),
    )
    references = study_estimable.references(fit, table)
    return replace(empty, table=table, rows=rows, notes=tuple(notes), parts=parts, references=references)


def _fill_from_plan_with_flags(
    empty: AnalysisResult,
    analysis: Describe | Curves | Regression,
    plan: AnalysisPlan,
    names: Mapping[int, str],
) -> AnalysisResult:
    """Return the result of a plan with flags. Only there is each member's bound on its pull certified."""
    table = empty.table
    if isinstance(analysis, Describe):
        return replace(
            empty,
            rows=tuple(study_describe.make_rows(analysis, table, plan)),
            notes=tuple(study_describe.make_notes(analysis, table, plan)),
        )
    if isinstance(analysis, Curves):
        return replace(
            empty,
            rows=tuple(study_curves.make_rows(analysis, table, plan)),
            notes=tuple(study_curves.make_notes(analysis, table, plan)),
            logrank=study_curves.log_rank(table),
        )
    pulls = study_fits.read_proved_pulls(table, names)
    unexplained = float(table["unexplained"])
    return replace(
        empty,
        rows=tuple(study_fits.make_rows(analysis, table)),
        notes=(*study_fits.make_notes(analysis, table), *study_fits.note_proved_pulls(pulls, unexplained)),
        pulls=pulls,
        unexplained=unexplained,
    )


def _drop_empty_groups(
    table: Table, plan: AnalysisPlan, by: str, sizes: Sequence[int]
) -> tuple[Table, AnalysisPlan, list[str]]:
    """Return the table and the plan without the groups of size 0, and the levels of `by` that these had.

    If all groups are empty, all stay.
    """
    has_rows = [size > 0 for size in sizes]
    if all(has_rows) or not any(has_rows):
        return table, plan, []

    def drop_entries(lists: Table) -> dict[str, Any]:
        narrowed = dict(lists)
        for key in _KEYS_BY_GROUP:
            if key in lists:
                narrowed[key] = list(compress(lists[key], [*has_rows, True]))  # the entry of all rows stays
        return narrowed

    narrowed_table = drop_entries(table)
    narrowed_table["columns"] = [drop_entries(column) for column in table.get("columns", ())]

    grouping = plan.variable(by)
    narrowed_grouping = replace(grouping, levels=tuple(compress(grouping.levels, has_rows)))
    variables = tuple(narrowed_grouping if variable is grouping else variable for variable in plan.variables)
    empty_levels = [level for level in grouping.levels if level not in narrowed_grouping.levels]
    return narrowed_table, replace(plan, variables=variables), empty_levels


def _make_flow_if_filtered(analysis: Analysis, table: Table) -> tuple[Part, ...]:
    """Return the table of how many rows each filter removed; none for an analysis without filters."""
    return (flow_of(analysis, table),) if analysis.subset else ()


def counts_rows_twice(result: AnalysisResult) -> bool:
    """Return whether a Table 1 or curves count several rows of one patient, as if each were a patient."""
    if isinstance(result.analysis, Regression | Validation):  # these treat a patient's rows as a cluster
        return False
    rows: int = result.table["rows"]
    patients: int = result.table.get("patients", rows)
    return patients < rows


def _note_repeated_patients(result: AnalysisResult) -> Iterator[str]:
    if counts_rows_twice(result):
        template = (
            "its {:,} rows are of {:,} patients, and each counts as one, so a release withholds it; keep one "
            "row of each, as with {}"
        )
        example = Wording('subset = "visit == 1"', "a filter on the first visit")
        yield decisive(compose(template, result.table["rows"], result.table["patients"], example))


def _add_site_count(result: AnalysisResult, sites: int) -> AnalysisResult:
    """Return a result that knows how many sites the study has, with notes first if some have no part."""
    result = replace(result, sites=sites)
    if not result.rows:
        return result
    return replace(result, notes=(*note_absent_sites(result), *result.notes))


def note_absent_sites(result: AnalysisResult) -> Iterator[str]:
    """Yield notes on the sites that have no part in an exact result, or in a column of it."""
    if result.sites is None:
        return
    members = result.table["members"]
    if members < result.sites:
        yield decisive(
            f"it rests on {members} of {result.sites} sites; the others have no row that counts in it"
        )
    for column in result.table.get("columns", ()):
        if column["members"] < members:
            template = "{} rests on {} of {} sites; the others lack it"
            yield compose(template, column_name(column["name"]), column["members"], result.sites)


def add_named_sites(result: AnalysisResult, table: Table, consenting: Mapping[int, str]) -> AnalysisResult:
    """Return a result with the consenting sites' own estimates, and with notes on those that are missing.

    The estimates are those of `table`, so that a release can pass one without the redacted ones.
    """
    if not consenting or not result.rows or result.analysis is None or result.plan is None:
        return result
    parts = site_parts(result.analysis, table, consenting)
    notes = site_notes(result.analysis, table, result.plan, consenting)
    return replace(result, parts=(*result.parts, *parts), notes=(*result.notes, *notes))


def _add_model_inputs(
    result: AnalysisResult, plan: AnalysisPlan, results: Sequence[AnalysisResult]
) -> AnalysisResult:
    """Return a validation with its `inputs`, which a Table 1 among the `results` has counted."""
    if not isinstance(result.analysis, Validation) or not result.rows:
        return result
    table_one = plan.inputs_of(result.analysis)
    inputs: dict[str, int | None] = {}
    for other in results:
        if other.analysis == table_one:
            inputs |= {record["level"]: record["count"] for record in other.records() if record["count"]}
    return replace(result, inputs=inputs, notes=(*note_inputs(plan, inputs), *result.notes))


def with_neighbours(result: AnalysisResult, rows_used: Mapping[str, int]) -> AnalysisResult:
    """Return a result with its `neighbours`, and a warning if it has any; `rows_used` are by analysis."""
    if not result.rows:
        return result
    own_rows = result.table["rows"]
    neighbours = tuple(name for name, rows in rows_used.items() if 0 < abs(rows - own_rows) <= NEAR)
    if not neighbours:
        return result
    return replace(result, neighbours=neighbours, notes=(*result.notes, *note_neighbours(neighbours)))


def note_neighbours(names: Sequence[str]) -> Iterator[str]:
    """Yield the warning on analyses with nearly the same number of rows, if there are any."""
    if names:
        yield alarm(
            f"its rows are 1 to {NEAR} more or fewer than those of {', '.join(map(repr, names))}. The "
            "difference of the results can show these patients; publish only one, or give both the same "
            "rows"
        )
