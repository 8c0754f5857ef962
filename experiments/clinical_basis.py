"""A basis that explains a patient's next heart rate by all other channels, for the experiment on privacy.

Pinned scales are public: round numbers near the spread of a channel around its level in the training windows,
as a clinician would give them.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from ledgerfed.cli.evaluation.demo import HEART_RATE
from ledgerfed.data.regression.basis import HELD, MICRO, OBSERVED, ChannelTerm

# fmt: off
_CLINICAL: Final[Mapping[str, Mapping[str, float]]] = {
    "vitals": {
        "SysABP": 14, "DiasABP": 7, "MAP": 9, "NISysABP": 12, "NIDiasABP": 8, "NIMAP": 8, "RespRate": 3,
        "Temp": 0.5,
    },
    "labs": {
        "ALP": 10, "ALT": 100, "AST": 100, "Albumin": 0.25, "BUN": 3, "Bilirubin": 0.3, "Cholesterol": 20,
        "Creatinine": 0.2, "Glucose": 25, "HCO3": 2, "HCT": 2.5, "K": 0.4, "Lactate": 0.7, "Mg": 0.25,
        "Na": 1.5, "PaCO2": 5, "PaO2": 60, "Platelets": 30, "SaO2": 1, "TroponinI": 1, "TroponinT": 0.2,
        "WBC": 2, "pH": 0.05,
    },
    "neuro": {"GCS": 1.5},
    "ventilation": {"FiO2": 0.15},
    "urine": {"Urine": 90},
    "static": {"Weight": 1},
}
"""Spread of a channel within one patient over hours, in the channel's unit."""
# fmt: on


def _clinical_terms() -> tuple[ChannelTerm, ...]:
    held = (
        ChannelTerm(modality, (channel,), 1, HELD, scale=round(scale * MICRO))
        for modality, channels in _CLINICAL.items()
        for channel, scale in channels.items()
    )
    return (*held, ChannelTerm("ventilation", ("MechVent",), 1, OBSERVED))


ALL_CHANNELS: Final = replace(HEART_RATE, channels=_clinical_terms())
"""The heart rate with all 36 other channels an hour ago, against the patient's own mean."""
