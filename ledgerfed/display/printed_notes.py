"""Chooses the notes that a command prints beside its result.

Rules:
1. every alarm is printed;
2. the weightiest other notes fill what is left of `MOST_PRINTED` places, but never a routine one;
3. notes of one kind take one place: the weightiest stands for the rest, with their number;
4. a last line counts what is not printed, and says if some of that is decisive or concerns the data;
5. with `details`, every note is printed, in the order given.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.display.notes import Weight, distinct, kind_of, weight_of

MOST_PRINTED: Final = 3


@dataclass(frozen=True, slots=True)
class PrintedNotes:
    """The lines of the `alarms`, which stand above a result, and of the `others`, which follow it."""

    alarms: list[str]
    others: list[str]


def printed_notes(notes: Iterable[str], *, details: bool = False) -> PrintedNotes:
    """Return the lines for a result's notes."""
    notes = distinct(notes)
    alarms = [note for note in notes if weight_of(note) is Weight.ALARM]
    others = [note for note in notes if weight_of(note) is not Weight.ALARM]
    alarm_lines = [f"warning: {note}" for note in alarms]
    if details:
        return PrintedNotes(alarm_lines, [f"note: {note}" for note in others])

    others.sort(key=weight_of, reverse=True)
    places = max(MOST_PRINTED - len(_by_kind(alarms)), 0)
    groups = _by_kind([note for note in others if weight_of(note) is not Weight.ROUTINE])[:places]
    lines = []
    for first, *alike in groups:
        lines.append(f"note: {first} (and {len(alike):,} more like it)" if alike else f"note: {first}")
    printed = {group[0] for group in groups}
    if hidden := [note for note in others if note not in printed]:
        lines.append(_count_of(hidden, is_all=not (alarms or groups)))
    return PrintedNotes(alarm_lines, lines)


def _by_kind(notes: Sequence[str]) -> list[list[str]]:
    """Return the notes in groups of one kind; a note without a kind is a group of its own."""
    groups: dict[str, list[str]] = {}
    for note in notes:
        groups.setdefault(kind_of(note) or note, []).append(note)
    return list(groups.values())


def _count_of(hidden: Sequence[str], *, is_all: bool) -> str:
    """Return the line on the notes that are not printed."""
    weights = [weight_of(note) for note in hidden]
    noun = "note" if len(hidden) == 1 else "notes"
    line = f"--details has {len(hidden):,} {noun}" if is_all else f"--details has {len(hidden):,} more {noun}"
    if Weight.DECISIVE in weights:
        count, what = weights.count(Weight.DECISIVE), "that could also change your decision"
    elif Weight.ORDINARY in weights:
        count, what = weights.count(Weight.ORDINARY), "on how your data were read, changed or left out"
    else:
        return f"{line} on the method"
    return f"{line} {what}" if count == len(hidden) else f"{line}, with {count:,} {what}"
