"""Autoregressions by least squares: on plain arrays, on designs, as a system, and further ahead."""

from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.data.regression import Basis, Design, design
from ledgerfed.data.regression.basis import ChannelTerm
from ledgerfed.data.series import Panel, Split, align, split, standardisation
from ledgerfed.data.series.panel import Modality
from ledgerfed.data.series.split import Window
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.families.ar import AR, ARX, VARX

DAY = 86_400


def series(T: int, ar: tuple[float, ...], seed: int = 0) -> np.ndarray:
    rng = np.random.default_rng(seed)
    y = np.zeros(T + 200)
    for t in range(len(ar), len(y)):
        y[t] = sum(a * y[t - 1 - i] for i, a in enumerate(ar)) + rng.normal()
    return y[200:]


def chain(T: int = 600, seed: int = 5, driver: float = 0.7) -> Panel:
    """y follows x of the step before, and x follows itself; z is noise that is known ahead and adds to y."""
    rng = np.random.default_rng(seed)
    x, y, z = np.zeros(T), np.zeros(T), rng.normal(size=T)
    for t in range(1, T):
        x[t] = 0.8 * x[t - 1] + rng.normal()
        y[t] = 0.3 * y[t - 1] + driver * x[t - 1] + 0.5 * z[t] + 0.3 * rng.normal()
    days = np.datetime64("2024-01-01", "s") + np.arange(T) * np.timedelta64(DAY, "s")
    return Panel(
        "p",
        DAY,
        days,
        y,
        "y",
        "1",
        (
            Modality("sensor", ("x",), days, x[:, None]),
            Modality("plan", ("z",), days, z[:, None], known_ahead=True),
        ),
    )


BASIS = Basis(
    "y",
    "1",
    DAY,
    (1, 2),
    (ChannelTerm("sensor", ("x",), 1), ChannelTerm("sensor", ("x",), 2), ChannelTerm("plan", ("z",), 0)),
)


def designed(panel: Panel, basis: Basis = BASIS) -> tuple[Design, Split]:
    aligned = align(panel)
    windows = split(aligned, 1, len(panel) - 101, 100)
    return design(aligned, basis, standardisation(aligned, windows.train)), windows


def test_the_number_of_lags_is_chosen_on_the_nodes_own_rows() -> None:
    basis = Basis("y", "1", DAY, (1, 2, 3, 4, 5, 6))
    chosen = []
    for ar in ((0.8,), (0.2, 0.5), (0.1, 0.1, 0.0, 0.5)):
        y = series(800, ar, seed=2)
        days = np.datetime64("2024-01-01", "s") + np.arange(800) * np.timedelta64(DAY, "s")
        whole, windows = designed(Panel("p", DAY, days, y, "y", "1"), basis)
        fitted = AR().fit(whole.within(windows.train))
        assert len(fitted.parameters) == 7
        chosen.append(sum(value != 0 for value in fitted.parameters[:6]))
    assert chosen == [1, 2, 4]


def test_lags_are_dropped_from_the_longest_on_whatever_their_order_in_the_basis() -> None:
    y = series(800, (0.2, 0.5), seed=4)
    days = np.datetime64("2024-01-01", "s") + np.arange(800) * np.timedelta64(DAY, "s")
    whole, windows = designed(Panel("p", DAY, days, y, "y", "1"), Basis("y", "1", DAY, (5, 2, 1)))
    fitted = AR().fit(whole.within(windows.train))
    by_column = dict(zip(fitted.columns, fitted.parameters, strict=True))
    assert by_column[0] == 0.0
    np.testing.assert_allclose([by_column[2], by_column[1]], [0.2, 0.5], atol=0.1)


@pytest.mark.parametrize("name", ["ar", "arx", "varx"])
def test_native_parameters_lie_on_the_grid(name: str) -> None:
    whole, windows = designed(chain())
    parameters = np.array(load_family(name).fit(whole.within(windows.train)).parameters)
    np.testing.assert_array_equal(np.ldexp(parameters, 20), np.rint(np.ldexp(parameters, 20)))


def test_one_step_ahead_the_system_is_its_first_equation() -> None:
    whole, windows = designed(chain())
    train = whole.within(windows.train)
    system, single = VARX().fit(train), ARX().fit(train)
    assert system.equations[0] == single.parameters
    np.testing.assert_array_equal(system.one_step(whole), single.one_step(whole))


def test_too_few_rows_are_a_fit_error_or_a_smaller_model() -> None:
    whole, _ = designed(chain())
    few = whole.within(Window(10, 14))
    for family in (ARX(), VARX()):
        with pytest.raises(FitError, match="cannot be fitted: 4 rows leave no degree of freedom"):
            family.fit(few)
    assert [value != 0 for value in AR().fit(few).parameters] == [False, False, True]
    with pytest.raises(FitError, match="cannot be fitted"):
        AR().fit(whole.within(Window(10, 11)))
