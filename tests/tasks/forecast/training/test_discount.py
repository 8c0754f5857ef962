"""Honest members pass the gates however much an observed covariate explains, and whoever lacks it."""

from __future__ import annotations

import numpy as np
import pytest
from support.forecast.observed import lacking, sensed

from ledgerfed.data.regression import dequantise
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.training.local import prepare_and_fit
from ledgerfed.tasks.forecast.simulation.covariates import chosen_basis
from ledgerfed.tasks.forecast.simulation.dry_run import DryRun


def run_of(rows: int, rho: float, effect: float, without: str) -> DryRun:
    df = sensed(rows, rho=rho, effect=effect)
    table = read_series(lacking(df, df["unique_id"].isin(list(without))), 1)
    basis = chosen_basis(table, 1, (), logarithm=False)
    assert basis.observed
    fits = [prepare_and_fit(p, basis, 1) for p in table.panels]
    return DryRun(configuration("sensed", basis, 4), *zip(*fits, strict=True), {})


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("rows", "rho", "effect", "without"),
    [(120, 0.0, 100, "cd"), (300, 0.95, 100, "cd"), (1000, 0.95, 10, "cd"), (120, 0.95, 100, "bcd")],
)
def test_every_round_admits_all(rows: int, rho: float, effect: float, without: str) -> None:
    run = run_of(rows, rho, effect, without)
    for _ in range(3):
        outcome = run.play()
        assert isinstance(outcome, Outcome), outcome
        assert all(verdict.admitted for verdict in outcome.verdicts)


def test_an_update_is_reproducible_and_says_nothing_of_a_covariate_that_its_member_lacks() -> None:
    run = run_of(120, 0.95, 100, "d")
    sent = run.sent(())
    assert sent == run.sent(())
    (column,) = list(run.series[3].train.basis.observed)[:1]
    assert np.abs(dequantise(sent[3]).z[column]) < 0.01
