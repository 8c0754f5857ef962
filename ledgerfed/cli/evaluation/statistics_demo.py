"""The demonstration of multi-centre statistics: a Cox model of the liver trial under secure aggregation."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import pandas as pd

from ledgerfed.data.datasets.liver import load_liver
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.tasks.statistics.results import RegressionResult
from ledgerfed.tasks.statistics.study import simulate_statistics

CLINICS: Final = 4
"""The fewest members of whom no single one can open another's shares."""
TIME, EVENT = "days", "death_or_transplant"
FORMULA: Final = f"{TIME} ~ treatment + age + bilirubin"
CODEBOOK: Final[dict[str, dict[str, Any]]] = {
    TIME: {"range": [0, 6000]},
    EVENT: {"levels": [0, 1]},
    "treatment": {"levels": ["placebo", "penicillamine"]},
    "age": {"range": [18, 100]},
    "bilirubin": {"range": [0, 40]},
}
"""Stated beforehand, as in a real plan, so that no range is taken from the pooled rows."""


def trial_table(seed: int) -> pd.DataFrame:
    """Return a row for each patient: the clinic, the follow-up, and the covariates at enrolment."""
    follow_up, modalities = load_liver(CLINICS, seed, event_log=True)
    labs = modalities["labs"]
    first = labs[(labs["ds"] == 0) & (labs["variable"] == "bilirubin")]
    bilirubin = first[["unique_id", "value"]].rename(columns={"value": "bilirubin"})
    return follow_up.rename(columns={"ds": TIME, "y": EVENT}).merge(modalities["patients"]).merge(bilirubin)


def fit_cox(seed: int, directory: Path | None) -> RegressionResult:
    """Return the Cox model, fitted on a chain in an empty `directory`/cox, or without one in memory."""
    study = simulate_statistics(
        trial_table(seed), "clinic", columns=CODEBOOK, privacy=SECURE_SUM, workspace=directory
    )
    return study.cox(FORMULA, event=EVENT)
