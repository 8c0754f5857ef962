"""Statistical disclosure control, which a result passes before anybody but members and auditors gets it.

`release_analysis` takes the exact result of an analysis, and returns the one that others may read. The plan
sets two numbers for that: `min_cell`, the smallest count that may be shown, and `round_to`. To *redact* a
figure is to leave its cell empty; to *withhold* a result is to give a reason in place of all its rows.

The rules are those of output checking in trusted research environments:
1. a released result holds nothing of the exact one that it does not show;
2. a count below `min_cell` is redacted, zero too. Any other is rounded to a multiple of `round_to`. Margins
   and percentages follow from the rounded cells (`counts`);
3. a curve is computed again from its rounded cumulative counts (`curves`);
4. a model has no covariance matrix, and no member's pull (its influence on a coefficient). A small cell
   redacts terms, or withholds the model (`regressions`). Beside a redacted term, the others keep three
   digits of their errors, and so do the further tables;
5. a model that is withheld and one that fails for its rows read alike, and name no term or level;
6. a validation has rounded cumulative counts, and redacts whole groups (`validation.release`);
7. a site that consents to be named has no estimate that rests on a small cell (`statistics.sites`).

A *plan with flags* is one from before version 8 of the protocol. It has no `round_to`, and is rounded to the
default.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from ledgerfed.display.notes import routine
from ledgerfed.display.wording import compose
from ledgerfed.protocol.statistics.analysis_plan import (
    ROUND_TO,
    Analysis,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics import describe as study_describe
from ledgerfed.results.statistics import fits as study_fits
from ledgerfed.results.statistics import methods as study_methods
from ledgerfed.results.statistics import splines as study_splines
from ledgerfed.results.statistics.analysis import (
    AnalysisResult,
    add_named_sites,
    counts_rows_twice,
    note_absent_sites,
    note_neighbours,
)
from ledgerfed.results.statistics.differences import with_differences
from ledgerfed.results.statistics.disclosure.counts import (
    Rule,
    release_flow,
    release_table_one,
    with_three_digits,
)
from ledgerfed.results.statistics.disclosure.curves import release_curves
from ledgerfed.results.statistics.disclosure.regressions import (
    UNGUARDED_SPLINE,
    lacks_spline_guards,
    redacted_terms,
    why_withheld,
)
from ledgerfed.results.statistics.estimable import without_terms
from ledgerfed.results.statistics.parts import FLOW
from ledgerfed.results.statistics.sites import redact_sites, round_site_part
from ledgerfed.results.statistics.validation.model import note_inputs
from ledgerfed.results.statistics.validation.release import is_too_small_validation, release_validation
from ledgerfed.results.statistics.words import Table, min_cell_words
from ledgerfed.results.value import RUNNING

WITHHELD: Final = "withheld"
"""The status of a result of which a release shows nothing."""
_FAILURES_OF_SIZE: Final = ("too-few", "too-many-columns")
"""The statuses whose exact message can have a small count, or name an empty group."""
_FAILURES_OF_A_TERM: Final = ("too-few", "collinear", "separation", "no-convergence")
"""The statuses of a model that a rare level can cause (rule 5)."""
_WHY_MODEL_IS_WITHHELD: Final = (
    "it has no estimate, or a cell may have fewer rows than {}; members find the cause and the remedy in the "
    "exact result"
)
_WHY_VALIDATION_IS_WITHHELD: Final = (
    "its figures could show a count below {}: of events or non-events, in all or at some of the "
    "risks; add patients, or merge the rare values of a risk that has only a few"
)


def release_analysis(exact: AnalysisResult) -> AnalysisResult:
    """Return a result for others to read; a plug-in's totals, which have no rule, stay as they are."""
    plan = exact.plan
    if plan is None or exact.is_released:
        return exact
    exact = exact.in_all_bins()
    rule = Rule(plan.min_cell, plan.round_to or ROUND_TO)
    min_cell = min_cell_words(rule.min_cell)
    bare = _strip_figures(exact)

    # Results of which no figure is released.
    if _must_withhold_model(exact, plan):
        return _withhold(bare, compose(_WHY_MODEL_IS_WITHHELD, min_cell))
    if is_too_small_validation(exact, rule):
        return _withhold(bare, compose(_WHY_VALIDATION_IS_WITHHELD, min_cell))
    if exact.status in _FAILURES_OF_SIZE:
        return replace(bare, problem="too few rows or events for this analysis; its members see which")
    if exact.status == RUNNING or exact.problem is not None:
        return bare
    rows_used = rule.count(exact.table["rows"])
    if rows_used is None:
        return _withhold(bare, compose("it has fewer rows than {}; add rows", min_cell))
    if counts_rows_twice(exact) and plan.min_cell > 1:  # `min_cell` rows could all be of one patient
        return _withhold(bare, "its counts are of rows, and some patients have several; keep one row of each")

    # The figures, by the rules for the kind of analysis.
    if exact.consenting and exact.analysis is not None:
        release = _release_with_named_sites(bare, exact, exact.analysis, plan, rule)
    else:
        release = _release_figures(bare, exact, plan, rule)
    if not release.rows:
        why = compose("no group has enough rows for {}; merge groups, or add rows", min_cell)
        return _withhold(bare, why)

    # What all kinds have: the rows left out, the sites, and the flow of patients through the filters.
    left_out = rule.count(exact.table["left_out"])
    table: dict[str, Any] = {**release.table, "left_out": left_out}
    if exact.sites is not None:
        table["members"] = exact.table["members"]

    notes = [*note_inputs(plan, bare.inputs), *note_absent_sites(exact)]
    if left_out:
        notes.append(f"about {left_out:,} incomplete rows were left out")
    notes += release.notes
    notes += note_neighbours(exact.neighbours)

    # The flow of a Table 1 or a validation ends with the total that its own rounding gave.
    flow_end = release.table["rows"] if isinstance(exact.analysis, Describe | Validation) else rows_used
    flows = [release_flow(part, flow_end, rule) for part in exact.parts if part.name == FLOW]
    return replace(release, table=table, notes=tuple(notes), parts=(*flows, *release.parts))


