"""Whether a site's table fits a study, by the check that an approval makes. Nothing is signed or kept."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ledgerfed.audit.model_validations import validated_model
from ledgerfed.display.wording import error_wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration, settings_of
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.progress import CallbackReporter, NodeEvent, Reporter
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.node.runtime.studies.proposals.answering import Contribution, rules_to_sign
from ledgerfed.node.runtime.studies.proposals.roles import has_proposed
from ledgerfed.node.runtime.studies.review.disclosing import may_load
from ledgerfed.node.runtime.task import task_for, task_named
from ledgerfed.protocol.statistics.certified_model import CertifiedModel


@dataclass(frozen=True, slots=True)
class TableCheck:
    """The `problem` for which an approval would refuse a table, if any, and `notes` on how it is read."""

    problem: str | None
    notes: tuple[str, ...] = ()

    def lines(self) -> list[str]:
        """Return it in words."""
        title = "Your table cannot be approved as it is:" if self.problem else "Your table can be used:"
        return [title, *(f"  {line}" for line in (self.problem, *self.notes) if line)]

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return {"fits": self.problem is None, "problem": self.problem, "notes": [*self.notes]}


def wanted_by(record: StudyRecord, named: str | None = None) -> tuple[WantedColumn, ...]:
    """Return the columns that a study reads; none for a plug-in that the member has not `named`."""
    if not may_load(record, named):
        return ()
    config = planned_configuration(record.proposal)
    task = task_for(config)
    wanted = task.describe_columns(task.wanted_columns(config), settings_of(record.proposal))
    model = validated_model(config)
    return wanted if model is None else with_units_of_training(record.folder, model, wanted)


def with_units_of_training(
    directory: Path, model: CertifiedModel, wanted: Sequence[WantedColumn]
) -> tuple[WantedColumn, ...]:
    """Return a validation's columns with the units and the event that its model's study names."""
    for training in StudyBook(directory).read().values():
        if (
            training.start is not None
            and training.federation == model.federation
            and may_load(training, None)
        ):
            return task_named(training.proposal.task).describe_columns(wanted, settings_of(training.proposal))
    return tuple(wanted)


def check_table(record: StudyRecord, brought: Contribution, tell: Reporter) -> TableCheck | None:
    """Return how the files fit; None if the task names no columns, as where a site's own code reads them."""
    if not may_load(record, brought.task):
        return None
    config, notes = planned_configuration(record.proposal), list[str]()
    task = task_for(config)
    if config.message_plan is not None and has_proposed(record.folder, record.proposal):
        return None  # the check is that of the other role
    if not any(read.columns for read in task.data_use(config).reads):
        return None

    def hear(event: NodeEvent) -> None:
        if event.name == "progress":
            tell(event.name, event.detail, **event.fields)
        elif event.name in ("table", "note", "warning"):
            notes.append(event.detail)

    with StudyBook(record.folder).draft() as scratch:  # a task may cache features of patients
        try:
            task.check(brought.site(scratch, CallbackReporter(hear)), settings_of(record.proposal))
        except LedgerFedError as error:
            return TableCheck(error_wording(error, str(error)), tuple(notes))
    return TableCheck(None, tuple(notes))


def unsigned_rules(record: StudyRecord, brought: Contribution, tell: Reporter) -> tuple[str, ...]:
    """Return in words the rules that an approval with these files would make public."""
    if brought.keeps_rows or not may_load(record, brought.task):
        return ()
    book = StudyBook(record.folder)
    with book.draft() as scratch:
        try:
            rules = rules_to_sign(record, own_signer(book.home).address, brought, brought.site(scratch, tell))
        except LedgerFedError:  # `check_table` and the approval refuse these files, with the remedy
            return ()
    return tuple(rule.label for rule in rules)
