"""Takes the yearly season out of a series before its models are fitted (seasonal adjustment).

Rules:
- the profile is the federation's (`forecasting.shared_year`) plus what the series' own years add to it
  (`forecasting.own_year`). Forecasts without the federation use the series' own years alone;
- the models forecast the adjusted series, on the basis without the waves of the year. The profile is added
  to their forecasts;
- only the rows that are trained on shape the profile.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from ledgerfed.exchange import Basis, design
from ledgerfed.exchange.basis import VARIATION, WEEKDAYS
from ledgerfed.exchange.design import standardised_target, target_in_unit
from ledgerfed.forecasting.narrowing import without_year
from ledgerfed.forecasting.own_year import own_profile
from ledgerfed.forecasting.shared_year import shared_profile
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel, Standardisation, Window, align, standardisation
from ledgerfed.series.arrays import Floats


@dataclass(frozen=True, slots=True, eq=False)
class Adjusted:
    """A series without its yearly `profile`, with the basis and the global model for it.

    The profile is float64 [T] in the standardised units of `scale`. A series that is left as it is has the
    profile 0, and no scale.
    """

    panel: Panel
    basis: Basis
    model: GlobalModel
    profile: Floats
    scale: Standardisation | None = None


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
    explaining = _explaining(aligned, basis, scale)
    own = own_profile(values, panel.times, panel.frequency, explaining)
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
    return without(shared + own_profile(values - shared, panel.times, panel.frequency, explaining)), alone


def _explaining(aligned: Panel, basis: Basis, scale: Standardisation) -> Floats:
    """Return the weekdays and the future covariates, float64 [T, k]."""
    known = tuple(term for term in basis.channels if not term.lag)
    weekdays = tuple(term for term in basis.calendar if term in WEEKDAYS)
    return design(
        aligned, replace(basis, lags=(), channels=known, calendar=weekdays, intercept=True), scale
    ).X
