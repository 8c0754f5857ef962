"""Lets last season's value take over while it has lately been more accurate than the models.

Rules:
- the season is the longest of the calendar that the series has had twice, or a single row. A cycle of the
  series' own (`forecast.model.own_cycle`) is a second candidate;
- both are judged at each origin by their absolute errors up to the horizon, over about the last half season;
- last season's value has no weight until the models' errors are WORSE times its own, and all from FAR_WORSE
  on. So calm weeks keep the models, which are then clearly better on average;
- intermittent demand keeps its models: a zero has the least absolute error there, and is no mean.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.design import back
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.model.idle_rows import idle_rows
from ledgerfed.tasks.forecast.model.level_shifts import shift_in_words
from ledgerfed.tasks.forecast.model.own_cycle import own_cycle
from ledgerfed.tasks.forecast.model.own_models import Combined
from ledgerfed.tasks.forecast.model.residuals import fading
from ledgerfed.tasks.forecast.model.result import Part

NAIVE, CYCLE = "seasonal_naive", "own_cycle"
WORSE: Final = 1.1
FAR_WORSE: Final = 1.7
SHORTEST_MEMORY: Final = 7
"""A shorter season remembers errors as long as one of so many rows."""
NOTED: Final = 0.5
"""From this weight on, a note says why."""


def with_last_season(
    together: Combined, alone: Combined, panel: Panel, seen: int
) -> tuple[Combined, Combined]:
    """Return the forecasts of a series with the federation and without; `seen` rows were trained on."""
    past = panel.target[:seen]
    if idle_rows(past, panel.frequency.cycles, seen, 0)[0].all():
        return together, alone
    season = max((rows for rows in panel.frequency.cycles if 2 * rows < seen), default=1)
    for name, lag in ((NAIVE, season), (CYCLE, own_cycle(past, panel.frequency))):
        if lag:
            naive = earlier_seasons(panel.target, lag, len(alone.paths))
            local, own_share = _mixed(alone, naive, panel.target, lag, seen)
            found, share = (
                (local, own_share) if together is alone else _mixed(together, naive, panel.target, lag, seen)
            )
            notes = (_why(name, lag, share, panel.head(seen)),) if share >= NOTED else ()
            parts = _with_part(found.parts, Part(name, share, own_share, parameters={"rows": lag}))
            together, alone = replace(found, parts=parts, notes=found.notes + notes), local
    return together, alone


def earlier_seasons(values: Floats, lag: int, steps: int) -> Floats:
    """Return the value a season or more earlier, known 1 to `steps` rows before, float64 [steps, T]."""
    return np.array([back(values, lag * -(-ahead // lag)) for ahead in range(1, steps + 1)])


def _mixed(found: Combined, naive: Floats, values: Floats, lag: int, seen: int) -> tuple[Combined, float]:
    """Return the forecasts with the `naive` ones mixed in, and their mean weight after the `seen` rows."""

    def mixed(paths: Floats) -> tuple[Floats, Floats]:
        shares = _shares(paths, naive, values, lag)
        return np.where(shares > 0, paths + shares * (naive - paths), paths), shares

    paths, shares = mixed(found.paths)
    coming, tried = shares[:, seen:].diagonal(), None if found.tried is None else mixed(found.tried)[0]
    return replace(found, paths=paths, tried=tried), float(coming.mean()) if coming.size else 0.0


def _shares(paths: Floats, naive: Floats, values: Floats, lag: int) -> Floats:
    """Return the weight of the naive forecast [steps, T], from the errors that were known at its origin."""
    memory, has_both = max(lag, SHORTEST_MEMORY) / 2, ~np.isnan(paths + naive)
    judged = has_both & ~np.isnan(values)
    ours, theirs = (
        fading(np.cumsum(np.where(judged, np.abs(made - values), 0.0), axis=0), np.exp(-1 / memory))
        for made in (paths, naive)
    )
    ratio = np.divide(ours, theirs, out=np.where(ours > 0, FAR_WORSE, 1.0), where=theirs > 0)
    shares = np.log(np.clip(ratio, WORSE, FAR_WORSE) / WORSE) / np.log(FAR_WORSE / WORSE)
    shares[:, np.cumsum(judged[0]) < 2 * memory] = 0.0
    for ahead, row in enumerate(shares, start=1):
        row[ahead:], row[:ahead] = row[:-ahead].copy(), 0.0
    return np.asarray(shares * has_both)


def _with_part(parts: tuple[Part, ...], new: Part) -> tuple[Part, ...]:
    if not new.weight and not new.alone:
        return parts
    kept = (
        replace(one, weight=one.weight * (1 - new.weight), alone=one.alone * (1 - new.alone)) for one in parts
    )
    return (*kept, new)


def _why(name: str, lag: int, share: float, past: Panel) -> str:
    taken = f"has lately been more accurate than the models, and has {share:.0%} of the weight"
    if name == CYCLE:
        length = replace(past.frequency, count=lag * past.frequency.count)
        return f"it repeats every {length}; the last cycle {taken}"
    naive = "the last value" if lag == 1 else "last season's value"
    return "; ".join(filter(None, (shift_in_words(past, lag), f"{naive} {taken}")))