def _strip_figures(exact: AnalysisResult) -> AnalysisResult:
    """Return the *bare* result, to which a release adds only what it shows (rule 1)."""
    return replace(
        exact,
        is_released=True,
        rows=(),
        notes=(),
        table={},
        parts=(),
        logrank=None,
        stratified_logrank=None,
        pulls={},
        unexplained=None,
        references={},
        consenting={},
        inputs=dict.fromkeys(exact.inputs),
        own_doubts=(),
    )


def _withhold(bare: AnalysisResult, why: str) -> AnalysisResult:
    return replace(bare, status=WITHHELD, problem=compose("it is not released, because {}", why))


def _must_withhold_model(exact: AnalysisResult, plan: AnalysisPlan) -> bool:
    """Return whether a regression has a cell that is too small, or has failed as if it had (rules 4, 5)."""
    if not isinstance(exact.analysis, Regression) or plan.min_cell <= 1:
        return False
    if not exact.rows:
        return exact.status in _FAILURES_OF_A_TERM
    return why_withheld(exact.analysis, exact.table, plan) is not None


def _release_with_named_sites(
    bare: AnalysisResult, exact: AnalysisResult, analysis: Analysis, plan: AnalysisPlan, rule: Rule
) -> AnalysisResult:
    """Return the figures, and the own estimates of the consenting sites, redacted and rounded (rule 7)."""
    table = redact_sites(analysis, exact.table, plan)
    release = _release_figures(bare, replace(exact, table=table), plan, rule)
    release = add_named_sites(release, table, exact.consenting)
    return replace(release, parts=tuple(round_site_part(analysis, part) for part in release.parts))


