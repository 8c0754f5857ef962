"""Chooses the observed covariates, and their lags, that improve a forecast of the next row.

A founder does this once, for the basis (`regression.basis`). A *term* is one observed covariate
(`regression.observed`) at one lag. The covariates are the channels of a series' panel, and a `Design` has its
regression rows.

Forward selection: a term joins if it explains errors that the target's past, the calendar and the terms
before it leave. Rules:
- a coefficient's variance comes from leave-one-out errors (HC3), so errors may differ in size. It is at least
  the classical one, which a rare flag would otherwise fall far below by chance;
- a term passes on all series together, or on one. Series share their days, so their scores are summed for
  each time first (errors clustered by time);
- the chance that any useless term passes is about `CHANCE`, however many are tried (Bonferroni).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import NormalDist
from typing import Final

import numpy as np

from ledgerfed.data.regression.basis import HELD, Basis, ChannelTerm
from ledgerfed.data.regression.design import Design, design
from ledgerfed.data.regression.features import ROWS_PER_COLUMN, lagged_columns, most_observed
from ledgerfed.data.regression.observed import Observed, covariates_of
from ledgerfed.data.series import Panel, Window, align, standardisation
from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN

CHANCE: Final = 0.05
"""The significance level of all tests together."""
NEAR: Final = 7
"""Lags up to this one are tried, and that of a season, as far as the basis and the rows reach."""
MOST_TERMS: Final = 12
"""The most terms that are chosen, however many rows there are."""
MOST_SERIES: Final = 50
"""The most series that are asked; of more, an evenly spaced selection."""
MOST_ROWS: Final = 2_000
"""Of each series, only so many of the newest rows are used."""
_EXPLAINED: Final = 1e-6
"""A column with a smaller mean square beside the others, in standardised units, repeats them."""
_FREE: Final = 1e-3
"""The least share of a row's error that a fit is taken to leave."""


@dataclass(frozen=True, slots=True, eq=False)
class _Unexplained:
    """What a least squares fit on the columns so far leaves of one series.

    Attributes:
        times: the time of each row, in seconds [n].
        y: the target's residuals [n].
        X: the residuals of the k candidate terms [n, k].
        leverage: each row's leverage in that fit [n].
    """

    times: Integers
    y: Floats
    X: Floats
    leverage: Floats

    @property
    def new(self) -> Booleans:
        """Which candidates do not repeat the columns so far, bool [k]."""
        return np.asarray(np.mean(self.X**2, axis=0) > _EXPLAINED)

    def scores(self) -> tuple[Floats, Floats, Floats]:
        """Return each candidate's score [k], each row's part in its error [n, k], and its variance [k].

        A score is the numerator of the score test, X'y. That variance is the one for errors of equal size.
        """
        X, y = self.X * self.new, self.y / (self.y.std() or 1.0)
        score, size = y @ X, np.maximum((X**2).sum(axis=0), _EXPLAINED)
        leverage = X**2 / size + self.leverage[:, None]
        left_out = (y[:, None] - X * score / size) / np.maximum(1 - leverage, _FREE)
        return score, X * left_out, size * np.mean(left_out**2, axis=0)

    def beside(self, columns: Floats) -> _Unexplained:
        """Return what least squares on `columns` [n, c] leaves."""
        both = np.column_stack([self.y, self.X])
        inverse = np.linalg.pinv(columns)
        left = both - columns @ (inverse @ both)
        return _Unexplained(
            self.times, left[:, 0], left[:, 1:], self.leverage + (columns * inverse.T).sum(axis=1)
        )


