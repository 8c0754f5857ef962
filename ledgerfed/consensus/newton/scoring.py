"""Collects what a validator scores Newton steps from; an auditor collects the same."""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.consensus.newton.calibration import bridging
from ledgerfed.consensus.newton.decision import votes
from ledgerfed.consensus.newton.gates import step_of
from ledgerfed.consensus.newton.sizes import is_tiny, sizes
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.protocol.risk.score_inputs import ScoreInputs
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE


def score_inputs(given: RoundInput, candidates: Sequence[Candidate]) -> ScoreInputs:
    """Return the inputs of `results.risk.step_scores` from what `pass_gates` gives a validator."""
    config = given.config
    opened = {c.index for c in candidates if c.opening is not None}
    unscored = tuple(GATED if index in opened else NOT_HELD for index in range(config.capacity))
    basis = read_risk_basis(config.basis)
    survivors = [c for c in candidates if c.reason is None]
    if not survivors:
        return ScoreInputs(basis, given.base.theta, unscored)
    found = sizes(given, survivors).values()
    first_reputation = config.genesis_reputation.trainer.value
    ridge, design_effect = votes(given, survivors)
    summaries = [step_of(c)[1] for c in survivors]
    large = found if given.rules.counts_large_sites else ()
    eliminated = []
    if basis.site_intercepts and given.rules.frees_site_intercepts:
        counts = [(summary.events, summary.non_events) for summary in summaries]
        eliminated = [ONE * events * others // (events + others) for events, others in counts]
    return ScoreInputs(
        basis,
        given.base.theta,
        unscored,
        authors=tuple(c.index for c in survivors),
        updates=tuple(step_of(c)[0].update for c in survivors),
        earned=tuple(size.usual for size in found),
        trusted=tuple(given.reputations[c.index].trainer.value > first_reputation for c in survivors),
        ridge=ridge,
        design_effect=design_effect,
        full=tuple(size.full for size in large),
        caps=tuple(size.cap for size in large),
        tiny=tuple(is_tiny(step_of(c)[0].update.n_samples, config.gates.stated_cases) for c in survivors),
        bridging=bridging(summaries, len(basis.encodings)) if given.rules.fits_unlike_members else (),
        allows_for_chance=given.rules.allows_for_chance,
        eliminated=tuple(eliminated),
        spares_honest_sites=given.rules.spares_honest_sites,
    )
