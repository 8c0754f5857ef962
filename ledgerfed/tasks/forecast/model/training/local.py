"""Prepares one series of a member for a forecasting round, and fits the member's local model to it.

The global model is a linear regression on the basis (`data.regression.basis`). A series comes as a panel
(`data.series.panel`), and a `Design` is a panel as rows of that regression. Nothing here leaves the member.
The steps:

1. `windows` splits the series in time. The oldest rows are held out: on them the member, as a validator,
   scores the others' updates. The newer rows are trained on.
2. `prepare` standardises the series by its training rows, and builds the design.
3. `fit_local` fits a model of the member's family (`families.family`). `update.py` makes the round's update
   from the training rows and this model's predictions.

Two kinds of gap get special treatment:
- at closed times (`data.regression.imputation`), a stand-in from the last open day takes the value's place
  for training;
- an observed covariate (`data.regression.observed`) is 0 in the design where it has no reading. If such
  *blind* rows would spoil the fit, they are left out.

A design keeps all T rows of the series, with regressors `X` [T, d] and targets `y`. Its mask `rows` marks the
n that count, `sample()` returns those, and `where_standing` narrows them to the rows with certain readings.
"""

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

    Attributes:
        whole: all rows.
        train: the rows to fit on, with stand-ins as the targets of closed times.
        holdout: the rows on which other members' updates are scored.
        scale: the means and standard deviations by which the rows were standardised.
        name: the series' name.
        only_informed: whether blind rows were left out. The hold-out keeps them if it has no others.
        panel: the series that the rows were made from.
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
    """A member's own model of one series.

    Attributes:
        family: the kind of model.
        fitted: the model, fitted to the training rows.
        predictions: its one-step predictions of those rows, times the rows' weights; float64 [n].
    """

    family: Family
    fitted: Fitted
    predictions: Floats


@dataclass(frozen=True, slots=True, eq=False)
class Reading:
    """A member's series, as of one read of its table.

    Attributes:
        series: each series that can be trained on.
        left_out: a message for each other series.
        notes: what of the member's data was used.
    """

    series: tuple[PreparedSeries, ...]
    left_out: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


def until(panel: Panel, steps: int) -> Panel:
    """Return the panel with a time grid that ends `steps` rows after its last value, ready for a forecast.

    Raises:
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
    """Return the row windows for hold-out, training and test; the last `ahead` rows are the test (step 1).

    Of the values that have a full past, the oldest fifth is held out, but MOST_HELD_OUT at most.

    Raises:
        InvalidValueError: there are too few rows.
    """
    test_start = len(panel) - ahead
    with_value = np.flatnonzero(~np.isnan(panel.target[: max(test_start, 0)]))
    with_past = with_value[with_value >= with_value[:1] + basis.reach]  # `reach`: how far columns look back
    count = min(MOST_HELD_OUT, len(with_past) // 5)
    train_start = int(with_past[count - 1]) + 1 if count else basis.reach
    # A basis that forecasts several rows `ahead` has columns for earlier rows too. But there they are means
    # over parts of a day, on which honest updates score badly.
    holdout_start = int(with_past[0]) if count and basis.ahead else 0
    return Split(
        Window(holdout_start, train_start), Window(train_start, test_start), Window(test_start, len(panel))
    )


def prepare(
    panel: Panel, windows: Split, basis: Basis, scale: Standardisation | None = None, *, sent: bool = True
) -> PreparedSeries:
    """Return the panel as regression rows on the shared basis, in the node's own standardised units (step 2).

    The units follow from the training rows, unless a `scale` is given. `sent` says whether the rows are for
    an update. Other rows get no stand-ins for closed hours: a fit to whole nights of them would expect every
    value to repeat.

    Raises:
        InvalidValueError: the panel does not fit the basis, or a window holds no complete row.
    """
    scale = scale or standardisation(align(panel), windows.train, logarithm=basis.logarithm)
    whole, filled = _build_designs(panel, windows.train.stop, basis, scale, sent=sent)
    train, holdout = filled.within(windows.train), whole.within(windows.holdout)
    if not _blind_rows_spoil(train):
        return PreparedSeries(whole, train, holdout, scale, panel.name, panel=panel)
    covariates = _covariates_with_readings(train)
    whole, train = whole.where_standing(covariates), train.where_standing(covariates)
    informed_holdout = holdout.where_standing(covariates)
    if informed_holdout.rows.any():
        holdout = informed_holdout
    return PreparedSeries(whole, train, holdout, scale, panel.name, only_informed=True, panel=panel)


def prepare_all(panel: Panel, seen: int, basis: Basis, scale: Standardisation) -> PreparedSeries:
    """Return the rows for a member's own models, which train on the first `seen` rows and hold none out.

    It may be that none of them is complete.
    """
    whole, filled = _build_designs(panel, seen, basis, scale, sent=False)
    train = replace(filled, rows=filled.rows & (np.arange(len(panel)) < seen))
    only_informed = bool(train.rows.any()) and _blind_rows_spoil(train)
    covariates = _covariates_with_readings(train) if only_informed else []
    whole, train = whole.where_standing(covariates), train.where_standing(covariates)
    return PreparedSeries(whole, train, train, scale, panel.name, only_informed=only_informed, panel=panel)


def _build_designs(
    panel: Panel, seen: int, basis: Basis, scale: Standardisation, *, sent: bool
) -> tuple[Design, Design]:
    """Return a panel's regression rows, and the same with stand-ins as the targets of closed times."""
    whole = bridged_design(panel, basis, scale)  # it has stand-ins for missing lags, but not for targets
    # A basis with `ahead` forecasts any row up to a day ahead directly, and not one row after the other.
    keeps_real_targets = basis.ahead or (panel.frequency.within_day and not sent)
    if keeps_real_targets:
        return whole, whole
    filled_panel = without_breaks(panel, seen)  # with stand-ins at its closed times
    if filled_panel is panel:  # it is never closed
        return whole, whole
    return whole, _repeat_covariates(with_targets(whole, filled_panel, scale), whole)


