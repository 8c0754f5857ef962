"""A review in the words and the order in which a custodian, who has no terminal, reads it.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Final

from ledgerfed.display.labels import Label, Labels
from ledgerfed.display.wording import plain_of
from ledgerfed.membership.wanted_columns import ColumnCount

_FIRST: Final = ("This site's role", "What is read", "What leaves this site", "What is at risk")
_CLAUSE_END: Final = re.compile(r"(?<=[.;]) ")
_FOR_A_TERMINAL: Final = re.compile(r"(?<![\w'-])--[a-z]|`")


def in_page_order(brief: Mapping[str, str], *, is_weakened: bool) -> dict[str, str]:
    """Return the five lines with what is read, what leaves and what is at risk first."""
    first = ("What is at risk", *_FIRST) if is_weakened else _FIRST
    return {question: brief[question] for question in (*first, *brief) if question in brief}


def labels_of(counts: Iterable[ColumnCount]) -> Labels:
    """Return the site's labels by the study's names."""
    return {count.name: Label(title=count.label, unit=count.unit) for count in counts}


def plain_note(note: str, labels: Labels) -> str:
    """Return a note's plain form, without the clauses that name a command, a flag or a setting's key."""
    text = plain_of(note, labels) or str(note)
    clauses = [clause for clause in _CLAUSE_END.split(text) if not _FOR_A_TERMINAL.search(clause)]
    return " ".join(clauses).rstrip(";") or text
