"""Says how much of a local model's errors a distilled update must add back.

A distilled update projects the model's predictions onto the basis. If the model suits the series, its errors
are noise, and the projection estimates the shared coefficients better than the rows do. If the basis explains
much of these errors, as with a seasonal profile of an autocorrelated series, the projection is biased: it
would contradict the member's own rows (gate V5) and mislead the global model.

So the exact statistics are shrunk towards the projection by the positive-part rule of James and Stein (1961,
Fourth Berkeley Symposium; Baranchik 1964), which leaves the projection alone up to an F statistic of 1.
"""

from __future__ import annotations

import numpy as np

from ledgerfed.series.arrays import Floats


def missed_share(X: Floats, errors: Floats) -> float:
    """Return the share, 0 to 1, of a model's `errors` [n] that is added to its predictions; X is [n, d].

    It is 1 - 1/F, with F the statistic of the regression of the errors on X. 0 if an error is not finite.
    """
    if not np.isfinite(errors).all():
        return 0.0
    theta, _, rank, _ = np.linalg.lstsq(X, errors, rcond=None)
    explained = X @ theta
    noise = float(np.sum((errors - explained) ** 2)) / max(1, len(errors) - int(rank))
    signal, by_chance = float(explained @ explained), int(rank) * noise
    return 1 - by_chance / signal if signal > by_chance else 0.0
