"""A published score is validated from its formula, or from its risks as they were printed."""

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit

import ledgerfed as lf

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def patients(rows):
    rng = np.random.default_rng(0)
    age = rng.normal(60, 14, rows).round(1)
    risk = expit(age / 10 - 9.5)
    return pd.DataFrame({"site": np.arange(rows) % 4, "age": age, "risk": risk, "y": rng.binomial(1, risk)})


def test_a_formula_with_exp_gives_the_figures_of_its_risks():
    study = lf.simulate_statistics(patients(2000), "site", columns={"p": "1 / (1 + exp(9.5 - age / 10))"})
    derived, given = (study.validate("y", column).table.iloc[0] for column in ("p", "risk"))
    for measure in ("expected", "auroc", "intercept", "slope"):
        assert derived[measure] == pytest.approx(given[measure], abs=1e-3)


def test_risks_that_are_rounded_to_zero_keep_the_calibration_slope():
    table = patients(20_000)
    study = lf.simulate_statistics(table.assign(printed=table.risk.round(2)), "site")
    exact, rounded = (study.validate("y", column) for column in ("risk", "printed"))
    assert rounded.table.slope.iloc[0] == pytest.approx(exact.table.slope.iloc[0], abs=0.03)
    assert any("moved away from that" in note for note in rounded.notes)
