"""A hospital's steps: it blinds its ids, verifies the table, replies once, and opens its patients' scores.

Rules:
- whether it sends a message or a refusal follows from public messages alone, never from who is linked;
- it adds only rows of a table that this process has verified whole. It does not rely on its own certified
  verdict, since a quorum of the other members could certify that beside another table;
- the reply is irreplaceable: a second one, with other noise, would spend epsilon again;
- it keeps no secret between steps. Its blinding factors follow from its node's secret, so a node that is
  restored from an early backup can still open its scores;
- it opens the scores only after it has acknowledged them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

import numpy as np

from ledgerfed.consensus.intersection.layout import ANSWERS, REPLIES, SCORES, TABLE
from ledgerfed.consensus.intersection.scores import FitSummary
from ledgerfed.consensus.intersection.table import read_table, verify_table
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.node.runtime.task import MessageSeat
from ledgerfed.protocol.messages import PROPOSER, Content, Message, MessageLog
from ledgerfed.tasks.linked.exchange.matching import AnsweredIds, blind_ids, read_answers
from ledgerfed.tasks.linked.exchange.reply import make_reply
from ledgerfed.tasks.linked.exchange.scores import dither, open_scores, own_event_effect
from ledgerfed.tasks.linked.folder import HospitalReport, LinkedFolder
from ledgerfed.tasks.linked.model.patients import HospitalTable
from ledgerfed.tasks.linked.model.scores import plausible_effect, score_table
from ledgerfed.tasks.linked.progress import progress_lines
from ledgerfed.tasks.linked.settings import terms_of


@dataclass(frozen=True, slots=True)
class Hospital:
    """A hospital's `Correspondent`; `read_patients` returns its table as it is now, without the withdrawn."""

    folder: LinkedFolder
    seat: MessageSeat
    read_patients: Callable[[], HospitalTable]
    _verified: set[Message] = field(default_factory=set, init=False)

    def compose(self, log: MessageLog, /) -> Content:
        step = len(log.steps)
        if step == TABLE:
            return blind_ids(self.seat.secret, self._patients(log).names, log.sizes[self.seat.index])
        if step == ANSWERS:
            return self._verdict(log)
        if step == REPLIES:
            return self._reply(log)
        return Content()

    def is_irreplaceable(self, step: int, /) -> bool:
        return step == REPLIES

    def record(self, log: MessageLog, /) -> None:
        """Once the scores are certified, write those of the hospital's patients, and the report."""
        if len(log.steps) <= SCORES or self.folder.hospital_report.exists():
            return
        with self.folder.locked():  # or a patient who withdraws meanwhile would keep its row
            report = self._keep_scores(log)
        self.folder.write_report(report)
        if report.failure:
            self.seat.tell(f"this hospital gets no scores: {report.failure}")
        else:
            self.seat.tell(f"{report.linked:,} of this hospital's {report.patients:,} patients have a score")

    def _patients(self, log: MessageLog) -> HospitalTable:
        patients, size = self.read_patients(), log.sizes[self.seat.index]
        if len(patients) > size:
            raise InvalidValueError(
                f"the table has grown to {len(patients):,} patients, and this hospital has declared "
                f"{size:,} at most; bring the approved table back"
            )
        return patients

    def _verdict(self, log: MessageLog) -> Content:
        """Return an empty message if the table's proofs hold, and else a refusal."""
        message = log.steps[TABLE][PROPOSER]  # it has the body, and the hashes of all parts
        if message in self._verified:
            return Content()
        progress = progress_lines(self.seat.tell, "verifying the table", "rows")
        try:
            verify_table(log.context, log.content(TABLE, PROPOSER), log.sizes[PROPOSER], progress)
        except VerificationError as error:
            return Content.refusing(f"the service's table is refused: {error}")
        self._verified.add(message)
        return Content()

    def _reply(self, log: MessageLog) -> Content:
        if refusal := log.steps[ANSWERS][self.seat.index].refusal or self._verdict(log).refusal:
            return Content.refusing(refusal)
        try:
            answered = self._answered_ids(log)
        except VerificationError as error:
            return Content.refusing(f"its patients cannot be matched: {error}")
        table = read_table(log.content(TABLE, PROPOSER))
        # The mark comes before the withdrawals are read, so that `withdraw` never claims too much.
        self.folder.write(self.folder.reply_mark, b"")
        patients = self._patients(log)
        return make_reply(table, answered, patients.names, patients.outcomes, log.plan)

    def _answered_ids(self, log: MessageLog) -> AnsweredIds:
        """Return the hospital's blinded ids with their answers; VerificationError: they are malformed."""
        index = self.seat.index
        asked, answers = log.content(TABLE, index), log.content(ANSWERS, PROPOSER)
        return read_answers(self.seat.secret, asked, answers, index, log.sizes)

    def _keep_scores(self, log: MessageLog) -> HospitalReport:
        sealed = log.content(SCORES, PROPOSER)
        if sealed.refusal:
            return HospitalReport(failure=f"the service says: {sealed.refusal}")
        if refusal := log.steps[ANSWERS][self.seat.index].refusal:
            return HospitalReport(failure=refusal)
        patients = self._patients(log)
        try:
            summary = FitSummary.from_bytes(sealed.body)
            report = HospitalReport(patients=len(patients), is_used=self.seat.index in summary.used)
            if not terms_of(log.plan).has_scores:
                return HospitalReport(
                    failure="the study's settings leave them out",
                    patients=report.patients,
                    is_used=report.is_used,
                )
            scores = open_scores(self._answered_ids(log), patients.names, sealed)
        except (InvalidValueError, VerificationError) as error:
            return HospitalReport(failure=f"the service's message cannot be read: {error}")
        stated = own_event_effect(summary) if report.is_used else 0.0
        scores = dither(scores, patients.names, self.seat.secret)
        linked = np.array([score for score in scores if score is not None], np.float64)
        if (effect := plausible_effect(linked, stated)) != stated:
            self.seat.tell(
                f"the service states that a patient's own event has raised its score by {stated:.3g}; these "
                f"scores allow {effect:.3g}, and only that is taken out"
            )
        self.folder.write(self.folder.scores, score_table(patients, scores, effect))
        return HospitalReport(patients=report.patients, linked=len(linked), is_used=report.is_used)
