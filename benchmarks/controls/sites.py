"""How the sites of a generated study differ: in size, event rate, offsets of predictors and missingness."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np
import pandas as pd
from numpy.random import Generator

from ledgerfed.data.series.arrays import Floats

MOST_SITES: Final = 9
RISK_SD: Final = 0.7
"""Of the sites' log odds or log hazards. Among six sites, the largest odds are about six times the least."""


@dataclass(frozen=True, slots=True, eq=False)
class Sites:
    """What sets each of MOST_SITES sites apart; a study takes the first ones.

    Attributes:
        size: the factor on its number of patients.
        risk: what it adds to the log odds, or to the log hazard.
        offsets: what it adds to each of two predictors [sites, 2], in their standard deviations.
        missing: the share of its patients who lack the second predictor.
    """

    size: Floats
    risk: Floats
    offsets: Floats
    missing: Floats

    @classmethod
    def draw(cls, rng: Generator) -> Sites:
        """Return unlike sites. Where events are common, the first predictor tends to read higher."""
        sickness = rng.normal(size=MOST_SITES)
        first = 0.8 * sickness + rng.normal(0, 0.4, MOST_SITES)
        return cls(
            size=np.exp(rng.uniform(-0.6, 0.6, MOST_SITES)),
            risk=RISK_SD * sickness,
            offsets=np.c_[first, rng.normal(0, 0.7, MOST_SITES)],
            missing=rng.uniform(0, 0.4, MOST_SITES) * rng.integers(0, 2, MOST_SITES),
        )

    def patients(self, rng: Generator, usual_sizes: Sequence[int]) -> pd.DataFrame:
        """Return ids, members and two predictors of noise, `a` and `b`; the index is the site's number."""
        sizes = np.round(self.size[: len(usual_sizes)] * usual_sizes).astype(int)
        site = np.repeat(np.arange(len(sizes)), sizes)
        values = rng.normal(size=(len(site), 2)) + self.offsets[site]
        if self.missing.any():
            values[rng.random(len(site)) < self.missing[site], 1] = np.nan
        table = pd.DataFrame(values.round(2), columns=["a", "b"], index=site)
        ids = [f"P{number:04}" for number in range(len(site))]
        return table.assign(unique_id=ids, member=[f"site-{number}" for number in site])


ALIKE: Final = Sites(
    np.ones(MOST_SITES), np.zeros(MOST_SITES), np.zeros((MOST_SITES, 2)), np.zeros(MOST_SITES)
)
