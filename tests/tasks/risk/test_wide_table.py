"""A table with more columns than a risk model can have is refused before each is examined."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.model.data_checks.role_checks import RoleChecks


def test_more_measured_columns_than_coefficients_are_refused_before_their_checks(monkeypatch):
    random = np.random.default_rng(0)
    table = pd.DataFrame(random.normal(size=(40, 1030))).add_prefix("gene")
    table = table.assign(y=random.integers(0, 2, 40), member=np.repeat([*"abcd"], 10))
    monkeypatch.delattr(RoleChecks, "of")
    with pytest.raises(InvalidValueError, match="1,030 columns of numbers that vary"):
        ledgerfed.simulate_risk(table)
