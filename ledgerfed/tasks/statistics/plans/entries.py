"""A plan's columns and analyses as a person writes them."""

from __future__ import annotations

from decimal import Decimal
from typing import Any

from ledgerfed.protocol.statistics.analysis_plan import COX, Analysis, Curves, Describe, Regression, Variable
from ledgerfed.protocol.statistics.fit_methods import CHOICES
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.tasks.statistics.plans.planned_validation import written_validation
from ledgerfed.tasks.statistics.plans.variables import variable_of, written


def written_column(variable: Variable) -> dict[str, Any]:
    """Return a column's entry in `[columns]`."""
    dates = variable_of(variable.name, {"date": True})
    is_any_date = variable.is_date and (variable.low, variable.high) == (dates.low, dates.high)
    ends = [_number(end) for end in (variable.low, variable.high) if end is not None and not is_any_date]
    entry: dict[str, Any] = {"expression": variable.expression, "range": ends, "levels": [*variable.levels]}
    entry |= {"skewed": variable.skewed, "date": variable.is_date, "visit": variable.visit}
    entry |= {"label": variable.label, "unit": variable.measured_in}
    return {key: value for key, value in entry.items() if value}


def written_analysis(analysis: Analysis) -> dict[str, Any]:
    """Return the `[[analysis]]` that gives an analysis."""
    keys: dict[str, Any]
    if isinstance(analysis, Describe):
        keys = {"columns": [*analysis.columns], "by": analysis.by, "categorical": [*analysis.categorical]}
    elif isinstance(analysis, Curves):
        times = [*map(_number, analysis.times)]
        keys = {"time": analysis.time, "event": analysis.event, "by": analysis.by, "times": times}
        keys |= {"competing": analysis.competing, "weights_col": analysis.weights and analysis.weights.name}
        keys |= {"propensity": analysis.propensity and analysis.propensity.formula}
        keys |= {"estimand": analysis.estimand} if "estimand" in analysis.chosen() else {}
    elif isinstance(analysis, Validation):
        keys = written_validation(analysis)
    else:
        keys = _of_fit(analysis)
    keys["subset"] = [*analysis.subset]
    return {"name": analysis.name, "kind": analysis.kind} | {
        key: value for key, value in keys.items() if value
    }


def _of_fit(fit: Regression) -> dict[str, Any]:
    methods, is_cox = fit.methods, fit.family == COX
    weights = "weights_col" if is_cox else "freq_weights" if methods.frequencies else "var_weights"
    chosen = methods.chosen() | (
        {"cov_type"} if fit.propensity or methods.competing or methods.by_patient else set()
    )
    return {
        "formula": fit.formula,
        **({"event": fit.event} if is_cox else {"family": fit.family}),
        **{key: getattr(methods, key) for key in CHOICES if key in chosen},
        "offset": fit.offset and fit.offset.name,
        weights: fit.weights and fit.weights.name,
        "strata": [*methods.strata],
        "entry": methods.entry,
        "competing": methods.competing,
        "heterogeneity": [fit.terms[term].name for term in methods.heterogeneity],
        "propensity": fit.propensity and fit.propensity.formula,
    }


def _number(millionths: int) -> int | float:
    exact = Decimal(written(millionths))
    return int(exact) if exact == exact.to_integral_value() else float(exact)
