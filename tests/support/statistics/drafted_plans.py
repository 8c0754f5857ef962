"""A generated registry with its codebook, from which studies are drafted."""

import numpy as np
import pandas as pd

from ledgerfed.data.series.arrays import ONE_DAY
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind, Entry

ODD = 'Stent, "drug-eluting" (it\'s <b>new</b>) \\ 2'
"""A level with all that could end a text in a formula, a list or a page."""
HIDDEN = "SURNAME_LENGTH"


def _number(column, name, label, unit=""):
    return Entry(column=column, name=name, kind=ColumnKind.NUMBER, label=label, unit=unit)


def _category(column, name, label, codes):
    return Entry(column=column, name=name, kind=ColumnKind.CATEGORY, label=label, codes=codes)


ENTRIES = (
    Entry(column="MRN", name="patient", kind=ColumnKind.ID, label="Patient number"),
    _number("AGE_Y", "age", "Age", "years"),
    _category("GESCHL", "sex", "Sex", {"1": "female", "2": "male"}),
    _category("ARM_CD", "arm", "Treatment", {"A": "Drugs alone", "B": "Bypass", "C": ODD}),
    _category("SMOKE_YN", "smoker", "Smoker", {"Y": "yes", "N": "no"}),
    _number("CRP_MGL", "crp", "C-reactive protein", "mg/l"),
    _number("FU_D", "days", "Follow-up", "days"),
    _number("ENTRY_D", "entered", "Day of entry", "days"),
    _category("STAT_CD", "status", "Status", {"0": "alive", "1": "relapse", "2": "dead"}),
    _category("VITAL_CD", "vital", "Vital status", {"d": "died", "s": "survived"}),
    _number("N_ADM", "admissions", "Admissions"),
    _number("P_DEATH", "predicted", "Predicted risk of death"),
    _number("WT_S", "weight", "Sampling weight"),
    Entry(column="ADM_DT", name="admitted", kind=ColumnKind.DATE, label="Admission"),
    Entry(column="DIS_DT", name="discharged", kind=ColumnKind.DATE, label="Discharge"),
    Entry(column=HIDDEN, name="secret", kind=ColumnKind.NUMBER, label="Secret number", is_listed=False),
)
CODEBOOK = Codebook(entries=ENTRIES, confirmed_by="office", time=1)
RANGES = {
    "age": (18, 100),
    "crp": (0.1, 300),
    "days": (0, 2000),
    "entered": (0, 100),
    "admissions": (0, 30),
    "predicted": (0, 1),
    "weight": (0, 5),
}


def registry(rows=1200):
    """Return the rows under the codebook's names and levels; age and a bypass raise the risk of death."""
    rng = np.random.default_rng(7)
    age, arm = rng.integers(30, 90, rows), rng.choice(["Drugs alone", "Bypass", ODD], rows)
    risk = 1 / (1 + np.exp(-(0.04 * (age - 60) + 0.9 * (arm == "Bypass") - 1)))
    has_died = rng.random(rows) < risk
    admitted = np.datetime64("2021-01-01") + rng.integers(0, 900, rows) * ONE_DAY
    return pd.DataFrame(
        {
            "patient": [f"MRN-{number:05}" for number in range(rows)],
            "age": age,
            "sex": rng.choice(["female", "male"], rows),
            "arm": arm,
            "smoker": rng.choice(["yes", "no"], rows),
            "crp": np.round(rng.uniform(1, 200, rows), 1),
            "days": rng.integers(101, 1900, rows),
            "entered": rng.integers(0, 100, rows),
            "status": np.where(has_died, "dead", rng.choice(["alive", "relapse"], rows)),
            "vital": np.where(has_died, "died", "survived"),
            "admissions": rng.poisson(2, rows),
            "predicted": risk.round(3),
            "weight": rng.integers(1, 4, rows),
            "admitted": admitted,
            "discharged": admitted + rng.integers(1, 30, rows) * ONE_DAY,
            "secret": has_died + rng.random(rows).round(2),
        }
    )


def write_as_coded(path):
    """Write the registry with the site's own headings and codes."""
    frame, columns = registry(), {}
    for entry in ENTRIES:
        codes = {level: code for code, level in entry.codes.items()}
        columns[entry.column] = frame[entry.name].map(codes) if codes else frame[entry.name]
    pd.DataFrame(columns).to_csv(path, index=False)