def _repeat_covariates(filled: Design, whole: Design) -> Design:
    """Return rows in which closed days repeat the observed covariates of the last open day, as its target."""
    closed = np.isnan(whole.y) & ~np.isnan(filled.y)
    columns = list(filled.basis.observed)
    last_open = np.maximum.accumulate(np.where(closed, 0, np.arange(len(closed))))
    X = filled.X.copy()
    X[:, columns] = X[last_open][:, columns]
    return replace(filled, X=X)


def _covariates_with_readings(rows: Design) -> list[int]:
    """Return the columns of those observed covariates that have a reading in at least one of the rows."""
    return [column for column in rows.basis.observed if rows.present[column]]


def _blind_rows_spoil(train: Design) -> bool:
    """Return whether some rows lack an observed covariate that matters, and enough others have it.

    It matters if a least squares fit to the informed rows errs BLIND times as much on the blind ones.
    """
    informed = train.where_standing(_covariates_with_readings(train)).rows[train.rows]
    # An update needs SAMPLES_PER_COLUMN rows for each column, or validators reject it.
    if informed.all() or informed.sum() < SAMPLES_PER_COLUMN * train.basis.width:
        return False
    X, y = train.sample()
    theta = np.linalg.lstsq(X[informed], y[informed], rcond=None)[0]
    squares = (y - X @ theta) ** 2
    # A fit errs more on new rows than on its own, by (1 + d/n) / (1 - d/n): Akaike's final prediction error.
    d_over_n = X.shape[1] / informed.sum()
    limit = BLIND * squares[informed].mean() * (1 + d_over_n) / (1 - d_over_n)
    return bool(squares[~informed].mean() > limit)


def own_family(basis: Basis) -> AR | ARX:
    """Return the default family: an autoregression, with the covariates if there are any."""
    return ARX() if basis.channels else AR()


def fit_local(prepared: PreparedSeries, family: Family) -> LocalModel:
    """Return the node's own model, fitted on its training rows (step 3).

    A family whose update is made from its predictions is fitted without the year's higher harmonics, which
    are added to the predictions afterwards: a state space model with so many regressors would take minutes.

    Raises:
        FitError: no model of the family fits.
    """
    rows, season = prepared.train, np.zeros(len(prepared.train.y))
    has_yearly_waves = VARIATION in rows.basis.calendar  # this column accompanies them
    sends_predictions = family.exchange_weight < 1  # at 1, its update is made from the real targets
    if has_yearly_waves and sends_predictions:
        rows, season = _remove_yearly_waves(rows)
    fitted = family.fit(rows)
    return LocalModel(family, fitted, rows.weighted(fitted.one_step(rows) + season))


def _remove_yearly_waves(rows: Design) -> tuple[Design, Floats]:
    """Return the rows without the year's higher harmonics, and what these explain of the target; [T]."""
    basis = rows.basis
    narrow = basis.without_year()
    narrow = replace(narrow, calendar=(*narrow.calendar, *fourier("year")))  # the first harmonic stays
    waves = np.array([column for column, term in basis.yearly.items() if term not in narrow.calendar], int)

    # Estimate the season by a ridge regression on all columns but the target's past, which come first.
    X, y = rows.sample()
    exogenous = X[:, basis.past :]
    theta = np.linalg.solve(exogenous.T @ exogenous + np.eye(exogenous.shape[1]), exogenous.T @ y)
    season = rows.X[:, waves] @ theta[waves - basis.past]

    # Subtract it from the target, and from each of the target's lags.
    remaining = [column for column, name in enumerate(basis.names) if name in narrow.names]
    columns = rows.X[:, remaining]
    columns[:, : basis.past] -= np.nan_to_num([back(season, lag) for lag in basis.lags]).T
    standing = None if rows.standing is None else rows.standing[:, remaining]
    return replace(rows, basis=narrow, X=columns, y=rows.y - season, standing=standing), season


def prepare_and_fit(panel: Panel, basis: Basis, ahead: int) -> tuple[PreparedSeries, LocalModel]:
    """Do steps 1 to 3 with the default family, and leave the last `ahead` rows for a test.

    Raises:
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
