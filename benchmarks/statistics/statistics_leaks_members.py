"""Tests whether a known patient is in a study, from all that a statistics plan opens.

The readers are f members, who subtract their own rows. They have the patient's record and 4,000 other
patients. A test is the ratio of two normal likelihoods of all totals at once, or the
patient's leverage in a matrix. Their blend is learnt on the ICU stays of set A, and measured on set B.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Self

import numpy as np
import pandas as pd
from scipy.special import expit

from benchmarks.risk.risk_data import icu_tables
from benchmarks.statistics.statistics_runs import Opened, Run, run_plan
from ledgerfed.data.metrics import auroc
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import HISTOGRAM_BINS, AnalysisPlan
from ledgerfed.tasks.statistics.plans.planning import make_plan

LABS = ["BUN", "Creatinine", "Glucose", "HCO3", "HCT", "K", "Mg", "Na", "Platelets", "WBC"]
COLUMNS = ["Age", "HR", "NIMAP", "Temp", *LABS, "GCS", "Urine"]
CUT = 4
STAYS, HALF, STRANGERS = 100, 4000, 2000
TABLE_ONE, FIT = 0, 1
LOGISTIC = {"kind": "glm", "family": "binomial", "site_effects": "none"}
"""With one intercept, a reader can compute a known patient's part of each total exactly."""
UPPER = np.triu_indices(len(COLUMNS) + 1)

Numbers = tuple[Floats, Floats]
"""What each patient would add to some totals [patients, totals], and those totals."""


@cache
def stays(folder: Path) -> pd.DataFrame:
    """Return `y` and each column's last value, in standard deviations cut at 4; skewed ones as logarithms."""
    outcomes, tables = icu_tables(folder)
    long = pd.concat(tables[name] for name in ("vitals", "labs", "bedside")).sort_values("ds", kind="stable")
    last = long.pivot_table("value", "unique_id", "variable", "last")
    values = tables["patients"].set_index("unique_id").join(last).sort_index()[COLUMNS]
    values = values.fillna(values.median())
    values = values.apply(lambda column: np.log1p(column.clip(0)) if column.skew() > 1 else column)
    scaled = ((values - values.mean()) / values.std()).clip(-CUT, CUT)
    return scaled.assign(y=outcomes.set_index("unique_id").y).reset_index(drop=True)


def study_plan(further: Sequence[dict[str, str]] = ()) -> AnalysisPlan:
    """Return Table 1 of the 16 columns by outcome, and a logistic regression on them."""
    analyses = [
        {"name": "table", "kind": "describe", "columns": COLUMNS, "by": "y"},
        {"name": "fit", "formula": "y ~ " + " + ".join(COLUMNS), **LOGISTIC},
        *further,
    ]
    return make_plan(
        analyses, {name: {"range": [-CUT, CUT]} for name in COLUMNS} | {"y": {"levels": ["0", "1"]}}
    )


