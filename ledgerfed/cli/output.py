"""What a command says: lines for people, or one JSON object, on stdout; everything else on stderr."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

MOST_ROWS: Final = 200
"""The rows of a table that are printed, if they are not asked for one by one."""


def emit(document: Mapping[str, Any], *, as_json: bool, lines: Iterable[str]) -> None:
    """Print the document as one line of JSON, or the lines."""
    if as_json:
        sys.stdout.write(json.dumps(document, sort_keys=False) + "\n")
    else:
        sys.stdout.writelines(f"{line}\n" for line in lines)
    sys.stdout.flush()


def aligned(columns: Mapping[str, Sequence[Any]], decimal: str = ".") -> list[str]:
    """Return the columns as lines of text, the first to the left, the others to the right."""
    shown = [[name, *_shown(values, decimal)] for name, values in columns.items()]
    widths = [max(map(len, cells)) for cells in shown]
    return [
        "  ".join([row[0].ljust(widths[0]), *map(str.rjust, row[1:], widths[1:])])
        for row in zip(*shown, strict=True)
    ]


def shortened(
    columns: Mapping[str, Sequence[Any]], decimal: str = ".", remedy: str = "-o FILE writes all"
) -> list[str]:
    """Return `aligned` lines of at most `MOST_ROWS` rows; a last line says how many there are, and `remedy`.

    Rows with the same first cell, such as those of one series, are shown together or not at all. The first
    series is always whole.
    """
    first = next(iter(columns.values()))
    starts = [row for row in range(1, len(first)) if first[row] != first[row - 1]]
    if len(first) <= MOST_ROWS or not starts:
        return aligned(columns, decimal)
    stop = max((row for row in starts if row <= MOST_ROWS), default=starts[0])
    lines = aligned({name: values[:stop] for name, values in columns.items()}, decimal)
    return [*lines, f"the first {stop:,} of {len(first):,} rows; {remedy}"]


def _shown(values: Sequence[Any], decimal: str) -> list[str]:
    largest = max((abs(value) for value in values if isinstance(value, float)), default=0.0)
    decimals = next((d for d in range(6) if largest * 10**d >= 1000), 6)
    return [
        f"{value:.{decimals}f}".replace(".", decimal)
        if isinstance(value, float)
        else str(value).removesuffix(" 00:00:00")
        for value in values
    ]
