"""The gates V5 and V6 of the scheme `information`.

Rules:
- V5 enough samples for the columns of the basis and the least number of series, noise and residual that
  agree, bounded and stable coefficients, information that real rows can have
  (`consensus.information.claims`);
- V6 signs of training: not the base model itself, nor the data of another member (`consensus.copies`).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ledgerfed.consensus.aggregation.information import ExactInformation
from ledgerfed.consensus.aggregation.space import SPACES
from ledgerfed.consensus.copies import Copied, Shown, by_seniority, find_copies, find_rings
from ledgerfed.consensus.information.claims import are_consistent, claims_of, misfit
from ledgerfed.consensus.information.stability import is_stable, largest_coefficient
from ledgerfed.consensus.open_rules import Rank
from ledgerfed.consensus.round_input import (
    Candidate,
    RoundInput,
    information_of,
    measured,
    prior_of,
)
from ledgerfed.consensus.similarity import Likeness, ProbeLikeness
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.update import Exchange


def check_values(config: FederationConfig, base: GlobalModel, candidate: Candidate) -> Candidate:
    """Return the candidate with its measures, and with the reason if its own values fail V5 or V6."""
    information = information_of(candidate)
    update = information.update
    gates = config.gates
    space = SPACES[config.exchange]
    if update.n_samples < config.min_samples:
        found = replace(candidate, measures=(("samples", update.n_samples),))
        return replace(found, reason=Reason.TOO_FEW_SAMPLES)
    noise = update.residual // update.n_samples if isinstance(update, Update) else None
    known = {"staleness": candidate.staleness}
    if noise is not None:
        known["noise"] = noise
    try:
        theta = space.alone(information, ONE, prior_of(config), config.theta_scale)
    except InvalidValueError:  # its coefficients do not fit the grid of the model
        return replace(candidate, reason=Reason.OUT_OF_RANGE, measures=measured(known))
    largest = largest_coefficient(theta)
    measures = known | {
        "base_distance": space.distance(information, base.theta),
        "largest_coefficient": largest,
    }
    candidate = replace(candidate, measures=measured(measures))
    lags = config.lags
    if noise is not None and (noise * gates.noise_band < ONE * ONE or noise > gates.noise_band):
        return replace(candidate, reason=Reason.INCONSISTENT_NOISE)
    if largest > gates.norm_bound:
        return replace(candidate, reason=Reason.OUT_OF_RANGE)
    if not is_stable(theta.values[: len(lags)], theta.scale, lags, gates.root_bound):
        return replace(candidate, reason=Reason.UNSTABLE)
    candidate = _check_claims(config, base, candidate)
    if candidate.reason is None and measures["base_distance"] < gates.base_distance:
        return replace(candidate, reason=Reason.BASE_COPY)
    return candidate


def _check_claims(config: FederationConfig, base: GlobalModel, candidate: Candidate) -> Candidate:
    information = information_of(candidate)
    if not isinstance(information, ExactInformation):  # predictions claim nothing about rows
        return candidate
    update = information.update
    has_misfit_limit = bool(config.gates.misfit_limit)
    claims = claims_of(update, information, config.lags, of_largest=has_misfit_limit)
    measures = dict(candidate.measures) | {
        "lag_spread": claims.spread,
        "moment_highest": max(claims.moments),
        "moment_lowest": min(claims.moments),
    }
    if has_misfit_limit:
        measures["misfit"] = misfit(update, measures["base_distance"], base, claims)
    found = replace(candidate, measures=measured(measures))
    if are_consistent(claims, config):
        return found
    return replace(found, reason=Reason.INCONSISTENT_INFORMATION)


def copies(
    given: RoundInput, before: Sequence[Shown], now: Sequence[Shown], rank: Rank
) -> Mapping[int, Copied]:
    """Return the members that show another's data or coefficients, as `find_copies` does."""
    config = given.config
    of_rows = config.exchange is Exchange.INFORMATION
    likeness = Likeness(config) if of_rows else ProbeLikeness(config, given.base.theta)
    copied = dict(find_copies(before, now, likeness.alike_data, rank))
    left = [shown for shown in now if shown.index not in copied]
    first = by_seniority(before, left, likeness.alike_data, rank) if config.gates.misfit_limit else rank
    return {**copied, **find_rings(left, likeness.alike_coefficients, first)}
