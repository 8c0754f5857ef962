"""Says how much of a local model's errors a *distilled* update must add back.

A member's update is a linear regression on the basis (`regression.basis`). A distilled one is fitted to the
predictions of the member's own model, and not to the observed targets. If that model suits the series, its
errors are noise, and this projection estimates the shared coefficients better than the rows do. If the basis
explains much of these errors, as with a seasonal profile of an autocorrelated series, the projection is
biased: it would mislead the global model, and contradict the member's own rows, for which validators reject
it (gate V5).

So the exact statistics are shrunk towards the projection, as by a positive-part James-Stein estimator. With F
the statistic of the regression of the errors on the basis, the squared bias is F - 1 in units of the sampling
variance. A sum over members averages that variance and may keep the bias, so the variance counts as 1/POOLED.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

POOLED: Final = 4
"""The number of members over which the variance is taken to average: the fewest that tolerate a fault."""


def missed_share(X: Floats, errors: Floats) -> float:
    """Return the share, 0 to 1, of a model's `errors` [n] that is added to its predictions; X is [n, d].

    It is (F - 1) / (F - 1 + 1/POOLED); 0 if F is at most 1, or an error is not finite.
    """
    if not np.isfinite(errors).all():
        return 0.0
    theta, _, rank, _ = np.linalg.lstsq(X, errors, rcond=None)
    explained = X @ theta
    noise_variance = float(np.sum((errors - explained) ** 2)) / max(1, len(errors) - int(rank))
    sampling_variance = int(rank) * noise_variance
    squared_bias = float(explained @ explained) - sampling_variance
    if squared_bias > 0:
        return squared_bias / (squared_bias + sampling_variance / POOLED)
    return 0.0
