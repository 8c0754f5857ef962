"""What `ledgerfed simulate` prints for any task: the verdict, then a few rows, then the weightiest notes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import dropwhile, groupby
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.display.printed_notes import printed_notes

if TYPE_CHECKING:
    from ledgerfed.data.gain import Gain

FEW_ROWS: Final = 15
FEW_MEMBERS: Final = 8
UNKNOWN: Final = "Whether joining pays cannot be told"
_ANSWERS: Final = {1: "Joining pays", 0: "It is not clear whether joining pays", -1: "Joining does not pay"}


def verdict(gain: Gain, measure: str, members: int, least: float = 0.0) -> list[str]:
    """Return whether joining pays, and the evidence; fewer per cent than `least` make no difference."""
    if (ends := gain.ratios()) is None:
        return [f"{UNKNOWN}: too little was held out for a confidence interval."]
    high, low = (100 * (1 - ratio) for ratio in ends)
    if max(-low, high) < least or (gain.shown() and abs(gain.percent) < least):
        answer = "Joining makes practically no difference"
    else:
        answer = _ANSWERS[gain.shown()]
    return [
        f"{answer}: {measure} is {gain.size()} than with local models.",
        f"That is the geometric mean of {members} members; the gain's 95 % confidence interval is "
        f"{low:z.1f} to {high:z.1f} %.",
    ]


def report(
    first: Sequence[str],
    *tables: Sequence[str],
    notes: Iterable[str],
    last: Iterable[str],
    heading: Sequence[str] = (),
    details: bool = False,
) -> list[str]:
    """Return the parts that have lines, with an empty line between them.

    Alarms stand between the `heading` and the verdict, which is `first`. Without `details`, only the
    weightiest notes are printed (`display.printed_notes`).
    """
    printed = printed_notes((note for note in notes if note not in first), details=details)
    parts = ([*heading, *printed.alarms], first, *tables, [*printed.others, *last])
    return [line for part in parts if part for line in ("", *part)][1:]


def first_steps(columns: Mapping[str, Sequence[Any]], most: int, closed: list[bool]) -> dict[str, list[Any]]:
    """Return at most so many rows: equally many of each of the first series, which the first column names."""
    names = next(iter(columns.values()))
    series = [[*rows] for _, rows in groupby(range(len(names)), names.__getitem__)][:most]
    each = most // len(series)
    # A series that is not shown whole begins with its first open row, so that it shows a number.
    series = [rows if len(rows) <= each else [*dropwhile(closed.__getitem__, rows)] for rows in series]
    kept = [row for rows in series for row in rows[:each]]
    return {name: [values[row] for row in kept] for name, values in columns.items()}


def with_gains(columns: Mapping[str, list[Any]], decimal: str = ".") -> dict[str, list[Any]]:
    """Return a table with its gain and the gain's interval as text in per cent, if it has them."""
    shown = dict(columns)
    if "gain" in shown:  # there is none without a federation
        shown["gain"] = ["-" if gain is None else f"{gain:z.1f} %" for gain in shown["gain"]]
        ends = zip(shown.pop("gain-lo-95"), shown.pop("gain-hi-95"), strict=True)
        shown["95 % interval"] = [
            "-" if low is None else f"{low:z.1f} to {high:z.1f} %" for low, high in ends
        ]
        shown |= {
            name: [one.replace(".", decimal) for one in shown[name]] for name in ("gain", "95 % interval")
        }
    return shown
