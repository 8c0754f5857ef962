"""The gates V5 (plausibility) and V6 (no copy) for a forecast's update; they need no data and no scores.

An update is the sufficient statistics of a member's regression of its series on their lags, with the number
of rows, the noise variance and the residual that it claims. A `Candidate` carries it through the checks, and
collects the measures for its verdict. The limits are the configuration's `gates`. Fractions are Q16 integers,
in which ONE, 65536, stands for 1.

Rules, in this order; the first that fails gives the reason:
1. V5: it has enough rows for the regression's columns and the least number of series.
2. V5: its own coefficients fit the integers of a model.
3. V5: its residual per row, in units of its noise variance, is about 1: within a factor of `noise_band`.
4. V5: no coefficient exceeds `norm_bound`.
5. V5: its autoregression does not explode: every root is smaller than `root_bound`.
6. V5: real rows can have the mean squares and autocovariances that it implies (`information.claims`).
7. V6: it shows signs of training. Its distance from the global model, in its own standard errors, is at least
   `base_distance`.
8. V6: it repeats neither another member's data nor its coefficients (`consensus.copies`).

An update of the retired scheme `predictions` claims no noise and no moments, and skips rules 3 and 6.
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
from ledgerfed.consensus.round_input import Candidate, RoundInput, information_of, measured, prior_of
from ledgerfed.consensus.similarity import Likeness, ProbeLikeness
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.update import Exchange


def check_values(config: FederationConfig, base: GlobalModel, candidate: Candidate) -> Candidate:
    """Return the candidate with what rules 1 to 7 have measured, and with a reason if one of them fails.

    `base` is the current global model.
    """
    information = information_of(candidate)
    update = information.update
    gates, lags = config.gates, config.lags
    algebra = SPACES[config.exchange]  # the functions that solve and compare this kind of update

    if update.n_samples < config.min_samples:  # rule 1
        return replace(candidate, reason=Reason.TOO_FEW_SAMPLES, measures=(("samples", update.n_samples),))

    measures = {"staleness": candidate.staleness}  # by how many global models its starting point is behind
    noise = update.residual // update.n_samples if isinstance(update, Update) else None
    if noise is not None:
        measures["noise"] = noise
    try:
        # The update's own coefficients: solved alone, at full weight, with the federation's ridge penalty.
        theta = algebra.alone(information, ONE, prior_of(config), config.theta_scale)
    except InvalidValueError:  # rule 2
        return replace(candidate, reason=Reason.OUT_OF_RANGE, measures=measured(measures))
    largest = largest_coefficient(theta)
    base_distance = algebra.distance(information, base.theta)
    measures |= {"base_distance": base_distance, "largest_coefficient": largest}
    candidate = replace(candidate, measures=measured(measures))

    if noise is not None and (noise * gates.noise_band < ONE * ONE or noise > gates.noise_band):  # rule 3
        return replace(candidate, reason=Reason.INCONSISTENT_NOISE)
    if largest > gates.norm_bound:  # rule 4
        return replace(candidate, reason=Reason.OUT_OF_RANGE)
    lag_coefficients = theta.values[: len(lags)]
    if not is_stable(lag_coefficients, theta.scale, lags, gates.root_bound):  # rule 5
        return replace(candidate, reason=Reason.UNSTABLE)
    candidate = _check_claims(config, base, candidate)  # rule 6
    if candidate.reason is None and base_distance < gates.base_distance:  # rule 7
        return replace(candidate, reason=Reason.BASE_COPY)
    return candidate


def _check_claims(config: FederationConfig, base: GlobalModel, candidate: Candidate) -> Candidate:
    """Return the candidate with its moments measured, and with a reason if they fail rule 6.

    With a `misfit_limit` it also records the misfit (`information.claims`), which gates V7 and V8 read.
    """
    information = information_of(candidate)
    if not isinstance(information, ExactInformation):  # predictions claim nothing about rows
        return candidate
    update = information.update
    has_misfit_limit = bool(config.gates.misfit_limit)
    # `moments` are the columns' mean squares. `spread` is how far the update contradicts itself about an
    # autocovariance, as a share of a variance: with a misfit limit, of the largest one that it states.
    claims = claims_of(update, information, config.lags, of_largest=has_misfit_limit)
    measures = dict(candidate.measures) | {
        "lag_spread": claims.spread,
        "moment_highest": max(claims.moments),
        "moment_lowest": min(claims.moments),
    }
    if has_misfit_limit:
        measures["misfit"] = misfit(update, measures["base_distance"], base, claims)
    candidate = replace(candidate, measures=measured(measures))
    if are_consistent(claims, config):
        return candidate
    return replace(candidate, reason=Reason.INCONSISTENT_INFORMATION)


def copies(
    given: RoundInput, before: Sequence[Shown], now: Sequence[Shown], rank: Rank
) -> Mapping[int, Copied]:
    """Return the members that repeat another's data or coefficients, by index, with the authors (rule 8).

    Args:
        before: the updates of recent rounds.
        now: this round's updates that have passed rules 1 to 7.
        rank: returns the sort key of a member's index; of updates that are alike, the first one counts.
    """
    config = given.config
    likeness: Likeness | ProbeLikeness
    if config.exchange is Exchange.INFORMATION:
        likeness = Likeness(config)
    else:  # the retired scheme, whose updates are predictions on agreed inputs, a probe
        likeness = ProbeLikeness(config, given.base.theta)
    same_data = find_copies(before, now, likeness.alike_data, rank)

    # A ring is a group of this round's updates with the same coefficients, whatever data they claim.
    remaining = [update for update in now if update.index not in same_data]
    if config.gates.misfit_limit:  # then the member that has shown its data longest counts
        rank = by_seniority(before, remaining, likeness.alike_data, rank)
    same_coefficients = find_rings(remaining, likeness.alike_coefficients, rank)
    return {**same_data, **same_coefficients}
