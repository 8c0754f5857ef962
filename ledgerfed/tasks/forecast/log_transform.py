"""Decides whether a federation forecasts its target in logarithms, by comparing past forecast errors."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from math import log
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.features import lagged_columns
from ledgerfed.data.series import Panel
from ledgerfed.data.series.standardise import log_gain
from ledgerfed.errors import LedgerFedError
from ledgerfed.limits import MOST_HORIZON
from ledgerfed.tasks.forecast.families.intermittent import is_intermittent
from ledgerfed.tasks.forecast.model.candidates import Candidates
from ledgerfed.tasks.forecast.model.multistep import paths
from ledgerfed.tasks.forecast.model.views import MOST_PATHS, adjusted_view

CLEARLY: Final = 0.95
"""The largest ratio of the errors, in logarithms to in the target's unit, that counts as clearly better."""
MOST_ASKED: Final = 20
"""The most series compared; of more, an evenly spaced selection."""
BAND: Final = 0.8


def suits_logarithm(panels: Sequence[Panel]) -> bool:
    """Return whether these series are forecast clearly better in logarithms than in their own unit.

    That needs two things of the median series: its changes grow with its level, and an autoregression trained
    without the newest quarter forecasts that quarter clearly better. The answer is no if a value is negative,
    or the series are intermittent or too short.
    """
    if any((panel.target < 0).any() for panel in panels):
        return False
    asked = panels[:: -(-len(panels) // MOST_ASKED)]
    if 2 * sum(is_intermittent(panel.target) for panel in asked) > len(asked):
        return False
    if not float(np.median([log_gain(panel) for panel in asked])) > 0:
        return False
    ratios = [ratio for panel in asked if (ratio := _ratio(panel)) is not None]
    return bool(ratios) and float(np.median(ratios)) < log(CLEARLY)


def in_logarithms(target: str) -> str:
    """Return the message for a person whose target is forecast in logarithms."""
    return f"{target!r} swings more the larger it is, so it is forecast in logarithms"


def _ratio(panel: Panel) -> float | None:
    """Return log(error in logarithms / error in the own unit); None if one of them cannot be measured."""
    panel = replace(panel, modalities=()).newest(MOST_PATHS // _farthest(panel))
    known = int((~np.isnan(panel.target)).sum())
    basis = lagged_columns(Basis(panel.target_name, panel.unit, panel.period, (), rule=panel.rule), known)
    try:
        own, other = (_score(panel, replace(basis, logarithm=taken), known // 4) for taken in (False, True))
    except LedgerFedError, ArithmeticError, ValueError:  # the other series decide
        return None
    return log(other / own) if own > 0 and other > 0 else None


def _farthest(panel: Panel) -> int:
    return min(panel.frequency.season, MOST_HORIZON)


def _score(panel: Panel, basis: Basis, rows: int) -> float:
    """Return the error of forecasts, with bands, of the last `rows` rows up to a season ahead.

    It is the weighted interval score of median and band (Bracher et al. 2021, PLOS Computational Biology 17),
    in the target's unit; smaller is better.
    """
    candidates = Candidates(adjusted_view(panel, basis, rows))
    view, scores, truth = candidates.view, [], panel.target
    fitted, (_, whole) = candidates.autoregression(view.seen), candidates.rows_for(candidates.linear[0])
    for ahead, middle in enumerate(
        paths(whole, fitted.theta, min(_farthest(panel), rows), fitted.given.closed)
    ):
        half = float(np.nanquantile(np.abs(whole.y - middle)[: view.seen], BAND))
        lower, median, upper = (view.in_unit(middle + side * half) for side in (-1, 0, 1))
        outside = np.maximum(0, np.maximum(lower - truth, truth - upper))
        score = np.abs(truth - median) / 2 + (1 - BAND) / 2 * (upper - lower) + outside
        scores.append(score[view.seen + ahead :])
    found = np.concatenate(scores)
    return float(np.nanmean(found)) if not np.isnan(found).all() else 0.0
