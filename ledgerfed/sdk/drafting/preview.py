"""Shows the tables and figures that a draft would give, on generated rows.

Rules:
- the rows follow from the plan and a fixed seed; no data set is opened;
- each analysis runs as it does among nodes, without the cryptography, and is shown as it would be released;
- every table and figure says that its rows are generated;
- a preview ends after MOST_SECONDS, and names the analyses that it has not finished;
- a risk or forecast draft has no ranges, and its features follow from the sites' rows. So its preview is the
  outline of its tables, without figures.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final

import numpy as np

from ledgerfed.display.labels import Label, Labels
from ledgerfed.display.wording import compose
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.runtime.summing import usual_size
from ledgerfed.node.simulation.loop import NAME, Until, play_task
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.task import RISK, STATISTICS, TaskId
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.results.statistics.analysis import build_results
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.tables import AnalysisTable, table_of
from ledgerfed.results.value import RUNNING, Results, Table
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.drafting.columns import Columns, offered_columns
from ledgerfed.sdk.drafting.earlier_study import EarlierStudy, plan_document
from ledgerfed.sdk.drafting.plan_writing import merge_plan
from ledgerfed.sdk.drafting.task_settings import further_variables, read_settings
from ledgerfed.sdk.drafts import SavedDraft
from ledgerfed.tasks.statistics.generated_rows import generate_rows, without_derived_numbers
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.rows import PATIENT
from ledgerfed.tasks.statistics.settings import StatisticsSettings
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

GENERATED: Final = "Generated rows"
MOST_SECONDS: Final = 15.0
ROWS_OF_A_SITE: Final = 400
FEWEST_SITES, MOST_SITES = 5, 12
_SEED: Final = 0
_MARKING: Final = "These figures are from generated rows, and say nothing about patients."
_HOW: Final = (
    "The rows are drawn at random from the plan's ranges and levels, each column by itself. So they show the "
    "layout of the results, and no association. No patient's row was read."
)
_OUTLINE: Final = "This is an outline. No model was fitted, and no patient's row was read."
_UNFINISHED: Final = "the preview has reached its time limit; the study itself has none"


def preview_draft(
    draft: SavedDraft,
    codebook: Codebook | None,
    earlier: EarlierStudy | None,
    clock: Callable[[], float] = time.monotonic,
) -> Results:
    """Return what a valid draft would give; of a successor's analyses those that it adds, if it adds any."""
    if draft.task != STATISTICS:
        return Results(tables=[_outline(draft, codebook, earlier)], notes=[_OUTLINE])
    document, deadline = plan_document(draft), clock() + MOST_SECONDS
    whole = without_derived_numbers(merge_plan(document, earlier.plan if earlier else None))
    tables = []
    for entry in document.get("analysis") or whole.analysis:
        plan = replace(whole, analysis=[entry], risk_model=None)
        tables.append(_label(_run(plan, lambda: clock() > deadline)))
    return Results(tables=tables, notes=[_HOW])


def labels_of(preview: Results) -> Labels:
    """Return what the plans of a preview's tables call their columns."""
    plans = (table.shows.plan for table in preview.tables if isinstance(table, AnalysisTable))
    return {
        variable.name: Label(title=variable.label or "", unit=variable.measured_in or "")
        for plan in plans
        if plan is not None
        for variable in plan.variables
    }


def _run(written: WrittenPlan, is_late: Callable[[], bool]) -> Table:
    """Return the released result of a plan's only analysis."""
    [entry] = written.analysis
    name = entry.get("name", entry["kind"])
    failed = Table(name=name, title="No preview", header=(), rows=(), problem=_UNFINISHED)
    if is_late():
        return failed
    plan, sites = written.finished(), min(max(written.min_sites + 1, FEWEST_SITES), MOST_SITES)
    try:
        rows = generate_rows(written, sites * ROWS_OF_A_SITE, np.random.default_rng(_SEED))
    except InvalidValueError as error:
        return replace(failed, problem=f"no rows can be generated for it, since in {error}")
    names = {index: f"site {index + 1}" for index in range(sites)}
    site_of_row = rows.values.get(PATIENT, np.arange(len(rows))) % sites
    own_rows = [rows[site_of_row == index] for index in names]
    answers = [SiteAnswers(plan, own_rows[index], keccak(site.encode())) for index, site in names.items()]
    config = sum_configuration(
        name=NAME,
        basis=plan.to_bytes(),
        task=TaskId(STATISTICS, StatisticsSettings.VERSION),
        stakes=[DeclaredSize(usual_size(len(own))) for own in own_rows],
        hidden=True,
    )
    run = SumRun(config, [*map(AnsweringTask, answers)])
    played = play_task(run, Until(spent=True, aborted=True, is_over=is_late), lambda *_: None)
    [shown] = build_results(config, played.model, names)
    if shown.status == RUNNING:
        return failed if is_late() else replace(failed, problem="the generated rows give no result for it")
    return table_of(release_analysis(shown))


def _label(table: Table) -> Table:
    """Return a table that says everywhere that its rows are generated, also in a cutting of a figure."""

    def titled(part: Any) -> Any:
        return replace(part, title=compose("{}: {}", GENERATED, part.title))

    figures = [
        replace(titled(figure), x_title=compose("{} ({})", figure.x_title, GENERATED.lower()))
        for figure in table.figures
    ]
    labelled: Table = replace(
        titled(table), figures=figures, parts=[*map(titled, table.parts)], marking=_MARKING
    )
    return labelled


def _outline(draft: SavedDraft, codebook: Codebook | None, earlier: EarlierStudy | None) -> Table:
    before, columns = earlier.task_choices(codebook) if earlier else None, offered_columns(codebook)
    chosen = read_settings(draft.task, draft.settings, draft.event, codebook, before)
    target = (
        columns[chosen.target.column].caption if chosen.target.column in columns else chosen.target.column
    )
    if draft.task != RISK:
        steps = f"of {chosen.horizon} time steps" if chosen.horizon else "time step up to the horizon"
        rows = [
            (
                "Forecasts",
                f"{target or 'The target'} for each series and each {steps}, with prediction intervals",
            ),
            ("Who sees them", "each site its own"),
        ]
        return Table(name="Forecasts", title="Outline", header=("part", "what it will have"), rows=rows)
    used = [entry for name, entry in further_variables(codebook).items() if name not in chosen.left_out]
    rows = [*_risk_terms(chosen.predictors, chosen.categories, columns)]
    rows += [
        (table, "those of the features that the study finds in this table")
        for table in dict.fromkeys(entry.table for entry in used)
    ]
    outcome = f"{target} being “{draft.event}”" if draft.event else target or "the outcome"
    return Table(
        name="Odds ratios",
        title=f"Outline of the odds ratios of {outcome}",
        header=("predictor", "odds ratios"),
        rows=rows,
    )


def _risk_terms(
    predictors: tuple[str, ...], categories: tuple[str, ...], columns: Columns
) -> Iterator[tuple[str, str]]:
    for name in predictors:
        column = columns.get(name)
        if column is None:
            yield name, "as its values turn out to be"
        elif column.levels:
            yield column.caption, "by level: " + ", ".join(f"“{level}”" for level in column.levels)
        else:
            yield column.caption, "by level" if name in categories else "for a rise in its value"
