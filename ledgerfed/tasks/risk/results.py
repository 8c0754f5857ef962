"""What a member of a risk federation adds to the certified results: intervals, and its own gain."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, Final

from ledgerfed.display.notes import Weight, reworded, weight_of
from ledgerfed.display.wording import Wording, compose, error_wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.report.scheme_results import odds_ratio_table
from ledgerfed.results.risk.odds_ratios import OddsRatio
from ledgerfed.results.value import Results, Table
from ledgerfed.tasks.risk.drift.watch import measure_drift
from ledgerfed.tasks.risk.measures_grid import measures_grid
from ledgerfed.tasks.risk.member import NoOwnCasesWarning, RiskMember
from ledgerfed.tasks.risk.model.measures.measuring import CENSORED, WEIGHTED
from ledgerfed.tasks.risk.model.personalisation.model_kinds import KIND, LEGEND

if TYPE_CHECKING:
    import pandas as pd

PREDICT: Final = Wording("`ledgerfed predict` ranks your subjects by their risks.")
"""A site's custodian has the risk list for that."""
_DOUBTFUL_TABLE: Final = (
    "this site's table may make these results void, as by a predictor that is known only after the outcome"
)
_UNMEASURED: Final = "this site's outcomes cannot be read, or are too few"


def with_own_model(member: RiskMember, certified: Results) -> Results:
    """Return the results with the odds ratios as the member estimates them; NotFoundError: no model yet."""
    # the comparison says what is wrong with the member's files
    with warnings.catch_warnings(action="ignore", category=NoOwnCasesWarning):
        terms = [OddsRatio(**row) for row in member.coefficients().to_dict("records")]
    try:
        cohort = member.cohort()
        notes, alarms = member.model_notes(cohort), _alarms_among(cohort.notes)
    except LedgerFedError:  # the same
        notes, alarms = member.model_notes(), []
    certified = replace(certified, notes=(*certified.notes[:1], *alarms, *certified.notes[1:]))
    compare = cache(lambda: member.compare(certified=True))
    personal = comparison_table(lambda: compare()[:-1], [compared_on(member.privacy), LEGEND])
    shared = comparison_table(lambda: compare()[-1:], [compared_on(member.privacy)])
    shared = replace(
        shared,
        name="certified",
        heading="Certified model at this site",
        title="The certified model on your own cases",
    )
    return certified.with_tables(
        odds_ratio_table(member.basis, terms, notes), personal, shared, drift_table(member)
    ).with_notes(PREDICT)


def _alarms_among(notes: Iterable[str]) -> list[str]:
    """Return the alarms on a member's files as warnings; a site's people get them without the paths."""
    return [
        reworded(note, compose("Warning: {}.", Wording(note, _DOUBTFUL_TABLE, is_for_it=True)))
        for note in notes
        if weight_of(note) is Weight.ALARM
    ]


def drift_table(member: RiskMember) -> Table:
    """Return the certified model's measures on the baseline and on later cases, or why there are none."""
    named = {
        "name": "drift",
        "heading": "Drift",
        "title": "The certified model on your earlier and later cases",
    }
    try:
        drift = measure_drift(member)
    except LedgerFedError as error:
        return Table.of_records((), **named, status="failed", problem=error_wording(error, _UNMEASURED))
    rows = drift.rows()
    return Table.of_records(rows, **named, notes=(drift.verdict(),), page_grid=measures_grid(rows, "period"))


def compared_on(privacy: SecureSum | None) -> str:
    """Return on which cases a member's local model is compared with the federated one."""
    held_out = "on your own held-out subjects (any that another member has too flatter the shared models)"
    if privacy is None:
        return held_out
    if privacy.noise is None:
        return f"{held_out}; their part in the sums is taken out approximately"
    return "on your own subjects; the certified model has seen them, which flatters it"


def comparison_table(compare: Callable[[], pd.DataFrame], notes: Iterable[str]) -> Table:
    """Return the measures on the member's own cases, or why there are none."""
    named = {
        "name": "comparison",
        "heading": "Personal and local model",
        "title": "The models on your own cases",
    }
    try:
        frame = compare()
    except LedgerFedError as error:
        return Table.of_records((), **named, status="failed", problem=error_wording(error, _UNMEASURED))
    rows = frame.to_dict("records")
    notes = (*notes, WEIGHTED) if CENSORED in frame else tuple(notes)
    return Table.of_records(rows, **named, notes=notes, page_grid=measures_grid(rows, KIND))
