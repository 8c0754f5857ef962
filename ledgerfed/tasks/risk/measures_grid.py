"""A risk model's measures for a page: a row for each measure, and a column for each model or period."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import isnan
from typing import Any, Final

from ledgerfed.data.gain import GAIN, HIGH, LOW
from ledgerfed.results.value import NO_FIGURE, Grid
from ledgerfed.tasks.risk.model.measures.measuring import AUROC_OF_TIME, CENSORED

_MEASURES: Final = {
    "cases": ("Cases", ",.0f"),
    "events": ("Events", ",.0f"),
    CENSORED: ("Censored", ",.0f"),
    "left_out": ("Left out", ",.0f"),
    "mean_risk": ("Mean predicted risk", ".1%"),
    "auroc": ("AUROC", ".3f"),
    AUROC_OF_TIME: ("AUROC of elapsed time alone", ".3f"),
    "concordance": ("Concordance", ".3f"),
    "auprc": ("AUPRC", ".3f"),
    "brier": ("Brier score", ".3f"),
    "log_loss": ("Log loss", ".3f"),
    "calibration_intercept": ("Calibration intercept", "z.2f"),
    "calibration_slope": ("Calibration slope", "z.2f"),
    "evidence": ("Evidence of drift", ".3g"),
}
"""By the name of a column of the CSV file, its words and the format of its numbers."""

Record = Mapping[Any, Any]


def measures_grid(records: Sequence[Record], named_by: str) -> Grid:
    """Return the records side by side, each under its value of the key `named_by`."""
    rows = [
        (words, *(_figure(record[key], form) for record in records))
        for key, (words, form) in _MEASURES.items()
        if all(key in record for record in records)
    ]
    if any(GAIN in record for record in records):
        rows.append(("Gain in log loss over the local model, % (95 % CI)", *map(_gain, records)))
    return Grid(("Measure", *(record[named_by].capitalize() for record in records)), tuple(rows))


def _figure(value: float, form: str) -> str:
    return NO_FIGURE if isnan(value) else format(value, form)


def _gain(record: Record) -> str:
    gain = _figure(record[GAIN], "z.1f")
    return gain if isnan(record[LOW]) else f"{gain} ({record[LOW]:z.1f} to {record[HIGH]:z.1f})"
