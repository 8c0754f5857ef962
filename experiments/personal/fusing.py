"""The global model that honest nodes make: square-root information in integers, fused robustly.

What runs here is the aggregation of `consensus.decide` on the very integers of a payload, with everybody at
full reputation. Gates, scores and the ledger are left out: they decide who takes part.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.information import ExactInformation, pool, ratio_cap, solve
from ledgerfed.consensus.aggregation.whitened import dampings, robust_centre
from ledgerfed.data.regression import Information, dequantise, quantise
from ledgerfed.data.series.arrays import Floats
from ledgerfed.membership import defaults
from ledgerfed.membership.defaults import GATES
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ONE, lower_median

PRIOR: Final = defaults.PRIOR >> defaults.PRECISION_SCALE
"""The precision of the zero model in all, where nothing else is said (`experiments.personal.prior`)."""
THETA_SCALE: Final = defaults.THETA_SCALE
_NOBODY: Final = bytes(32)


@dataclass(frozen=True, slots=True, eq=False)
class Fused:
    """A global model: `theta` float64 [d], `precision` float64 [d, d], `weights` of the messages in Q16."""

    theta: Floats
    precision: Floats
    weights: tuple[int, ...]

    @property
    def precision_mean(self) -> Floats:
        """The precision of an average contributor, float64 [d, d]."""
        return self.precision / max(sum(w > 0 for w in self.weights), 1)


def fuse_exactly(informations: Sequence[Information], prior: int = PRIOR) -> Fused:
    """Return the global model of a round: quantised, capped, weighed about the robust centre, summed.

    `prior` is the precision of the model that knows nothing.
    """
    updates = [quantise(i, schema=_NOBODY, base_model=_NOBODY, family=_NOBODY[:4]) for i in informations]
    theta, weights = combine(updates, prior)
    messages = tuple(dequantise(update) for update in updates)
    nothing = prior * np.eye(len(theta))
    precision = sum((w / ONE * m.precision() for w, m in zip(weights, messages, strict=True)), nothing)
    return Fused(theta, precision, weights)


def combine(updates: Sequence[Update], prior: int = PRIOR) -> tuple[Floats, tuple[int, ...]]:
    """Return the exact global coefficients, float64 [d], and the Q16 weight of each update."""
    expanded = [ExactInformation(update) for update in updates]
    caps = _caps(updates, expanded)
    alike = [ONE] * len(updates)
    kept = dampings(expanded, alike, robust_centre(expanded, caps, alike, prior << 96, THETA_SCALE))
    weights = tuple(cap * share >> 16 for cap, share in zip(caps, kept, strict=True))
    pooled = pool(zip(expanded, weights, strict=True), prior << 96, expanded[0].width)
    values = solve(pooled, THETA_SCALE).values
    return np.ldexp(np.array(values, dtype=np.float64), -THETA_SCALE), weights


def _caps(updates: Sequence[Update], expanded: Sequence[ExactInformation]) -> list[int]:
    trace = lower_median([item.trace for item in expanded])
    count = lower_median([update.n_samples for update in updates])
    gates = GATES
    return [
        ratio_cap(item.trace, gates.trace_cap, trace) * ratio_cap(u.n_samples, gates.sample_cap, count) >> 16
        for item, u in zip(expanded, updates, strict=True)
    ]
