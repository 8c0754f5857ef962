"""An analysis's filters: the rows that pass them, and the levels that these rows can still have."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from math import floor

import numpy as np

from ledgerfed.data.tables.conditions.expressions import columns_in, evaluate_filter, least_positive
from ledgerfed.data.tables.conditions.levels import look_up
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan
from ledgerfed.protocol.versions import plan_rules
from ledgerfed.tasks.statistics.plans.variables import Codebook, find_variable
from ledgerfed.tasks.statistics.rows import Rows


def apply_filters(rows: Rows, subset: Sequence[str], plan: AnalysisPlan) -> tuple[Rows, list[int]]:
    """Return the rows that pass all filters, and how many each removes of those that reach it."""
    removed = []
    for text in subset:
        passes = evaluate_filter(text, rows.values, plan.codebook, plan.rules) == 1
        removed.append(len(rows) - int(passes.sum()))
        rows = rows[passes]
    return rows, removed


def narrow_codebook(codebook: Codebook, subset: Sequence[str], rules: int | None) -> Codebook:
    """Return the codebook without the levels that a filter on one column excludes, unless it excludes all.

    From rules 9 on, it also keeps them if one is left, so that the term is there to be not estimable.
    A filter that keeps only positive numbers also raises a range above 0, so that it has a logarithm.
    """
    fewest_levels = 2 if plan_rules(rules).drops_terms else 1
    narrower = dict(codebook)
    for text in subset:
        names = columns_in(text)
        if len(names) != 1:
            continue
        name = names[0]
        all_levels = find_variable(codebook, name).levels
        variable = narrower[name]  # as the filters before this one have left it

        if all_levels:
            row_of_each_level = {name: np.arange(len(all_levels), dtype=np.float64)}
            passes = evaluate_filter(text, row_of_each_level, codebook, rules) == 1
            kept = tuple(level for level in variable.levels if passes[all_levels.index(level)])
            if len(kept) >= fewest_levels:
                narrower[name] = replace(variable, levels=kept)
            continue

        least = least_positive(text)
        if least is None:
            continue
        low = floor(least * MILLION)
        has_no_logarithm = (variable.low or 0) <= 0
        if has_no_logarithm and 0 < low < (variable.high or 0):
            narrower[name] = replace(variable, low=low)
    return narrower


def reindex_levels(rows: Rows, codebook: Codebook, narrower: Codebook) -> Rows:
    """Return rows that have passed the filters, with the indices of their levels in the narrower codebook."""
    values = dict(rows.values)
    for name in values.keys() & codebook.keys():
        kept = narrower[name].levels
        if kept == codebook[name].levels:
            continue
        new_indices = [kept.index(level) if level in kept else np.nan for level in codebook[name].levels]
        values[name] = look_up(new_indices, values[name])
    return Rows(values)
