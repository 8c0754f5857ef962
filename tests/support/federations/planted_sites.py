"""Sites whose every table has a column that no codebook lists, with a telling name and telling levels.

The patients are those of the shipped liver trial; the planted columns and the wards' series are generated.
"""

import re
import sqlite3
from contextlib import closing
from dataclasses import replace

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.sdk.codebook.entries import ColumnKind
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.toml_text import toml_text

PLANTED = re.compile(r"hiv_|seropos|seroneg", re.IGNORECASE)
LEVELS = re.compile(r"seropos|seroneg", re.IGNORECASE)
DAYS_WITHOUT_COUNT = [50, 120, 121, 198, 199]
ENTRIES = {
    "y": {"label": "Death or transplant within two years", "codes": {"0": "no", "1": "yes"}},
    "ds": {"label": "Day of the visit", "unit": "days"},
    "age": {"label": "Age", "unit": "years"},
    "albumin": {"label": "Serum albumin", "unit": "g/dL"},
    "bilirubin": {"label": "Serum bilirubin", "unit": "mg/dL"},
    "ascites": {"label": "Ascites", "codes": {"0": "no", "1": "yes"}},
    "status": {"label": "Status"},
    "beds": {"label": "Occupied beds", "missing": ("0",)},
}


def plant(table, truth, random):
    """Return a table with a category and a number that follow the `truth`, so that a model wants them."""
    status = np.where(truth ^ (random.random(len(table)) < 0.1), "seropositive", "seronegative")
    return table.assign(
        hiv_status=status, hiv_viral_load=(3 * truth + random.normal(5, 1, len(table))).round(2)
    )


def liver_tables(part, parts=4):
    """Return the tables of a folder with one in so many `parts` of the patients."""
    random, (outcomes, modalities) = np.random.default_rng(part), lf.load_liver()
    ids = outcomes.unique_id.unique()[part::parts]
    has_event = outcomes.groupby("unique_id").y.max().astype(bool)
    tables = {}
    for name, table in {"outcomes": outcomes, **modalities}.items():
        own = table[table.unique_id.isin(ids)].drop(columns="clinic", errors="ignore").reset_index(drop=True)
        tables[name] = plant(own, has_event[own.unique_id].to_numpy(), random)
    visits = tables["labs"].drop_duplicates(["unique_id", "ds"])
    counts = visits.assign(variable="hiv_cd4_count", value=random.normal(400, 90, len(visits)).round())
    tables["labs"] = pd.concat([tables["labs"], counts])[["unique_id", "ds", "variable", "value"]]
    return tables


def registry(seed, rows=300):
    random = np.random.default_rng(seed)
    age = random.normal(60, 10, rows).round()
    is_dead = random.random(rows) < 1 / (1 + np.exp((60 - age) / 10))
    ids = [f"P{number:04}" for number in range(rows)]
    table = pd.DataFrame({"patient_id": ids, "age": age, "status": np.where(is_dead, "dead", "alive")})
    return plant(table.assign(sex=random.choice(["female", "male"], rows)), is_dead, random)


def ward(seed):
    random = np.random.default_rng(seed)
    is_busy = random.random(200) < 0.3
    beds = np.round(
        60 + 10 * np.sin(np.arange(200) * 2 * np.pi / 7) + 15 * is_busy + random.normal(0, 2, 200)
    )
    beds[DAYS_WITHOUT_COUNT] = 0
    table = pd.DataFrame({"day": pd.date_range("2026-01-01", periods=200), "beds": beds.astype(int)})
    return plant(table, is_busy, random)


def declare(home, part, **setup):
    """Give a node the data sets `visits` (a folder), `registry` (a file), `queried` and `ward`."""
    (folder := home / "data" / "visits").mkdir(parents=True)
    for name, table in liver_tables(part).items():
        table.to_csv(folder / f"{name}.csv", index=False)
    registry(part).to_csv(home / "data" / "registry.csv", index=False)
    ward(part).to_csv(home / "data" / "ward.csv", index=False)
    with closing(sqlite3.connect(home / "data" / "registry.db")) as database:
        registry(part).to_sql("patients", database, index=False)
    data = {
        "visits": {"folder": "data/visits"},
        "registry": {"path": "data/registry.csv"},
        "queried": {"url": "sqlite:///data/registry.db", "query": "SELECT * FROM patients"},
        "ward": {"path": "data/ward.csv"},
    }
    (home / "site.toml").write_text(toml_text({"url": "https://node.example", **setup, "data": data}))


def confirm(home, *names, **changes):
    """Confirm the codebooks with all but the planted columns listed, and with `changes` by heading."""
    for name in names or SiteData.all(home):
        data, entries = SiteData.all(home)[name], []
        for entry in data.suggest_codebook().entries:
            known = {"is_listed": not PLANTED.search(entry.column)} | ENTRIES.get(entry.column, {})
            if entry.kind is not ColumnKind.NUMBER:
                known.pop("unit", None)
            entries.append(replace(entry, **known | changes.get(entry.column, {})))
        data.confirm(entries)


def files_with(words, folder):
    """Return the files in and below a folder that have any of the words."""
    files = (file for file in folder.rglob("*") if file.is_file())
    return [file for file in files if words.search(file.read_bytes().decode("latin-1"))]
