"""The plan that validates a risk model: its columns, its two analyses, and what a site demands of them."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.certified_model import (
    FOLLOW_UP,
    IN_TRAINING,
    MODEL_RISK,
    PREDICTORS,
    RISK_KIND,
    SINCE_ENTRY,
    PredictorsRead,
    RiskKind,
)
from ledgerfed.protocol.statistics.validation import VALIDATE
from ledgerfed.tasks.statistics.plans.planned_validation import written_validation
from ledgerfed.tasks.statistics.plans.variables import variable_of

CLUSTER: Final = "patient"
INPUTS: Final = {"name": "inputs", "kind": "describe", "columns": [RISK_KIND, PREDICTORS]}
"""The analysis that counts which risks the cases got, and how completely they were read."""
_MOST_HORIZONS: Final = 1_000_000
_DURATION: Final = re.compile(r"([0-9]{1,9}(?:\.[0-9]{1,6})?) ?([A-Za-z]*)")
_REMEDY: Final = "keep what `ledgerfed study validate --write FILE` has written"


def horizon_of(basis: RiskBasis) -> tuple[float, str]:
    """Return the horizon as a number and its unit, in which the follow-up is given too."""
    match = _DURATION.fullmatch(basis.horizon)
    if match is None:
        return 1.0, "horizons"
    number, unit = match.groups()
    return float(number), unit


def model_columns(basis: RiskBasis) -> dict[str, dict[str, Any]]:
    """Return the codebook's entries of the columns that a model gives."""
    columns: dict[str, dict[str, Any]] = {
        basis.outcome: {"range": [0, 1]},
        MODEL_RISK: {"range": [0, 1]},
        IN_TRAINING: {"range": [0, 1]},
        RISK_KIND: {"levels": [kind.value for kind in RiskKind]},
        PREDICTORS: {"levels": [level.value for level in PredictorsRead]},
    }
    if basis.horizon:
        horizon, unit = horizon_of(basis)
        columns[FOLLOW_UP] = {"range": [0, horizon]}
        if unit:
            columns[FOLLOW_UP]["unit"] = unit
        columns[SINCE_ENTRY] = {"range": [0, _MOST_HORIZONS]}
    return columns


def model_validation(basis: RiskBasis, chosen: Mapping[str, Any]) -> dict[str, Any]:
    """Return the `[[analysis]]` of a model with further keys; one that is None is left out."""
    entry = {"name": "validation", "kind": VALIDATE, **_list_fixed_keys(basis), **chosen}
    return {key: value for key, value in entry.items() if value is not None}


def further_names(plan: AnalysisPlan, basis: RiskBasis) -> tuple[str, ...]:
    """Return the columns that a plan reads besides those that its model gives."""
    given = model_columns(basis)
    read = (variable.name for variable in plan.variables if variable.expression is None)
    return tuple(name for name in read if name not in given)


def require_true_to_model(plan: AnalysisPlan) -> None:
    """Raise InvalidValueError if a plan could show other risks, outcomes or patients as its model's."""
    if plan.risk_model is None:
        return
    basis = plan.risk_model.basis
    for name, entry in model_columns(basis).items():
        if plan.codebook.get(name) != variable_of(name, entry):
            raise InvalidValueError(f"the model's column {name!r} is changed or unused; {_REMEDY}")
    if plan.cluster_col != CLUSTER:
        raise InvalidValueError(f"with a risk_model, cluster_col is {CLUSTER!r}; {_REMEDY}")
    for validation in plan.validations:
        keys = written_validation(validation)
        needed = _list_fixed_keys(basis) if plan.validates_model(validation) else {"trained": IN_TRAINING}
        for key, value in needed.items():
            if keys.get(key) != value:
                raise InvalidValueError(f"{validation.name!r} must have {key} = {value!r}; {_REMEDY}")
        if plan.inputs_of(validation) is None:
            raise InvalidValueError(
                f"no analysis describes {RISK_KIND} and {PREDICTORS} in the rows of {validation.name!r}; "
                f"{_REMEDY}"
            )


def _list_fixed_keys(basis: RiskBasis) -> dict[str, Any]:
    keys = {"outcome": basis.outcome, "risk": MODEL_RISK, "trained": IN_TRAINING}
    if not basis.horizon:
        return {**keys, "time": None}
    horizon, _ = horizon_of(basis)
    return {**keys, "time": FOLLOW_UP, "horizon": horizon, "since_entry": SINCE_ENTRY}
