"""The released constructors of `Modality` and `Standardisation`, and the members that the latter had."""

from __future__ import annotations

from typing import Any

import numpy as np

from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.data.series.arrays import Floats, Times, read_only_floats
from ledgerfed.data.series.panel import Modality, require_names
from ledgerfed.data.series.standardise import Standardisation
from ledgerfed.errors import InvalidValueError, NotFoundError


def _has_units_third(*args: Any, **named: Any) -> bool:
    """Return whether units, not times, are the third argument; the old call has `values` one place later."""
    if len(args) < 4 or "units" in named:
        return False
    if len(args) < 6:
        return ("times" if len(args) == 4 else "values") in named
    return np.ndim(args[5]) > 0  # today's fifth argument is a flag


@amends(Modality)
class _Modality:
    @besides(Modality.__init__, "`units` as the third argument of Modality", "units=", _has_units_third)
    def __init__(
        self: Any,
        name: str,
        channels: tuple[str, ...],
        units: tuple[str, ...],
        times: Times,
        values: Floats,
        known_ahead: bool = False,
        valid_for: int | None = None,
    ) -> None:
        Modality.__init__(self, name, channels, times, values, known_ahead, valid_for, units)


class _Moments(dict[str, tuple[float, float]]):
    """Today's mapping, which was a method: called, it gives the deviation 1 to a column without spread."""

    def __call__(self, column: str) -> tuple[float, float]:
        if column not in self:
            raise NotFoundError(f"no column {column!r} was standardised, only {list(self)}")
        mean, sd = self[column]
        return mean, sd or 1.0


def _names_columns(_self: object, *args: Any, **named: Any) -> bool:
    return "columns" in named or (bool(args) and isinstance(args[0], tuple | list))


_SLOT = vars(Standardisation)["moments"]


@amends(Standardisation)
class _Standardisation:
    moments: Any = property(lambda self: _Moments(_SLOT.__get__(self)), _SLOT.__set__)

    @besides(Standardisation.__init__, "Standardisation(columns, mean, sd)", "moments=", _names_columns)
    def __init__(
        self: Any, columns: tuple[str, ...], mean: Floats, sd: Floats, flat: frozenset[str] = frozenset()
    ) -> None:
        require_names("the columns of a standardisation", columns)
        mean, sd = (read_only_floats("a moment", given, (len(columns),)) for given in (mean, sd))
        if not (np.isfinite(mean).all() and (sd > 0).all()):
            raise InvalidValueError("a standardisation needs finite means and positive standard deviations")
        given = zip(columns, mean.tolist(), sd.tolist(), strict=True)
        Standardisation.__init__(self, {name: (m, 0.0 if name in flat else s) for name, m, s in given})

    @property
    def columns(self) -> tuple[str, ...]:
        """The names of the columns."""
        return tuple(self.moments)

    @property
    def mean(self) -> Floats:
        """The means, float64 [columns]."""
        return np.array([self.moments(column)[0] for column in self.columns])

    @property
    def sd(self) -> Floats:
        """The standard deviations, float64 [columns]; 1 for a column without spread."""
        return np.array([self.moments(column)[1] for column in self.columns])

    @property
    def flat(self) -> frozenset[str]:
        """The columns that were constant or missing in the window."""
        return frozenset(column for column, (_, sd) in self.moments.items() if not sd)

    def has_spread(self, column: str) -> bool:
        """Return whether the column varied in the window; NotFoundError: there is none of this name."""
        return bool(self.moments(column) == self.moments[column])

    def apply(self, column: str, values: Floats) -> Floats:
        """Return (values - mean) / sd of that column."""
        mean, sd = self.moments(column)
        return np.asarray((values - mean) / sd)

    def invert(self, column: str, values: Floats) -> Floats:
        """Return mean + sd * values, the inverse of `apply`."""
        mean, sd = self.moments(column)
        return np.asarray(mean + sd * values)
