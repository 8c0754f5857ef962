"""A node and a simulation get the same panels from the same rows, but for the differences named here."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.regression.basis import ANY, ChannelTerm
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.panels import KNOWN
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.source import Source

BASIS = shared_columns("y", "", DAY, 100, [ChannelTerm(KNOWN, ("holiday",), 0, ANY)])


@pytest.fixture
def rows():
    """Generated days with closed Sundays, a typing error, a gap, a row entered twice, and three to come."""
    days = pd.date_range("2026-01-05", periods=103)
    values = np.where(days.day_of_week == 6, 0.0, 50.0 + np.arange(103) % 5)
    values[30], values[100:] = 50_000, np.nan
    found = pd.DataFrame({"unique_id": "a", "ds": days, "y": values, "holiday": (days.day == 1).astype(int)})
    return pd.concat([found.drop(index=50), found.loc[[10]].assign(y=np.nan)])


def source(rows, directory):
    rows.to_csv(directory / "rows.csv", index=False)
    return Source(str(directory / "rows.csv"))


def test_both_get_the_same_values_and_covariates(rows, tmp_path):
    (node,), (simulated,) = read_member(source(rows, tmp_path), BASIS).panels, read_series(rows, 3).panels
    assert np.flatnonzero(np.isnan(node.target)).tolist() == sorted([*range(6, 100, 7), 30, 50])
    np.testing.assert_array_equal(simulated.target, [*node.target, *[np.nan] * 3])
    (ours,), (theirs,) = node.modalities, simulated.modalities
    assert (ours.channels, ours.known_ahead) == (theirs.channels, theirs.known_ahead) == (("holiday",), True)
    np.testing.assert_array_equal(ours.values, theirs.values)


def test_a_profile_keeps_the_zeros_on_closed_days(rows, tmp_path):
    (panel,) = survey(source(rows, tmp_path)).panels
    assert np.flatnonzero(np.isnan(panel.target)).tolist() == [30, 50]


def test_a_node_and_a_simulation_leave_out_an_empty_series(rows, tmp_path):
    both = pd.concat([rows, rows.assign(unique_id="b", y=np.nan)])
    assert "'b' is left out: it has no value" in read_member(source(both, tmp_path), BASIS).notes
    assert read_series(both, 3).doubts[0] == "'b' is left out: it has no value"
