"""Measures what one member's wrong unit costs the others: python -m benchmarks.risk.wrong_units FOLDER.

One of four members records real variables in another unit that is in use, and ignores every note. The folder
is that of `risk_data`.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

import pandas as pd

import ledgerfed as lf
from benchmarks.risk.risk_data import Scenario, heart, icu
from ledgerfed.data.metrics import auroc

SI = {"Creatinine": "* 88.4", "Bilirubin": "* 17.1", "BUN": "* 0.357", "Albumin": "* 10", "HCT": "/ 100"}
MISTAKES = {
    "icu": {
        "creatinine in µmol/L": {"Creatinine": SI["Creatinine"]},
        "urea in mmol/L": {"BUN": SI["BUN"]},
        "urea in mg/L": {"BUN": "* 10"},
        "five tests in SI units": SI,
        "temperature in °F": {"Temp": "* 1.8 + 32"},
        "age in months": {"Age": "* 12"},
    },
    "heart": {
        "cholesterol in mmol/L": {"cholesterol": "/ 38.67"},
        "pressure in kPa": {"pressure": "/ 7.5"},
        "heart rate in Hz": {"max_rate": "/ 60"},
        "ST depression in µV": {"st_depression": "* 100"},
        "age in months": {"age": "* 12"},
    },
}


def icu_means(folder: Path, seed: int) -> Scenario:
    """Return four hospitals of 300 stays, with each stay's mean of ten variables, so that each one counts."""
    found = icu(folder, seed, 300).first(4)
    means = pd.concat(map(_means, found.modalities.values()), axis=1)
    return replace(found, modalities={"stay": means[[*SI, "Temp", "Age", "HR", "GCS", "WBC"]].reset_index()})


def _means(table: pd.DataFrame) -> pd.DataFrame:
    if "variable" in table:
        return table.pivot_table("value", "unique_id", "variable", observed=True)
    return table.groupby("unique_id").mean(numeric_only=True)


def mistaken(data: Scenario, member: str, changes: Mapping[str, str]) -> dict[str, pd.DataFrame]:
    """Return the modalities with these changes to the values on which a member trains."""
    own, tables = data.train.unique_id[data.train.member == member], {}
    for name, table in data.modalities.items():
        changed = {one: table.eval(f"{one} {how}") for one, how in changes.items() if one in table}
        tables[name] = table.assign(**changed).where(table.unique_id.isin(own), table, axis=0)
    return tables


def measured(name: str, folder: Path, seed: int, privacy: str) -> Iterator[dict[str, object]]:
    """Yield for each mistake the global model's loss of AUROC on the others' cases, and what was noted."""
    data, member = (icu_means(folder, seed), "m03") if name == "icu" else (heart(folder, seed), "hungarian")
    test = data.test[data.test.member != member] if "member" in data.test else data.test

    def area(fed: lf.RiskSimulation) -> float:
        return auroc(test.y.to_numpy(float), fed.predict(test.filter(["unique_id", "ds"])).risk.to_numpy())

    right = area(lf.simulate_risk(data.train, data.modalities, privacy=privacy))
    for mistake, changes in MISTAKES[name].items():
        fed = lf.simulate_risk(data.train, mistaken(data, member, changes), privacy=privacy)
        asked = " ".join(note for note in fed.notes if repr(member) in note and "unit_confirmed" in note)
        yield {
            "mistake": f"{name}: {mistake}",
            "privacy": privacy,
            "cost": right - area(fed),
            "named": sum(repr(one) in asked for one in changes),
            "missing": len(fed.trained.cohorts[member].left_out),
        }


def main() -> None:
    """Print each mistake's largest cost over the seeds, and the fewest variables named and left out."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    asked = parser.parse_args()
    warnings.simplefilter("ignore", UserWarning)
    rows = pd.DataFrame(
        row
        for name in MISTAKES
        for seed in asked.seeds
        for privacy in ("open", "secure-sum")
        for row in measured(name, asked.folder, seed, privacy)
    )
    worst = rows.groupby(["mistake", "privacy"]).agg({"cost": "max", "named": "min", "missing": "min"})
    sys.stdout.write(worst.unstack().round(3).to_string() + "\n")


if __name__ == "__main__":
    main()
