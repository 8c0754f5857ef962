"""The scheme `sum` with open updates in a node: an entry has its values in clear, and scores are receipts.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.summed_round import open_receipts
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.reporting import EVER, NO_UPDATE
from ledgerfed.node.rounds.secure.batches import Batches
from ledgerfed.node.rounds.secure.cohort import Cohort
from ledgerfed.node.rounds.task import NodeTask, Summands
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import checked
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.entry import Entry, open_values


class OpenSums(NodeTask):
    """The `NodeTask` that publishes a member's `Summands` as they are."""

    def __init__(self, node: NodeContext, summands: Summands) -> None:
        self._reporter = node.reporter
        self._task = summands.task
        self._batches = Batches(node.chain, node.archive)
        self._cohort = Cohort(node.chain, node.signing, summands.rows)

    def may_send(self) -> bool:
        try:
            why = self._lacks()
        except NotFoundError as error:
            self._reporter.note("wait", str(error))
            return False
        if why is not None:
            self._reporter.note(NO_UPDATE, why, EVER)
        return why is None

    def news(self) -> object:
        return self._batches.current().name

    def is_finished(self) -> bool:
        return self._batches.are_over()

    def update(self, start: RoundStart) -> Entry:
        del start  # it may name an older model; a sum waits for the one in force
        if why := self._lacks():
            raise InvalidValueError(why)
        batch, asked = self._batches.current(), self._batches.start(Spent())
        summand = checked(asked, self._task.summand(asked))
        self._cohort.bind_rows()
        return Entry(
            base_model=batch.before.base.hash(),
            n_samples=summand.cases,
            terms=batch.name,
            votes=summand.votes,
            public=open_values(summand.values),
        )

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        del index
        return open_receipts(given, held)

    def _lacks(self) -> str | None:
        return self._task.lacks(self._batches.start(Spent())) or self._cohort.refusal()
