"""Orders, the season of a basis, and the choice of an order."""

from __future__ import annotations

import math

import numpy as np
import pytest

from ledgerfed.data.regression import Basis
from ledgerfed.tasks.forecast.families.orders import (
    LARGEST,
    Order,
    aicc,
    grid,
    near_unit_root,
    season_of,
)

DAY, HOUR = 86_400, 3_600


@pytest.mark.parametrize(
    ("period", "lags", "calendar", "season"),
    [
        (DAY, (1, 2, 7), (), 7),
        (DAY, (1, 2, 8), ("weekday:5",), 7),
        (DAY, (1, 2), ("weekday:5",), 0),
        (DAY, (1, 2), (), 0),
        (HOUR, (1, 24), (), 24),
        (HOUR, (1, 7), (), 0),
        (HOUR, (1, 30), ("weekday:5",), 0),
        (60, (1, 7), (), 0),
    ],
)
def test_the_season_follows_from_what_the_basis_speaks_of(
    period: int, lags: tuple[int, ...], calendar: tuple[str, ...], season: int
) -> None:
    assert season_of(Basis("y", "1", period, lags, (), calendar)) == season


def test_an_order_counts_its_coefficients_and_what_it_loses() -> None:
    order = Order(2, 1, 1, 7)
    assert (order.size, order.lost, order.has_mean) == (4, 8, False)
    assert (Order(2, 0, 1).size, Order(0, 1, 1).size) == (4, 1)
    assert str(order) == "(2,1,1)(0,1,1)_7"
    assert np.flatnonzero(order.difference).tolist() == [0, 1, 7, 8]


def test_the_grid_starts_with_the_smallest_and_differences_where_there_is_a_season() -> None:
    plain, seasonal = grid(3, 3, 0, (0, 1)), grid(3, 3, 7)
    assert [order.size for order in plain] == sorted(order.size for order in plain)
    assert plain[0] == Order(0, 1, 0)
    assert {order.d for order in plain} == {0, 1}
    assert all(order.season == 7 for order in seasonal)
    assert max(order.p + order.q for order in plain) == LARGEST
    assert len(set(plain)) == len(plain) == 2 * len(seasonal)


def test_the_corrected_criterion_costs_more_the_fewer_values_there_are() -> None:
    assert aicc(20.0, 1_000_000, 3) == pytest.approx(26.0, abs=1e-3)
    assert aicc(20.0, 20, 3) == pytest.approx(20 + 6 + 24 / 16)
    assert aicc(20.0, 4, 3) == math.inf


def test_unfading_cycles_and_undone_differences_are_told_from_slow_reversion() -> None:
    assert not near_unit_root((0.999,), (0.5,))
    assert near_unit_root((0.999,), (0.5,), reverting=False)
    assert not near_unit_root((), ())
    assert near_unit_root((), (-0.995,))
    assert near_unit_root((-0.995,), ())
    turns = 2 * 0.996 * math.cos(1.0)
    assert near_unit_root((turns, -(0.996**2)), ())
    assert not near_unit_root((0.9 * turns, -(0.9**2)), ())
