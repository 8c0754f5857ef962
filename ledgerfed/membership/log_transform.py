"""Decides whether a federation forecasts its target in logarithms, by comparing past forecast errors."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from math import log
from typing import Final

import numpy as np

from ledgerfed.errors import LedgerFedError
from ledgerfed.exchange import Basis
from ledgerfed.exchange.features import lagged_columns
from ledgerfed.forecasting.forecaster import trained
from ledgerfed.forecasting.predict import MOST_PATHS
from ledgerfed.limits import MOST_HORIZON
from ledgerfed.membership.defaults import configuration
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.series import Panel
from ledgerfed.series.standardise import bend

CLEARLY: Final = 0.95
"""The largest ratio of the errors, in logarithms to in the target's unit, that counts as clearly better."""
MOST_ASKED: Final = 20
"""The most series compared; of more, an evenly spaced selection."""
BAND: Final = 0.8
FEWEST_CHANGES: Final = 10


def suits_logarithm(panels: Sequence[Panel]) -> bool:
    """Return whether these series are forecast clearly better in logarithms than in their own unit.

    That needs two things of the median series: its changes grow with its level, and an autoregression trained
    without the newest quarter forecasts that quarter clearly better. The answer is no if a value is negative
    or the series are too short.
    """
    if any((panel.target < 0).any() for panel in panels):
        return False
    asked = panels[:: -(-len(panels) // MOST_ASKED)]
    if not float(np.median([_growth(panel) for panel in asked])) > 0:
        return False
    ratios = [ratio for panel in asked if (ratio := _ratio(panel)) is not None]
    return bool(ratios) and float(np.median(ratios)) < log(CLEARLY)


def in_logarithms(target: str) -> str:
    """Return the message for a person whose target is forecast in logarithms."""
    return f"{target!r} swings more the larger it is, so it is forecast in logarithms"


def _growth(panel: Panel) -> float:
    """Return the gain in log likelihood per value when seasonal changes are taken in logarithms.

    After Box and Cox 1964, Journal of the Royal Statistical Society B 26. 0 if there are too few.
    """
    values, lag, u = panel.target, panel.frequency.season, bend(panel.target)
    logarithms = np.arcsinh(values / u)
    changes = [v[lag:] - v[:-lag] for v in (values, logarithms)]
    there = ~np.isnan(changes[0])
    own, other = (float(np.std(change[there])) if there.any() else 0.0 for change in changes)
    if there.sum() < FEWEST_CHANGES or not own or not other:
        return 0.0
    return log(own / other) - float(np.log(np.hypot(values[lag:][there], u)).mean())


def _ratio(panel: Panel) -> float | None:
    """Return log(error in logarithms / error in the own unit); None if one of them cannot be measured."""
    panel = replace(panel, modalities=()).newest(MOST_PATHS // _farthest(panel))
    known = int((~np.isnan(panel.target)).sum())
    basis = lagged_columns(Basis(panel.target_name, panel.unit, panel.period, (), rule=panel.rule), known)
    try:
        own, other = (_score(panel, replace(basis, logarithm=taken), known // 4) for taken in (False, True))
    except (LedgerFedError, ArithmeticError, ValueError):  # the other series decide
        return None
    return log(other / own) if own > 0 and other > 0 else None


def _farthest(panel: Panel) -> int:
    return min(panel.frequency.season, MOST_HORIZON)


def _score(panel: Panel, basis: Basis, rows: int) -> float:
    """Return the error of forecasts, with bands, of the last `rows` rows up to a season ahead.

    It is the weighted interval score of median and band (Bracher et al. 2021, PLOS Computational Biology 17),
    in the target's unit; smaller is better.
    """
    genesis = configuration("choice", basis, FEWEST_MEMBERS).genesis_model()
    member, scores = trained(panel, basis, rows, genesis), []
    for ahead, (middle, half) in enumerate(member.tried_alone(min(_farthest(panel), rows), BAND)):
        lower, median, upper = (member.in_unit(middle + side * half) for side in (-1, 0, 1))
        truth = member.values
        outside = np.maximum(0, np.maximum(lower - truth, truth - upper))
        score = np.abs(truth - median) / 2 + (1 - BAND) / 2 * (upper - lower) + outside
        scores.append(score[member.trained + ahead :])
    found = np.concatenate(scores)
    return float(np.nanmean(found)) if not np.isnan(found).all() else 0.0
