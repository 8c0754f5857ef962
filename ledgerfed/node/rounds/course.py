"""Where a network's training stands as a node sees it: who is drawn, and whether it is finished.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ledgerfed.consensus.draw import drawn, has_draws
from ledgerfed.consensus.finish import Finish, finish_of

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.protocol.manifest import Manifest


class Course:
    """Answers for the node's present round, in its own thread; all train for ever in any other task.

    A `fraction` or a `patience` needs the last certified manifest; NotFoundError: it has not arrived.
    """

    def __init__(self, node: NodeContext) -> None:
        self._node = node
        self._known: tuple[object, frozenset[int], Finish | None] | None = None

    def is_known(self) -> bool:
        """Return whether the answers need nothing from peers."""
        certified = self._node.chain.view.certified
        return not self._needs_manifest() or self._node.ports.blobs.has(certified[-1].manifest)

    def drawn(self) -> frozenset[int]:
        """Return the registry indices whose updates count in this round."""
        return self._now()[0]

    def finish(self) -> Finish | None:
        """Return how the training has ended; None while it goes on."""
        return self._now()[1]

    def _now(self) -> tuple[frozenset[int], Finish | None]:
        config, view = self._node.chain.config, self._node.chain.view
        key = view.opened_at, config.training, config.min_updates
        if self._known is None or self._known[0] != key:
            last = self._last()
            finish = finish_of(config, [done.round for done in view.certified], last)
            self._known = key, drawn(config, view.round, len(view.members), last), finish
        return self._known[1:]

    def _last(self) -> Manifest | None:
        return self._node.archive.last(self._node.chain.view) if self._needs_manifest() else None

    def _needs_manifest(self) -> bool:
        config = self._node.chain.config
        has_patience = config.training is not None and config.training.patience > 0
        return bool(self._node.chain.view.certified) and (has_patience or has_draws(config))
