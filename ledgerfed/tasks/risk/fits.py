"""Fits by descent in a node: which rows answer a fit, and when the next fit is due.

Rules:
- the rows of a fit are those at the member's first answer, for as long as the node runs. A patient that is
  withdrawn or removed leaves them at once. Their hashes are in the journal before an answer is made;
- a sum is due until the first fit is done, within every fit, and after a member in the model has left;
- two fits that differ by few patients show them. So a member wishes for a refit once its new cases are
  NEW_SHARE of those in its last fit, and a correction waits for a refit that is due anyway;
- it calls for one if the last fit lacks it although it could send, if a patient in that fit was withdrawn or
  removed, if its journal cannot tell, or if it has corrected NEW_SHARE of its cases. After it has failed the
  test, any correction will do, and without one it stays out;
- a member is told when it has more cases than its agreed size. It calls for a refit if a new size would
  have raised its declared cases in the last fit by NEW_SHARE;
- `tasks.risk.fit_calls` says when the others follow.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.consensus.newton.descent import standing
from ledgerfed.consensus.newton.totals import totals_are_due
from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.reporting import EVER
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.risk.descent import Descent, Stage
from ledgerfed.tasks.risk.fit_calls import FitCalls
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.privacy.case_hashes import Behind, Case, PresentCases, diff_cases
from ledgerfed.tasks.risk.model.secure.descent_task import DescentSums
from ledgerfed.tasks.risk.model.secure.fit_patients import FitPatients
from ledgerfed.tasks.risk.model.secure.sum_task import cases_of
from ledgerfed.tasks.risk.sizes import outgrown_in_words

NEW_SHARE: Final = 0.5
_ROWS: Final = "fit rows"
"""The journal's step for the rows that the member had in a fit, under the number of the fit."""


@dataclass(frozen=True, slots=True)
class _Standing:
    """The member's `task` on the rows of the next sum, and why it `lacks` an answer, wishes or calls."""

    task: DescentSums
    lacks: str | None
    wish: str | None = None
    call: str | None = None


