"""A recursive linear filter, without scipy.signal: importing that takes longer than the demo's fits."""

from __future__ import annotations

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Floats


def recursed(polynomial: npt.ArrayLike, values: npt.ArrayLike) -> Floats:
    """Return y with polynomial(B) y = values along the last axis; the polynomial begins with 1."""
    from scipy.linalg.lapack import dtbtrs

    given = np.asarray(values, np.float64)
    if not given.size:
        return given
    length = given.shape[-1]
    band = np.tile(np.asarray(polynomial, np.float64)[:length], (length, 1)).T
    return np.asarray(dtbtrs(band, given.reshape(-1, length).T, uplo="L", diag="U")[0].T.reshape(given.shape))
