"""A review in the words and the order in which a custodian, who has no terminal, reads it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Final

from ledgerfed.display.labels import Label, Labels
from ledgerfed.display.wording import plain_of, shortened
from ledgerfed.membership.wanted_columns import ColumnCount

_FIRST: Final = ("This site's role", "What is read", "What leaves this site", "What is at risk")
_LISTS: Final = ("What is computed", "What is read")
MOST_WORDS: Final = 120
"""Of the five lines with their questions: about half a minute of reading."""
_LEAST_WORDS: Final = 12
"""A list that is cut shorter than this says nothing."""
_CLAUSE_END: Final = re.compile(r"(?<=[.;]) ")
_FOR_A_TERMINAL: Final = re.compile(r"(?<![\w'-])--[a-z]|`")


def in_page_order(brief: Mapping[str, str], *, is_weakened: bool) -> dict[str, str]:
    """Return the five lines with what is read, what leaves and what is at risk first."""
    first = ("What is at risk", *_FIRST) if is_weakened else _FIRST
    return {question: brief[question] for question in (*first, *brief) if question in brief}


def in_short(brief: Mapping[str, str], labels: Labels) -> dict[str, str]:
    """Return the short forms, or the full ones where MOST_WORDS allow. No warning is ever cut."""
    short = {question: plain_of(shortened(answer), labels) for question, answer in brief.items()}
    lines = {question: answer for question, answer in short.items() if answer}
    for question in (question for question in (*_LISTS, "What is at risk") if question in lines):
        room = MOST_WORDS - len(" ".join([*lines, *(lines | {question: ""}).values()]).split())
        full, words = plain_of(brief[question], labels), lines[question].split()
        if len(full.split()) <= room:
            lines[question] = full
        elif question in _LISTS and len(words) > (kept := max(room, _LEAST_WORDS)):
            lines[question] = " ".join(words[:kept]) + "…"
    return lines


def labels_of(counts: Iterable[ColumnCount]) -> Labels:
    """Return the site's labels by the study's names."""
    return {count.name: Label(title=count.label, unit=count.unit) for count in counts}


def plain_note(note: str, labels: Labels) -> str:
    """Return a note's plain form, without the clauses that name a command, a flag or a setting's key."""
    text = plain_of(note, labels) or str(note)
    clauses = [clause for clause in _CLAUSE_END.split(text) if not _FOR_A_TERMINAL.search(clause)]
    return " ".join(clauses).rstrip(";") or text
