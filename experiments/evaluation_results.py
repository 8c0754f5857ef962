"""Reads the results that `ledgerfed evaluate` has written, for the programs that put them into pages."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError, NotFoundError

_NAMES: Final = frozenset({"line", "trial", "series", "own"})
"""The keys of a series' result that hold no error."""


def read_results(path: Path, keys: frozenset[str]) -> dict[str, Any]:
    """Return the results, which have these keys.

    Raises:
        NotFoundError: there is no such file.
        InvalidValueError: it does not hold such results.
    """
    try:
        document: dict[str, Any] = json.loads(path.read_text("utf-8"))
    except FileNotFoundError as error:
        raise NotFoundError(f"there are no results {path}") from error
    except (OSError, ValueError) as error:
        raise InvalidValueError(f"{path} holds no results: {error}") from error
    if not isinstance(document, dict) or not keys <= document.keys():
        raise InvalidValueError(f"{path} holds no results; it needs {', '.join(sorted(keys))}")
    return document


def read_series(path: Path) -> list[dict[str, Any]]:
    """Return the errors by series in a results.json of `ledgerfed evaluate`.

    Raises:
        NotFoundError: there is no such file.
        InvalidValueError: it holds no such results.
    """
    document = read_results(path, frozenset())
    series = document.get("series")
    if not isinstance(series, list) or not series or not all(map(_is_result, series)):
        raise InvalidValueError(f"{path} holds no results; give a results.json of `ledgerfed evaluate`")
    return series


def _is_result(one: object) -> bool:
    return (
        isinstance(one, dict)
        and {"line", "trial", "series", "naive", "alone", "together"} <= one.keys()
        and all(isinstance(value, str if key in _NAMES else int | float) for key, value in one.items())
    )
