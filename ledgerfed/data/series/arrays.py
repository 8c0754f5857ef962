"""The types of arrays, the units of time, and read-only arrays for frozen values."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ledgerfed.errors import InvalidValueError

Floats = NDArray[np.float64]
Booleans = NDArray[np.bool_]
Integers = NDArray[np.int64]
Times = NDArray[np.datetime64]

# NumPy deprecates adding a bare integer to a time, so a count is multiplied by its unit.
ONE_SECOND: Final = np.timedelta64(1, "s")
ONE_HOUR: Final = np.timedelta64(1, "h")
ONE_DAY: Final = np.timedelta64(1, "D")
ONE_MONTH: Final = np.timedelta64(1, "M")


def usual_size(values: Floats) -> float:
    """Return the median absolute value, without zeros and missing values; 0 if nothing is left."""
    sizes = np.abs(values)
    sizes = sizes[sizes > 0]  # NaN is not
    return float(np.median(sizes)) if sizes.size else 0.0


def quantiles(values: Floats, *shares: float) -> Floats:
    """Return `np.quantile` of values [n] without NaN, float64 [shares]; for few values, ten times as fast."""
    places = np.array(shares) * (len(values) - 1)
    return np.asarray(np.interp(places, np.arange(len(values)), np.sort(values)))


def read_only_floats(name: str, values: ArrayLike, shape: tuple[int, ...]) -> Floats:
    """Return `values` as read-only float64 of `shape`; NaN means missing.

    Raises:
        InvalidValueError: another shape, or an infinite value; the message names the place.
    """
    array = _own(np.asarray(values, dtype=np.float64))
    if array.shape != shape:
        raise InvalidValueError(f"{name} must have the shape {shape}, got {array.shape}")
    if np.isinf(array).any():
        place = tuple(int(i) for i in np.argwhere(np.isinf(array))[0])
        raise InvalidValueError(f"{name} is infinite at {place}; leave what is missing as NaN")
    return array


def read_only_times(name: str, times: ArrayLike) -> Times:
    """Return `times` as read-only datetime64[s], one dimension, strictly increasing.

    Raises:
        InvalidValueError: empty, not one-dimensional, not a time somewhere, or not increasing.
    """
    array = _own(np.asarray(times, dtype="datetime64[s]"))
    if array.ndim != 1 or not array.size:
        raise InvalidValueError(f"{name} must be a list of at least one time, got the shape {array.shape}")
    if np.isnat(array).any():
        raise InvalidValueError(f"{name} has no time at {int(np.argmax(np.isnat(array)))}")
    steps = np.diff(array)
    if (steps <= np.timedelta64(0, "s")).any():
        at = int(np.argmax(steps <= np.timedelta64(0, "s")))
        raise InvalidValueError(f"{name} must increase, but {array[at]} is followed by {array[at + 1]}")
    return array


def _own[T: np.generic](array: NDArray[T]) -> NDArray[T]:
    if not array.flags.writeable:
        return array
    array = array.copy()
    array.setflags(write=False)
    return array