def _release_figures(
    bare: AnalysisResult, exact: AnalysisResult, plan: AnalysisPlan, rule: Rule
) -> AnalysisResult:
    """Return `bare` with the rows, the table, the notes and the further tables that may be shown."""
    analysis = exact.analysis
    assert analysis is not None
    if isinstance(analysis, Curves):
        return release_curves(bare, exact, rule)
    if isinstance(analysis, Validation):
        return release_validation(bare, exact, plan, rule)
    if isinstance(analysis, Regression):
        return _release_regression(bare, exact, analysis, plan, rule)
    release = release_table_one(bare, exact, rule)
    if plan.rule_set.shows_differences:  # the standardised differences follow from the rounded rows
        release = replace(release, rows=tuple(with_differences(release.rows)))
    notes = study_describe.make_notes(analysis, _hide_left_out(exact.table), plan)
    return replace(release, notes=(*release.notes, *notes))


def _release_regression(
    bare: AnalysisResult, exact: AnalysisResult, fit: Regression, plan: AnalysisPlan, rule: Rule
) -> AnalysisResult:
    """Return a model that may be released, without the terms that single out a small cell (rule 4)."""
    blank = redacted_terms(fit, exact.table, plan)
    # Without redaction in the plan, the blank terms are only those that have no estimate.
    is_redacted = bool(blank) and plan.min_cell > 1

    # `source` is still exact: rows and notes are made from it, but it is not handed on.
    source = without_terms(exact.table, blank) if blank else exact.table
    if is_redacted and "ph_test" in source:
        # The last test of proportional hazards is of all terms, and has the redacted ones in it.
        source = {**source, "ph_test": [*source["ph_test"][:-1], {"chi2": "0", "df": 0}]}

    table = {key: exact.table[key] for key in ("sums", "matrices", "dispersion") if key in exact.table}
    for key in ("rows", "patients"):
        if key in exact.table:
            table[key] = rule.count(exact.table[key])
    events = exact.table["events"]
    table["events"] = rule.count(events) if events else events
    if is_redacted and "dispersion" in table:
        table["dispersion"] = f"{float(table['dispersion']):.3g}"

    parts = []
    if plan.rule_set.has_model_options:
        for part in (*study_methods.parts(fit, source), *study_splines.parts(fit, source, blank)):
            if part.name == study_methods.BALANCE:
                parts.append(study_methods.release_balance(part, source, rule.count))
            elif is_redacted:
                parts.append(with_three_digits(part))
            else:
                parts.append(part)
    return replace(
        bare,
        rows=tuple(study_fits.make_rows(fit, source, rounded=is_redacted)),
        table=table,
        notes=tuple(_note_released_regression(fit, source, plan, rule)),
        parts=tuple(parts),
        references=exact.references,
    )


def _note_released_regression(fit: Regression, table: Table, plan: AnalysisPlan, rule: Rule) -> Iterator[str]:
    """Yield a model's notes, with rounded counts; they do not say which blank terms are redacted."""
    if table.get("blank") and rule.min_cell > 1:
        small_cell = f"a cell of fewer than {rule.min_cell} rows or events"
        yield f"terms without figures have {small_cell}, or no estimate"
    elif table.get("blank"):
        yield "terms without figures have no estimate"
    if lacks_spline_guards(fit, plan):
        yield f"splines are redacted, since {UNGUARDED_SPLINE}"
    yield from study_fits.make_notes(fit, _hide_left_out(table))
    if plan.rule_set.has_model_options:
        yield from study_methods.notes(fit, table, plan, rule.count)
    yield from study_splines.notes(fit, ())
    if rule.round_to > 1:
        yield routine(f"the numbers of rows and events are rounded to {rule.round_to}")


def _hide_left_out(table: Table) -> Table:
    """Return a table whose notes do not give the exact number of incomplete rows."""
    return {**table, "left_out": 0}
