"""Public data sets as `simulate_risk` takes them, dealt out to members by patient or machine.

The folder holds `icu/` (PhysioNet/CinC Challenge 2012, sets A and B), `cmapss/` (NASA C-MAPSS FD001),
`heart/` (UCI Heart Disease) and `trials/`; docs/measurements/risk.md has the files.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

import numpy as np
import pandas as pd

SENSORS = {
    "temperature": (2, 3, 4),
    "pressure": (7, 11),
    "speed": (8, 9, 13, 14),
    "flow": (12, 15, 17, 20, 21),
}
HORIZON = 30
HEART = {
    "clinic": ["age", "sex", "chest_pain", "pressure"],
    "labs": ["cholesterol", "sugar"],
    "ecg": ["resting", "max_rate", "angina", "st_depression"],
}


@dataclass(frozen=True)
class Scenario:
    """Outcomes to train on, with `member`; outcomes of other units, with it at natural sites; modalities.

    In an event log every unit of the modalities is at risk, so its test has `tested` ones of its own.
    """

    train: pd.DataFrame
    test: pd.DataFrame
    modalities: Mapping[str, pd.DataFrame]
    tested: Mapping[str, pd.DataFrame] | None = None

    def lacking(self, modality: str, members: list[str]) -> Scenario:
        """Return the scenario in which these members have no rows of a modality."""
        table, gone = self.modalities[modality], self.train[self.train.member.isin(members)].unique_id
        return replace(self, modalities={**self.modalities, modality: table[~table.unique_id.isin(gone)]})

    def first(self, members: int) -> Scenario:
        """Return the scenario of the first members, without the rows of units that it does not use."""
        train = self.train[self.train.member.isin(self.train.member.unique()[:members])]
        used = {*train.unique_id, *self.test.unique_id}
        tables = {name: table[table.unique_id.isin(used)] for name, table in self.modalities.items()}
        return replace(self, train=train, modalities=tables)


@cache
def icu_tables(folder: Path) -> tuple[pd.DataFrame, dict[str, pd.DataFrame]]:
    """Return the outcomes of all stays, and their modalities."""
    tables = {name: pd.read_parquet(folder / f"icu/{name}.parquet") for name in ("vitals", "labs", "bedside")}
    tables["patients"] = pd.read_csv(folder / "icu/patients.csv")
    return pd.read_csv(folder / "icu/outcomes.csv", parse_dates=["ds"]), tables


def icu(folder: Path, seed: int, stays: int = 100, *, set_b: bool = False) -> Scenario:
    """Return 20 hospitals of so many stays, and up to 4,000 others; with `set_b`, of the later half only."""
    outcomes, tables = icu_tables(folder)
    outcomes = outcomes.sort_values("unique_id")[4000:] if set_b else outcomes
    return _dealt(outcomes, tables, seed, stays, 4000)


def icu_types(folder: Path, seed: int, stays: int | None) -> Scenario:
    """Return the four types of ICU as members, each with two thirds of its stays, or at most so many."""
    outcomes, tables = icu_tables(folder)
    kinds = tables["patients"].set_index("unique_id").ICUType.map("type {:.0f}".format)
    tables = tables | {"patients": tables["patients"].drop(columns="ICUType")}
    return by_site(outcomes.assign(member=outcomes.unique_id.map(kinds)), tables, seed, stays)


def engines(folder: Path, seed: int) -> Scenario:
    """Return 20 operators of two engines, and 25 others: failure within 30 cycles, from cycle 20 on."""
    rows = pd.DataFrame(np.loadtxt(folder / "cmapss/train_FD001.txt"))
    keys = pd.DataFrame({"unique_id": rows[0].astype(int), "ds": rows[1].astype(int)})
    left = keys.groupby("unique_id").ds.transform("max") - keys.ds
    tables = {
        name: keys.assign(**{f"s{k}": rows[k + 4] for k in sensors}) for name, sensors in SENSORS.items()
    }
    return _dealt(keys.assign(y=(left <= HORIZON).astype(int))[keys.ds >= 20], tables, seed, 2, 25)


def engine_log(folder: Path, seed: int) -> Scenario:
    """Return 20 operators of three engines as an event log; each is watched to a random age of 120 to 300."""
    whole = engines(folder, seed).modalities
    life = whole["speed"].groupby("unique_id").ds.max()
    log = pd.DataFrame({"unique_id": life.index, "ds": life.to_numpy(), "y": 1})
    found = _dealt(log, whole, seed, 3, 25)
    watched = np.random.default_rng(seed).integers(120, 300, len(found.train))
    train = found.train.assign(
        y=(found.train.ds <= watched).astype(int), ds=np.minimum(found.train.ds, watched)
    )
    tested = {name: table[table.unique_id.isin(found.test.unique_id)] for name, table in whole.items()}
    return replace(found, train=train, tested=tested)


def heart(folder: Path, seed: int) -> Scenario:
    """Return four hospitals, each with two thirds of its patients whose first ten attributes are complete."""
    names = [name for columns in HEART.values() for name in columns]
    files = sorted(folder.glob("heart/processed.*.data"))
    read = (pd.read_csv(f, header=None, na_values="?").assign(member=f.name.split(".")[1]) for f in files)
    rows = pd.concat(read).drop(columns=[10, 11, 12]).dropna().reset_index(drop=True)
    rows = rows.rename(columns=dict(enumerate(names))).assign(unique_id=rows.index, y=rows[13] > 0)
    rows = rows.astype({"chest_pain": int, "resting": int}).astype(
        dict.fromkeys(("chest_pain", "resting"), "category")
    )
    tables = {name: rows[["unique_id", *columns]] for name, columns in HEART.items()}
    return by_site(rows[["unique_id", "y", "member"]], tables, seed, None)


def indomethacin(folder: Path, seed: int) -> Scenario:
    """Return a trial's four sites, two of them tiny; its attributes say little about pancreatitis."""
    rows = pd.read_csv(folder / "trials/indo.csv").rename(columns={"id": "unique_id", "site": "member"})
    rows = rows.astype({"unique_id": int}).assign(y=rows.outcome == "1_yes")
    features = rows[["unique_id", "age", "risk", "gender", "sod", "pep", "recpanc", "pdstent", "rx"]]
    return by_site(rows[["unique_id", "y", "member"]], {"baseline": features}, seed, None)


def _dealt(
    outcomes: pd.DataFrame, tables: Mapping[str, pd.DataFrame], seed: int, each: int, tested: int
) -> Scenario:
    ids = np.random.default_rng(seed).permutation(outcomes.unique_id.unique())
    member = pd.Series([f"m{k // each:02}" for k in range(20 * each)], ids[: 20 * each])
    train = outcomes.assign(member=outcomes.unique_id.map(member)).dropna(subset="member")
    test = outcomes[outcomes.unique_id.isin(ids[20 * each :][-tested:])]
    return Scenario(train.sort_values("member", kind="stable"), test, tables)


def by_site(
    outcomes: pd.DataFrame, tables: Mapping[str, pd.DataFrame], seed: int, most: int | None
) -> Scenario:
    sites = [rows.sample(frac=1, random_state=seed) for _, rows in outcomes.groupby("member")]
    train = pd.concat(rows[: len(rows) * 2 // 3][:most] for rows in sites)
    return Scenario(train, pd.concat(rows[len(rows) * 2 // 3 :] for rows in sites), tables)
