"""Compares local, federated and centralized risk models on cases that none of them was trained on."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

import numpy as np

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.measures.metrics import all_measures
from ledgerfed.risk.cohort import FOLDS, Cohort
from ledgerfed.series.arrays import Floats
from ledgerfed.simulation.risk_federation import MODELS, Attack, RiskFederation

if TYPE_CHECKING:
    import pandas as pd


def on_test_cases(federation: RiskFederation, tests: Mapping[str, Cohort]) -> pd.DataFrame:
    """Return the measures of each member's models on its test cases."""
    return _table(tests, {name: federation.risks(name, test.design) for name, test in tests.items()})


def cross_validated(
    federation: RiskFederation, attacks: Mapping[str, Attack], on_progress: Callable[[str], None]
) -> pd.DataFrame:
    """Return the measures from FOLDS federations, each trained without a fold of every member's units.

    Members take turns with their first folds, so that those with two machines do not all lose one at once.
    Raises:
        InvalidValueError: without a fold, too few members may send an update.
    """
    cohorts = federation.cohorts
    folds = {name: (cohort.fold + k) % FOLDS for k, (name, cohort) in enumerate(cohorts.items())}
    risks = {name: np.zeros((len(MODELS), len(cohort))) for name, cohort in cohorts.items()}
    for k in range(FOLDS):
        rest = {name: cohort[folds[name] != k] for name, cohort in cohorts.items()}
        try:
            trained = RiskFederation.train(federation.basis, rest, attacks, lambda _: None)
        except (InvalidValueError, FitError) as error:
            raise InvalidValueError(
                f"a fifth of the units cannot be held out ({error}); give compare() outcomes of other units"
            ) from error
        for name, cohort in cohorts.items():
            risks[name][:, folds[name] == k] = trained.risks(name, cohort.design[folds[name] == k])
        on_progress(f"fold {k + 1} of {FOLDS} is measured")
    return _table(cohorts, risks)


def _table(cohorts: Mapping[str, Cohort], risks: Mapping[str, Floats]) -> pd.DataFrame:
    """Return a row for each member and model, on the cases whose outcome is known."""
    import pandas as pd

    return pd.DataFrame(
        {"member": name, "model": model, **all_measures(cohort.y[cohort.known], risk[cohort.known])}
        for name, cohort in cohorts.items()
        for model, risk in zip(MODELS, risks[name], strict=True)
    )
