"""Says how much of a local model's errors a distilled update must add back.

A distilled update projects the model's predictions onto the basis. If the model suits the series, its errors
are noise, and the projection estimates the shared coefficients better than the rows do. If the basis explains
much of these errors, as with a seasonal profile of an autocorrelated series, the projection is biased: it
would contradict the member's own rows (gate V5) and mislead the global model.

So the exact statistics are shrunk towards the projection, as by a positive-part James-Stein estimator. With F
the statistic of the regression of the errors on the basis, the squared bias is F - 1 in units of the sampling
variance. A sum over members averages that variance and may keep the bias, so the variance counts as 1/POOLED.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

POOLED: Final = 4
"""The fewest members of a federation."""


def missed_share(X: Floats, errors: Floats) -> float:
    """Return the share, 0 to 1, of a model's `errors` [n] that is added to its predictions; X is [n, d].

    It is (F - 1) / (F - 1 + 1/POOLED); 0 if F is at most 1, or an error is not finite.
    """
    if not np.isfinite(errors).all():
        return 0.0
    theta, _, rank, _ = np.linalg.lstsq(X, errors, rcond=None)
    explained = X @ theta
    noise = float(np.sum((errors - explained) ** 2)) / max(1, len(errors) - int(rank))
    variance = int(rank) * noise
    bias = float(explained @ explained) - variance
    return bias / (bias + variance / POOLED) if bias > 0 else 0.0
