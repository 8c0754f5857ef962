"""Checks whether a forecast's update contradicts itself (gate V5); no data is needed for that.

An update is a regression of n rows in square-root information form: R'R = X'X / s2 and R'z = X'y / s2, where
s2 is the noise variance. The columns of X are the lags of the target y, then covariates, calendar columns and
an intercept. Nobody can check n or s2 against the rows, but an honest update states some things twice.
Fractions are Q16 integers, in which ONE, 65536, stands for 1.

Rules:
1. The intercept is 1 in every row, so its diagonal entry of R'R is n / s2, up to the rounding of n and of R.
2. A calendar column is at most 1, so its entry is at most n / s2. Any other column's is at most `moment_band`
   times as much, and that of a lag, which all members have, at least its inverse. So R'R can claim neither
   more precision than n and s2 allow nor next to none.
3. Lags are copies of the target. So every pair of lags at distance h states the autocovariance at h, and if h
   is a lag itself, R'z does too; every lag and |z|^2 + residual state the variance. These statements differ
   only by the rows at the edges and by what the member's own model misses: at most by `lag_spread` of the
   variance, and by twice that for the variance itself. So R cannot be changed at will, and z must agree with
   R (the equations of Yule 1927 and Walker 1931); a rotated, scaled or exchanged z is rejected.
4. That variance is the smallest one stated. With a `misfit_limit` it is the largest of a lag, or the target's
   up to 1: a trend, a level shift or a spike at an edge makes honest columns differ by any factor.

An update's misfit, which `protocol.round_limits` defines with its `misfit_limit`, is no gate of its own. An
honest member that is unlike the others states more noise than its rows have, and so claims less
weight (`data.regression.random_effects`). The misfit tells gates V7 and V8 whether an update has done so;
they then do not reject it for being unlike the others.

An attacker who invents a whole series and trains on it passes. A regression without lags has only rules 1 and
2. The limits are the configuration's `gates`.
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
_ENDLESS_SPREAD = 1 << 62
"""The spread of an update that states no variance at all; it is above every `lag_spread`."""


@dataclass(frozen=True, slots=True)
class Claims:
    """What an update states about its rows, Q16.

    Attributes:
        moments: each column's mean square, computed from R'R, n and s2.
        spread: the largest disagreement about an autocovariance, as a share of the variance. A disagreement
            about the variance itself counts half.
    """

    moments: tuple[int, ...]
    spread: int


def claims_of(
    update: Update, information: ExactInformation, lags: Sequence[int], *, of_largest: bool = False
) -> Claims:
    """Compute the claims of an update of at least one row.

    Args:
        information: the same update as exact integers, with R'R as `gram` and R'z as `moment`.
        lags: the lags of the first columns, ascending.
        of_largest: the spread is a share of the largest variance, and not of the smallest (rule 4).
    """
    # (R'R)_jj * s2 / n in Q16. R'R has PRODUCT_SCALE fractional bits, and s2 has S2_SCALE.
    divisor = update.n_samples << (PRODUCT_SCALE + S2_SCALE - 16)
    moments = tuple(row[j] * update.s2 // divisor for j, row in enumerate(information.gram))
    return Claims(moments, _measure_spread(update, information, lags, of_largest))


def misfit(update: Update, base_distance: int, base: GlobalModel, claims: Claims) -> int:
    """Return the global model's mean squared error on an update's rows, over the error that it states; Q16.

    An honest update has about 1. The error that it states is its noise s2. But the first global model, which
    has no contributors, predicts 0. There it is the variance of the target: 1, or the mean square of the
    first column, the newest lag, if that is larger.

    `base_distance` is |z - R theta|^2 per column, for the coefficients theta of `base`.
    """
    # The global model's squared error in units of s2 is the update's own residual, plus |z - R theta|^2.
    error_over_noise = (base_distance * update.width + update.residual) // update.n_samples
    if base.contributors:
        return error_over_noise
    variance = max(ONE, claims.moments[0])
    return (error_over_noise * update.s2 << 16) // (variance << S2_SCALE)


def are_consistent(claims: Claims, config: FederationConfig) -> bool:
    """Return whether real rows with the federation's columns could have these claims (rules 1 to 3)."""
    moments, band = claims.moments, config.gates.moment_band
    lag_moments = moments[: len(config.lags)]
    calendar, intercept = _locate_known_columns(config)
    return (
        all(abs(moments[j] - ONE) <= UNIT_SLACK for j in intercept)  # rule 1
        and all(moments[j] <= ONE + UNIT_SLACK for j in calendar)  # rule 2
        and all(moment <= band for moment in moments)
        and all(moment * band >= ONE * ONE for moment in lag_moments)
        and claims.spread <= config.gates.lag_spread  # rule 3
    )


def _locate_known_columns(config: FederationConfig) -> tuple[range, range]:
    """Return the positions of the calendar columns and of the intercept, which stand last in this order."""
    basis = parse_canonical(config.basis)  # the JSON object that describes the agreed columns
    has_intercept = basis.get("intercept") is True
    calendar_end = config.width - 1 if has_intercept else config.width
    calendar_columns = min(len(basis.get("calendar", ())), calendar_end)
    return range(calendar_end - calendar_columns, calendar_end), range(calendar_end, config.width)


def _measure_spread(
    update: Update, information: ExactInformation, lags: Sequence[int], of_largest: bool
) -> int:
    """Return `Claims.spread` (rules 3 and 4)."""
    if not lags:
        return 0

    # All that the update states about the autocovariance at each distance; at distance 0, the variance.
    statements: defaultdict[int, list[int]] = defaultdict(list)
    for i, lag in enumerate(lags):
        statements[lag].append(information.moment[i])
        for j in range(i, len(lags)):
            statements[lags[j] - lag].append(information.gram[i][j])
    explained = sum(value * value for value in information.z)
    of_target = explained + (update.residual << (PRODUCT_SCALE - RESIDUAL_SCALE))
    of_lags = list(statements[0])
    statements[0].append(of_target)

    if of_largest:
        # A variance of 1 in the units of R'R, which is n / s2.
        unit_variance = (update.n_samples << (PRODUCT_SCALE + S2_SCALE)) // max(1, update.s2)
        variance = max(*of_lags, min(of_target, unit_variance))
    else:
        variance = min(statements[0])
    if variance == 0:
        return _ENDLESS_SPREAD

    shares = []
    for distance, values in statements.items():
        yardstick = 2 * variance if distance == 0 else variance
        shares.append(((max(values) - min(values)) << 16) // yardstick)
    return max(shares)
