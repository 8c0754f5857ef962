"""A risk node's cases: the newest that could be read from the member's files."""

from __future__ import annotations

from collections.abc import Callable

from ledgerfed.errors import LedgerFedError
from ledgerfed.node.rounds.reporting import EVER, OLD_ROWS, Reporter
from ledgerfed.tasks.risk.model.cases.cohort import Cohort


class KeptCohort:
    """Returns the cases when it is called; `read` returns the same object for unchanged files.

    An error in the files is raised at the start. Later it is reported, and the earlier cases stay.
    """

    def __init__(self, reporter: Reporter, read: Callable[[], Cohort]) -> None:
        self._reporter = reporter
        self._read = read
        self._cohort = read()
        self._trouble = ""

    def __call__(self) -> Cohort:
        return self._cohort

    def renew(self) -> None:
        """Take the files' cases if they have changed, and say so."""
        before = self._trouble
        self._trouble = ""
        try:
            cohort = self._read()
        except LedgerFedError as error:
            self._trouble = f"{error}; going on with the cases read before"
            if self._trouble != before:
                self._reporter.report(OLD_ROWS, self._trouble)
            return
        self._reporter.unhindered(OLD_ROWS)
        if cohort is not self._cohort:
            self._cohort = cohort
            self._reporter.report(
                "note", f"the files have changed: {len(cohort)} cases, {cohort.events} events"
            )
            for note in cohort.notes:
                self._reporter.note("note", note, EVER)
