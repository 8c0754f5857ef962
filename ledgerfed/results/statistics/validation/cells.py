"""The calibration table and the decision curve of a risk model, for one group of patients.

A group's stratum (`groups`) divides its rows into *cells* of ascending predicted risk, in two ways:
- narrow `bins`, which are merged into the *risk groups* of the calibration table;
- `bands` between the plan's thresholds, for the decision curve. Band 0 lies below the first threshold, so the
  bands from k on hold the rows that the k-th threshold flags. Subgroups have no bands.

Net benefit is that of Vickers and Elkin (2006): true positives less false positives at the threshold's odds,
for each patient. A patient is flagged whose risk is at or above the threshold.

The rows made here are exact, for the study's members. `rounding` makes those for other readers, and both get
their header from `calibration_part` and `benefit_part`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.protocol.statistics.analysis_plan import MILLION
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.validation.groups import design_effect, wilson_interval
from ledgerfed.results.statistics.words import ALL, Row, Table

CALIBRATION, NET_BENEFIT = "calibration", "net-benefit"
"""The names of the two further tables in a result."""
MOST_GROUPS: Final = 10
"""A calibration table is usually by tenths of the predicted risk."""


@dataclass(frozen=True, slots=True)
class RiskCell:
    """Rows with neighbouring risks.

    Attributes:
        rows: how many they are.
        events: the patients with an event.
        non_events: the patients without one.
        event_weight: the rows with an event, weighted so that they also stand for censored rows.
        non_event_weight: the rows without an event, weighted likewise.
        total_risk: the sum of the rows' risks; 0 in a band, where it is not summed.
    """

    rows: int
    events: int
    non_events: int
    event_weight: float
    non_event_weight: float
    total_risk: float

    @property
    def weight(self) -> float:
        """The weight of all its rows."""
        return self.event_weight + self.non_event_weight


def read_cells(cells: Sequence[Table]) -> list[RiskCell]:
    """Return the bins, or the bands of one score, from their JSON."""
    return [
        RiskCell(
            rows=cell["rows"],
            events=cell["events"],
            non_events=cell["non_events"],
            event_weight=float(cell["event_weight"]),
            non_event_weight=float(cell["non_event_weight"]),
            total_risk=float(cell.get("expected", 0)),
        )
        for cell in cells
    ]


def merge_cells(cells: Sequence[RiskCell]) -> RiskCell:
    """Return the sum of cells, in which a patient with rows in several of them counts several times."""
    return RiskCell(
        rows=sum(cell.rows for cell in cells),
        events=sum(cell.events for cell in cells),
        non_events=sum(cell.non_events for cell in cells),
        event_weight=sum(cell.event_weight for cell in cells),
        non_event_weight=sum(cell.non_event_weight for cell in cells),
        total_risk=sum(cell.total_risk for cell in cells),
    )


def risk_groups(stratum: Table) -> list[list[RiskCell]]:
    """Return the bins with rows in at most ten groups, as near to tenths of the rows as they allow."""
    bins = [cell for cell in read_cells(stratum["bins"]) if cell.rows]
    if len(bins) <= MOST_GROUPS:
        return [[cell] for cell in bins]
    all_rows = merge_cells(bins).rows
    bins_by_tenth: defaultdict[int, list[RiskCell]] = defaultdict(list)
    rows_below = 0
    for cell in bins:
        # A bin goes to the tenth in which its middle row lies.
        tenth = MOST_GROUPS * (2 * rows_below + cell.rows) // (2 * all_rows)
        bins_by_tenth[tenth].append(cell)
        rows_below += cell.rows
    return list(bins_by_tenth.values())


def bands_of(stratum: Table) -> list[list[RiskCell]]:
    """Return the model's bands, and then those of an existing score that it is compared with.

    That score has bands only if it is a risk too, with values from 0 to 1.
    """
    return [read_cells(bands) for bands in stratum["bands"]]


def thresholds_of(analysis: Validation) -> list[float]:
    """Return the risks at which the decision curve is computed; the plan has them in millionths."""
    return [threshold / MILLION for threshold in analysis.thresholds]


def net_benefit(true_positives: float, false_positives: float, total: float, threshold: float) -> float:
    """Return the net benefit of treating the flagged patients."""
    return (true_positives - false_positives * threshold / (1 - threshold)) / total


def calibration_part(group: str, rows: Sequence[Row]) -> Part:
    """Return the calibration table of a group; the `rows` lack the first column, and are numbered here."""
    header = ("risk_group", "rows", "events", "expected", "observed", "lower", "upper")
    numbered = tuple((number, *row) for number, row in enumerate(rows, 1))
    return Part(CALIBRATION, f"Calibration{_name_patients(group)}", header, numbered)


def benefit_part(group: str, rows: Sequence[Row]) -> Part:
    """Return the decision curve of a group.

    Each row has the net benefit of the model, of the existing score (`against`) and of treating all, and how
    far `rounding` for readers outside the study may have moved these.
    """
    header = ("threshold", "model", "against", "treat_all", "rounding")
    return Part(NET_BENEFIT, f"Net benefit{_name_patients(group)}", header, tuple(rows))


def exact_calibration(stratum: Table) -> list[Row]:
    """Return each risk group's rows, events and mean risk, and its observed share with a 95 % interval."""
    rows: list[Row] = []
    for cell in map(merge_cells, risk_groups(stratum)):
        observed: Row = (None, None, None)
        if cell.weight > 0:
            share = cell.event_weight / cell.weight
            # Censoring and several rows of a patient make the effective size smaller than the weight.
            effective_size = cell.weight / design_effect(stratum)
            observed = share, *wilson_interval(share, effective_size)
        rows.append((cell.rows, cell.events, cell.total_risk / cell.rows, *observed))
    return rows


def exact_benefit(analysis: Validation, stratum: Table) -> list[Row]:
    """Return the net benefit of the model, of the existing score and of treating all, at each threshold."""
    model_bands, *compared_scores = bands_of(stratum)
    total = merge_cells(model_bands).weight

    def benefit_of(flagged_bands: Sequence[RiskCell], threshold: float) -> float:
        cell = merge_cells(flagged_bands)
        return net_benefit(cell.event_weight, cell.non_event_weight, total, threshold)

    rows: list[Row] = []
    for first_flagged, threshold in enumerate(thresholds_of(analysis), 1):
        against = benefit_of(compared_scores[0][first_flagged:], threshold) if compared_scores else None
        model = benefit_of(model_bands[first_flagged:], threshold)
        treat_all = benefit_of(model_bands, threshold)
        rows.append((threshold, model, against, treat_all, 0.0))  # nothing is rounded
    return rows


def _name_patients(group: str) -> str:
    """Return the end of a title, such as " in the patients not in the training"."""
    return "" if group == ALL else f" in the patients {group}"
