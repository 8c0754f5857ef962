"""A node's task in a study that adds up the members' vectors without secure aggregation.

Such a study, as of statistics, has a plan that asks for a series of sums over a fixed list of members. The
batch is here the sum that the present round carries. A member's update is an `Entry` with its vector in
clear. Validators do not rate entries. Their scores are receipts, which say whose entry has arrived and is
valid.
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
    """The `NodeTask` that publishes a member's vectors, which its `Summands` make, as they are."""

    def __init__(self, node: NodeContext, summands: Summands) -> None:
        self._reporter = node.reporter
        self._task = summands.task  # makes the member's vector for a batch
        self._batches = Batches(node.chain, node.archive)  # reads from certified rounds which batch is next
        # Holds the member to the rows of its first answer: two totals of other rows would show a difference.
        self._cohort = Cohort(node.chain, node.signing, summands.rows)

    def may_send(self) -> bool:
        """Return whether the member can answer the present batch; if not, report why."""
        try:
            why = self._why_no_answer()
        except NotFoundError as error:
            self._reporter.note("wait", str(error))
            return False
        if why is not None:
            self._reporter.note(NO_UPDATE, why, EVER)
        return why is None

    def news(self) -> object:
        """Return the hash that names the present batch: each batch is a reason for a round."""
        return self._batches.current().name

    def is_finished(self) -> bool:
        """Return whether the plan has had all its sums."""
        return self._batches.are_over()

    def update(self, start: RoundStart) -> Entry:
        """Return the member's entry for the present batch; InvalidValueError: it cannot send one."""
        del start  # it may name an older model; a sum waits for the one in force
        if why := self._why_no_answer():
            raise InvalidValueError(why)
        batch = self._batches.current()
        sum_start = self._batches.start(Spent())  # nothing is spent: the same rows answer every sum of a plan
        summand = checked(sum_start, self._task.summand(sum_start))  # raises if it exceeds its bounds
        self._cohort.note_answer()  # writes the hash of its rows to the journal
        return Entry(
            base_model=batch.before.base.hash(),
            n_samples=summand.cases,
            terms=batch.name,
            votes=summand.votes,
            public=open_values(summand.values),
        )

    def may_open(self) -> bool:
        """Make the member's rows final, and return whether its sealed entry is from them."""
        return self._cohort.may_open()

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return a receipt for each member, by index; `held` are those whose entries have arrived."""
        del index
        return open_receipts(given, held)

    def _why_no_answer(self) -> str | None:
        """Return why the member gives no answer now; None if it can."""
        return self._task.lacks(self._batches.start(Spent())) or self._cohort.refusal()
