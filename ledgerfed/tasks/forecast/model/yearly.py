"""Gives a series' yearly profile, which is taken out before its models are fitted (seasonal adjustment).

Rules:
- the profile is that of the series' own years (`forecast.model.own_year`), shrunk towards the federation's
  (`forecast.model.shared_year`). Forecasts without the federation shrink it towards none;
- only the rows that are trained on shape the profile.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis, design
from ledgerfed.data.regression.basis import WEEKDAYS
from ledgerfed.data.regression.design import standardised_target
from ledgerfed.data.series import Panel, Standardisation
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.own_year import has_few_years, own_profile
from ledgerfed.tasks.forecast.model.shared_year import shared_profile

NOTABLE: Final = 1.0
"""A profile with a smaller range, in the series' standard deviations, raises no doubt."""
UNTESTED: Final = 0.4
"""The expected error of an untested profile, as a share of its change since the newest value."""
GUESSED: Final = 0.25
"""The expected error in the rest of an unusual day, as a share of its distance from a usual one."""
YOUNG: Final = 2.5
"""With fewer years of its own, a series owes much of its profile to the federation."""


@dataclass(frozen=True, slots=True, eq=False)
class Profile:
    """A yearly profile in a series' standardised units, float64 [T]; 0 if it has none.

    `borrowed`: much of it is the federation's. `untested`: all of it is, and the series has no earlier year.
    `guessed` is the part of it that continues an unusual day, float64 [T]. With `has_own_years`, the
    series has a profile without the federation too.
    """

    values: Floats
    borrowed: bool = False
    untested: bool = False
    guessed: Floats | None = None
    has_own_years: bool = False

    def doubt(self, steps: int) -> Floats:
        """Return the standard deviation of what the profile may miss in the last `steps` rows; [steps].

        Past errors show that, unless the profile is untested or guessed.
        """
        changes = np.abs(self.values[-steps:] - self.values[-steps - 1])
        guessed = 0.0 if self.guessed is None else GUESSED * self.guessed[-steps:]
        return np.asarray(np.hypot(self.untested * UNTESTED * np.maximum.accumulate(changes), guessed))


def yearly_profile(
    aligned: Panel, basis: Basis, scale: Standardisation, seen: int, model: GlobalModel | None = None
) -> Profile:
    """Return the profile that the first `seen` rows of a series show, beside the global `model` if given."""
    frequency, found = basis.frequency, np.zeros(len(aligned))
    if not frequency.year:
        return Profile(found)
    values = np.where(np.arange(len(aligned)) < seen, standardised_target(aligned, basis, scale), np.nan)
    known, few = ~np.isnan(values), has_few_years(values, frequency)
    shared = found = found if model is None else shared_profile(values, aligned.times, basis, model, scale)
    if not few:
        found = own_profile(values, aligned.times, frequency, _explaining(aligned, basis, scale), shared)
    borrowed = bool(shared.any() and known.sum() < YOUNG * frequency.year)
    untested = few and bool(np.ptp(shared) > NOTABLE)
    return Profile(found - found[known].mean(), borrowed, untested, has_own_years=not few)


def _explaining(aligned: Panel, basis: Basis, scale: Standardisation) -> Floats:
    """Return the weekdays and the future covariates, float64 [T, k]."""
    known = tuple(term for term in basis.channels if not term.lag)
    weekdays = tuple(term for term in basis.calendar if term in WEEKDAYS)
    return design(
        aligned, replace(basis, lags=(), channels=known, calendar=weekdays, intercept=True), scale
    ).X
