"""A finished plan as a person would write it, so that a successor can start from it."""

from __future__ import annotations

from dataclasses import replace
from decimal import Decimal
from typing import Any

from ledgerfed.protocol.analysis_plan import ROUND_TO, Analysis, AnalysisPlan, Curves, Describe, Variable
from ledgerfed.tasks.statistics.plan_file import CONTROLS, WrittenPlan
from ledgerfed.tasks.statistics.variables import written


def as_written(plan: AnalysisPlan) -> WrittenPlan:
    """Return what `finished` turns into this plan, or into the same without flags."""
    return WrittenPlan(
        min_cell=plan.min_cell,
        round_to=plan.round_to or ROUND_TO,
        rows_per_column=plan.rows_per_column,
        columns={variable.name: _column(variable) for variable in plan.variables},
        analysis=[*map(_analysis, plan.analyses)],
    )


def with_changes(earlier: WrittenPlan, document: dict[str, Any]) -> WrittenPlan:
    """Return a plan with the columns, analyses and controls of a TOML document, and remove their keys.

    A column or an analysis replaces the one of its name. InvalidValueError: a part is misplaced.
    """
    controls = {key: document[key] for key in CONTROLS if key in document}
    changes = WrittenPlan.taken_from(document)
    analyses, added = {one["name"]: one for one in earlier.analysis}, []
    for one in changes.analysis:
        name = one.get("name", one.get("kind")) if isinstance(one, dict) else None
        if isinstance(name, str) and name in analyses:
            analyses[name] = one
        else:
            added.append(one)
    columns = {**earlier.columns, **changes.columns}
    return replace(earlier, columns=columns, analysis=[*analyses.values(), *added], **controls)


def _column(variable: Variable) -> dict[str, Any]:
    ends = [_number(end) for end in (variable.low, variable.high) if end is not None]
    entry = {"range": ends, "levels": [*variable.levels], "skewed": variable.skewed}
    return {key: value for key, value in entry.items() if value}


def _analysis(analysis: Analysis) -> dict[str, Any]:
    keys: dict[str, Any]
    if isinstance(analysis, Describe):
        keys = {"columns": [*analysis.columns], "by": analysis.by}
    elif isinstance(analysis, Curves):
        times = [*map(_number, analysis.edges[1:])]
        keys = {"time": analysis.time, "event": analysis.event, "by": analysis.by, "times": times}
    elif analysis.has_intercept:
        keys = {"formula": analysis.formula, "family": analysis.family}
    else:
        keys = {"formula": analysis.formula, "event": analysis.event}
    return {"name": analysis.name, "kind": analysis.kind} | {k: v for k, v in keys.items() if v is not None}


def _number(millionths: int) -> int | float:
    exact = Decimal(written(millionths))
    return int(exact) if exact == exact.to_integral_value() else float(exact)
