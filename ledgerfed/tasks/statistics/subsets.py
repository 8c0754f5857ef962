"""An analysis's filters: the rows that pass them, and the levels that these rows can still have."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from math import floor

import numpy as np

from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan
from ledgerfed.protocol.versions import plan_rules
from ledgerfed.tasks.statistics.plans.expressions import columns_in, condition, least_positive
from ledgerfed.tasks.statistics.plans.variables import Codebook, find
from ledgerfed.tasks.statistics.rows import Rows


def passing(rows: Rows, subset: Sequence[str], plan: AnalysisPlan) -> tuple[Rows, list[int]]:
    """Return the rows that pass all filters, and how many each removes of those that reach it."""
    removed = []
    for text in subset:
        passes = condition(text, rows.values, plan.codebook, plan.rules) == 1
        removed.append(len(rows) - int(passes.sum()))
        rows = rows[passes]
    return rows, removed


def narrowed(codebook: Codebook, subset: Sequence[str], rules: int | None) -> Codebook:
    """Return the codebook without the levels that a filter on one column excludes, unless it excludes all.

    From rules 9 on, it also keeps them if one is left, so that the term is there to be not estimable.
    A filter that keeps only positive numbers also raises a range above 0, so that it has a logarithm.
    """
    fewest_levels = 2 if plan_rules(rules).drops_terms else 1
    found = dict(codebook)
    for text in subset:
        match columns_in(text):
            case [name] if levels := find(codebook, name).levels:
                each_level = {name: np.arange(len(levels), dtype=np.float64)}
                passes = condition(text, each_level, codebook, rules) == 1
                kept = tuple(level for level in found[name].levels if passes[levels.index(level)])
                found[name] = replace(
                    found[name], levels=kept if len(kept) >= fewest_levels else found[name].levels
                )
            case [name] if (least := least_positive(text)) is not None:
                low, variable = floor(least * MILLION), found[name]
                if (variable.low or 0) <= 0 < low < (variable.high or 0):
                    found[name] = replace(variable, low=low)
    return found


def in_levels_of(rows: Rows, codebook: Codebook, narrower: Codebook) -> Rows:
    """Return rows that have passed the filters, with the indices of their levels in the narrower codebook."""
    values = dict(rows.values)
    for name in (
        name for name in values.keys() & codebook.keys() if narrower[name].levels != codebook[name].levels
    ):
        kept = narrower[name].levels
        places = [kept.index(level) if level in kept else np.nan for level in codebook[name].levels]
        values[name] = np.array([*places, np.nan])[np.nan_to_num(values[name], nan=-1).astype(np.intp)]
    return Rows(values)
