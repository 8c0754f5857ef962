"""Notes on a result, as values with a kind and a weight.

Rules:
- a note is its text for commands, JSON and `notes`, so that it stands wherever a `str` did;
- code asks for a note's kind or weight, and never searches its words;
- a plain `str` among notes has no kind, and the weight `ORDINARY`;
- an f-string or a method of `str` drops kind and weight; `reworded` and `prefixed` keep them.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import IntEnum
from typing import Final, Self
from warnings import WarningMessage

from ledgerfed.display.wording import Wording, compose, is_for_it

SHARE_THAT_MATTERS: Final = 0.05
"""Statisticians commonly take a loss of fewer rows as harmless (Schafer 1999, Stat Methods Med Res 8:3)."""


class Weight(IntEnum):
    """How much a note matters to whoever reads the result.

    Attributes:
        ROUTINE: it explains the method.
        ORDINARY: it says how the data were read, changed or left out.
        DECISIVE: it could change the reader's decision.
        ALARM: the result may be void, so it stands above the verdict.
    """

    ROUTINE = 0
    ORDINARY = 1
    DECISIVE = 2
    ALARM = 3


class Note(Wording):
    """A note's text, with any plain form that it has.

    Attributes:
        kind: the same for notes that are alike, which a command prints as one.
        weight: how much it matters.
        about: the column, series or member that it concerns, if code needs to know.
    """

    kind: str
    weight: Weight
    about: str

    def __new__(cls, text: str, kind: str = "", weight: Weight = Weight.ORDINARY, about: str = "") -> Self:
        """Return the text as a note."""
        note = super().__new__(cls, text, text, is_for_it=is_for_it(text))
        note.kind, note.weight, note.about = kind, weight, about
        return note


def routine(text: str, kind: str = "") -> Note:
    """Return a note on the method, which only `--details` prints and a page folds away."""
    return Note(text, kind, Weight.ROUTINE)


def decisive(text: str, kind: str = "") -> Note:
    """Return a note that could change the reader's decision."""
    return Note(text, kind, Weight.DECISIVE)


def alarm(text: str, kind: str = "") -> Note:
    """Return a note that says that a result may be void."""
    return Note(text, kind, Weight.ALARM)


def on_column(origin: str, column: str, text: str, kind: str = "", weight: Weight = Weight.ORDINARY) -> Note:
    """Return a note about one column of a table; a `text` that is a note keeps its kind and weight."""
    if isinstance(text, Note):
        kind, weight = text.kind, text.weight
    return Note(f"{origin}, {column!r}: {text}", kind, weight, about=column)


def weight_of_loss(lost: float, total: float) -> Weight:
    """Return the weight of a note that so many of all rows, patients or values are left out or changed."""
    return Weight.DECISIVE if lost >= SHARE_THAT_MATTERS * total else Weight.ORDINARY


def kind_of(note: str) -> str:
    """Return a note's kind; empty for a plain text."""
    return note.kind if isinstance(note, Note) else ""


def weight_of(note: str) -> Weight:
    """Return a note's weight."""
    return note.weight if isinstance(note, Note) else Weight.ORDINARY


def subject_of(note: str) -> str:
    """Return what a note is about; empty if it does not say."""
    return note.about if isinstance(note, Note) else ""


def reworded(note: str, text: str) -> Note:
    """Return another text with the kind, the weight and the subject of a note."""
    return Note(text, kind_of(note), weight_of(note), subject_of(note))


def prefixed(prefix: str, note: str) -> Note:
    """Return a note behind a prefix, such as a file's name and a colon."""
    return reworded(note, compose("{}{}", prefix, note))


def distinct(notes: Iterable[str]) -> list[str]:
    """Return each text once, where it came first, with the greatest weight that it was given."""
    by_text: dict[str, str] = {}
    for note in notes:
        earlier = by_text.setdefault(note, note)
        if isinstance(note, Note) and (not isinstance(earlier, Note) or note.weight > earlier.weight):
            by_text[note] = note
    return list(by_text.values())


def is_deprecation(category: type[Warning]) -> bool:
    """Return whether such warnings tell programmers of a library's changes, and so are never notes."""
    # Some libraries derive theirs from UserWarning, as NumPy does its VisibleDeprecationWarning.
    is_named_so = any(base.__name__.endswith("DeprecationWarning") for base in category.__mro__)
    return is_named_so or issubclass(category, FutureWarning)


def from_warnings(warned: Iterable[WarningMessage]) -> list[str]:
    """Return the notes among recorded warnings: all but deprecations."""
    return [from_warning(warning) for warning in warned if not is_deprecation(warning.category)]


def from_warning(warning: Warning | WarningMessage | str) -> str:
    """Return the note that was given to `warnings.warn`; of any other warning, its text."""
    message = warning.message if isinstance(warning, WarningMessage) else warning
    if isinstance(message, Warning) and message.args and isinstance(message.args[0], Note):
        return message.args[0]
    return message if isinstance(message, str) else str(message)
