"""Finds the words among numbers that stand for a missing value, such as UNK, whatever they say.

Rules:
- such a word has no digit, so 1O5 and 11A are none. Nor is what may be a value: yes and no, O, l, IV, inf,
  <LOD and ++;
- the words are rare: in at most a fifth of the filled cells, and at most 10 different ones;
- the other cells have at least two different numbers. With a leading zero, as in 007, these are names;
- two words beside the inner values of a scale, such as 1 to 9, may be the labels of its ends;
- where a column is known to hold numbers, so few rows may be read that nothing is rare. There, up to 5 cells
  with abbreviations in capitals are missing too.

Other rows decide only whether a column is refused. They never change a cell's number.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags, Texts
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import Codes

_SHARE: Final = 0.2
_MOST_WORDS: Final = 10
_FEW_CELLS: Final = 5
_NO_CODE: Final = re.compile(r".*\d.*|[<>≤≥+].*|[OolIV]+|-?(?i:inf|infinity|∞)|", re.DOTALL)
_ABBREVIATION: Final = re.compile(r"[A-Z]{2,5}")
_PADDED: Final = re.compile(r"0\d+")
_INNER: Final = ({1, 9}, {2, 9}, {2, 6}, {2, 4}, {1, 99})
"""The lowest and the highest inner value of the usual scales."""


def may_be_code(text: str) -> bool:
    """Return whether a text that is no number could stand for a missing one."""
    return not _NO_CODE.fullmatch(text) and answers_of([text]).get(text) not in (0, 1)


def rare_words(texts: Texts, counts: Codes, *, words: Flags, values: Flags, is_known: bool = False) -> Flags:
    """Return which of a column's different `texts` stand for a missing value; `counts` are their rows.

    `values` are the numbers or dates among them, and `words` what has no reading at all. It `is_known` if the
    column must hold values.
    """
    found = words & (counts > 0)
    found[found] = [*map(may_be_code, texts[found])]
    if not found.any():
        return found
    rows, spelled = int(counts[found].sum()), texts[values & (counts > 0)].tolist()
    if is_known and rows <= _FEW_CELLS and all(map(_ABBREVIATION.fullmatch, texts[found])):
        return found
    is_rare = rows <= _SHARE * (rows + counts[values].sum()) and found.sum() <= _MOST_WORDS
    are_measured = len(spelled) > 1 and not any(map(_PADDED.fullmatch, spelled))
    are_ends = found.sum() > 1 and _are_inner(spelled)
    return found if is_rare and are_measured and not are_ends else np.zeros_like(found)


def _are_inner(numbers: Sequence[str]) -> bool:
    whole = [int(number) for number in numbers if number.isdecimal()]
    return 0 < len(whole) == len(numbers) and {min(whole), max(whole)} in _INNER
