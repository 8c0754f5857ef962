"""Splits a series into hold-out and training rows, prepares them, and fits the local model to them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis, Design
from ledgerfed.data.regression.basis import VARIATION, fourier
from ledgerfed.data.regression.design import back
from ledgerfed.data.regression.future_covariates import completed
from ledgerfed.data.regression.imputation import bridged_design, with_targets
from ledgerfed.data.series import Panel, Split, Standardisation, Window, align, standardisation
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.closed_days import without_breaks
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN
from ledgerfed.tasks.forecast.families import Family, Fitted
from ledgerfed.tasks.forecast.families.ar import AR, ARX

MOST_HELD_OUT: Final = 60
"""The most rows that a member holds out to score other members' updates on; at most a fifth of its rows."""
BLIND: Final = 1.5
"""Rows without an observed covariate are not fitted to if their squared errors are so many times larger."""


@dataclass(frozen=True, slots=True, eq=False)
class PreparedSeries:
    """One series of a member as regression rows: everything that its private data is used for.

    `train` are the rows to fit on, with filled-in closed times (`series.closed_days`), `holdout` those to
    score other members' updates on, `whole` all rows. With `only_informed`, rows that lack an observed
    covariate count in none of them. `panel` is the series that they were made from.
    """

    whole: Design
    train: Design
    holdout: Design
    scale: Standardisation
    name: str = ""
    only_informed: bool = False
    panel: Panel | None = None


@dataclass(frozen=True, slots=True, eq=False)
class LocalModel:
    """A fitted native model and its one-step predictions on the training rows, float64 [n]."""

    family: Family
    fitted: Fitted
    predictions: Floats


@dataclass(frozen=True, slots=True, eq=False)
class Reading:
    """A member's rows at one read, with prepared regression rows of each series that can be trained on.

    `left_out` has a message for each other series; `notes` say what of the member's data was used.
    """

    series: tuple[PreparedSeries, ...]
    left_out: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


def until(panel: Panel, steps: int) -> Panel:
    """Return the panel with a grid that ends `steps` rows after its last value.

    InvalidValueError: the panel has no value.
    """
    present = np.flatnonzero(~np.isnan(panel.target))
    if not present.size:
        raise InvalidValueError(f"{panel.name!r} has no value of {panel.target_name!r}")
    known = int(present[-1]) + 1
    times = panel.grid(np.arange(known + steps))
    target = np.concatenate([panel.target[:known], np.full(steps, np.nan)])
    modalities = tuple(completed(modality, times[known:]) for modality in panel.modalities)
    return replace(panel, times=times, target=target, modalities=modalities)


