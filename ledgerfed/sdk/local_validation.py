"""`ledgerfed.validate_model`: an exported risk model on one table, without a consortium."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Unpack, cast

from ledgerfed.data.modalities.reading.source import with_rows_where
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.files import read_toml
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.validation.model import note_case_definition
from ledgerfed.sdk.keywords import Place
from ledgerfed.sdk.signature import with_keywords
from ledgerfed.sdk.validation_keywords import LocalValidationKeywords, chosen_measures
from ledgerfed.sdk.values import file_errors
from ledgerfed.tasks.risk.model.cases.cohort import encode_cases
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.own_settings import OwnSettings
from ledgerfed.tasks.risk.scoring.exported import read_exported
from ledgerfed.tasks.statistics.results import ValidationResult, result_of
from ledgerfed.tasks.statistics.single_site_validation import validate_alone


@with_keywords
def validate_model(model: Place, table: Any, **given: Unpack[LocalValidationKeywords]) -> ValidationResult:
    """Validate an exported risk model on your own table, as `ledgerfed validate` does.

    Parameters
    ----------
    model : str or path
        The file of `ledgerfed models --export`.
    table : DataFrame or path
        The outcomes as a risk study takes them. `modalities` may be frames, too.

    Returns
    -------
    ValidationResult
        Discrimination, calibration and net benefit, with `summary()` and `plot()`.

    Raises
    ------
    NotFoundError
        A file or a column is missing.
    InvalidValueError
        The model, a table or a keyword cannot be used.
    FitError
        There are too few patients with or without an event.
    """
    return cast("ValidationResult", result_of(local_validation(model, table, given)))


def local_validation(model: Place, table: Any, given: Mapping[str, Any]) -> AnalysisResult:
    """Return the result of `validate_model` as the commands show it."""
    if not isinstance(model, str | os.PathLike):
        raise InvalidValueError(f"model is the path of an exported model, got a {type(model).__name__}")
    keys, columns = chosen_measures(given)
    with file_errors():
        exported = read_exported(Path(model), given["every"] and str(given["every"]))
        basis = exported.basis
        data = RiskData(
            table, given["modalities"] or {}, given["series"] or "unique_id", given["time"] or "ds"
        )
        mapping = read_toml(Path(given["mapping"]), "correct --mapping") if given["mapping"] else None
        settings = replace(OwnSettings.of(data, mapping), time_format=given["time_format"])
        settings.require_known(basis.modalities)
        data = replace(data, outcomes=with_rows_where(data.outcomes, given["where"]))
        cases = encode_cases(settings.applied(data), replace(basis, outcome=given["target"] or basis.outcome))
        shown = validate_alone(basis, partial(exported.score, cases), keys, columns)
    if shown.problem is not None:
        raise FitError(shown.problem)
    about = (
        f"the risks are those of {Path(model).name}, which names the model {exported.hash} of round "
        f"{exported.round}. The file does not prove that, or say who was in the training; for such patients "
        "the figures are optimistic"
    )
    return replace(shown, notes=(about, *note_case_definition(basis), *shown.notes))
