"""Turns text with a few levels, such as the kind of a promotion, into indicators of 0 and 1.

Rules:
- the levels are those of the rows with a value; letter case and surrounding spaces do not matter;
- the most frequent one is the reference, and each other gets an indicator, such as `promotion=tv`;
- an empty cell is missing, unless over a twentieth are empty: then that is a level;
- a level that training has not seen counts as the reference in past rows, with a note. For a row to forecast
  it is refused, except on a node, which must go on.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.data.tables.values.numbers import is_number
from ledgerfed.display.notes import decisive, routine
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import some_of

MOST_LEVELS: Final = 12
_ROWS_PER_LEVEL: Final = 5
_FEW_EMPTY: Final = 0.05


@dataclass(frozen=True, slots=True, eq=False)
class Levels:
    """A `column` as `indicators`, float64 [n] by name; `unseen` levels count as the `reference`."""

    column: str
    reference: str
    indicators: Mapping[str, Floats]
    unseen: tuple[str, ...]
    unseen_ahead: tuple[str, ...] = ()

    def require_seen_ahead(self) -> None:
        """Raise InvalidValueError if a row to forecast has a level that training has not seen."""
        if self.unseen_ahead:
            raise InvalidValueError(
                f"{self.column!r} has {some_of(self.unseen_ahead)} in the rows to forecast, which no row had "
                f"in training; write the level that is most like it, such as {self.reference!r}"
            )

    def note(self) -> str:
        """Return a sentence on how the column is used."""
        return routine(
            f"{self.column!r} is text with levels: each is compared with {self.reference!r}", "levels"
        )

    def doubts(self) -> list[str]:
        """Return a sentence on the levels that training has not seen, if there are any."""
        said = f"{self.column!r} has {some_of(self.unseen)}, which no row had in training"
        return (
            [decisive(f"{said}; counted as {self.reference!r}. Check the spelling", "unseen levels")]
            if self.unseen
            else []
        )


def levels_of(
    column: str, codes: Integers, cells: Sequence[object], valued: Booleans, known: Collection[str] | None
) -> Levels | None:
    """Return the levels of a column whose rows have `cells[codes]`; None if it is not to be used so.

    `valued` are the rows with a value. `known` are the covariates of a trained model, None before training.
    """
    texts = np.array([cell.strip().casefold() if isinstance(cell, str) else "" for cell in cells], object)
    names, places = np.unique(texts, return_inverse=True)
    codes = places[codes]
    counts = np.bincount(codes[valued], minlength=len(names))
    ranked = [str(names[at]) for at in np.argsort(-counts, kind="stable")]
    empty = (names == "")[codes]
    if known is not None:
        own = [name.removeprefix(f"{column}=") for name in known if name.startswith(f"{column}=")]
    elif empty[~valued].all():
        return None
    else:
        own = _to_compare(ranked[: np.count_nonzero(counts)], empty[valued])
    if not own:
        return None
    reference, *unseen = [level for level in ranked if level and level not in own] or ["the usual level"]
    missing = empty & ("" not in own)
    indicators = {f"{column}={level}": np.where(missing, np.nan, (names == level)[codes]) for level in own}
    ahead = tuple(level for level in unseen if not counts[names == level].any())
    return Levels(column, reference, indicators, tuple(unseen), ahead)


def _to_compare(seen: Sequence[str], empty: Booleans) -> list[str]:
    """Return the levels but the first; none if they are too many, or numbers that could not be read."""
    words = [level for level in seen if level]
    few = len(words) <= min(MOST_LEVELS, len(empty) // _ROWS_PER_LEVEL)
    if not words or not few or 2 * sum(map(is_number, words)) > len(words):
        return []
    compared = sorted(words[1:])
    if empty.mean() > _FEW_EMPTY:
        compared.append("")
    return compared
