"""Keeps the notes on thousands of series readable: of many that are alike, a few stand for the rest."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from ledgerfed.limits import MOST_NAMED, some_of

_PARTICULARS: Final = re.compile(r"'[^']*'|\"[^\"]*\"|\d+")
_EXAMPLES: Final = 3


def about_series(notes: Mapping[str, Sequence[str]], every: int | None) -> list[str]:
    """Return lines for notes, given with the names of the series that each is about.

    A line begins with these names, unless it is about `every` series; with None, the notes name their series.
    """
    alike: dict[str, list[str]] = {}
    for note in notes:
        alike.setdefault(_kind(note), []).append(note)
    lines = []
    for kind in alike.values():
        shown = kind if len(kind) <= MOST_NAMED else kind[:_EXAMPLES]
        lines += [n if every in (None, len(notes[n])) else f"{some_of(notes[n])}: {n}" for n in shown]
        if others := [name for note in kind[len(shown) :] for name in notes[note]]:
            lines.append(f"likewise for {some_of(others)}")
    return lines


def condensed(notes: Sequence[str]) -> tuple[str, ...]:
    """Return the notes; of many that differ only in names and numbers, the first and a count of the rest."""
    kinds = [_kind(note) for note in notes]
    return tuple(_first_of_each(notes, kinds, Counter(kinds)))


def _first_of_each(notes: Sequence[str], kinds: Sequence[str], counts: Mapping[str, int]) -> Iterable[str]:
    seen = Counter[str]()
    for note, kind in zip(notes, kinds, strict=True):
        seen[kind] += 1
        if seen[kind] <= MOST_NAMED or counts[kind] == MOST_NAMED + 1:
            yield note
        if seen[kind] == MOST_NAMED and counts[kind] > MOST_NAMED + 1:
            yield f"and {counts[kind] - MOST_NAMED:,} more notes like the last"


def _kind(note: str) -> str:
    return _PARTICULARS.sub("", note)
