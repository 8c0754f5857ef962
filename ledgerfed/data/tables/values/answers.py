"""Reads an outcome that is written in words or letters.

Only what says yes or no is read. Which of two other words is the event, such as of dead and alive or of good
and poor, is never guessed.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

import numpy as np

_YES: Final = ("yes", "true", "ja", "wahr", "oui", "vrai", "si", "sí", "sì", "sim", "да", "是")
_NO: Final = ("no", "false", "nein", "nee", "nej", "nei", "falsch", "non", "faux", "não", "nao", "нет", "否")
_WORDS: Final = dict.fromkeys(_YES, 1.0) | dict.fromkeys(_NO, 0.0)
_UNKNOWN: Final = ("u", "unk", "unknown", "not known", "?")
_LETTERS: Final = (("y", "n"), ("j", "n"), ("t", "f"))
"""A column keeps to one pair: beside N, an F may be a failure and a T a tumour."""
_CODED: Final = (
    re.compile(r"\(?(?P<code>[01])[\s_:=.,)-]+\(?(?P<word>\w+)\)?"),
    re.compile(r"(?P<word>\w+)\s*\((?P<code>[01])\)"),
)


def answers_of(texts: Collection[str]) -> dict[str, float]:
    """Return those of a column's different texts that say yes (1), no (0) or unknown (NaN)."""
    letters = {text.lower() for text in texts} & {letter for pair in _LETTERS for letter in pair}
    pair = next((pair for pair in _LETTERS if letters <= set(pair)), ())
    known = _WORDS | dict.fromkeys(_UNKNOWN, np.nan) | dict(zip(pair, (1.0, 0.0), strict=False))
    read = {text: known.get(_without_code(text.lower())) for text in texts}
    return {text: answer for text, answer in read.items() if answer is not None}


def _without_code(text: str) -> str:
    """Return the word of such as 1_yes or No (0), if its code says the same; else the text."""
    for pattern in _CODED:
        if (found := pattern.fullmatch(text)) and _WORDS.get(found["word"]) == float(found["code"]):
            return found["word"]
    return text
