"""The recursive filter equals SciPy's."""

import numpy as np
import pytest
from scipy.signal import lfilter

from ledgerfed.tasks.forecast.families.recursion import recursed


@pytest.mark.parametrize("shape", [(1,), (3,), (200,), (4, 50), (2, 3, 20)])
@pytest.mark.parametrize(
    "polynomial", [[1.0], [1.0, -1.0], [1.0, -2.0, 1.0], [1.0] * 7, [1.0, 0.4, 0.0, -0.3]]
)
def test_it_is_lfilter_with_no_moving_average(polynomial, shape):
    values = np.random.default_rng(0).normal(size=shape)
    before = values.copy()
    np.testing.assert_allclose(recursed(polynomial, values), lfilter([1.0], polynomial, values), atol=1e-10)
    assert (values == before).all()