def windows(panel: Panel, basis: Basis, ahead: int) -> Split:
    """Return the row windows for holdout, training and test; the last `ahead` rows are the test.

    The oldest fifth of the values with a full past, 60 at most, is held out; the newer ones are trained on.
    InvalidValueError: there are too few rows.
    """
    seen = len(panel) - ahead
    known = np.flatnonzero(~np.isnan(panel.target[: max(seen, 0)]))
    usable = known[known >= known[:1] + basis.reach]
    count = min(MOST_HELD_OUT, len(usable) // 5)
    held_out = int(usable[count - 1]) + 1 if count else basis.reach
    # Direct columns exist earlier, but as means over parts of a day, on which honest updates score badly.
    first = int(usable[0]) if count and basis.ahead else 0
    return Split(Window(first, held_out), Window(held_out, seen), Window(seen, len(panel)))


def prepare(
    panel: Panel, windows: Split, basis: Basis, scale: Standardisation | None = None, *, sent: bool = True
) -> PreparedSeries:
    """Return the panel as regression rows on the shared basis, in the node's own standardised units.

    These follow from the training rows, unless a `scale` is given. Rows that are not `sent` in an update
    lack the closed hours: a fit to whole nights of stand-ins would expect every value to repeat.
    InvalidValueError: the panel does not fit the basis, or a window holds no complete row.
    """
    scale = scale or standardisation(align(panel), windows.train, logarithm=basis.logarithm)
    whole, rows = _designs(panel, windows.train.stop, basis, scale, sent=sent)
    train, holdout = rows.within(windows.train), whole.within(windows.holdout)
    if not _blind_rows_spoil(train):
        return PreparedSeries(whole, train, holdout, scale, panel.name, panel=panel)
    had = [column for column in basis.observed if train.present[column]]
    whole, train, fewer = (rows.where_standing(had) for rows in (whole, train, holdout))
    holdout = fewer if fewer.rows.any() else holdout
    return PreparedSeries(whole, train, holdout, scale, panel.name, only_informed=True, panel=panel)


def prepare_all(panel: Panel, seen: int, basis: Basis, scale: Standardisation) -> PreparedSeries:
    """Return the rows for a member's own models, which train on all of the first `seen` and hold none out.

    It may be that none of them is complete.
    """
    whole, rows = _designs(panel, seen, basis, scale, sent=False)
    train = replace(rows, rows=rows.rows & (np.arange(len(panel)) < seen))
    spoiled = train.rows.any() and _blind_rows_spoil(train)
    had = [column for column in basis.observed if spoiled and train.present[column]]
    whole, train = (found.where_standing(had) for found in (whole, train))
    return PreparedSeries(whole, train, train, scale, panel.name, only_informed=bool(spoiled), panel=panel)


def _designs(
    panel: Panel, seen: int, basis: Basis, scale: Standardisation, *, sent: bool
) -> tuple[Design, Design]:
    """Return a panel's regression rows, and the same with stand-ins as the targets of closed times."""
    whole = bridged_design(panel, basis, scale)
    real = basis.ahead or (panel.frequency.within_day and not sent)
    lived = panel if real else without_breaks(panel, seen)
    if lived is panel:
        return whole, whole
    return whole, _repeating(with_targets(whole, lived, scale), whole)


def _repeating(filled: Design, whole: Design) -> Design:
    """Return rows in which closed days repeat the observed covariates of the last open day, as its target."""
    closed = np.isnan(whole.y) & ~np.isnan(filled.y)
    columns = list(filled.basis.observed)
    last_open = np.maximum.accumulate(np.where(closed, 0, np.arange(len(closed))))
    X = filled.X.copy()
    X[:, columns] = X[last_open][:, columns]
    return replace(filled, X=X)


def _blind_rows_spoil(train: Design) -> bool:
    """Return whether rows lack an observed covariate that matters, and enough others have it."""
    had = [column for column in train.basis.observed if train.present[column]]
    has = train.where_standing(had).rows[train.rows]
    if has.all() or has.sum() < SAMPLES_PER_COLUMN * train.basis.width:
        return False
    X, y = train.sample()
    squares = (y - X @ np.linalg.lstsq(X[has], y[has], rcond=None)[0]) ** 2
    fitted = X.shape[1] / has.sum()  # a fit errs more on new rows than on its own
    return bool(squares[~has].mean() > BLIND * squares[has].mean() * (1 + fitted) / (1 - fitted))


def own_family(basis: Basis) -> AR | ARX:
    """Return the default family: an autoregression, with the covariates if there are any."""
    return ARX() if basis.channels else AR()


def fit_local(prepared: PreparedSeries, family: Family) -> LocalModel:
    """Return the node's own model, fitted on its training rows; FitError: none fits.

    A family that sends its predictions is fitted without the year's higher harmonics, which are added to
    them: a state space model with so many regressors would take minutes.
    """
    rows, season = prepared.train, np.zeros(len(prepared.train.y))
    if VARIATION in rows.basis.calendar and family.exchange_weight < 1:
        rows, season = _seasonally_adjusted(rows)
    fitted = family.fit(rows)
    return LocalModel(family, fitted, rows.weighted(fitted.one_step(rows) + season))


def _seasonally_adjusted(rows: Design) -> tuple[Design, Floats]:
    """Return the rows without the year's higher harmonics, and what these explain of the target; [T]."""
    basis = rows.basis
    narrow = basis.without_year()
    narrow = replace(narrow, calendar=(*narrow.calendar, *fourier("year")))
    waves = np.array([column for column, term in basis.yearly.items() if term not in narrow.calendar], int)
    X, y = rows.sample()
    known = X[:, basis.past :]
    theta = np.linalg.solve(known.T @ known + np.eye(known.shape[1]), known.T @ y)
    season = rows.X[:, waves] @ theta[waves - basis.past]
    kept = [column for column, name in enumerate(basis.names) if name in narrow.names]
    columns = rows.X[:, kept]
    columns[:, : basis.past] -= np.nan_to_num([back(season, lag) for lag in basis.lags]).T
    standing = None if rows.standing is None else rows.standing[:, kept]
    return replace(rows, basis=narrow, X=columns, y=rows.y - season, standing=standing), season


def prepare_and_fit(panel: Panel, basis: Basis, ahead: int) -> tuple[PreparedSeries, LocalModel]:
    """Return a member's series as regression rows without the last `ahead`, and its own model fitted to them.

    InvalidValueError: the panel does not fit the basis, or has too few rows.
    """
    seen = len(panel) - ahead
    try:
        prepared = prepare(panel, windows(panel, basis, ahead), basis)
        return prepared, fit_local(prepared, own_family(basis))
    except (InvalidValueError, FitError) as error:
        raise InvalidValueError(
            f"{panel.name!r} cannot take part with {max(seen, 0)} rows: {error}. "
            "Leave it out, or give more rows"
        ) from error
