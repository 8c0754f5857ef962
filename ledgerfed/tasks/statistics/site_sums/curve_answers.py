"""A site's answers for survival curves and cumulative incidence, with or without weights."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final

import numpy as np

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.adjusted_curves import (
    CENSORED,
    COMPETING,
    EVENT,
    MOST_ENTRIES,
    entries_of,
)
from ledgerfed.consensus.totals.statistics.life_tables import cells_from_numbers
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.conditions.levels import numbers_of
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves
from ledgerfed.protocol.statistics.fit_methods import LARGEST_PROPENSITY_WEIGHT
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.cases import Cases, complete_rows, plain_cases, propensity_weights
from ledgerfed.tasks.statistics.site_sums.counts import Sums, assign_groups
from ledgerfed.tasks.statistics.site_sums.follow_up import FollowUp

_FATES: Final = (CENSORED, EVENT, COMPETING)
_POWERS: Final = np.arange(3)
"""The powers of the weights that are added up."""


@dataclass(frozen=True, slots=True, eq=False)
class CurveRows:
    """A site's rows for one analysis of curves.

    Attributes:
        plan: the study's plan.
        curves: the analysis.
        rows: those that have passed its filters and are complete.
        left_out: how many others have passed the filters.
    """

    plan: AnalysisPlan
    curves: Curves
    rows: Rows
    left_out: int

    @classmethod
    def of(cls, plan: AnalysisPlan, curves: Curves, rows: Rows) -> CurveRows:
        """Return those among a site's rows."""
        return cls(plan, curves, *complete_rows(plan, curves, rows))

    @property
    def followed(self) -> FollowUp:
        """The rows until an event of either kind."""
        by = self.curves.by
        time = self._read_numbers(self.curves.time)
        _, group = assign_groups(self.rows, by)
        return FollowUp(time=time, event=self._fates != CENSORED, group=group, groups=self.plan.groups(by))

    @property
    def treatment(self) -> Cases:
        """The rows as cases of the propensity model."""
        assert self.curves.propensity is not None
        return plain_cases(self.plan, self.curves.propensity, self.curves.subset, self.rows, self.left_out)

    def life(self, numbers: Sequence[int]) -> Sums:
        """Return the answer to `life`."""
        followed = self.followed
        counts = [self.left_out]
        if self.plan.rule_set.counts_sites:
            counts += [int(len(self.rows) > 0), self.rows.patients]
        sums: Sums = [followed.fates(numbers), counts]
        if self.curves.has_tests:
            sums += followed.log_rank()
        if self.curves.site_effects:
            sums.append((self._count_groups() ** 2 / max(1, len(self.rows))).tolist())
        return sums

    def overlap(self, filled: Sequence[int]) -> Sums:
        """Return 1 and the number of rows if the site has every group that is `filled`, and else zeros."""
        return [[1, len(self.rows)]] if self._has_groups(filled) else [[0, 0]]

    def fates(self, numbers: Iterator[int]) -> Sums:
        """Return the answer to `fates`; `numbers` are a propensity, the life table, and the part's number.

        In standardised curves, a number for each group follows the propensity: 1 if any site has the group.
        """
        weights, capped = self._compute_weights(numbers)
        followed = self.followed
        if self.curves.is_standardised:
            weights, capped = self._standardise(weights, capped, list(islice(numbers, followed.groups)))
        cells = cells_from_numbers(numbers, followed.groups)
        entries = entries_of(self.curves, cells)
        first_entry = next(numbers) * MOST_ENTRIES
        asked_entries = entries[first_entry:][:MOST_ENTRIES]

        ends = np.array([cell.end / MILLION for cell in cells])
        cell = np.minimum(np.searchsorted(ends, followed.time), len(ends) - 1)
        is_at_end = (followed.time == ends[cell]).astype(np.intp)
        # The first four axes are the fields of an `Entry`. The last has the rows, Σw and Σw².
        totals = np.zeros((followed.groups, len(ends), 2, len(_FATES), len(_POWERS)))
        np.add.at(totals, (followed.group, cell, is_at_end, self._fates), weights[:, None] ** _POWERS)

        asked_totals = totals[tuple(np.array(asked_entries, np.intp).T)]
        sums: Sums = [asked_totals[:, 0].astype(np.intp).tolist()]
        if self.curves.is_weighted:
            sums += [asked_totals[:, 1:].ravel().tolist(), [capped]]
        return sums

    @property
    def _fates(self) -> np.typing.NDArray[np.intp]:
        """Each row's fate [n]; a row with both events has the EVENT."""
        values = self.rows.values
        has_event = values[self.curves.event] == 1
        if self.curves.competing is None:
            return np.where(has_event, EVENT, CENSORED)
        without_event = np.where(values[self.curves.competing] == 1, COMPETING, CENSORED)
        return np.where(has_event, EVENT, without_event)

    def _count_groups(self) -> Floats:
        followed = self.followed
        return np.bincount(followed.group, minlength=followed.groups).astype(np.float64)

    def _has_groups(self, filled: Sequence[int]) -> bool:
        return bool(self._count_groups()[np.flatnonzero(filled)].all())

    def _standardise(self, weights: Floats, capped: int, filled: Sequence[int]) -> tuple[Floats, int]:
        """Return the weights over their group's share of this site's, and how many rows are capped."""
        if not self._has_groups(filled):
            return np.zeros(len(weights)), 0
        group = self.followed.group
        standardised = weights * weights.sum() / np.bincount(group, weights)[group]
        if self.curves.propensity is None:  # whose weights are shares of the largest already
            standardised /= LARGEST_PROPENSITY_WEIGHT
        return np.minimum(standardised, 1), max(capped, int((standardised > 1).sum()))

    def _read_numbers(self, name: str) -> Floats:
        return numbers_of(self.rows.values[name], self.plan.variable(name))

    def _compute_weights(self, numbers: Iterator[int]) -> tuple[Floats, int]:
        """Return the weights [n] as shares of the largest possible, and how many were capped."""
        curves = self.curves
        if curves.propensity is not None:
            theta = [number / (1 << UNIT_BITS) for number in islice(numbers, len(curves.propensity.terms))]
            return propensity_weights(self.treatment, np.array(theta), curves.estimand)
        if curves.weights is not None:
            return self._read_numbers(curves.weights.name) / (curves.weights.high / MILLION), 0
        return np.ones(len(self.rows)), 0
