"""What the buttons on a proposal's page do: the same as `study show`, `study approve` and `study decline`."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.naming_consent import NAMED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.studies.validations import training_study
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.consortium import Consortium


def answer_on_page(directory: Path, name: str, does: str, table: str, reason: str, *expose: str) -> list[str]:
    """Check a table, approve or decline, and return the notes and the outcome; raises as the commands do."""
    notes: list[str] = []
    study = Consortium(directory, on_event=lambda event: notes.append(event.detail)).studies[name]
    if does == "decline":
        return [study.decline(reason).detail]
    if not table and training_study(StudyBook(directory).named(name)) is None:
        raise ConfigurationError("name your table, by its path on the node's machine")
    if does == "check" and not table:
        review = study.review()
        return [review.problem or "Your files can be used.", *review.notes]
    if does == "check":
        view = study.show(table)
        return [*(line for part in (view.table, view.site) if part for line in part.lines()), *notes]
    consent = {NAMED: does == "approve-named"} if study.status.task == STATISTICS else None
    summary = study.approve(table, expose=expose, options=consent)
    return [*notes, summary.detail]
