"""Runs rounds without a chain: the same updates, gates, scores and decisions, no signatures or transactions.

`simulation.federation` runs rounds on a real chain.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ledgerfed.consensus import PastUpdate, RoundInput, decide
from ledgerfed.consensus.history import authors_of_copies, past_updates
from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.commitment import Commitment, make_leaf
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf, SignedScoreCommitment
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.protocol.signature import SIGNATURE_BYTES
from ledgerfed.training.local import LocalModel, PreparedSeries
from ledgerfed.training.scoring import give_verdicts
from ledgerfed.training.update import TrainingContext, UpdateMaker, honest_update, training_contexts

NOWHERE = Federation(1, b"\x01" * 20)
_UNSIGNED = bytes(SIGNATURE_BYTES)


class DryRun:
    """A federation in which all members take part in every round, and `makers` make some updates, by index.

    `models` and `reputations` are those after the last round, the genesis model first. Studies of attacks
    override what hostile nodes do otherwise.
    """

    def __init__(
        self,
        config: FederationConfig,
        series: Sequence[PreparedSeries],
        locals_: Sequence[LocalModel],
        makers: Mapping[int, UpdateMaker],
    ) -> None:
        self.config, self.series, self.locals_, self.makers = config, series, locals_, makers
        self.round = 0
        self.models = [config.genesis_model()]
        self.reputations = (config.genesis_reputation,) * len(series)
        self._decided: list[tuple[FederationConfig, RoundEvidence]] = []
        self._payloads: dict[bytes, bytes] = {}
        self._copies: dict[int, Mapping[int, int]] = {}
        self._drifting = False

    def play(self) -> Outcome | RoundAbortedError:
        """Return the outcome of the next round, or its error; an aborted round changes nothing."""
        self.round += 1
        history = past_updates(self.config, self._decided, self._payloads, self.round, self._copies)
        updates = self.updates([self.context(i, history, self.models[-1]) for i in range(len(self.series))])
        made = [make_leaf(NOWHERE, self.round, i, u, self.salt(i)) for i, u in enumerate(updates)]
        payloads = {c.opening.update_hash: c.payload for c in made}
        self._payloads |= payloads
        earlier = tuple(model.hash() for model in reversed(self.models[:-1]))
        given = RoundInput(
            self.config,
            self.models[-1],
            self.reputations,
            self.evidence(made),
            payloads,
            history,
            earlier=earlier,
        )
        given = replace(given, evidence=self._with_scores(given.evidence, self.reveals(given)))
        try:
            outcome = decide(given)
        except RoundAbortedError as error:
            return error
        self.models.append(outcome.model)
        self.reputations = outcome.reputations
        self._decided.append((self.config, given.evidence))
        self._copies[self.round] = authors_of_copies(outcome.verdicts)
        self._drifting = outcome.drift.declared
        return outcome

    def context(self, index: int, history: tuple[PastUpdate, ...], base: GlobalModel) -> TrainingContext:
        """Return what a member makes its update from."""
        fits, share = [(self.series[index], self.locals_[index])], self.config.gates.drift_share
        (context,) = training_contexts(
            fits, base, self.round, index, history, drift_share=share, declared=self._drifting
        )
        return context

    def updates(self, contexts: Sequence[TrainingContext]) -> list[Update]:
        """Return every member's update."""
        return [self.makers.get(context.index, honest_update)(context) for context in contexts]

    def evidence(self, made: Sequence[Commitment]) -> RoundEvidence:
        """Return the evidence of the round before anybody has scored."""
        leaves = tuple(SignedLeaf(c.opening.index, c.leaf, 0, _UNSIGNED) for c in made)
        seed = keccak(b"dry run" + word(self.round))
        return RoundEvidence(NOWHERE, self.round, seed, leaves, (), tuple(c.opening for c in made), (), ())

    def reveals(self, given: RoundInput) -> tuple[ScoreVector, ...]:
        """Return the committee's scores."""
        held = frozenset(range(len(self.series)))
        return tuple(
            ScoreVector(self.round, index, self.scores(index, given, held), self.salt(index))
            for index in self.config.committee
        )

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return the scores that a validator measures of the updates that it holds."""
        return give_verdicts((self.series[index],), index, given, held)

    def salt(self, index: int) -> bytes:
        """Return a member's salt in this round."""
        return keccak(word(self.round) + word(index))

    def _with_scores(self, evidence: RoundEvidence, reveals: tuple[ScoreVector, ...]) -> RoundEvidence:
        """Return the evidence with scores and commitments; who reveals nothing has committed to nothing."""
        said = {reveal.index: reveal.commitment(NOWHERE) for reveal in reveals}
        commitments = tuple(
            SignedScoreCommitment(index, said.get(index, self.salt(index)), _UNSIGNED)
            for index in self.config.committee
        )
        return replace(evidence, commitments=commitments, reveals=reveals)
