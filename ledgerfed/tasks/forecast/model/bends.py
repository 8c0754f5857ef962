"""Finds where a future covariate's effect bends, as a load rises on both sides of a mild temperature.

Rules:
- the bend is |x - knot|, at the best of KNOTS quantiles. It is fitted to the changes from one season to the
  next, beside the covariate's own, so that no trend or season can pass for it;
- it must explain CLEAR of what the covariate leaves, in FEWEST changes;
- only its part that is not linear is returned. The models estimate the rest as before.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.basis import ANY
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import routine
from ledgerfed.display.numbers import readable

KNOTS: Final = np.linspace(0.1, 0.9, 17)
CLEAR: Final = 0.2
FEWEST: Final = 100


def bent_effect(aligned: Panel, basis: Basis, y: Floats, seen: int) -> tuple[Floats, tuple[str, ...]]:
    """Return the bends' effect on each row of `y` [T], by its first `seen` rows, and a note on each."""
    effect, notes, lag = np.zeros(len(y)), [], aligned.frequency.season
    for name, x in _covariates(aligned, basis):
        if found := _bend(x[:seen], (y - effect)[:seen], lag):
            knot, size = found
            known, bent = np.flatnonzero(~np.isnan((x + y)[:seen])), np.abs(x - knot)
            effect += size * np.nan_to_num(bent - np.polyval(np.polyfit(x[known], bent[known], 1), x))
            notes.append(routine(f"the effect of {name!r} bends at about {readable(knot)}", "bends"))
    return effect, tuple(notes)


def _covariates(aligned: Panel, basis: Basis) -> Iterator[tuple[str, Floats]]:
    """Yield the name and the readings [T] of each future covariate that is no flag."""
    terms = (term for term in basis.channels if not term.lag and term.transform != ANY)
    for modality, name in dict.fromkeys((term.modality, term.channels[0]) for term in terms):
        if aligned.has(modality, name):
            yield name, aligned.modality(modality).column(name)


def _bend(x: Floats, y: Floats, lag: int) -> tuple[float, float] | None:
    """Return the knot and the coefficient of a clear bend."""

    def changes(values: Floats) -> Floats:
        return np.asarray((values[..., lag:] - values[..., :-lag])[..., known])

    known = ~np.isnan((x + y)[lag:] + (x + y)[:-lag])
    if known.sum() < FEWEST or len(np.unique(changes(x))) < len(KNOTS):
        return None
    knots = np.nanquantile(x, KNOTS)
    linear = np.column_stack([changes(x), np.ones(known.sum())])
    columns = changes(np.vstack([y, np.abs(x - knots[:, None])])).T
    missed, *bends = (columns - linear @ np.linalg.lstsq(linear, columns, rcond=None)[0]).T
    products, squares = np.array(bends) @ missed, np.sum(np.square(bends), axis=1) + 1e-9 * np.sum(linear**2)
    best = int(np.argmax(products**2 / squares))
    is_clear = products[best] ** 2 / squares[best] > CLEAR * (missed @ missed) > 0
    return (float(knots[best]), float(products[best] / squares[best])) if is_clear else None
