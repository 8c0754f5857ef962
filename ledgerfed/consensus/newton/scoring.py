"""Collects what a validator scores Newton steps from; an auditor collects the same."""

from __future__ import annotations

from ledgerfed.consensus.gates import pass_gates
from ledgerfed.consensus.newton.decision import votes
from ledgerfed.consensus.newton.gates import step_of
from ledgerfed.consensus.newton.sizes import sizes
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.protocol.risk_basis import read_risk_basis
from ledgerfed.protocol.score import GATED, NOT_HELD
from ledgerfed.protocol.score_inputs import ScoreInputs


def score_inputs(given: RoundInput, held: frozenset[int]) -> ScoreInputs:
    """Return the inputs of `measures.step_scores` for a validator that holds the updates of these members."""
    config, candidates = given.config, pass_gates(given, held)
    opened = {c.index for c in candidates if c.opening is not None}
    unscored = tuple(GATED if index in opened else NOT_HELD for index in range(config.capacity))
    basis, survivors = read_risk_basis(config.basis), [c for c in candidates if c.reason is None]
    if not survivors:
        return ScoreInputs(basis, given.base.theta, unscored)
    found, least = sizes(given, survivors).values(), config.genesis_reputation.trainer.value
    ridge, design_effect = votes(given, survivors)
    large = found if given.rules.counts_large_sites else ()
    return ScoreInputs(
        basis,
        given.base.theta,
        unscored,
        authors=tuple(c.index for c in survivors),
        updates=tuple(step_of(c)[0].update for c in survivors),
        earned=tuple(size.usual for size in found),
        trusted=tuple(given.reputations[c.index].trainer.value > least for c in survivors),
        ridge=ridge,
        design_effect=design_effect,
        full=tuple(size.full for size in large),
        caps=tuple(size.cap for size in large),
    )
