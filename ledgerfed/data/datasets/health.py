"""Two days each of 163 patients in intensive care, hour by hour (`data/physionet.md`).

37 variables, from heart rate to blood gases; 79.7 % of the hourly cells have no reading, as at the bedside.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import numpy as np

from ledgerfed.data.datasets.episodes import Recording, join_episodes
from ledgerfed.data.series.frequency import HOUR
from ledgerfed.data.series.panel import Panel

FILE: Final = Path(__file__).parent / "data/physionet.npz"
"""What `python -m experiments.sources.physionet` makes."""
SCALE: Final = 1_000
"""Readings are stored as integers; the source has three decimals."""
MISSING: Final = -(2**31)
"""The stored value for a missing reading."""
PATIENTS: Final = 163
HOURS: Final = 48
TARGET: Final = "HR"

# fmt: off
VARIABLES: Final = (
    "ALP", "ALT", "AST", "Albumin", "BUN", "Bilirubin", "Cholesterol", "Creatinine", "DiasABP", "FiO2", "GCS",
    "Glucose", "HCO3", "HCT", "HR", "K", "Lactate", "MAP", "MechVent", "Mg", "NIDiasABP", "NIMAP", "NISysABP",
    "Na", "PaCO2", "PaO2", "Platelets", "RespRate", "SaO2", "SysABP", "Temp", "TroponinI", "TroponinT",
    "Urine", "WBC", "Weight", "pH",
)
"""The order of the shipped array: alphabetical, capitals first, as in the source."""

_MODALITIES: Final = {
    "vitals": ("HR", "SysABP", "DiasABP", "MAP", "NISysABP", "NIDiasABP", "NIMAP", "RespRate", "Temp"),
    "labs": (
        "ALP", "ALT", "AST", "Albumin", "BUN", "Bilirubin", "Cholesterol", "Creatinine", "Glucose", "HCO3",
        "HCT", "K", "Lactate", "Mg", "Na", "PaCO2", "PaO2", "Platelets", "SaO2", "TroponinI", "TroponinT",
        "WBC", "pH",
    ),
    "neuro": ("GCS",),
    "ventilation": ("FiO2", "MechVent"),
    "urine": ("Urine",),
    "static": ("Weight",),
}
# fmt: on
STAYS: Final = Recording(VARIABLES, _MODALITIES, HOUR, "bpm", dict.fromkeys(_MODALITIES, 24) | {"static": 48})
"""A reading is valid for a day, the weight for the whole stay."""


def load_health_patients() -> tuple[Panel, ...]:
    """Return one panel a patient, `patient-0` to `patient-162`: heart rate, hour by hour for 48 hours.

    The target `HR` is in beats a minute, NaN in an hour without a reading; patients 44, 49 and 110 have none
    at all. Every panel has the same modalities and channels; one that a patient never had is NaN throughout.
    Times are nominal: hour 0 is the hour of admission.
    """
    return _joined("patient", 1)


def load_health_wards(size: int = 6) -> tuple[Panel, ...]:
    """Return one panel a ward, `ward-0` and on: `size` consecutive patients, one after another in time.

    What is left of 163 / `size` joins the last ward: every patient is in one. Between two patients lie
    `STAYS.gap` = 72 empty hours, which no lag up to 24 hours crosses, whatever is held;
    `datasets.episodes` returns the rows of each patient.
    """
    return _joined("ward", size)


def _joined(name: str, size: int) -> tuple[Panel, ...]:
    with np.load(FILE) as arrays:
        stored = arrays["readings"]
    stays = list(np.where(stored == MISSING, np.nan, stored / SCALE).transpose(1, 2, 0))
    starts = range(0, PATIENTS - size + 1, size)
    stops = [*starts[1:], PATIENTS]
    return tuple(
        join_episodes(STAYS, f"{name}-{i}", TARGET, stays[start:stop])
        for i, (start, stop) in enumerate(zip(starts, stops, strict=True))
    )
