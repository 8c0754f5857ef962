import numpy as np
import pytest

from ledgerfed.data.series.arrays import quantiles


@pytest.mark.parametrize("count", [1, 2, 7, 100])
def test_quantiles_are_those_of_numpy(count):
    values, shares = np.random.default_rng(count).normal(size=count), (0, 0.02, 0.5, 0.95, 1)
    np.testing.assert_allclose(quantiles(values, *shares), np.quantile(values, shares), atol=1e-14)
