"""Checks whether an update contradicts itself (gate V5); no data is needed for that.

Rules; an honest update has R'R = X'X / s2 and R'z = X'y / s2 of n rows:
- the intercept is 1 in every row, so its diagonal entry of R'R is n / s2, up to the rounding of n and of R;
- a calendar column is at most 1, so its entry is at most n / s2; any other column's is at most `moment_band`
  times as much, and that of a lag of the target, which all members have, at least its inverse. So R'R can
  claim neither more precision than n and s2 allow nor next to none;
- lags are copies of the target. So every pair of lags at distance h states the autocovariance at h, and if h
  is a lag itself, R'z does too; every lag and |z|^2 + residual state the variance. These statements differ
  only by the rows at the edges and by what a native model misses: at most by `lag_spread` of the variance,
  and by twice that for the variance itself. So R cannot be changed at will, and z must agree with R (the
  equations of Yule 1927 and Walker 1931); a rotated, scaled or exchanged z is refused;
- that variance is the smallest one stated. With a `misfit_limit` it is the largest of a lag, or the target's
  up to 1: a trend, a level shift or a spike at an edge makes honest columns differ by any factor.

The *misfit* is no gate of its own: it tells V7 and V8 whether an update has discounted itself for its
distance from the base model (`data.regression.random_effects`).

An attacker who invents a whole series and trains on it passes. On a basis without lags (`ahead`) only
the first two rules apply.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.consensus.aggregation.information import PRODUCT_SCALE, ExactInformation
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import RESIDUAL_SCALE, S2_SCALE, Update
from ledgerfed.protocol.score import ONE

UNIT_SLACK = ONE // 16
"""How far the mean square of a column of ones may lie from 1: n and the mantissas of R are rounded."""


@dataclass(frozen=True, slots=True)
class Claims:
    """What an update states about its rows, Q16.

    `moments` are the columns' mean squares, computed from R'R, n and s2; `spread` is the largest disagreement
    about an autocovariance, as a share of the variance (half of it for the variance itself).
    """

    moments: tuple[int, ...]
    spread: int


def claims_of(
    update: Update, information: ExactInformation, lags: Sequence[int], *, of_largest: bool = False
) -> Claims:
    """Compute an update's claims; `information` is the expanded update, of at least one sample.

    `of_largest`: the spread is a share of the largest variance, as gates with a `misfit_limit` measure it.
    """
    unit = update.n_samples << PRODUCT_SCALE + S2_SCALE - 16
    moments = tuple(row[j] * update.s2 // unit for j, row in enumerate(information.gram))
    return Claims(moments, _spread(update, information, lags, of_largest))


def misfit(update: Update, base_distance: int, base: GlobalModel, claims: Claims) -> int:
    """Return the base model's mean squared error on an update's rows, over the error that it states; Q16.

    That is the stated noise. A base model without contributors predicts 0, so there it is the variance of
    the target: 1, or the mean square of the first column, its newest value, if that is larger. An honest
    update has about 1.
    """
    in_noise = (base_distance * update.width + update.residual) // update.n_samples
    if base.contributors:
        return in_noise
    return (in_noise * update.s2 << 16) // (max(ONE, claims.moments[0]) << S2_SCALE)


def are_consistent(claims: Claims, config: FederationConfig) -> bool:
    """Return whether real rows on the federation's basis could have these claims."""
    gates = config.gates
    lags = len(config.lags)
    band = gates.moment_band
    moments = claims.moments
    calendar, intercept = _known_columns(config)
    return (
        all(moment <= band for moment in moments)
        and all(moment * band >= ONE * ONE for moment in moments[:lags])
        and all(moments[j] <= ONE + UNIT_SLACK for j in calendar)
        and all(abs(moments[j] - ONE) <= UNIT_SLACK for j in intercept)
        and claims.spread <= gates.lag_spread
    )


def _known_columns(config: FederationConfig) -> tuple[range, range]:
    """Return the positions of the calendar columns and of the intercept: the last ones of the basis."""
    basis = parse_canonical(config.basis)
    ones = int(basis.get("intercept") is True)
    dates = min(len(basis.get("calendar", ())), config.width - ones)
    end = config.width - ones
    return range(end - dates, end), range(end, config.width)


def _spread(update: Update, information: ExactInformation, lags: Sequence[int], of_largest: bool) -> int:
    if not lags:
        return 0
    stated: defaultdict[int, list[int]] = defaultdict(list)
    for a, lag in enumerate(lags):
        stated[lag].append(information.moment[a])
        for b in range(a, len(lags)):
            stated[lags[b] - lag].append(information.gram[a][b])
    energy = sum(value * value for value in information.z)
    stated[0].append(energy + (update.residual << PRODUCT_SCALE - RESIDUAL_SCALE))
    variance = _largest_variance(update, stated[0]) if of_largest else min(stated[0])
    if variance == 0:
        return 1 << 62
    widths = {distance: max(values) - min(values) for distance, values in stated.items()}
    return max((width << 16) // (variance << (distance == 0)) for distance, width in widths.items())


def _largest_variance(update: Update, variances: Sequence[int]) -> int:
    """Return the largest of the lags' `variances` and the last one, the target's, which counts up to 1."""
    unit = (update.n_samples << PRODUCT_SCALE + S2_SCALE) // max(1, update.s2)
    return max(*variances[:-1], min(variances[-1], unit))
