"""A generated series that gate V5 refuses, alone and in a sum with sound ones."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from node.rounds.conftest import BASIS, configuration, panel

from ledgerfed.data.series import Panel, split
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.model.training.local import PreparedSeries, prepare

STRICT = replace(configuration().gates, root_bound=3 * ONE // 2, lag_spread=ONE, copy_alignment_bits=20)


def prepared(rows: Panel) -> PreparedSeries:
    return prepare(rows, split(rows, holdout=40, train=80, test=30), BASIS)


def exploding(name: str = "runaway") -> PreparedSeries:
    """Return a series whose last ten training rows double each hour."""
    rows = panel(9)
    growth = 2.0 ** np.clip(np.arange(len(rows)) - 120, 0, None)
    return prepared(replace(rows, name=name, target=rows.target + growth))
