"""Says which members train a neural network in this round, and whether the training is finished.

There is no server to sample clients or to stop early. Each node computes both from the same public inputs:
the configuration's `training` settings, the certified rounds that the contract lists, and the last round's
manifest.

- With a `fraction` below 1, only some members are *drawn* to train. The manifest says who has been reliable.
- The training ends after an agreed number of certified rounds, or with a `patience` once most members' losses
  have not fallen for so many rounds. The manifest says whose have not.

In a task that trains no network, all members are drawn and nothing is finished here.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ledgerfed.consensus.draw import drawn, has_draws
from ledgerfed.consensus.finish import Finish, finish_of

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext


class _Answers(NamedTuple):
    """The `drawn` members and the `finish`, with the `inputs` for which they were computed."""

    inputs: object
    drawn: frozenset[int]
    finish: Finish | None


class Course:
    """The course of the training in the node's present round; only for the thread that runs the rounds.

    `drawn` and `finish` may have to fetch the last manifest, and raise NotFoundError if no peer has it.

    Args:
        node: its `chain` has the configuration in force and the contract's state (`view`). `ports.blobs` is
            its store of documents by hash, and `archive` reads a manifest from there or from a peer.
    """

    def __init__(self, node: NodeContext) -> None:
        self._node = node
        self._answers: _Answers | None = None

    def is_known(self) -> bool:
        """Return whether `drawn` and `finish` need nothing from peers."""
        certified_rounds = self._node.chain.view.certified
        return not self._needs_manifest() or self._node.ports.blobs.has(certified_rounds[-1].manifest)

    def drawn(self) -> frozenset[int]:
        """Return the indices of the members whose updates count in this round."""
        return self._current_answers().drawn

    def finish(self) -> Finish | None:
        """Return when and why the training has ended; None while it goes on."""
        return self._current_answers().finish

    def _current_answers(self) -> _Answers:
        """Compute the answers once for each round, and again if the settings behind them change."""
        config, view = self._node.chain.config, self._node.chain.view
        # `opened_at` is a hash that identifies the round, even across forks of the chain.
        inputs = view.opened_at, config.training, config.min_updates
        if self._answers is None or self._answers.inputs != inputs:
            last_manifest = self._node.archive.last(view) if self._needs_manifest() else None
            round_numbers = [certified.round for certified in view.certified]
            finish = finish_of(config, round_numbers, last_manifest)
            trainers = drawn(config, view.round, len(view.members), last_manifest)
            self._answers = _Answers(inputs, trainers, finish)
        return self._answers

    def _needs_manifest(self) -> bool:
        """Return whether there is a manifest, and a `patience` or a `fraction` that reads it."""
        config = self._node.chain.config
        has_patience = config.training is not None and config.training.patience > 0
        return bool(self._node.chain.view.certified) and (has_patience or has_draws(config))
