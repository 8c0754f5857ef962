"""Keeps the models behind a node's newest forecasts, so that its dashboard need not fit them again."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.tasks.forecast.files import MODELS
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.model.tried import COLUMNS, Tried, tried


@dataclass(frozen=True, slots=True)
class KeptModels:
    """The `family` that the member had named, or "auto", and the models of its `series`."""

    family: str
    series: Tried


def keep_models(directory: Path, family: str, found: Sequence[Forecast]) -> None:
    """Replace the kept models by those of these forecasts; ConfigurationError: they cannot be written."""
    document = {"family": family, "series": tried(found)}
    try:
        write_whole(directory / MODELS, json.dumps(document).encode(), private=True)
    except OSError as error:
        raise ConfigurationError(f"cannot write {directory / MODELS}: {error.strerror}") from error


def kept_models(directory: Path) -> KeptModels | None:
    """Return the models behind the newest forecasts; None if an earlier release made those, or nobody.

    ConfigurationError: the file is damaged.
    """
    try:
        document = json.loads((directory / MODELS).read_text("utf-8"))
        series = {
            name: [{column: row[column] for column in COLUMNS} for row in rows]
            for name, rows in {**document["series"]}.items()
        }
        return KeptModels(document["family"], series)
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise ConfigurationError(
            f"{directory / MODELS} is damaged; the node writes it anew at its next start: {error}"
        ) from error


def is_outdated(directory: Path, family: str) -> bool:
    """Return whether the newest forecasts were made with another family, or their models are damaged."""
    try:
        kept = kept_models(directory)
    except ConfigurationError:
        return True
    return kept is not None and kept.family != family
