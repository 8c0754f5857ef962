"""Columns from which any row up to a day ahead is forecast at once."""

from dataclasses import replace

import numpy as np
import pytest

from ledgerfed.data.regression import Basis, design
from ledgerfed.data.regression.basis import ChannelTerm
from ledgerfed.data.regression.direct import COLUMNS, columns_ahead, leads, weights
from ledgerfed.data.series import Panel, Window, align, standardisation
from ledgerfed.data.series.arrays import ONE_SECOND
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.multistep import paths

DAY = 24
BASIS = Basis("load", "MW", 3600, (), calendar=("weekday:6",), ahead=DAY)
TIMES = np.datetime64("2026-01-01", "s") + 3600 * np.arange(40 * DAY) * ONE_SECOND


def values(seed=1):
    noise = np.random.default_rng(seed).standard_normal(len(TIMES))
    return np.sin(2 * np.pi * np.arange(len(TIMES)) / DAY) + 0.3 * noise


def rows(target, basis=BASIS):
    panel = align(Panel("plant", 3600, TIMES, target, "load", "MW"))
    return design(panel, basis, standardisation(panel, Window(0, len(TIMES))))


@pytest.mark.parametrize("ahead", [1, 5, 24, 30, 200])
def test_a_row_holds_nothing_that_was_not_known_so_many_rows_before(ahead):
    known, row = values(), 800
    changed = known.copy()
    changed[row - ahead + 1 :] += 100
    each = np.full(len(known), ahead)
    before, after = (columns_ahead(target, each, DAY)[row] for target in (known, changed))
    assert np.array_equal(before, after)
    changed[row - ahead] += 100  # and the newest value that was known counts
    assert not np.allclose(before, columns_ahead(changed, each, DAY)[row])


def test_what_was_known_long_ago_stays_where_it_is_at_any_horizon():
    known, places = values(), [COLUMNS.index(name) for name in ("yesterday", "a week ago")]
    for ahead in (1, 12, 24):
        found = columns_ahead(known, np.full(len(known), ahead), DAY)[800, places]
        assert found.tolist() == [known[800 - 24], known[800 - 168]]


def test_every_day_has_every_horizon_once_whatever_the_step():
    for step in (60, 300, 900, 1800, 3600):
        cycle = 86_400 // step
        times = np.datetime64("2026-03-01", "s") + step * np.arange(3 * cycle) * ONE_SECOND
        for day in leads(times, cycle).reshape(3, cycle):
            assert sorted(day) == list(range(1, cycle + 1))


def test_rows_count_more_the_sooner_they_come_and_as_much_as_ever_together():
    assert (np.diff(weights(np.arange(1, 25), DAY)) < 0).all()
    found = rows(values())
    X, y = found.sample()
    assert np.mean(X[:, -1] ** 2) == pytest.approx(1)  # the intercept, by which gate V5 counts rows
    assert len(y) == found.rows.sum()


def test_missing_values_are_replaced_and_no_row_is_lost_for_them():
    target = values()
    target[500:503] = np.nan
    found = rows(target)
    assert found.rows[2 * DAY : 500].all()
    assert not found.rows[500:503].any()
    assert found.rows[503:].all()


def test_paths_are_the_same_coefficients_at_every_horizon():
    found, theta = rows(values()), np.random.default_rng(2).standard_normal(BASIS.width)
    turns = leads(TIMES, DAY)
    ahead = paths(found, theta, DAY)
    assert np.allclose(ahead[turns - 1, np.arange(len(TIMES))][100:], (found.X @ theta)[100:])


def test_the_basis_says_so_in_its_document_and_others_keep_theirs():
    assert Basis.from_document(BASIS.document()) == BASIS
    assert BASIS.document()["target"]["ahead"] == DAY
    assert "ahead" not in Basis("load", "MW", 3600, (1,)).document()["target"]


def test_a_basis_of_every_horizon_has_the_rows_of_a_day_and_no_lags():
    with pytest.raises(InvalidValueError, match="up to a day ahead, 24 rows, got 12"):
        replace(BASIS, ahead=12)
    with pytest.raises(InvalidValueError, match="has no lags"):
        replace(BASIS, lags=(1,))
    with pytest.raises(InvalidValueError, match="has no lags"):
        replace(BASIS, channels=(ChannelTerm("weather", ("wind",), 1),))
