"""Decides whether a node takes part in a round, and when it asks for another one: only if there are new rows.

Rules (ADR 24):
- a node has news when at least `enough` rows have come since its last certified update, or it has none yet;
- it has no news while its update would equal the last one, and takes no part while it may send none
  (`node.min_cohort`);
- a node with news publishes its leaf; one without joins in once f + 1 others have published theirs in this
  round, so that f hostile members cannot make the others spend gas;
- a round that nobody sealed in time stays open until a node has news. That node aborts it, so that the next
  round begins with a full window; the same news does so once;
- if more than f members had published leaves, the round failed for another reason: it is repeated after a
  pause that grows with each failure;
- an announced epoch begins between two rounds, so it is a reason to abort an idle one.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.node.archive import Archive
from ledgerfed.node.chain_view import ChainView
from ledgerfed.node.fetching import Fetcher
from ledgerfed.node.inbox import Inbox
from ledgerfed.node.local_data import Newest, OwnRows
from ledgerfed.node.min_cohort import SeriesBehind
from ledgerfed.node.reporting import EVER, Reporter
from ledgerfed.node.signing import Signing
from ledgerfed.node.trainer import COMMIT
from ledgerfed.protocol.manifest import Reason
from ledgerfed.replay.rounds import CertifiedRound

LONGEST_PAUSE: Final = 16
"""The longest pause between two attempts, in commit windows, while too few members take part."""


class News:
    """Compares a member's rows with those behind its last certified update.

    `enough` is how many new rows of a series are news; with 0 the node takes part in every round.
    """

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        signing: Signing,
        fetcher: Fetcher,
        archive: Archive,
        reporter: Reporter,
        rows: OwnRows,
        behind: SeriesBehind,
        enough: int,
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._signing = signing
        self._fetcher = fetcher
        self._archive = archive
        self._reporter = reporter
        self._rows = rows
        self._behind = behind
        self._enough = enough
        self._found: tuple[bytes, Newest] | None = None
        self._reason_since: tuple[bytes, int] | None = None
        self._certified: tuple[CertifiedRound, ...] | None = None
        self._learnt: Newest | None = None

    def joins(self) -> bool:
        """Return whether the node takes part in the open round; once it has committed, it does."""
        if self._signing.recalled(COMMIT, self._chain.view.opened_at) is not None or self._has_news():
            return True
        others = self._inbox.notebook.leaves.keys() - {self._chain.index}
        if len(others) <= self._chain.config.faults or not self._behind.are_enough():
            return False
        last = str(np.datetime64(max(self._rows.newest().values()), "s")).removesuffix("T00:00:00")
        self._reporter.note(
            "no news", f"no new rows since {last}; forecasting goes on with the last model", EVER
        )
        return True

    def reopens(self) -> bool:
        """Return whether the node now aborts a round that nobody sealed in time, because it has news.

        One abort is enough, so nodes try one block after the other from when each found its reason.
        """
        chain = self._chain
        opened_at, pause = chain.view.opened_at, self._pause()
        if pause is None:
            return False
        if self._reason_since is None or self._reason_since[0] != opened_at:
            self._reason_since = opened_at, chain.head
        return chain.head >= self._reason_since[1] + pause + chain.index

    def _pause(self) -> int | None:
        """Return how many blocks to wait before the round is aborted; None if there is no reason to."""
        chain, view = self._chain, self._chain.view
        if view.next_epoch is not None or (self._has_news() and self._came_in_this_round()):
            return 0
        if len(self._inbox.notebook.leaves) <= chain.config.faults:
            return None
        failed = view.round - 1 - (view.certified[-1].round if view.certified else 0)
        return view.window * min(failed, LONGEST_PAUSE)

    def _has_news(self) -> bool:
        if not self._behind.are_enough():
            return False
        if not self._enough:
            return True
        learnt = self._last_learnt()
        if learnt is not None and self._rows.newer_than(learnt) < self._enough:
            return False
        if not self._behind.have_news():
            return False
        if self._found is None or self._rows.newer_than(self._found[1]) >= self._enough:
            self._found = self._chain.view.opened_at, self._rows.newest()
        return True

    def _came_in_this_round(self) -> bool:
        return not self._enough or (self._found is not None and self._found[0] == self._chain.view.opened_at)

    def _last_learnt(self) -> Newest | None:
        """Return the newest row times behind the node's last certified update; None if there is none."""
        view = self._chain.view
        if self._certified is not view.certified:
            drafted = ((done, self._rows.behind(done)) for done in reversed(view.certified))
            known = (newest for done, newest in drafted if newest is not None and self._was_in(done))
            self._learnt = next(known, None)
            self._certified = view.certified
        return self._learnt

    def _was_in(self, done: CertifiedRound) -> bool:
        """Return whether the node's update of a round was opened; yes if nobody has the manifest."""
        if not self._fetcher.has(done.manifest):
            return True
        verdicts = self._archive.manifest(done.manifest).verdicts
        return verdicts[self._chain.index].reason not in (Reason.ABSENT, Reason.WITHHELD)
