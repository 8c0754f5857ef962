"""Quartiles from a few wide cells, a mean and a variance."""

import numpy as np
import pytest
from scipy import stats

from ledgerfed.results.statistics.quartiles import quartiles_of

EDGES = np.linspace(0, 128, 33)
QUARTERS = [0.25, 0.5, 0.75]


@pytest.mark.parametrize(
    ("law", "cuts"),
    [(stats.norm(62, 9), [15, 16]), (stats.expon(0, 5), [1]), (stats.uniform(0, 128), [3, 9])],
)
def test_wide_cells_give_the_quartiles_of_the_usual_distributions(law, cuts):
    counts = np.rint(1e6 * np.diff(law.cdf(EDGES[[0, *cuts, -1]]))).astype(int).tolist()
    cell_of = np.searchsorted(cuts, range(32), side="right").tolist()
    found = quartiles_of(EDGES, cell_of, counts, mean=law.mean(), sd=law.std())
    assert found == pytest.approx(law.ppf(QUARTERS), abs=0.02 * law.std())


@pytest.mark.parametrize(("mean", "sd"), [(1e15, 1e-9), (-3.0, 1e12), (64.0, 1e-9), (0.0, 1.0)])
def test_a_quartile_stays_in_its_cell_whatever_the_moments(mean, sd):
    low, median, high = quartiles_of(EDGES, [0] * 8 + [1] * 8 + [2] * 16, [40, 0, 60], mean=mean, sd=sd)
    assert 0 <= low <= 32
    assert 64 <= median <= high <= 128
