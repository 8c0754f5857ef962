"""Takes the yearly season out of a series before its models are fitted (seasonal adjustment).

Rules:
- the profile is that of the series' own years (`forecasting.own_year`), shrunk towards the federation's
  (`forecasting.shared_year`). Forecasts without the federation shrink it towards none;
- the models forecast the adjusted series, on the basis without the waves of the year. The profile is added
  to their forecasts;
- only the rows that are trained on shape the profile.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.exchange import Basis, design
from ledgerfed.exchange.basis import VARIATION, WEEKDAYS
from ledgerfed.exchange.design import standardised_target, target_in_unit
from ledgerfed.forecasting.narrowing import without_year
from ledgerfed.forecasting.own_year import has_few_years, own_profile
from ledgerfed.forecasting.shared_year import shared_profile
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel, Standardisation, Window, align, standardisation
from ledgerfed.series.arrays import Floats

NOTABLE: Final = 1.0
"""A profile with a smaller range, in the series' standard deviations, raises no doubt."""
UNTESTED: Final = 0.4
"""The expected error of an untested profile, as a share of its change since the newest value."""


@dataclass(frozen=True, slots=True, eq=False)
class Adjusted:
    """A series without its yearly `profile`, with the basis and the global model for it.

    The profile is float64 [T] in the standardised units of `scale`. A series that is left as it is has the
    profile 0, and no scale. `untested`: the profile is the federation's, and the series has no earlier year.
    """

    panel: Panel
    basis: Basis
    model: GlobalModel
    profile: Floats
    scale: Standardisation | None = None
    untested: bool = False

    def doubt(self, steps: int) -> Floats:
        """Return the standard deviation of what the profile may miss in the last `steps` rows; [steps].

        Past errors show that, unless the profile is untested.
        """
        changes = np.abs(self.profile[-steps:] - self.profile[-steps - 1])
        return np.asarray(self.untested * UNTESTED * np.maximum.accumulate(changes))


def adjusted(panel: Panel, basis: Basis, model: GlobalModel, ahead: int) -> tuple[Adjusted, Adjusted]:
    """Return a series that trains on all but its last `ahead` rows, adjusted with the federation and alone.

    Both are the same object where the federation has no profile for it.
    """
    known = len(panel) - ahead
    plain = Adjusted(panel, basis, model, np.zeros(len(panel)))
    short = VARIATION not in basis.calendar and known <= basis.frequency.year
    if not basis.frequency.year or short or np.isnan(panel.target[: max(known, 0)]).all():
        return plain, plain
    aligned = align(panel)
    scale = standardisation(aligned, Window(0, known), logarithm=basis.logarithm)
    whole = standardised_target(aligned, basis, scale)
    values = np.where(np.arange(len(panel)) < known, whole, np.nan)
    around = partial(own_profile, values, panel.times, panel.frequency, _explaining(aligned, basis, scale))
    own = around(plain.profile)
    if VARIATION not in basis.calendar and not own.any():
        return plain, plain
    narrow = without_year(basis, model)

    def without(profile: Floats) -> Adjusted:
        profile = profile - profile[~np.isnan(values)].mean()
        target = target_in_unit(whole - profile, basis, scale) if profile.any() else panel.target
        return Adjusted(replace(panel, target=target), *narrow, profile, scale)

    alone, shared = without(own), shared_profile(values, panel.times, basis, model, scale)
    if not shared.any():
        return alone, alone
    untested = has_few_years(values, panel.frequency) and bool(np.ptp(shared) > NOTABLE)
    return replace(without(around(shared)), untested=untested), alone


def _explaining(aligned: Panel, basis: Basis, scale: Standardisation) -> Floats:
    """Return the weekdays and the future covariates, float64 [T, k]."""
    known = tuple(term for term in basis.channels if not term.lag)
    weekdays = tuple(term for term in basis.calendar if term in WEEKDAYS)
    return design(
        aligned, replace(basis, lags=(), channels=known, calendar=weekdays, intercept=True), scale
    ).X