class NodeFits:
    """The `SumTask` of a running member; `sums.read` returns the same object for unchanged files."""

    def __init__(self, node: NodeContext, sums: DescentSums, calls: FitCalls) -> None:
        self._node = node
        self._sums = sums
        self._calls = calls
        self._fixed: tuple[int, Cohort] | None = None
        self._known: tuple[object, _Standing] | None = None

    def lacks(self, start: SumStart) -> str | None:
        """Return why the member has no answer now; None if it has one."""
        return self._standing(start).lacks

    def summand(self, start: SumStart) -> Summand:
        """Return the next answer; InvalidValueError: there is none."""
        task, fit = self._standing(start).task, standing(start.before).number
        summand = task.summand(start)
        if totals_are_due(start.before):
            return summand
        is_first = not task.patients(start).answers
        if is_first or self._fixed is None or self._fixed[0] != fit:
            self._fix(fit, task.read())
        if _finished(start) is not None:
            self._calls.answering(fit)
        return summand

    def everything(self) -> tuple[Span, ...]:
        """Return spans that cover all of the member's present patients."""
        return self._sums.everything()

    def is_due(self, start: SumStart) -> bool:
        """Return whether all members have a reason for the next sum; send this member's wish or call."""
        self._calls.listen()
        last = _finished(start)
        members = self._node.chain.view.members
        if last is None or any(members[index] == VACANT for index in last.members):
            return True
        own = self._standing(start)
        if own.wish:
            self._calls.wish(own.wish)
        if own.call:
            self._calls.call(own.call)
        return self._calls.is_agreed(last.number + 1)

    def asks(self, start: SumStart) -> bool:
        """Return whether this member wishes or calls for a refit."""
        own = self._standing(start)
        return bool(own.wish or own.call)

    def _standing(self, start: SumStart) -> _Standing:
        cohort = self._sums.read()
        now = start.before, start.spent, start.tested, cohort
        if self._known is None or self._known[0] != now:
            self._known = now, self._found(start, cohort)
            self._report_outgrown_size(start, len(cohort))
        return self._known[1]

    def _report_outgrown_size(self, start: SumStart, cases: int) -> None:
        most = start.before.config.most_cases(start.index)
        if cases > most:
            name = self._node.chain.name(start.index)
            self._node.reporter.note("sizes", outgrown_in_words(name, cases, most), EVER)

    def _found(self, start: SumStart, cohort: Cohort) -> _Standing:
        rows = self._rows(start, cohort)
        task = self._sums if rows is cohort else replace(self._sums, read=lambda: rows)
        lacks, last = task.lacks(start), _finished(start)
        if last is None:
            return _Standing(task, lacks)
        present = frozenset(PresentCases.of(cohort).cases)
        wish = self._wish(last, present) if lacks is None else None
        call = self._call(start, last, present, may_send=lacks is None)
        return _Standing(task, lacks, wish=wish, call=call)

    def _wish(self, last: Descent, present: frozenset[Case]) -> str | None:
        before = next(filter(None, map(self._kept, range(last.number, 0, -1))), None)
        if before is None:
            return None
        known = {case.key for case in before}
        new = sum(case.key not in known for case in diff_cases(present, before)[0])
        return f"{new} of {len(present)} cases are new" if new >= NEW_SHARE * len(before) else None

    def _call(
        self, start: SumStart, last: Descent, present: frozenset[Case], *, may_send: bool
    ) -> str | None:
        patients = replace(self._sums.patients(start), fit=last.number)
        if patients.has_lost_patient and start.index not in last.rejected:
            return "the last fit has cases that were withdrawn or removed since"
        if start.index in last.members and not patients.answers:
            return "this directory cannot tell which cases the last fit has"
        if self._is_corrected(last, present, has_failed=start.index in (*last.rejected, *last.opposed)):
            return "this member has corrected its cases since the last fit"
        if may_send and self._has_gained_weight(start, last, patients):
            return "this member has a larger size than in the last fit"
        is_missed = start.index not in (*last.members, *last.rejected)
        return "the last fit lacks this member" if is_missed and may_send else None

    def _has_gained_weight(self, start: SumStart, last: Descent, patients: FitPatients) -> bool:
        config = start.before.config
        if not config.sizes or config.hash() == last.config or start.index not in last.members:
            return False
        # the journal's rows include retired patients, and today's rows include later cases
        today = int(cases_of(self._sums.read(), patients.chosen).sum())
        in_fit = min(today, len(self._kept(last.number) or ()))
        return min(in_fit, config.most_cases(start.index)) >= (1 + NEW_SHARE) * last.cases_of(start.index)

    def _is_corrected(self, last: Descent, present: frozenset[Case], *, has_failed: bool) -> bool:
        if not (before := self._kept(last.number)):
            return False
        outcomes = {case.key: case.event for case in present}
        gone = diff_cases(present, before)[1]
        if self._sums.basis.horizon:  # other values are a longer follow-up
            gone = [case for case in gone if case.event or outcomes.get(case.key) != case.event]
        return len(gone) >= (1 if has_failed else NEW_SHARE * len(before))

    def _rows(self, start: SumStart, cohort: Cohort) -> Cohort:
        """Return the rows of the next answer."""
        if self._fixed is None or not self._sums.patients(start).answers:
            return cohort
        fit, fixed = self._fixed
        if fit != standing(start.before).number or fixed is cohort:
            return cohort
        remaining = {*map(plain, cohort.patients)}
        return fixed[cases_of(fixed, (one for one in fixed.patients if plain(one) in remaining))]

    def _fix(self, fit: int, cohort: Cohort) -> None:
        if self._kept(fit) is None:
            self._node.signing.record(_ROWS, b"", Behind.of(cohort).to_bytes(), fit)
        self._fixed = fit, cohort

    def _kept(self, fit: int) -> frozenset[Case] | None:
        """Return the cases that the member had when it began a fit; None if it did not."""
        data = self._node.signing.recalled(_ROWS, b"", fit)
        return None if data is None else Behind.from_bytes(data).cases


def _finished(start: SumStart) -> Descent | None:
    """Return the fit that the last sum has finished; None if it finished none."""
    last = start.before.sums.descent
    return last if last is not None and last.stage is Stage.DONE else None
