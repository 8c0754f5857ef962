"""A member's side of the network task: its update as shards, and its scores of the others' updates.

Rules of error feedback. The residual is what compression has left out so far:
- a member that trains again from the same model, as after an aborted round, goes back to the residual that it
  had before. Otherwise the part of that training which it did not send would count twice;
- after validators found its update harmful the residual is dropped: it holds the rest of that update. After
  any other refusal, or a missed round, what was sent is lost and the residual stays;
- running statistics have none (`network.clients.vectors.Compressor`);
- a member that is not drawn keeps its residual, unless its last update was absent or refused;
- members that distil keep none: their next difference from the consensus holds what was left out;
- it is not stored, so a restart loses it, and with it at most a few rounds' small values.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.consensus import RoundInput, needed_shards, pass_gates, shard_limit
from ledgerfed.consensus.draw import has_lapsed
from ledgerfed.consensus.round_input import Candidate
from ledgerfed.consensus.vector.gates import has_refitted_scores, vector_of
from ledgerfed.consensus.vector.plain.harm import to_be_scored
from ledgerfed.consensus.vector.sizes import ordinary_size
from ledgerfed.consensus.vector.survey import Survey, survey
from ledgerfed.consensus.vector.weights import Leeway, clipping
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.node.training.self_check import unless_refused
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.leaf import MAX_SAMPLES
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.network.basis import NetworkBasis, Training
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.tasks.network.clients.grid import coarse_variances, small_changes
from ledgerfed.tasks.network.clients.harm_scores import SCORED, FirstModel, due_trials, harm_score
from ledgerfed.tasks.network.clients.learner import (
    REFITTED_LOSS,
    Evaluated,
    Learner,
    ShardStore,
    Trained,
    Vector,
)
from ledgerfed.tasks.network.clients.scoring import most_scored, score_against, scores_of_losses
from ledgerfed.tasks.network.clients.vectors import Compressor, moved, read_difference, read_model

_LOG: Final = logging.getLogger("ledgerfed.neural")


class NetworkTask:
    """The `training.task.Task` of a member with a `Learner`.

    `scoring_failure` says why the member gave no scores in the last round that it was asked to; else None.
    `lacks_refitted_loss` says that it scored by the plain loss where the others have a refitted one.
    `evaluations` is how many that round's scoring takes, once that is known.
    `on_trained` gets the result of each training, whatever becomes of its update.
    """

    def __init__(
        self,
        config: FederationConfig,
        learner: Learner,
        store: ShardStore,
        on_trained: Callable[[RoundStart, Trained], None] = lambda _start, _trained: None,
        *,
        first_model: FirstModel | None = None,
    ) -> None:
        """Begin without a residual; InvalidValueError: the federation trains no network."""
        self._basis, self._training = _terms(config)
        self._learner, self._store = learner, store
        self._on_trained = on_trained
        self._compressor = Compressor(self._basis, self._training)
        self._before: tuple[bytes, Vector] | None = None
        self.scoring_failure: str | None = None
        self.lacks_refitted_loss = False
        self.evaluations = 1
        self._first_model = first_model or FirstModel()

    def update(self, start: RoundStart) -> VectorUpdate:
        """Train from the round's model and return the update; FitError or InvalidValueError: why none."""
        return self.commit(start, self._learner.train(self.base_vector(start), start.round))

    def base_vector(self, start: RoundStart) -> Vector:
        """Return the values of the round's model; NotFoundError: a shard of it is missing."""
        return read_model(self._basis, start.base, self._store.get)

    def commit(self, start: RoundStart, trained: Trained) -> VectorUpdate:
        """Store the shards of the difference from the model of `start`, and return the update.

        Raises:
            InvalidValueError: a gate would refuse it, with reason and remedy. The residual stays as it was.
        """
        base, compressor = start.base.hash(), self._compressor_for(start)
        is_first, notes = self._before is None, list[str]()
        self._before = base, compressor.residual
        try:
            with np.errstate(over="ignore", invalid="ignore"):  # the compressor names such a value
                vector = self.base_vector(start)
                difference = trained.vector - vector
                shards = compressor.shards(difference, vector)
            notes += coarse_variances(compressor.coarse)
            if is_first or compressor.was_empty:  # later, small changes are those of a converged model
                for line in small_changes(self._basis, difference):
                    if compressor.was_empty:
                        raise InvalidValueError(line)
                    notes.append(line)
            examples, hashes = min(max(0, trained.examples), MAX_SAMPLES), tuple(map(self._store.put, shards))
            update = VectorUpdate(start.config.schema, base, examples, self._basis.size, hashes)
            return unless_refused(start, update, self._store.get)
        except InvalidValueError:
            compressor.residual = self._before[1]
            raise
        finally:
            self._on_trained(start, replace(trained, notes=tuple(notes)))

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return validator `index`'s scores, as `harm_scores` says, or `scoring` for a plain loss.

        If its client fails on the base model, it abstains: GATED says that it holds an update and gives no
        score. The others then decide without it. An update on which alone the client fails scores -1.
        """
        candidates = pass_gates(given, frozenset(i for i in held if _is_within_limit(given, i)))
        scores = [NOT_HELD] * given.config.capacity
        for candidate in candidates:
            if candidate.opening is not None:
                scores[candidate.index] = GATED
        passed = [c for c in candidates if c.reason is None]
        self.scoring_failure = None
        try:
            measured = self._of_passed(given, passed, index) if passed else {}
        except FitError as error:
            measured, self.scoring_failure = {}, str(error)
            _LOG.info("round %d: member %d gives no scores: %s", given.evidence.round, index, error)
        return tuple(measured.get(place, score) for place, score in enumerate(scores))

    def _of_passed(self, given: RoundInput, passed: Sequence[Candidate], index: int) -> Mapping[int, int]:
        if not given.rules.needs_harm:
            others = {c.index: c for c in passed if c.index != index}
            self.evaluations = len(others) + 1
            return self._measured(given, [*others.values()]) if others else {}
        seen = survey(given, passed)
        if has_refitted_scores(given.config):
            return self._harm_scores(given, seen, index)
        needy, plain = to_be_scored(given, seen)
        others = {c.index: c for c in seen.passed if c.index != index}
        chosen = [others[one] for one in needy[: most_scored(given)] if one in others]
        if not chosen:
            return {}
        self.evaluations, plain = len(chosen) + 1, [one for one in plain if one != index]
        return self._compared(given, seen, chosen, others[plain[index % len(plain)]] if plain else None)

    def _harm_scores(self, given: RoundInput, seen: Survey, index: int) -> Mapping[int, int]:
        trials = [trial for trial in due_trials(given, seen) if trial.candidate.index != index]
        self.evaluations = len(trials) + 1
        base = read_model(self._basis, given.base, given.shard)
        before = self._evaluate_model(given, base)
        self.lacks_refitted_loss = REFITTED_LOSS not in before.metrics
        first, genesis = self._first_model.evaluated, given.config.genesis_model()
        if first is None and given.base == genesis:
            first = before
        elif first is None:
            first = self._evaluate_model(given, read_model(self._basis, genesis, given.shard))
            trials = trials[: SCORED - 1]
        self._first_model.evaluated = first
        scores = {}
        for trial in trials:
            after = self._evaluate_update(given, base, trial.candidate, trial.share * trial.clipping)
            scores[trial.candidate.index] = harm_score(first, before, after, trial)
        return scores

    def _compared(
        self, given: RoundInput, seen: Survey, chosen: Sequence[Candidate], ordinary: Candidate | None
    ) -> Mapping[int, int]:
        """Return the scores of updates against an `ordinary` one, or else against the base model.

        Each is clipped as it would be if its claim counted: what is cut off does no harm.
        """
        base = read_model(self._basis, given.base, given.shard)

        def loss(c: Candidate) -> float:
            leeway = Leeway(
                {c.index: vector_of(c).n_samples}, statistics=seen.statistics, ordinary=ordinary_size(given)
            )
            return self._evaluate_update(given, base, c, clipping(given, c, seen.usual, leeway) / ONE).loss

        usual = np.inf if ordinary is None else loss(ordinary)
        if not np.isfinite(usual):
            usual = self._evaluate_model(given, base).loss
        return {c.index: score_against(usual, loss(c)) for c in chosen}

    def _measured(self, given: RoundInput, others: Sequence[Candidate]) -> Mapping[int, int]:
        base = read_model(self._basis, given.base, given.shard)
        before = self._evaluate_model(given, base).loss
        return scores_of_losses(before, {c.index: self._evaluate_update(given, base, c).loss for c in others})

    def _evaluate_model(self, given: RoundInput, vector: Vector) -> Evaluated:
        evaluated = self._learner.evaluate(vector, given.evidence.round)
        if not np.isfinite(evaluated.loss):
            raise FitError("evaluate gives no finite loss for the certified model; check the member's data")
        return evaluated

    def _evaluate_update(
        self, given: RoundInput, base: Vector, candidate: Candidate, share: float = 1.0
    ) -> Evaluated:
        """Return the loss of the base model with a `share` of an update; infinity if only that fails."""
        difference = read_difference(self._basis, vector_of(candidate), given.shard)
        vector = moved(self._basis, base, np.float32(share) * difference)
        number = given.evidence.round
        try:
            return self._learner.evaluate(vector, number)
        except FitError as error:
            self._learner.evaluate(base, number)  # raises too if the client is at fault, not the update
            _LOG.info("round %d: the update of member %d fails here: %s", number, candidate.index, error)
            return Evaluated(np.inf, 0, {})

    def _compressor_for(self, start: RoundStart) -> Compressor:
        """Return the compressor for the epoch's `training`, with the residual that this update owes."""
        if (training := _terms(start.config)[1]) != self._training:
            residual = self._compressor.residual
            self._training, self._compressor = training, Compressor(self._basis, training)
            self._compressor.residual = residual
        verdicts = () if start.last is None else start.last.verdicts
        was_harmful = any(v.index == start.index and _may_have_been_harmful(v) for v in verdicts)
        if was_harmful or self._basis.public is not None:
            self._compressor.residual = np.zeros_like(self._compressor.residual)
        elif self._before is not None and self._before[0] == start.base.hash():
            self._compressor.residual = self._before[1]
        return self._compressor


def _terms(config: FederationConfig) -> tuple[NetworkBasis, Training]:
    if config.network is None or config.training is None:
        raise InvalidValueError(f"the federation {config.name!r} exchanges {config.exchange}, not a network")
    return config.network, config.training


def _may_have_been_harmful(verdict: Verdict) -> bool:
    """Return whether a member's last update was harmful; after a round's pause, the reason is not known."""
    return has_lapsed(verdict) if verdict.reason is Reason.NOT_DRAWN else verdict.reason is Reason.LOW_SCORE


def _is_within_limit(given: RoundInput, index: int) -> bool:
    """Return whether no shard of an opened update is larger than other nodes would fetch."""
    limit, opened = shard_limit(given.config), (o for o in given.evidence.openings if o.index == index)
    named = (needed_shards(given.config, o, given.payloads[o.update_hash]) for o in opened)
    return all(len(given.shard(digest)) <= limit for shards in named for digest in shards)
