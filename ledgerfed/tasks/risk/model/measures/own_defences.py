"""What the defences do to a member's own cases; the ledger does not know it."""

from __future__ import annotations

from collections.abc import Iterator

from ledgerfed.results.risk.defence_notes import own_notes
from ledgerfed.results.risk.defences import Defences
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.column_marks import at_limit
from ledgerfed.tasks.risk.model.measures.measuring import measured_cases
from ledgerfed.tasks.risk.model.privacy.disclosure import shortage
from ledgerfed.tasks.risk.model.privacy.masking import masked_design


def notes_on_own(found: Defences, cohort: Cohort, node: int | None) -> Iterator[str]:
    """Yield how many of the cases of the member with this registry index count, are masked, or are cut."""
    basis, design = found.basis, cohort.design
    # Only an open update is masked, and a member with too few cases sends none.
    sends_open_update = not found.is_hidden and not shortage(cohort, basis)
    sent = masked_design(cohort, basis) if sends_open_update else design
    is_counted = measured_cases(basis, cohort)
    masked = (sent.X != design.X)[is_counted].sum(0)
    cut = at_limit(sent.X, basis)[is_counted].sum(0)
    return own_notes(found, node, cases=len(cohort), hidden=masked, cut=cut)
