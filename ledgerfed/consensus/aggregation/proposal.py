"""Proposes the next digits of a solution in floats; `aggregation.solving` proves or discards them.

The global model is the solution of a linear system, and all validators must get the same bits. This is the
only file of `consensus` and `protocol` in which a float may be rounded. Its results are always checked in
integers: other floats, from another machine, cost time and never change a result.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.wide import LIMB_BITS, Wide

_Floats = npt.NDArray[np.float64]


@dataclass(frozen=True, slots=True, eq=False)
class Inverse:
    """An approximate inverse of a matrix whose diagonal was first scaled to about 1.

    Attributes:
        scaled: the inverse of the matrix with row and column i divided by 2^powers[i].
        powers: half the bit length of each diagonal entry.
    """

    scaled: _Floats
    powers: npt.NDArray[np.int64]

    def digits(self, right: Sequence[int], bits: int) -> list[int] | None:
        """Return approximately 2^bits * matrix^-1 right, None where floats overflow."""
        try:
            with np.errstate(all="ignore"):
                solution = self.scaled @ np.ldexp(np.array(right, np.float64), -self.powers)
                return [int(value) for value in np.ldexp(solution, bits - self.powers).tolist()]
        except OverflowError, ValueError:  # too large for a float, or no number
            return None


def invert(matrix: Wide) -> Inverse | None:
    """Return the approximate inverse of a matrix with a positive diagonal, None where floats fail."""
    powers = np.array([value.bit_length() >> 1 for value in matrix.diagonal()], np.int64)
    scaled = np.zeros((len(powers), len(powers)), np.float64)
    for place, limb in matrix.limbs.items():  # the matrix is the sum of limb * 2^(LIMB_BITS * place)
        scaled += np.ldexp(limb.astype(np.float64), LIMB_BITS * place - powers[:, None] - powers[None, :])
    try:
        return Inverse(np.asarray(np.linalg.inv(scaled), np.float64), powers)
    except np.linalg.LinAlgError:
        return None
