"""Membership inference as in `statistics_leaks_members`, from the plan of a whole paper.

It adds 26 models of five terms, in the subgroups above and below the mean of 13 columns. The readers also use
the counts that the search for quartiles opens: nobody is in a part that is empty.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
from scipy.special import expit

from benchmarks.statistics.statistics_leaks_members import (
    COLUMNS,
    CUT,
    FIT,
    HALF,
    LOGISTIC,
    STAYS,
    TABLE_ONE,
    Numbers,
    Trial,
)
from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.quartile_search import Cell
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION

ADJUSTED = ["Age", "BUN", "GCS", "HR"]
SUBGROUPS = [f"{column} {sign} 0" for column in COLUMNS[:13] for sign in ("<", ">=")]


class PaperTrial(Trial):
    """A study of Table 1 and 27 models."""

    @staticmethod
    def further() -> list[dict[str, str]]:
        """Return the models of the subgroups."""
        model = LOGISTIC | {"formula": f"y ~ {' + '.join(ADJUSTED)}"}
        return [model | {"name": f"subgroup-{at}", "subset": one} for at, one in enumerate(SUBGROUPS)]

    def tests(self) -> dict[str, Floats]:
        """Return for each view the scores of its tests [tested patients, tests]."""
        earlier, parts = super().tests(), np.arcsinh(np.column_stack(self._of_parts()))
        numbers = [one for at in range(len(SUBGROUPS)) for one in self._of_subgroup(at)]
        subgroups = np.arcsinh(np.column_stack(self._ratios(numbers)))
        return {
            "one fit, and the 32 bins of Table 1": earlier["the fit and Table 1"],
            "Table 1 with its search for quartiles": np.hstack([earlier["Table 1 by outcome"], parts]),
            "27 models": np.hstack([earlier["all sums of a fit"], subgroups]),
            "the whole plan": np.hstack([earlier["the fit and Table 1"], parts, subgroups]),
        }

    def _of_subgroup(self, at: int) -> Iterator[Numbers]:
        """Yield the products of a model's first sum, and its last gradient and matrix."""
        is_in, y = self.patients.eval(SUBGROUPS[at]).to_numpy()[:, None], self.patients.y.to_numpy()[:, None]
        z, steps = self.z[:, [0, *(1 + COLUMNS.index(name) for name in ADJUSTED)]], {}
        for opened in self.run.opened(FIT + 1 + at):
            steps[opened.ask.step] = opened
        yield is_in * _products(np.hstack([z, y])), steps["first"].totals[0]
        p = expit(z @ steps["matrix"].reals)[:, None]
        own = is_in * (y - p) * z, is_in * p * (1 - p) * _products(z)
        yield from zip(own, steps["matrix"].totals, strict=False)

    def _of_parts(self) -> list[Floats]:
        """Return whether a patient lies in an empty part, and a Poisson likelihood ratio of all its parts."""
        is_excluded, ratio = np.zeros(len(self.patients), bool), np.zeros(len(self.patients))
        for opened in (one for one in self.run.opened(TABLE_ONE) if one.ask.step == "parts"):
            totals = iter(opened.totals[0])
            for cell in (Cell(*map(int, fields)) for fields in pieces(opened.ask.numbers, len(Cell._fields))):
                cuts = np.array(cell.cuts) / MILLION
                cuts[cuts > CUT] = np.inf
                part = np.searchsorted(cuts, self.patients[COLUMNS[cell.column]], side="right") - 1
                is_of_group = (self.patients.y.to_numpy() == cell.group) | (cell.group == 2)
                for own in (is_of_group & (part == at) for at in range(len(cuts) - 1)):
                    count = self._of_others(own, next(totals))
                    expected = (self.members - self.readers) * STAYS * (own[-HALF:].sum() + 0.5) / HALF
                    is_excluded |= own & (count == 0)
                    ratio += own * np.log(max(count, 0.5) / expected)
        return [is_excluded[self.tested] * 1.0, ratio[self.tested]]


def _products(values: Floats) -> Floats:
    first, second = np.triu_indices(values.shape[1])
    return values[:, first] * values[:, second]
