"""Makes the release of a regression, by rules 4 and 5 of `release`; `regressions` finds its small cells."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from ledgerfed.display.notes import routine
from ledgerfed.display.wording import compose
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Regression
from ledgerfed.results.statistics import contrasts
from ledgerfed.results.statistics import fits as study_fits
from ledgerfed.results.statistics import methods as study_methods
from ledgerfed.results.statistics import splines as study_splines
from ledgerfed.results.statistics.disclosure.counts import Rule, with_three_digits
from ledgerfed.results.statistics.disclosure.regressions import (
    UNGUARDED_SPLINE,
    lacks_spline_guards,
    redacted_terms,
    why_withheld,
)
from ledgerfed.results.statistics.estimable import without_terms
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.visits import covariance_part, has_small_cell
from ledgerfed.results.statistics.words import Table, min_cell_words, without_left_out

_FAILURES_OF_A_TERM: Final = ("too-few", "collinear", "separation", "no-convergence")
"""The statuses of a model that a rare level can cause (rule 5)."""
_WHY_MODEL_IS_WITHHELD: Final = (
    "it has no estimate, or a cell may have fewer patients than {}; members find the cause and the remedy in "
    "the exact result"
)


def why_model_is_withheld(
    exact: AnalysisResult, fit: Regression, plan: AnalysisPlan, rule: Rule
) -> str | None:
    """Return the reason if a regression has a cell that is too small, or has failed as if it had."""
    if plan.min_cell <= 1:
        return None
    if exact.rows:
        is_withheld = why_withheld(fit, exact.table, plan) is not None
    else:
        is_withheld = exact.status in _FAILURES_OF_A_TERM and not exact.table.get("is_of_sites")
    if not is_withheld:
        return None
    return compose(_WHY_MODEL_IS_WITHHELD, min_cell_words(rule.min_cell))


def release_regression(
    bare: AnalysisResult, exact: AnalysisResult, fit: Regression, plan: AnalysisPlan, rule: Rule
) -> AnalysisResult:
    """Return a model that may be released, without the terms that single out a small cell (rule 4)."""
    blank = redacted_terms(fit, exact.table, plan)
    # Without redaction in the plan, the blank terms are only those that have no estimate.
    is_redacted = bool(blank) and plan.min_cell > 1

    # `source` is still exact: rows and notes are made from it, but it is not handed on.
    source = without_terms(exact.table, blank) if blank else exact.table
    if fit.visits is not None:
        source = {**source, "df_step": rule.round_to}
        # Exact standard errors would tell of a covariance that is redacted.
        is_redacted = is_redacted or has_small_cell(fit.visits, source, plan.min_cell)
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

    # Beside the coefficients, all digits of a contrast would give a covariate's mean, and so exact counts.
    compared = contrasts.parts(fit, source, fit.contrasts, is_redacting=plan.min_cell > 1)
    parts = [*map(with_three_digits, compared)]
    if fit.visits is not None:
        parts.append(with_three_digits(covariance_part(fit.visits, source, rule.count)))
    if plan.rule_set.has_model_options:
        for part in (*study_methods.parts(fit, source), *study_splines.parts(fit, source, blank)):
            if part.name == study_methods.BALANCE:
                parts.append(study_methods.release_balance(part, source, rule.row_counter(source)))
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
        small_cell = f"a cell of fewer than {rule.min_cell} patients or events"
        yield f"terms without figures have {small_cell}, or no estimate"
    elif table.get("blank"):
        yield "terms without figures have no estimate"
    if lacks_spline_guards(fit, plan):
        yield f"splines are redacted, since {UNGUARDED_SPLINE}"
    yield from study_fits.make_notes(fit, without_left_out(table))
    if plan.rule_set.has_model_options:
        yield from study_methods.notes(fit, table, plan, rule.row_counter(table))
    yield from study_splines.notes(fit, ())
    yield from contrasts.notes(fit, table, plan)
    if fit.visits is not None and rule.round_to > 1:
        yield routine(
            f"degrees of freedom are rounded down to {rule.round_to}, which widens intervals a little"
        )
    if rule.round_to > 1:
        yield routine(f"the numbers of rows and events are rounded to {rule.round_to}")
