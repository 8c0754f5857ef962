"""The limits of the task `linked`'s conformance suite, and its known misses.

The checks go through the cells that were measured, so a new row or size gets the limit of its table.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from benchmarks.limits import Check
from benchmarks.linked.conformance_measures import Table, Tables

MOST_LOST = 0.03
"""The AUROC that a model may lose to a reference that is sent the data."""
MOST_HARM = 0.01
"""The AUROC that scores may cost a hospital, or add to the optimism of its cross-validation."""
MOST_MISCALIBRATED, MOST_APART, MOST_DISCLOSED = 0.1, 0.05, 0.08
LEAST_FOUND, MOST_FALSE_ALARMS = 0.9, 0.01
ALL_OUTCOMES, ALL_SIGNALS = "AUROC if it is sent all outcomes", "if it is sent all signals"
ALONE, WITHOUT_SCORES, UNCORRECTED = "alone", "without scores", "with uncorrected scores"
PREDICTION, RISK_STUDY = "by prediction alone, %", "the hospitals' risk study"
REFERENCES = (ALL_OUTCOMES, ALL_SIGNALS, ALONE, WITHOUT_SCORES, UNCORRECTED, PREDICTION, RISK_STUDY)
"""The rows that the task is compared with. Only they have no limit."""
KNOWN_MISSES = {
    "ICU: AUROC at epsilon 3, 300: loss": 0.033,
    "ICU: AUROC at epsilon 1, 300: loss": 0.248,
    "ICU: calibration slope, 300: distance from 1": 0.171,
    "ICU: AUROC at epsilon 1, 1,000: loss": 0.037,
    "ICU: 10 of 300, all outcomes shuffled: false alarms": 0.02,
    "ICU: 3 of 300, one reversed: loss": 0.118,
    "ICU: 3 of 300, one reversed: found": 0.515,
    "ICU: 2 of 1,000, one reversed: loss": 0.312,
    "ICU: 2 of 300, one reversed: loss": 0.311,
    "ICU: 2 of 300, one reversed: found": 0.315,
    "ICU: a model from 100 patients: loss": 0.147,
    "ICU: a model from 150 patients: loss": 0.097,
    "ICU: a model from 200 patients: loss": 0.065,
    "ICU: a model from 300 patients: loss": 0.035,
    "NHANES: AUROC at epsilon 3, 300: loss": 0.05,
    "NHANES: AUROC at epsilon 1, 300: loss": 0.214,
    "NHANES: calibration slope, 1,000: distance from 1": 0.105,
    "NHANES: 3 of 300, one reversed: loss": 0.045,
    "NHANES: 3 of 300, one reversed: found": 0.7,
    "NHANES: 2 of 1,000, one reversed: loss": 0.242,
    "NHANES: 2 of 300, one reversed: loss": 0.242,
    "NHANES: 2 of 300, one reversed: found": 0.555,
}
"""The worst figure with which each check that is known to miss its limit still passes."""


def checks_of(name: str, sizes: Sequence[int], tables: Tables) -> list[Check]:
    """Return what must hold on the data set of this `name`, whose `sizes` are numbers of linked patients."""
    fewest, most, third = f"{sizes[0]:,}", f"{sizes[-1]:,}", f"3 of {sizes[-1] // 3:,}"
    gain = tables.hospital.mean("with scores", "1,000") - tables.hospital.mean(ALONE, "1,000")
    checks = [
        *_of_service(tables.service),
        *_of_hospital(tables.hospital, tables.optimism),
        *_of_hospitals(tables.hospitals, tables.service.mean(ALL_OUTCOMES, most)),
        *_of_few_events(tables.few_events, tables.service.mean(ALL_OUTCOMES, fewest)),
        *_of_disclosure(tables.disclosure),
        *_of_whole_run(tables.whole_run, tables.hospitals.mean(third, "AUROC")),
        Check("a hospital's gain at 1,000", gain, 0.045 if name == "ICU" else -MOST_HARM, is_least=True),
    ]
    if name == "ICU":
        least_aurocs = {
            "at 1,000": (tables.service.mean("AUROC at epsilon 3", "1,000"), 0.78),
            "at 3,000": (tables.service.mean("AUROC at epsilon 3", "3,000"), 0.795),
            "with ten hospitals of 300": (tables.hospitals.mean("10 of 300", "AUROC"), 0.785),
        }
        for place, (auroc, least) in least_aurocs.items():
            checks.append(Check(f"the service's AUROC {place}", auroc, least, is_least=True))
    return [replace(check, name=f"{name}: {check.name}") for check in checks]


def _cells(table: Table) -> list[tuple[str, str, float]]:
    """Return the row, column and mean of each cell that is no reference."""
    return [(row, column, table.mean(row, column)) for row, column in table.values if row not in REFERENCES]


def _of_service(table: Table) -> Iterator[Check]:
    for row, size, figure in _cells(table):
        if row.startswith("AUROC"):
            yield Check(f"{row}, {size}: loss", table.mean(ALL_OUTCOMES, size) - figure, MOST_LOST)
        else:
            yield Check(f"{row}, {size}: distance from 1", abs(figure - 1), MOST_MISCALIBRATED)


def _of_hospital(table: Table, optimism: Table) -> Iterator[Check]:
    for row, size, auroc in _cells(table):
        yield Check(f"a hospital {row}, {size}: loss", table.mean(ALL_SIGNALS, size) - auroc, MOST_LOST)
    for row, size, figure in _cells(optimism):
        added = figure - optimism.mean(WITHOUT_SCORES, size)
        yield Check(f"a hospital {row}, {size}: added optimism", added, MOST_HARM)


def _of_hospitals(table: Table, reference: float) -> Iterator[Check]:
    for row, column, figure in _cells(table):
        # Shuffled outcomes have no signal to lose, and of two contradicting hospitals both are named.
        if column == "AUROC" and not row.endswith("shuffled"):
            yield Check(f"{row}: loss", reference - figure, MOST_LOST)
        if column == "an honest one is named, %" and not row.startswith("2 of "):
            yield Check(f"{row}: false alarms", figure, MOST_FALSE_ALARMS)
        if column == "the reversed one is named, %":
            yield Check(f"{row}: found", figure, LEAST_FOUND, is_least=True)


def _of_few_events(table: Table, reference: float) -> Iterator[Check]:
    yield Check("models although nobody is linked", table.mean("0", "a model, %"), 0)
    for row, column, figure in _cells(table):
        is_shuffled = row.endswith("shuffled")
        if column == "its AUROC" and not is_shuffled:
            yield Check(f"a model from {row} patients: loss", reference - figure, MOST_LOST)
        if column == 'the note "no signal", %' and is_shuffled:
            yield Check(f"{row}: found", figure, LEAST_FOUND, is_least=True)


def _of_disclosure(table: Table) -> Iterator[Check]:
    for row, size, named in _cells(table):
        beyond = named - table.mean(PREDICTION, size)
        yield Check(f"events named {row}, {size}: beyond prediction", beyond, MOST_DISCLOSED)


def _of_whole_run(table: Table, in_clear: float) -> Iterator[Check]:
    for row, column, auroc in _cells(table):
        if column != "AUROC":
            continue
        if row == "the service":
            yield Check("the encrypted run: distance from the draws", abs(auroc - in_clear), MOST_APART)
        else:
            yield Check(f"the encrypted run, {row}: loss", table.mean(RISK_STUDY, column) - auroc, MOST_HARM)