def screen(panels: Sequence[Panel], basis: Basis, rows: int) -> tuple[Observed, ...]:
    """Return the useful ones of the channels that are not known ahead, the clearest first.

    Args:
        panels: the series, with the rows that may be trained on.
        basis: the shared columns without observed covariates.
        rows: how many rows an ordinary member trains on.
    """
    # Terms are judged one row ahead. A basis that forecasts a whole day `ahead` is replaced by one of lags.
    next_row = lagged_columns(basis, rows) if basis.ahead else basis
    # No lag goes further back than the basis looks (its `reach`), or than a fifth of the rows.
    farthest = max(1, min(next_row.reach, rows // ROWS_PER_COLUMN))
    lags = sorted(lag for lag in {*range(1, NEAR + 1), basis.frequency.season} if lag <= farthest)
    with_channels = [(panel, channels) for panel in panels if (channels := varying(panel))]
    if not with_channels:
        return ()
    with_channels = with_channels[:: max(1, -(-len(with_channels) // MOST_SERIES))]
    all_channels = dict.fromkeys(
        channel for _, channels_of_panel in with_channels for channel in channels_of_panel
    )
    # A modality is one of a series' tables. HELD takes the reading that stands at the lag, or else the mean.
    terms = [ChannelTerm(modality, (name,), lag, HELD) for modality, name in all_channels for lag in lags]
    with_terms = replace(next_row, channels=(*next_row.channels, *terms))
    first_term = next_row.past + len(next_row.channels)  # the target's past comes first, then the channels
    designs = [_build_design(panel.newest(MOST_ROWS), with_terms) for panel, _ in with_channels]
    # A design's `rows` mark the usable ones. A series counts if it has as many as an update would need.
    fewest_rows = SAMPLES_PER_COLUMN * next_row.width
    enough = [regression for regression in designs if regression.rows.sum() >= fewest_rows]
    chosen = select(enough, range(first_term, first_term + len(terms)), min(MOST_TERMS, most_observed(rows)))
    return covariates_of([terms[column - first_term] for column in chosen])


def varying(panel: Panel) -> list[tuple[str, str]]:
    """Return modality and name of the channels that are not known ahead, and have different values."""
    return [
        (modality.name, name)
        for modality in panel.modalities
        for name, values in zip(modality.channels, modality.values.T, strict=True)
        if not modality.known_ahead and len(np.unique(values[~np.isnan(values)])) > 1
    ]


def select(designs: Sequence[Design], candidates: Sequence[int], most: int) -> list[int]:
    """Return those of the `candidates` that improve a fit on all other columns, the clearest first.

    Candidates are positions among the columns, which all designs share.
    """
    if not designs or not candidates:
        return []
    series, chosen = [_fit_others(regression, list(candidates)) for regression in designs], list[int]()
    while len(chosen) < min(most, len(candidates)):
        evidence = _evidence(series)
        best = int(np.argmax(evidence))
        if evidence[best] < 1:  # not even the best is significant
            break
        chosen.append(candidates[best])
        series = [
            residuals.beside(residuals.X[:, [best]]) if residuals.new[best] else residuals
            for residuals in series
        ]
    return chosen


def _build_design(panel: Panel, basis: Basis) -> Design:
    aligned = align(panel)
    return design(aligned, basis, standardisation(aligned, Window(0, len(panel)), logarithm=basis.logarithm))


def _fit_others(regression: Design, candidates: list[int]) -> _Unexplained:
    """Return what a fit on all columns but the candidates leaves."""
    X, y = regression.sample()
    times = regression.times[regression.rows].astype(np.int64)
    whole = _Unexplained(times, y, X[:, candidates], np.zeros(len(y)))
    return whole.beside(np.delete(X, candidates, axis=1))


def _evidence(series: Sequence[_Unexplained]) -> Floats:
    """Return each candidate's test statistic over its critical value, float64 [k]."""
    scores, row_parts, classical_variances = zip(*(residuals.scores() for residuals in series), strict=True)
    times, places = np.unique(np.concatenate([residuals.times for residuals in series]), return_inverse=True)
    summed = np.zeros((len(times), len(scores[0])))
    np.add.at(summed, places, np.concatenate(row_parts))
    tests = summed.shape[1] * min(2, len(series))  # with several series, half of CHANCE is for single ones
    together = _statistic(np.sum(scores, axis=0), summed, np.sum(classical_variances, axis=0)) / _critical(
        tests
    )
    alone = np.max(list(map(_statistic, scores, row_parts, classical_variances)), axis=0) / _critical(
        tests * len(series)
    )
    return np.asarray(np.maximum(together, alone))


def _statistic(score: Floats, row_parts: Floats, classical_variance: Floats) -> Floats:
    """Return each candidate's absolute score over its standard error, the robust or the classical one."""
    variance = np.maximum((row_parts**2).sum(axis=0), classical_variance)
    return np.asarray(np.abs(score) / np.maximum(np.sqrt(variance), _EXPLAINED))


def _critical(tests: int) -> float:
    """Return the two-sided critical value of a normal statistic, when so many tests share CHANCE."""
    return -NormalDist().inv_cdf(CHANCE / tests / 2)
