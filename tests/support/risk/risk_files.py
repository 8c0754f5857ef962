"""Generated files of a site for risk prediction: outcomes, laboratory values and patients' attributes."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pandas as pd

MOST = 400
"""A site has so many patients in its modalities; the first `cases` of them have an outcome yet."""
MODALITIES = ("labs", "patients")


def tables(site: int) -> dict[str, pd.DataFrame]:
    """Return a site's tables: the risk rises with lactate and with age."""
    random = np.random.default_rng([30, site])
    ids = [f"{site}{k:04}" for k in range(MOST)]
    lactate, age = random.standard_normal((2, MOST))
    y = random.random(MOST) < 1 / (1 + np.exp(1.2 - 1.5 * lactate - 0.8 * age))
    return {
        "outcomes": pd.DataFrame({"unique_id": ids, "ds": "2024-03-02", "y": y.astype(int)}),
        "labs": pd.DataFrame({"unique_id": ids, "ds": "2024-03-01", "lactate": (6 + lactate).round(2)}),
        "patients": pd.DataFrame({"unique_id": ids, "age": (60 + 10 * age).round()}),
    }


def write_site(folder: Path, site: int, cases: int = 120) -> dict[str, str]:
    """Write a site's files, and return the places of its modalities; outcomes.csv has the first `cases`."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, frame in tables(site).items():
        frame.head(cases if name == "outcomes" else MOST).to_csv(folder / f"{name}.csv", index=False)
    return {name: str(folder / f"{name}.csv") for name in MODALITIES}
