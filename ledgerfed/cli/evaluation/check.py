"""Compares the results of an evaluation with those of an earlier run, which are never written over."""

from __future__ import annotations

import json
import math
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.files import is_same_file

TOLERANCE: Final = 2e-3
"""Relative difference that `--check` forgives: other processors add up in another order."""
_NAMES: Final = frozenset({"line", "trial", "series", "own"})
"""The keys of a series' result that hold no error."""


def read_results(path: Path, keys: frozenset[str]) -> dict[str, Any]:
    """Return committed results, which have these keys.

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
        InvalidValueError: it holds no such results, or those of release 80fc69b.
    """
    document = read_results(path, frozenset())
    series = document.get("series")
    if series is None and "exactness" in document:
        raise InvalidValueError(
            f"{path} holds results of release 80fc69b, which measured other methods on other rows; "
            "run `ledgerfed evaluate` once, and check against the results.json that it writes"
        )
    if not isinstance(series, list) or not series or not all(map(_is_result, series)):
        raise InvalidValueError(f"{path} holds no results; give a results.json of `ledgerfed evaluate`")
    return series


def differences(found: Sequence[Mapping[str, Any]], committed: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return a sentence for each error that differs by more than TOLERANCE, and each series that one lacks.

    Trials that were not run do not count, nor do baselines that only one of the two runs had installed.
    """
    ours, theirs = ({(one["trial"], one["series"]): one for one in run} for run in (found, committed))
    trials = {trial for trial, _ in ours}
    lines = [f"{t} {name} is missing" for t, name in theirs if t in trials and (t, name) not in ours]
    for (trial, name), one in ours.items():
        if (other := theirs.get((trial, name))) is None:
            lines.append(f"{trial} {name} is not committed")
            continue
        lines += [
            f"{trial} {name} {method} is {one[method]}, committed is {other[method]}"
            for method in sorted((one.keys() & other.keys()) - _NAMES)
            if not math.isclose(one[method], other[method], rel_tol=TOLERANCE)
        ]
    return lines


def output_folder(directory: Path, names: Iterable[str], checked: Path | None) -> Path:
    """Return where to write the files `names`: `directory`, or its `checked/` if one of them is `checked`."""
    outputs = [directory / name for name in names]
    if checked is None or not any(is_same_file(path, checked) for path in outputs):
        return directory
    (directory / "checked").mkdir(exist_ok=True)
    return output_folder(directory / "checked", [path.name for path in outputs], checked)


def _is_result(one: object) -> bool:
    return (
        isinstance(one, dict)
        and {"line", "trial", "series", "naive", "alone", "together"} <= one.keys()
        and all(isinstance(value, str if key in _NAMES else int | float) for key, value in one.items())
    )
