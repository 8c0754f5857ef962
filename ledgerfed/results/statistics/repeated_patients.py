"""What follows where an analysis counts several rows of one patient, as if each were a patient."""

from __future__ import annotations

from collections.abc import Iterator

from ledgerfed.display.notes import decisive
from ledgerfed.display.wording import Wording, compose
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.results.statistics.words import START_AS_ENTRY, Table


def patients_of(table: Table) -> int:
    """Return the patients behind a certified table; one that does not count them has a row for each."""
    return int(table.get("patients", table["rows"]))


def repeats_patients(table: Table) -> bool:
    """Return whether a certified table is of more rows than patients."""
    return bool(patients_of(table) < table["rows"])


def may_count_rows(table: Table, plan: AnalysisPlan) -> bool:
    """Return whether a count that is only of rows, such as that of incomplete ones, may be of one patient."""
    # A filter can leave one row of each patient. The cases of a risk model always have a `cluster_col`.
    return repeats_patients(table) or (plan.cluster_col is not None and plan.risk_model is None)


def note_repeated_patients(table: Table) -> Iterator[str]:
    """Yield the note of an analysis that counts rows: a risk model's cases, or any before rules 13."""
    if repeats_patients(table):
        template = (
            "its {:,} rows are of {:,} patients, and each counts as one, so a release withholds it; keep one "
            "row of each, as with {}"
        )
        example = Wording('subset = "visit == 1"', "a filter on the first visit")
        yield decisive(compose(template, table["rows"], table["patients"], example))


def note_intervals(table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield the warning of an analysis of times without `entry`, in a plan whose sites did not check that."""
    if plan.rule_set.checks_own_rows:
        return
    if repeats_patients(table) or plan.id_col == "":  # then no sum tells whether patients repeat
        finding = "each row is at risk from time 0, which is wrong if a patient's rows are intervals"
        yield decisive(compose("{}; then fit a Cox model with {}", finding, START_AS_ENTRY))
