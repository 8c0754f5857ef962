"""Plays fits by descent in memory, while members and patients come and go, and keeps what each sum opens.

Members and rules are the product's, under the configuration that `simulate_risk` founds.
"""

from __future__ import annotations

from collections.abc import Collection
from copy import copy
from dataclasses import dataclass, replace

import numpy as np

from benchmarks.privacy.secure_leaks_descent import Opened
from benchmarks.privacy.secure_leaks_risk import Hospitals, task_of
from benchmarks.privacy.secure_leaks_views import Batch
from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.newton.descent import standing
from ledgerfed.consensus.newton.gradient_steps import BITS, Allowance
from ledgerfed.consensus.newton.totals import refined, totals_are_due
from ledgerfed.data.series.arrays import Floats
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.protocol.risk.descent import Descent, Stage
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import rules_of
from ledgerfed.tasks.risk.model.secure import gradients


@dataclass(frozen=True, eq=False)
class Sum:
    """The truth about a sum of a fit: its `batch`, where the `descent` stood, and each member's `rows`."""

    batch: Batch
    descent: Descent
    rows: dict[int, np.ndarray]

    def opened(self, members: Collection[int], population: int) -> Opened:
        """Return the gradient of those of these members that are in the sum."""
        before, reading, descent = self.batch.before, self.batch.of(members), self.descent
        features, cases = len(before.config.risk.columns), round(reading.cases / reading.members)
        inside, total = np.zeros(population, bool), np.array(reading.total, float)
        for member in self.rows.keys() & set(members):
            inside[self.rows[member]] = True
        if descent.stage is Stage.DIRECTIONS:
            intercept = total[features] / (reading.members * ONE)
            theta, clip = np.r_[np.zeros(features), intercept], gradients.DIRECTION_CLIP
            reach = spread = np.sqrt(cases) / (2 * np.cosh(intercept / 2))
            numbers = agreement.dimensions(features, rules_of(before.config))
            unit = spread * agreement.LENGTH * np.sqrt(numbers) / (agreement.RADIUS * ONE)
        else:
            theta, clip = np.ldexp(np.array(descent.theta, float), -before.base.theta.scale), gradients.CLIP
            allowed, unit = Allowance.of(descent, cases), 2.0**-BITS
            spread, reach = allowed.spread / ONE, allowed.reach(features) / ONE
        return Opened(
            theta=theta,
            total=total[:features] * unit,
            variance=reading.members * (gradients.NOISE * spread) ** 2,
            inside=inside,
            cases=cases,
            radius=clip * reach * np.sqrt(features),
            centred=descent.stage is Stage.DIRECTIONS,
        )


class _Run(SumRun):
    """Sums that keep their newest `batch`; the members that are `away` answer none."""

    away: Collection[int] = ()
    batch = Batch()

    def sent(self, starts: list[SumStart]) -> dict[int, Summand]:
        sent = super().sent(starts)
        sent = {index: summand for index, summand in sent.items() if index not in self.away}
        self.batch = Batch({index: starts[index] for index in sent}, sent)
        return sent


class Fits:
    """A federation of the `sites`; the `flipped` members have their outcomes the wrong way round."""

    def __init__(self, sites: Hospitals, seed: int, flipped: Collection[int] = ()) -> None:
        self.sites, self.flipped, self._seed = sites, flipped, seed
        self.config, self.basis = sites.configuration(one_pass=False), sites.basis
        self.sums: list[Sum] = []
        self.totals: list[Batch] = []
        self._run = _Run(self.config, [None] * len(sites.own))
        self.give(sites.own)

    def give(self, own: list[np.ndarray]) -> None:
        """Let the members hold these rows from now on."""
        self.own, self._rows = own, {}
        cohorts = (self.sites.cohort(rows) for rows in own)
        self._run.tasks = [
            task_of(self.config, cohort.flipped() if k in self.flipped else cohort, (self._seed << 8) + k)
            for k, cohort in enumerate(cohorts)
        ]

    def fork(self) -> Fits:
        """Return a federation with the same past."""
        other = copy(self)
        other.sums, other._rows, other._run = [*self.sums], {**self._rows}, copy(self._run)
        vars(other._run).update({k: [*v] for k, v in vars(self._run).items() if isinstance(v, list)})
        return other

    def refitted(self, own: list[np.ndarray]) -> Fits:
        """Return the federation after another fit, for which the members hold these rows."""
        other = self.fork()
        other.give(own)
        return other.play()

    def play(self, steps: int | None = None, away: Collection[int] = ()) -> Fits:
        """Play to the end of a fit, or until it has taken so many `steps`."""
        self._run.away = away
        while True:
            if isinstance(outcome := self._run.play(), Exception):
                raise RuntimeError(f"{outcome}: {self._run.sat_out[-1:]}")
            self._keep(self._run.batch)
            descent = self._run.last.sums.descent
            if descent and (descent.stage is Stage.DONE or descent.steps == steps):
                return self

    def give_up(self, off_roster: Collection[int] = ()) -> bool:
        """Open the next sum and certify nothing; return whether all members still answered."""
        run = self._run
        sent = run.sent(run._starts())
        if len(sent) < len(self.own):
            return False
        run.spent = [spent.plus(sent[index].spends) for index, spent in enumerate(run.spent)]
        self._keep(replace(run.batch, summands={k: one for k, one in sent.items() if k not in off_roster}))
        return True

    @property
    def theta(self) -> Floats:
        """The coefficients of the last finished fit, [d + 1]."""
        theta = self._run.models[-1].theta
        return np.ldexp(np.array(theta.values, float), -theta.scale)

    @property
    def rejected(self) -> tuple[int, ...]:
        return self._run.last.sums.descent.rejected

    def _keep(self, batch: Batch) -> None:
        if totals_are_due(batch.before):
            self.totals = [batch]
            self.basis = refined(self.basis, self._run.last.sums.totals)
            return
        descent = standing(batch.before)
        rows = {member: self._in_fit(member, descent.number) for member in batch.summands}
        self.sums.append(Sum(batch, descent, rows))

    def _in_fit(self, member: int, fit: int) -> np.ndarray:
        """Return the rows that a member's journal has in a fit."""
        if (member, fit) not in self._rows:
            rows, spent = self.own[member], self._run.spent[member]
            ids = self.sites.everybody.cases.units[rows]
            self._rows[member, fit] = rows[[spent.touches(Span(unit, fit, fit)) for unit in ids]]
        return self._rows[member, fit]