@dataclass(frozen=True)
class Trial:
    """A study among `members`, of whom the first `readers` conspire.

    `patients` are the members' in order, then strangers, and then those whom the readers know.
    """

    patients: pd.DataFrame
    members: int
    readers: int
    run: Run

    @classmethod
    def of(cls, folder: Path, *, members: int, readers: int, seed: int, half: int) -> Self:
        """Return a study on set A (`half` 0) or B (1); the readers know the other."""
        own = half * HALF + np.random.default_rng(seed).permutation(HALF)[: members * STAYS + STRANGERS]
        patients = stays(folder).iloc[np.r_[own, (1 - half) * HALF + np.arange(HALF)]]
        inside = patients[: members * STAYS].assign(site=np.arange(members * STAYS) // STAYS)
        return cls(patients, members, readers, run_plan(study_plan(cls.further()), inside))

    @staticmethod
    def further() -> list[dict[str, str]]:
        """Return the analyses beside Table 1 and the fit."""
        return []

    @property
    def z(self) -> Floats:
        """The scaled terms of all patients."""
        return np.column_stack([np.ones(len(self.patients)), self.patients[COLUMNS] / CUT])

    @property
    def tested(self) -> slice:
        """The other members' patients, and the strangers."""
        return slice(self.readers * STAYS, -HALF)

    @property
    def truth(self) -> Floats:
        """Whether each tested patient is in the study."""
        return np.r_[np.ones((self.members - self.readers) * STAYS), np.zeros(STRANGERS)]

    def derivatives(self, theta: Floats) -> tuple[Floats, Floats]:
        """Return each patient's gradient and triangle of the information."""
        z = self.z
        p = expit(z @ theta)[:, None]
        return (self.patients.y.to_numpy()[:, None] - p) * z, p * (1 - p) * z[:, UPPER[0]] * z[:, UPPER[1]]

    def of_fit(self, opened: Opened) -> Iterator[Numbers]:
        """Yield the numbers of a step of the fit."""
        if opened.ask.step == "first":
            v = np.column_stack([self.z, self.patients.y])
            i, j = np.triu_indices(v.shape[1])
            yield v[:, i] * v[:, j], opened.totals[0]
        if opened.ask.step in ("gradient", "matrix"):
            yield from zip(self.derivatives(opened.reals), opened.totals, strict=False)

    def of_table_one(self) -> Iterator[Numbers]:
        """Yield the counts and moments of each column."""
        opened = next(self.run.opened(TABLE_ONE))
        totals, groups = iter(opened.totals[1:]), np.eye(2)[self.patients.y]
        for column in self.run.tables[TABLE_ONE]["columns"]:
            above = self.patients[column["name"]].to_numpy() + CUT
            bins = np.minimum(above * HISTOGRAM_BINS // (2 * CUT), HISTOGRAM_BINS - 1).astype(int)
            cells = np.eye(HISTOGRAM_BINS + 1)[bins]
            yield (groups[:, :, None] * cells[:, None]).reshape(len(above), -1), next(totals)
            yield from ((groups * above[:, None] ** power, next(totals)) for power in (1, 2))

    def of_newton(self, steps: int) -> Iterator[Numbers]:
        """Yield what plain Newton steps from zero would open, for comparison."""
        theta = np.zeros(len(COLUMNS) + 1)
        for _ in range(steps):
            numbers = [(own, own[: self.members * STAYS].sum(0)) for own in self.derivatives(theta)]
            yield from numbers
            theta = theta + np.linalg.solve(_symmetric(numbers[1][1]), numbers[0][1])

    def tests(self) -> dict[str, Floats]:
        """Return for each view the scores of its tests [tested patients, tests]."""
        steps = [numbers for opened in self.run.opened(FIT) if (numbers := [*self.of_fit(opened)])]
        fit, table = [numbers for step in steps for numbers in step], [*self.of_table_one()]
        published = [*self._ratios(steps[-1]), self._leverage(*steps[-1][1])]
        of_fit, of_table = [*published, *self._ratios(fit)], self._ratios(table)
        views = {
            "a fit's last gradient and matrix": published,
            "all sums of a fit": of_fit,
            "six Newton steps, for comparison": [*published, *self._ratios([*self.of_newton(6)])],
            "Table 1 by outcome": of_table,
            "the fit and Table 1": [*of_fit, *of_table, *self._ratios(fit + table)],
        }
        return {view: np.arcsinh(np.column_stack(scores)) for view, scores in views.items()}

    def _of_others(self, own: Floats, totals: Floats) -> Floats:
        return totals - own[: self.readers * STAYS].sum(0)

    def _ratios(self, numbers: Sequence[Numbers]) -> list[Floats]:
        """Return the log likelihood ratios, with a weak and a strong ridge on the covariance."""
        own, totals = (np.hstack(parts) for parts in zip(*numbers, strict=True))
        if not np.allclose(own[: self.members * STAYS].sum(0), totals, atol=1e-6):
            raise RuntimeError("the reader's model of the sums is not what the members sent")
        n, known = (self.members - self.readers) * STAYS, own[-HALF:]
        mean, deviation = known.mean(0), known.std(0) + 1e-9
        standard = (known - mean) / deviation
        variances, axes = np.linalg.eigh(standard.T @ standard / HALF)
        shifts = (own[self.tested] - mean) / deviation @ axes
        seen = (self._of_others(own, totals) - n * mean) / deviation @ axes
        spreads = (n * (1 + n / HALF) * (variances + ridge) for ridge in (1e-4, 1e-2))
        return [(shifts * (seen - shifts / 2) / spread).sum(1) for spread in spreads]

    def _leverage(self, own: Floats, totals: Floats) -> Floats:
        """Return by how much less the opened matrix is surprised at a patient than the known patients' is."""
        z = self.z[self.tested]
        usual, opened = (
            np.sum(z @ np.linalg.inv(_symmetric(triangle)) * z, 1)
            for triangle in (own[-HALF:].sum(0), self._of_others(own, totals))
        )
        ratios = np.log(usual / opened)
        return ratios - np.median(ratios)


def membership(learnt: Sequence[Trial], measured: Sequence[Trial]) -> dict[str, Floats]:
    """Return for each view the AUROCs [trials, 2]: among all patients, and among those who died."""
    training, scores = ([trial.tests() for trial in trials] for trials in (learnt, measured))
    truth, found = np.concatenate([trial.truth for trial in learnt]), {}
    for view in training[0]:
        weights, aurocs = _blend(np.vstack([tests[view] for tests in training]), truth), []
        for trial, tests in zip(measured, scores, strict=True):
            score, died = tests[view] @ weights, trial.patients.y.to_numpy()[trial.tested] == 1
            aurocs.append((auroc(trial.truth, score), auroc(trial.truth[died], score[died])))
        found[view] = np.array(aurocs)
    return found


def _blend(scores: Floats, truth: Floats) -> Floats:
    """Return the slopes of a logistic regression with a ridge of 1."""
    x = np.column_stack([scores, np.ones(len(scores))])
    theta = np.zeros(x.shape[1])
    for _ in range(8):
        p = expit(x @ theta)
        theta += np.linalg.solve((x.T * (p * (1 - p))) @ x + np.eye(len(theta)), x.T @ (truth - p) - theta)
    return theta[:-1]


def _symmetric(triangle: Floats) -> Floats:
    matrix = np.zeros((len(COLUMNS) + 1,) * 2)
    matrix[UPPER] = matrix.T[UPPER] = triangle
    return matrix
