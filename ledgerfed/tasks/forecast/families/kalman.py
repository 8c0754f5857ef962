"""The Kalman filter of a linear Gaussian model with constant matrices, and its forecasts of all horizons.

Rules:
- states that nothing is known about start diffuse, exactly (Durbin & Koopman, Time Series Analysis by State
  Space Methods, 2012, 5.2); every episode (`state_space`) starts so;
- a missing value moves the state on, and leaves it less certain;
- once the gain has stopped changing, the rows up to the next missing value are filtered all at once.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.regression.design import back
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.iterated import require_steps
from ledgerfed.tasks.forecast.families.state_space import Stretch

_DETERMINED: Final = 1e-8
"""A diffuse variance below this is a rounding error."""
_STEADY: Final = 1e-11
_CHECKED: Final = 8
"""Every so many rows the filter looks whether its gain has stopped changing."""


@dataclass(frozen=True, slots=True, eq=False)
class LinearGaussian:
    """y = z'x + ε and x' = F x + η for m states, with var ε = R, var η = Q [m, m] and cov(η, ε) = S [m].

    An episode starts at the state `start` [m] with covariance `P` [m, m]; `diffuse` [m] is 1 for the states
    that are unknown then, else 0.
    """

    F: Floats
    z: Floats
    Q: Floats
    S: Floats
    R: float
    start: Floats
    P: Floats
    diffuse: Floats

    def paths(self, given: Stretch, steps: int) -> Floats:
        """Return forecasts of each row of the design made 1 to `steps` rows before, float64 [steps, T]."""
        require_steps(steps)
        states, reading = self.states(given), self.z
        found = np.empty((steps, given.rows))
        for h in range(steps):
            found[h] = given.placed(back(np.einsum("tm,m->t", states, reading), h))
            reading = reading @ self.F
        return found

    def states(self, given: Stretch) -> Floats:
        """Return the expected state at each row of the stretch given the rows before it, float64 [T, m]."""
        found = np.tile(self.start, (len(given.y), 1))
        starts = np.flatnonzero(given.restarts)
        stops = np.append(starts[1:], len(found))
        longer = stops - starts > 1
        for start, stop in zip(starts[longer], stops[longer], strict=True):
            self._filter(given.y[start:stop], found[start:stop])
        return found

    def _filter(self, y: Floats, states: Floats) -> None:
        """Fill in the states of one episode, from the second row on."""
        F, z, P = self.F, self.z, self.P
        unknown = np.diag(self.diffuse) if self.diffuse.any() else None
        values, t, last = y.tolist(), 0, len(y) - 1
        stops = np.append(np.flatnonzero(np.isnan(y)), last)
        both, noise = np.vstack([F, z]), np.block([[self.Q, self.S[:, None]], [self.S, self.R]])
        while t < last:
            seen, before, determined = values[t] == values[t], P, unknown is None
            gain, P, unknown = self._learn(both.dot(P).dot(both.T) + noise, unknown, seen)
            moved = both.dot(states[t])
            states[t + 1] = moved[:-1] + gain * (values[t] - moved[-1]) if seen else moved[:-1]
            t += 1
            if seen and determined and not t % _CHECKED and _steady(before, P):
                stop = int(stops[np.searchsorted(stops[:-1], t)])
                states[t : stop + 1] = _recursion(F - np.outer(gain, z), states[t], np.outer(y[t:stop], gain))
                t = stop

    def _learn(
        self, joint: Floats, unknown: Floats | None, seen: bool
    ) -> tuple[Floats, Floats, Floats | None]:
        """Return the gain of a row, and the finite and the diffuse covariance of the next state.

        `joint` [m + 1, m + 1] is the finite covariance of that state and the row's value, before it is seen.
        """
        F, z = self.F, self.z
        P, cross, variance = joint[:-1, :-1], joint[:-1, -1], joint[-1, -1]
        if unknown is not None:
            towards, size = F.dot(unknown.dot(z)), z.dot(unknown).dot(z)
            unknown = F.dot(unknown).dot(F.T)
            if seen and size > _DETERMINED:
                gain = towards / size
                P = P + gain[:, None] * (variance * gain - cross) - cross[:, None] * gain
                unknown -= gain[:, None] * towards
                return gain, P, unknown if np.abs(unknown).max() > _DETERMINED else None
        if not seen:
            return np.zeros_like(z), P, unknown
        gain = cross / variance
        return gain, P - gain[:, None] * cross, unknown


def _steady(before: Floats, after: Floats) -> bool:
    return bool(np.abs(after - before).max() <= _STEADY)


def _recursion(A: Floats, first: Floats, inputs: Floats) -> Floats:
    """Return x₀ = `first` and x' = A x + input for `inputs` [n, m], float64 [n + 1, m], by doubling.

    `einsum` sums a row in the same order however many rows follow it; a matrix product may not.
    """
    found, span = np.vstack([first, inputs]), 1
    while span < len(found):
        found[span:] += np.einsum("ij,tj->ti", A, found[:-span])
        A, span = A @ A, 2 * span
    return found
