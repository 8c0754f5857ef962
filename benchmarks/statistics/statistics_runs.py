"""Runs a statistics plan in memory, in the integers that nodes send, and keeps all that it opens."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import islice, pairwise
from typing import Any

import numpy as np
import pandas as pd

from ledgerfed.consensus.totals.plan import replay
from ledgerfed.consensus.totals.quantities import UNIT_BITS, decode
from ledgerfed.data.series.arrays import Floats
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import REAL, Ask, DeclaredSize, Progress, progress_of
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers


@dataclass(frozen=True)
class Opened:
    """An ask with its totals, by quantity."""

    ask: Ask
    totals: list[Floats]

    @property
    def reals(self) -> Floats:
        """The numbers of a fit's ask, such as its coefficients."""
        return np.array([int(number) / (1 << UNIT_BITS) for number in self.ask.numbers])


@dataclass(frozen=True)
class Run:
    """The progress of a plan before its first sum, and after each."""

    config: FederationConfig
    history: list[Progress]

    @property
    def tables(self) -> tuple[Mapping[str, Any], ...]:
        """The finished tables."""
        return self.history[-1].tables

    def opened(self, analysis: int) -> Iterator[Opened]:
        """Yield what every reader learns in each sum of an analysis."""
        for before, after in pairwise(self.history):
            totals = iter(decode(before.quantities, after.sums[-1].total, largest=before.largest))
            for ask in before.asks:
                scales = [2.0**-UNIT_BITS if one.kind == REAL else 1.0 for one in ask.quantities]
                own = zip(islice(totals, len(scales)), scales, strict=True)
                found = Opened(ask, [np.array(values, float) * scale for values, scale in own])
                if ask.analysis == analysis:
                    yield found


def configuration_of(plan: AnalysisPlan, sizes: list[int]) -> FederationConfig:
    """Return a federation of members with these sizes."""
    stakes, task = [*map(DeclaredSize, sizes)], TaskId(STATISTICS, "1")
    return sum_configuration(name="study", basis=plan.to_bytes(), task=task, stakes=stakes, hidden=True)


def run_plan(plan: AnalysisPlan, frame: pd.DataFrame) -> Run:
    """Return the run among the members that the column `site` names, in their order."""
    everybody = rows_of(frame, plan, place="the table")
    sites = [everybody[own] for own in frame.groupby("site").indices.values()]
    config = configuration_of(plan, [max(4, 1 << (len(rows) - 1).bit_length()) for rows in sites])
    run = SumRun(config, [AnsweringTask(SiteAnswers(plan, rows, keccak(rows.digest))) for rows in sites])
    history = [replay(config, ())]
    while history[-1].asks:
        if isinstance(failure := run.play(), Exception):
            raise RuntimeError(run.sat_out) from failure
        history.append(progress_of(run.models[-1]))
    return Run(config, history)
