"""What the defences do to a member's own cases; the ledger does not know it.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator

from ledgerfed.audit.results.defence_notes import own_notes
from ledgerfed.audit.results.defences import Defences
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.column_marks import at_limit
from ledgerfed.tasks.risk.model.disclosure import shortage
from ledgerfed.tasks.risk.model.masking import masked


def notes_on_own(found: Defences, cohort: Cohort, node: int | None) -> Iterator[str]:
    """Yield how many of the cases of the member with this registry index count, are masked, or are cut."""
    basis, design = found.basis, cohort.design
    sent = design if found.is_hidden or shortage(cohort, basis) else masked(design, basis)
    return own_notes(found, node, len(cohort), (sent.X != design.X).sum(0), at_limit(sent.X, basis).sum(0))
