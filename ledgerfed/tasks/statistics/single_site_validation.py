"""Validates a model's risks on one table, with the sums and the display that a consortium has."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import narwhals as nw
import numpy as np

from ledgerfed.errors import FitError
from ledgerfed.membership.scored_cases import ScoredCases, input_doubts
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.runtime.summing import usual_size
from ledgerfed.node.simulation.loop import NAME
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import DeclaredSize, progress_of
from ledgerfed.protocol.versions import RULES_11
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.departures import Departure
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.tasks.statistics.codebook import Use, column_of, entry_of, uses_in
from ledgerfed.tasks.statistics.columns import without_missing_words
from ledgerfed.tasks.statistics.model_rows import rows_of_cases
from ledgerfed.tasks.statistics.plans.derived_columns import as_entry, with_sources
from ledgerfed.tasks.statistics.plans.model_plan import CLUSTER, model_columns, model_validation
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.pooled_plan import expressions_of
from ledgerfed.tasks.statistics.proposed_cells import as_proposed
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.settings import StatisticsSettings
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers


def validate_alone(
    basis: RiskBasis,
    score: Callable[[Sequence[str]], ScoredCases],
    chosen: Mapping[str, Any],
    columns: Mapping[str, Any],
) -> AnalysisResult:
    """Return the validation with the `chosen` keys; `score` gives the cases with some further columns.

    Ranges and levels that `columns` lacks are taken from the table.
    """
    analysis = model_validation(basis, {**chosen, "trained": None})
    entries = {name: as_entry(entry) for name, entry in columns.items()}
    expressions = expressions_of(entries)
    uses = uses_in(analysis)
    from_model = model_columns(basis)
    further_columns = with_sources(uses, expressions) - expressions.keys() - from_model.keys()
    cases = score(sorted(further_columns))

    further, readings = dict(cases.further), list[str]()
    for name, given in cases.further.items():
        further[name], notes = as_proposed(given, entries.get(name), f"the cases of {cases.origin}, {name!r}")
        readings += notes
    cases = replace(cases, further=further)

    guessed = {}
    for name in cases.further.keys() - entries.keys():
        cells, _ = without_missing_words(cases.further[name], repr(name), is_known=False)
        column = column_of(nw.from_native(cells.rename(name), series_only=True))
        if column.holds_numbers and all(float(value).is_integer() for value in column.values):
            column = replace(column, values=[*map(int, column.values)])
        guessed[name] = entry_of(column, uses.get(name, {Use.READ}))
    # The model's columns come first, and no entry of the user replaces them.
    codebook = {**from_model, **guessed, **entries, **from_model}

    # Nothing is founded or stored here. Rules 12 would repeat each AUROC of this one table as "within sites".
    plan = make_plan([analysis], codebook, rules=RULES_11.version, cluster_col=CLUSTER)
    rows = rows_of_cases(cases, plan, basis)
    table = {**_run_plan(plan, rows), "heterogeneity": []}  # one site has none to compare with
    result = build_result(plan.analyses[0], table, plan, {})
    inputs = Counter(level.value for level in cases.predictors)
    return replace(
        result,
        inputs=inputs,
        doubts=input_doubts(cases.notes),
        notes=(*readings, *rows.notes, *(note for note in result.notes if not isinstance(note, Departure))),
    )


def _run_plan(plan: AnalysisPlan, rows: Rows) -> Mapping[str, Any]:
    no_rows = rows[np.zeros(len(rows), np.bool_)]
    sites = [rows, no_rows]  # a sum has two members at least
    config = sum_configuration(
        name=NAME,
        basis=plan.to_bytes(),
        task=TaskId(STATISTICS, StatisticsSettings.VERSION),
        stakes=[DeclaredSize(usual_size(len(site_rows))) for site_rows in sites],
        hidden=False,
    )
    run = SumRun(config, [AnsweringTask(SiteAnswers(plan, site_rows, rows.digest)) for site_rows in sites])
    while run.is_due():
        outcome = run.play()
        if not isinstance(outcome, Outcome):
            reason = run.sat_out[0].why if run.sat_out else outcome
            raise FitError(f"the validation failed: {reason}")
    return progress_of(run.models[-1]).tables[0]
