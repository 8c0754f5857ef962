"""Reads a model of `risk.model.predictions.export`, in any version, and computes its risks on a table."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError, NewerVersionError, NotFoundError
from ledgerfed.membership.scored_cases import ScoredCases
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import KNOTS_A_HORIZON, PARTS, Column, Point, RiskBasis, Shape
from ledgerfed.protocol.risk.rule import Condition, Rule
from ledgerfed.protocol.statistics.certified_model import RiskKind
from ledgerfed.tasks.risk.model.baseline import interval_midpoints
from ledgerfed.tasks.risk.model.cases.cohort import Cohort, EncodedCases
from ledgerfed.tasks.risk.model.imputation import completed
from ledgerfed.tasks.risk.model.predictions.export import FORMAT, VERSION
from ledgerfed.tasks.risk.model.predictions.overlap import Overlap
from ledgerfed.tasks.risk.scoring.cases import scored_cases

_REMEDY: Final = "write one with `ledgerfed models --export model.json`"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ExportedModel:
    """The values of docs/tasks/risk-export.md; `precision` [d, d] has the width of the `basis`."""

    hash: str
    round: int
    basis: RiskBasis
    coefficients: Floats
    intercepts: Floats
    baseline: Floats
    precision: Floats
    overlap: Overlap

    def log_odds(self, cohort: Cohort) -> Floats:
        """Return those of each case's hazards, [n, K]."""
        basis, design = self.basis, cohort.design
        X = completed(design, basis, self.precision) * self.overlap.factors(basis, design)
        log_odds = (X @ self.coefficients)[:, None] + self.intercepts
        if basis.knots and cohort.cases.since_entry is not None:
            times = (cohort.cases.since_entry[:, None] + interval_midpoints(basis)) * KNOTS_A_HORIZON
            log_odds += np.interp(np.log(times), np.log(basis.knots), self.baseline)
        return np.asarray(log_odds)

    def score(self, read: EncodedCases, columns: Sequence[str]) -> ScoredCases:
        """Return the cases with their risks; a file does not say who was in the training."""
        cohort = read.cohort(self.basis)
        kinds = [RiskKind.UNCERTAIN] * len(cohort)
        log_odds = self.log_odds(cohort)
        return scored_cases(self.basis, read, cohort, log_odds=log_odds, kinds=kinds, columns=columns)


def read_exported(path: Path, every: str | None = None) -> ExportedModel:
    """Return the model in a file; an event log has a case `every` so often, by default once a horizon.

    Raises:
        NotFoundError: there is no such file.
        InvalidValueError: it is no exported risk model, or is damaged.
        NewerVersionError: a later release has written it.
    """
    try:
        document = json.loads(path.read_bytes())
    except FileNotFoundError as error:
        raise NotFoundError(f"there is no model {path}; {_REMEDY}") from error
    except (ValueError, RecursionError) as error:
        raise InvalidValueError(f"{path} is no risk model in JSON ({error}); {_REMEDY}") from error
    if not isinstance(document, dict) or document.get("format") != FORMAT:
        raise InvalidValueError(
            f"{path} does not have the format {FORMAT!r}; only a study of the task risk has such a model: "
            f"{_REMEDY}"
        )
    if isinstance(version := document.get("version"), int) and version > VERSION:
        raise NewerVersionError(f"{path} has version {version}, after {VERSION}; upgrade ledgerfed")
    if every is not None and not document.get("horizon"):
        raise InvalidValueError(f"the model in {path} has no horizon; leave out --every {every}")
    try:
        return _read_model(document, every)
    except KeyError as error:
        raise InvalidValueError(f"the model in {path} lacks the key {error}; {_REMEDY}") from error
    except (InvalidValueError, ValueError, TypeError, AttributeError, IndexError) as error:
        raise InvalidValueError(f"the model in {path} is damaged ({error}); {_REMEDY}") from error


def _read_model(document: Mapping[str, Any], every: str | None) -> ExportedModel:
    if document["version"] == 1:  # its hazard does not depend on the time since entry
        document = {"knots": [1.0], "baseline": [0.0], **document}
    knots = tuple(round(knot * KNOTS_A_HORIZON) for knot in document["knots"])
    has_knots = len(knots) > 1
    basis = RiskBasis(
        outcome=document["outcome"],
        encodings=tuple(map(Encoding.from_document, document["encoders"])),
        columns=tuple(map(_read_column, document["columns"])),
        horizon=document["horizon"] or "",
        every=every or document["horizon"] or "",
        intervals=len(knots) + PARTS - 1 if has_knots else len(document["intercepts"]),
        limit=document["limit"] or 0,
        knots=knots if has_knots else (),
    )
    kept = [*range(len(basis.columns)), basis.width - 1]
    precision = np.eye(basis.width)
    precision[np.ix_(kept, kept)] = _numbers(document["precision"], len(kept), len(kept))
    apart = tuple(tuple(map(basis.modalities.index, pair)) for pair in document.get("apart", ()))
    return ExportedModel(
        hash=str(document["model"]),
        round=int(document["round"]),
        basis=basis,
        coefficients=_numbers([column["coefficient"] for column in document["columns"]], len(basis.columns)),
        intercepts=_numbers(document["intercepts"], basis.parts),
        baseline=_numbers(document["baseline"], len(knots)),
        precision=precision,
        overlap=Overlap(apart=apart),
    )


def _read_column(entry: Mapping[str, Any]) -> Column:
    return Column(
        modality=entry["modality"],
        feature=entry["feature"],
        centre=_decimal(entry["centre"]),
        scale=_decimal(entry["scale"]),
        log_shift=None if entry["log_shift"] is None else _decimal(entry["log_shift"]),
        shape=Shape(entry["shape"]),
        flag="rule" in entry or "=" in entry["feature"],
        point=_read_point(entry["point"]) if "point" in entry else None,
        rule=_read_rule(entry) if "rule" in entry else None,
    )


def _read_point(entry: Mapping[str, Any]) -> Point:
    variable, _, value = entry["name"].rpartition(" ")
    bounds = tuple(map(_decimal, entry["values"]))
    rises, falls = (bounds[:2], bounds[2:]) if entry["weights"][0] == 0 else ((), bounds)
    return Point(entry["modality"], variable, value, tuple(entry["features"]), rises, falls)


def _read_rule(column: Mapping[str, Any]) -> Rule:
    conditions = []
    for entry in column["rule"]:
        threshold = np.format_float_positional(float(entry["threshold"]), trim="-")
        condition = Condition(entry["feature"], entry["above"], threshold)
        is_flag = condition.label not in column["feature"]  # only the rule's words tell it from a number
        conditions.append(Condition(condition.feature, condition.above) if is_flag else condition)
    return Rule(column["modality"], tuple(conditions))


def _decimal(number: float) -> str:
    return repr(float(number))


def _numbers(values: object, *shape: int) -> Floats:
    numbers = np.array(values, np.float64)
    if numbers.shape != shape or not np.isfinite(numbers).all():
        raise InvalidValueError(f"{values!r:.60} are not {' by '.join(map(str, shape))} numbers")
    return numbers
