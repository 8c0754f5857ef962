"""Rounds the counts of one group of a validation, and computes again all that would give them back.

This is for `release`, which says how the plan's `Rule` redacts a count, or rounds it to a multiple of the
step.

A group's stratum has two kinds of cells (`cells`): bins for the risk groups of the calibration table, and
bands for the thresholds of the decision curve. A cell counts the patients with and without an event, and has
the *weight* of their rows. The two differ if rows stand for censored ones, or if a patient has several rows.

Risk groups and thresholds cut the same patients in two ways, so their differences are cells too. Hence:
1. only cumulative counts are rounded, all by one rule: events from the lowest risk up, and non-events from
   the highest down. A count below the step stands as the middle of its range, never shown as a count;
2. the rounded counts decide which risk groups are merged and which thresholds are redacted. So that decision
   tells nothing more, even to a reader who has worked out the exact totals from the estimates;
3. where patients weigh more than 1, the step grows with their mean weight, and they are counted besides;
4. an interval is widened to hold that of any counts behind the rounded ones.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import ceil
from typing import NamedTuple

from ledgerfed.display.numbers import decimals_for_size, share_decimals
from ledgerfed.results.statistics.disclosure.counts import Rule
from ledgerfed.results.statistics.validation.cells import (
    RiskCell,
    bands_of,
    merge_cells,
    net_benefit,
    read_cells,
    risk_groups,
)
from ledgerfed.results.statistics.validation.groups import (
    design_effect,
    is_weighted,
    observed_columns,
    wilson_interval,
)
from ledgerfed.results.statistics.words import Row, Table


@dataclass(frozen=True, slots=True)
class Rounded:
    """A weighted count as it is released.

    Attributes:
        value: the rounded weight.
        error: the most that it can differ from the exact one.
    """

    value: float
    error: float

    def __sub__(self, other: Rounded) -> Rounded:
        return Rounded(self.value - other.value, self.error + other.error)

    @property
    def least(self) -> float:
        """The least exact weight behind it."""
        return max(0.0, self.value - self.error)

    @property
    def greatest(self) -> float:
        """The greatest exact weight behind it."""
        return self.value + self.error


class _MeanWeights(NamedTuple):
    """The mean weight of a patient with an `event` and of a `non_event`: at least 1, and to two digits."""

    event: float
    non_event: float


@dataclass(frozen=True, slots=True)
class RoundedGroup:
    """The figures of one group of patients, as a release shows them.

    Attributes:
        stratum: the group's exact totals; the caller has found that it has enough events and non-events.
        rule: how counts are redacted and rounded.
    """

    stratum: Table
    rule: Rule

    def counts(self) -> dict[str, int]:
        """Return its rows, patients, events and non-events."""
        names = ("rows", "patients", "events", "non_events", "censored")
        counts = {name: self.rule.count(self.stratum[name]) or 0 for name in names}
        censored = counts.pop("censored")
        if not self._is_clustered:  # each patient is in one of the three, so the total is their sum
            counts["rows"] = counts["patients"] = counts["events"] + counts["non_events"] + censored
        return counts

    def observed(self) -> dict[str, float]:
        """Return the columns of the observed share with an event, of the mean risk and of their ratio."""
        bins = read_cells(self.stratum["bins"])
        events, non_events = self._round_events(bins), self._round_non_events(bins)
        rows = self.counts()["rows"]  # the sum of three rounded counts, or one

        # All weights add up to the rows. So where few non-events stand for many, the rest is nearer.
        rest = Rounded(rows, 3 * (self.rule.round_to // 2)) - events
        if rest.error < non_events.error and rest.least > 0:
            non_events = rest
        share, lower, upper = self._estimate_share(events, non_events)
        mean_risk = float(self.stratum["expected"])
        # Three significant digits, or more where the last still stands for at least one of the rows.
        decimals = max(share_decimals(mean_risk, 2) + 1, decimals_for_size(rows))
        return observed_columns(share, rows / self._design_effect, (lower, upper), round(mean_risk, decimals))

    def calibration(self) -> list[Row]:
        """Return the calibration table, with neighbouring risk groups merged until each is large enough.

        A row has the rows, the events, the mean risk, and the observed share with its interval.
        """
        groups = risk_groups(self.stratum)
        bins = [cell for group in groups for cell in group]

        # A merged group ends as soon as it is large enough, if the bins that remain are so too.
        starts, end = [0], 0
        for group in groups[:-1]:
            end += len(group)
            if self._is_large(bins, starts[-1], end) and self._is_large(bins, end, len(bins)):
                starts.append(end)

        rows: list[Row] = []
        for start, end in pairwise([*starts, len(bins)]):
            merged = merge_cells(bins[start:end])
            events, non_events = self._round_between(bins, start, end)
            counts: Row
            if is_weighted(self.stratum):  # the weights are no numbers of patients
                counts = self.rule.count(merged.rows), None
            else:
                counts = round(events.value + non_events.value), round(events.value)
            mean_risk = merged.total_risk / merged.rows
            rounded_risk = round(mean_risk, share_decimals(mean_risk, 2))  # two significant digits
            rows.append((*counts, rounded_risk, *self._estimate_share(events, non_events)))
        return rows

    def benefit(self, thresholds: Sequence[float]) -> list[Row]:
        """Return the decision curve.

        A row has the threshold; the net benefit of the model, of any existing score and of treating all,
        each None if it is redacted; and the most that rounding has moved any of the three.
        """
        bins = read_cells(self.stratum["bins"])
        model_bands, *compared_scores = bands_of(self.stratum)
        events, non_events = self._round_events(bins), self._round_non_events(bins)
        total, total_error = events.value + non_events.value, events.error + non_events.error

        rows: list[Row] = []
        for first_flagged, threshold in enumerate(thresholds, 1):  # band 0 lies below the first threshold
            by_score = self._round_flagged(compared_scores[0], first_flagged) if compared_scores else None
            by_model = self._round_flagged(model_bands, first_flagged)
            benefits: list[float | None] = []
            largest_error = 0.0
            for flagged in (by_model, by_score, (events, non_events)):
                if flagged is None:
                    benefits.append(None)
                    continue
                true_positives, false_positives = flagged
                benefit = net_benefit(true_positives.value, false_positives.value, total, threshold)
                benefits.append(benefit)
                # The error of a quotient: that of its numerator, and the share of that of its denominator.
                numerator_error = true_positives.error + false_positives.error * threshold / (1 - threshold)
                error = (numerator_error + abs(benefit) * total_error) / (total - total_error)
                largest_error = max(largest_error, error)
            rows.append((threshold, *benefits, largest_error))
        return rows

    @property
    def _is_clustered(self) -> bool:
        """Whether a patient has several rows."""
        return bool(self.stratum["patients"] < self.stratum["rows"])

    @property
    def _design_effect(self) -> float:
        """The factor by which weights and clusters raise a share's variance, rounded up to one decimal."""
        return ceil(10 * design_effect(self.stratum)) / 10

    @property
    def _mean_weights(self) -> _MeanWeights:
        whole = merge_cells(read_cells(self.stratum["bins"]))
        of_event = max(1.0, whole.event_weight / self.stratum["events"])
        of_non_event = max(1.0, whole.non_event_weight / self.stratum["non_events"])
        return _MeanWeights(float(f"{of_event:.2g}"), float(f"{of_non_event:.2g}"))

    def _round_events(self, cells: Sequence[RiskCell]) -> Rounded:
        if not cells:
            return Rounded(0, 0)
        return self._round_weight(merge_cells(cells).event_weight, self._mean_weights.event)

    def _round_non_events(self, cells: Sequence[RiskCell]) -> Rounded:
        if not cells:
            return Rounded(0, 0)
        return self._round_weight(merge_cells(cells).non_event_weight, self._mean_weights.non_event)

    def _round_weight(self, weight: float, mean_weight: float) -> Rounded:
        """Round a weight as the number of patients that it stands for (rules 1 and 3)."""
        count = self.rule.count(round(weight / mean_weight))
        patients = (self.rule.min_cell - 1) / 2 if count is None else count
        error: float = self.rule.round_to // 2
        if is_weighted(self.stratum):  # the weight was first rounded to a whole patient
            error += 0.5
        return Rounded(mean_weight * patients, mean_weight * error)

    def _round_between(self, cells: Sequence[RiskCell], start: int, end: int) -> tuple[Rounded, Rounded]:
        """Return the events and the non-events of `cells[start:end]`, from cumulative counts (rule 1)."""
        events = self._round_events(cells[:end]) - self._round_events(cells[:start])
        non_events = self._round_non_events(cells[start:]) - self._round_non_events(cells[end:])
        return events, non_events

    def _is_large(self, bins: Sequence[RiskCell], start: int, end: int) -> bool:
        """Return whether `bins[start:end]` may be shown as one risk group (rule 2)."""
        events, non_events = self._round_between(bins, start, end)
        if self.rule.min_cell <= 1:  # nothing is redacted, but a share needs a denominator
            return events.value + non_events.value > 0
        cells = bins[start:end]
        return self._has_enough_events(events, cells) and self._has_enough_non_events(non_events, cells)

    def _has_enough_events(self, weight: Rounded, cells: Sequence[RiskCell]) -> bool:
        return self._is_enough(weight.least / self._mean_weights.event, [cell.events for cell in cells])

    def _has_enough_non_events(self, weight: Rounded, cells: Sequence[RiskCell]) -> bool:
        patients_by_cell = [cell.non_events for cell in cells]
        return self._is_enough(weight.least / self._mean_weights.non_event, patients_by_cell)

    def _is_enough(self, patients_by_weight: float, patients_by_cell: Sequence[int]) -> bool:
        """Return whether there are surely `min_cell` patients, both by weight and by count (rule 3)."""
        # A patient with several rows can be counted in several cells, so only the fullest cell is sure.
        distinct = max(patients_by_cell) if self._is_clustered else sum(patients_by_cell)
        return self.rule.min_cell <= 1 or min(round(patients_by_weight), distinct) >= self.rule.min_cell

    def _round_flagged(self, bands: Sequence[RiskCell], first_flagged: int) -> tuple[Rounded, Rounded] | None:
        """Return the true and the false positives of the bands from `first_flagged` on; None if redacted.

        They need enough true positives and enough true negatives. But a threshold that flags all but a few
        patients counts as flagging all, whoever the few are.
        """
        true_positives, false_positives = self._round_between(bands, first_flagged, len(bands))
        false_negatives, true_negatives = self._round_between(bands, 0, first_flagged)
        if not self._has_enough_events(true_positives, bands[first_flagged:]):
            return None
        if self._has_enough_non_events(true_negatives, bands[:first_flagged]):
            return true_positives, false_positives

        # The weights of `min_cell` patients, below which the unflagged ones are "a few".
        few_events = self._mean_weights.event * self.rule.min_cell
        few_non_events = self._mean_weights.non_event * self.rule.min_cell
        if false_negatives.value >= few_events or true_negatives.least >= few_non_events:
            return None
        events, non_events = self._round_between(bands, 0, len(bands))
        return (
            Rounded(events.value, events.error + few_events),
            Rounded(non_events.value, non_events.error + few_non_events + true_negatives.error),
        )

    def _estimate_share(self, events: Rounded, non_events: Rounded) -> tuple[float, float, float]:
        """Return the share with an event, and an interval around Wilson's of any exact counts (rule 4)."""
        ends: list[float] = []
        for with_event in (events.least, events.greatest):
            for without_event in (non_events.least, non_events.greatest):
                if total := with_event + without_event:
                    ends.extend(wilson_interval(with_event / total, total / self._design_effect))
        return events.value / (events.value + non_events.value), min(ends), max(ends)
