"""What follows where an analysis counts several rows of one patient, as if each were a patient.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator

from ledgerfed.display.notes import decisive
from ledgerfed.display.wording import Wording, compose
from ledgerfed.results.statistics.words import Table


def repeats_patients(table: Table) -> bool:
    """Return whether a certified table is of more rows than patients."""
    rows: int = table["rows"]
    patients: int = table.get("patients", rows)
    return patients < rows


def note_repeated_patients(table: Table) -> Iterator[str]:
    """Yield the note of a kind of analysis that does not treat a patient's rows as a cluster."""
    if repeats_patients(table):
        template = (
            "its {:,} rows are of {:,} patients, and each counts as one, so a release withholds it; keep one "
            "row of each, as with {}"
        )
        example = Wording('subset = "visit == 1"', "a filter on the first visit")
        yield decisive(compose(template, table["rows"], table["patients"], example))
