"""Secure sums in a node: an update is a hidden entry, scores are receipts, and a batch is news."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import ConfigurationError, FitError, InvalidValueError, NotFoundError
from ledgerfed.node.context import NodeContext
from ledgerfed.node.reporting import EVER
from ledgerfed.node.secure.batches import Batches
from ledgerfed.node.secure.dealer import Dealer
from ledgerfed.node.secure.holder import Holder
from ledgerfed.node.secure.opener import Opener
from ledgerfed.node.secure.spending import Spendings
from ledgerfed.node.validator import SCORES
from ledgerfed.protocol.entry import Entry
from ledgerfed.protocol.transcript import Phase
from ledgerfed.training.spent import Span, Spent
from ledgerfed.training.sum_task import SumTask
from ledgerfed.training.task import RoundStart


class NodeSums:
    """The `NodeTask` around a member's `SumTask`; `renew` reads its data again if that is due.

    It adds three roles to a node: `dealer`, and on the committee `holder` and `opener`. `has_withdrawn`
    is the dealer's.
    """

    def __init__(
        self,
        node: NodeContext,
        task: SumTask,
        renew: Callable[[], None] = lambda: None,
        has_withdrawn: Callable[[Sequence[str]], bool] = lambda _subjects: False,
    ) -> None:
        self._node, self._chain, self._renew = node, node.chain, renew
        self._batches = batches = Batches(node.chain, node.archive)
        self._task, spans = task, (task.everything, self._upcoming)
        self._spendings = Spendings(node.chain, node.signing, node.archive, node.reporter, *spans)
        if (shares := node.ports.shares) is None:
            raise ConfigurationError(
                "a node of a secure federation keeps shares; give its `Ports` a `shares` store"
            )
        self.dealer = Dealer(node, shares, batches, self._spendings, task, has_withdrawn)
        self.holder = Holder(node, shares, batches, self.dealer.answer)
        self.opener = Opener(node, shares, batches, self._spendings, self.holder)
        self._batch = 0

    def follow(self) -> None:
        """Read the holders' messages, and erase the secrets of batches that are over."""
        self.opener.listen()
        view = self._chain.view
        if (batch := view.batch_of(view.round)) != self._batch:
            for role in (self.dealer, self.holder, self.opener):
                role.forget(batch)
            self._batch = batch

    def renew(self) -> None:
        self._renew()

    def may_send(self) -> bool:
        try:
            why = self.dealer.lacks()
        except NotFoundError as error:
            self._node.reporter.note("wait", str(error))
            return False
        if why is not None:
            self._node.reporter.note("no update", why, EVER)
        return why is None

    def may_score(self) -> bool:
        """Fetch shares; return whether all are here, or the time to wait for them is over."""
        if self._node.signing.recalled(SCORES, self._chain.view.sealed_transcript) is not None:
            return True
        return self.holder.collect() or not self._node.timing.should_wait(spare=8)

    def news(self) -> object:
        return self._batches.current().name

    def without_news(self) -> str:
        return ""

    def is_finished(self) -> bool:
        """Return whether a risk model has had its sums: too few members offer another batch."""
        node, view = self._node, self._chain.view
        if self._chain.config.risk is None or view.phase is not Phase.OPEN or not view.certified:
            return False
        is_quiet = node.timing.is_idle() and not node.timing.should_wait()
        return is_quiet and not view.epoch.enough_updates.is_met(node.inbox.notebook.leaves)

    def update(self, start: RoundStart) -> Entry:
        del start  # it may name an older model; a batch waits for the one in force
        return self.dealer.entry()

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        del index
        return self.holder.receipts(given, held)

    def _upcoming(self, spent: Spent) -> tuple[Span, ...]:
        start = self._batches.start(spent)
        try:
            summand = None if self._task.lacks(start) else self._task.summand(start)
        except (FitError, InvalidValueError):  # it would have sent nothing; its next turn says why
            return ()
        return () if summand is None else (*summand.spends, *summand.doubtful)
