"""Proposes what a column holds: its kind, its levels and its codes for a missing value.

Statistics, risk models and the codebook follow the proposal. What a risk study has pinned is read cell by
cell (`cells`), without it.

Rules:
1. Missing are NA, dots, marks such as ?, and usual codes far from the other numbers, such as 999
   (`missing_codes`) or a 9 beside 0 and 1 (`field_codes`). So are rare words among numbers (`missing_words`).
   Beside a +, a dash is a result, and among the codes of states, ND is one. Among grades with an open end, a
   word in 5 rows is an answer, such as "never", unless it is an abbreviation or says "unknown".
2. Value labels and a column that is typed as a category are one. Labelled codes are never missing here.
3. Whole numbers up to 12 with an open end are ordered levels: 0, 1, 2, 3+. A split such as 0 and >0 is not.
4. Other texts are a category if:
   - they have at least as many different words as numbers. They may have 10 fewer if one is "none", or if
     words fill at least 5 rows: 1, 2, 3, 4A;
   - they are up to 30 codes of one width, some with a leading zero: 01 to 07;
   - they are up to 30 classes with a span and an open end: 0, 1, 2-3, 4+.
5. All else is a number, and a word in it a typing error. Up to 5 whole numbers are levels too: a table
   counts them, and a model computes with them.
6. Spellings that differ only in letter case are one level, named by the first in sorted order.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import Final

import numpy as np

from ledgerfed.data.modalities.reading.field_codes import find_field_codes
from ledgerfed.data.modalities.table_encoders.cells import MARKS, NO_LEVEL, OPEN_END, Cells, with_open_ends
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.formats.value_labels import says_unknown
from ledgerfed.data.tables.values.labels import Codes, label
from ledgerfed.data.tables.values.missing_codes import codes_among, far_repeats, is_code

FEW_NUMBERS: Final = 5
FEW_CLASSES: Final = 10
FEW_CODES: Final = 30
FEWEST_BESIDE_CODE: Final = 2
"""Beside 0 and 1, a 999 is a code: unlike a series of prices, a flag has no more values than these."""
_GRADES: Final = np.arange(13)
"""Higher numbers beside a limit are measurements, such as ages up to >89."""
_REPEATED: Final = 5
"""A word in fewer rows may be a typing error."""
_SPAN: Final = re.compile(r"\d+\s*(?:-|–|to)\s*\d+")
_DASHES: Final = frozenset("-–—")


class Holds(Enum):
    """The kind of a column."""

    NUMBERS = auto()
    ORDERED_LEVELS = auto()
    CATEGORY = auto()


@dataclass(frozen=True, slots=True)
class ColumnProposal:
    """What a column holds.

    Attributes:
        kind: numbers, ordered levels or a category.
        levels: the spellings of each level, by its name; none for numbers, unless they are few.
        codes: the numbers that stand for a missing value.
        missing: these as text, and the words that do.
        doubtful: the numbers that may be codes or values; the proposal has them as values.
    """

    kind: Holds
    levels: Mapping[str, tuple[str, ...]]
    codes: tuple[float, ...]
    missing: tuple[str, ...]
    doubtful: tuple[float, ...]


def propose_column(
    cells: Cells, rows: Codes | slice = slice(None), *, is_category: bool = False
) -> ColumnProposal:
    """Return the proposal for some rows of a column; it `is_category` if its type says so."""
    cells = with_open_ends(cells)
    numbers = cells.numbers[rows]
    codes: tuple[float, ...]
    doubtful: tuple[float, ...]
    if cells.labelled:
        codes, doubtful = (), ()
    elif is_category:  # a form's code, such as 99 for "other", does no harm as a level
        codes, doubtful = tuple(codes_among(numbers, FEWEST_BESIDE_CODE)), ()
    else:
        codes, doubtful = map(tuple, propose_codes(numbers))
    is_value = ~np.isnan(numbers)
    for code in codes:
        is_value &= ~is_code(numbers, code)
    values = numbers[is_value]
    are_whole = bool((values == np.rint(values)).all())
    missing = [*map(label, codes)]

    if cells.codes is None or cells.texts is None or cells.limits is None:
        different = np.unique(values) if are_whole or is_category else ()
        kind = Holds.CATEGORY if is_category else Holds.NUMBERS
        has_levels = is_category or len(different) <= FEW_NUMBERS
        return ColumnProposal(
            kind, _merge_spellings(map(label, different)) if has_levels else {}, codes, (*missing,), doubtful
        )

    # Rule 1. Each mask has an entry for each of the different texts.
    texts, text_of_row = cells.texts, cells.codes[rows]
    counts = np.bincount(text_of_row, minlength=len(texts))
    has_number = np.bincount(text_of_row[~np.isnan(numbers)], minlength=len(texts)) > 0
    has_value = np.bincount(text_of_row[is_value], minlength=len(texts)) > 0
    is_used = (counts > 0) & (texts != "")
    marks = NO_LEVEL | (MARKS - _DASHES if "+" in texts[is_used] else MARKS)
    if "ND" in texts and sum(len(text) == 2 and text.isupper() for text in texts[is_used]) > FEW_NUMBERS:
        marks -= {"nd"}
    is_missing = has_number & ~has_value
    is_missing[is_used] |= np.array([text.lower() in marks for text in texts[is_used]], np.bool_)

    # Rules 2 to 5.
    is_rare_word = cells.missing_words(rows)
    if (is_used & cells.limits).any() and np.isin(values, _GRADES).all():
        is_rare_word &= (counts < _REPEATED) | np.array([*map(_says_missing, texts)], np.bool_)
    is_kept = is_used & ~is_missing & ~is_rare_word
    kept = texts[is_kept].tolist()
    ends = texts[is_kept & cells.limits].tolist()
    is_word = is_kept & cells.unread()
    has_none = "none" in map(str.lower, kept)
    is_split = len(kept) == 2 and not any(map(OPEN_END.fullmatch, ends))
    are_grades = ends and np.isin(values, _GRADES).all() and not (is_split or has_none or is_word.any())
    word_count = len(ends) + is_word.sum()
    number_count = sum(any(map(str.isdigit, text)) for text in texts[is_kept & ~is_word & ~cells.limits])
    if has_none or counts[is_word].sum() >= _REPEATED:
        word_count += FEW_CLASSES
    if is_category or cells.labelled or _are_codes_or_classes(kept):
        kind = Holds.CATEGORY
    elif are_grades:
        kind = Holds.ORDERED_LEVELS
    elif word_count >= max(number_count, 1):
        kind = Holds.CATEGORY
    else:
        kind = Holds.NUMBERS

    if kind is Holds.CATEGORY:  # a rare word is a level here
        is_kept = is_used & ~is_missing
    else:  # among numbers, "none" is missing too
        is_kept &= has_value | is_word
    levels = _merge_spellings(texts[is_kept])
    is_counted = are_whole and len(levels) <= FEW_NUMBERS and not (ends or is_word.any())
    if kind is Holds.NUMBERS and not is_counted:
        levels = {}
    missing += texts[is_used & ~is_kept].tolist()
    return ColumnProposal(kind, levels, codes, tuple(dict.fromkeys(missing)), doubtful)


def propose_codes(numbers: Floats) -> tuple[list[float], list[float]]:
    """Return a column's codes for a missing value, ascending; and the numbers that may be codes or values."""
    codes = codes_among(numbers, FEWEST_BESIDE_CODE)
    for code in codes:
        numbers = numbers[~is_code(numbers, code)]
    of_field, doubtful = find_field_codes(numbers)
    if of_field:  # a 998 hides a 999 from the first search
        codes += codes_among(numbers[~np.isin(numbers, of_field)], FEWEST_BESIDE_CODE)
    _, far = far_repeats(numbers[~np.isin(numbers, [*codes, *of_field])])
    return sorted({*codes, *of_field}), sorted({*doubtful, *far})


def _says_missing(word: str) -> bool:
    return word.isupper() or says_unknown(word)


def _are_codes_or_classes(texts: list[str]) -> bool:
    if len(texts) > FEW_CODES:
        return False
    numbers = [text for text in texts if text.isdecimal()]
    is_padded = any(len(text) > 1 and text.startswith("0") for text in numbers)
    if is_padded and len({*map(len, numbers)}) == 1 and not any("." in text for text in texts):
        return True
    return any(map(_SPAN.fullmatch, texts)) and any(map(OPEN_END.fullmatch, texts))


def _merge_spellings(texts: Iterable[str]) -> dict[str, tuple[str, ...]]:
    alike: dict[str, tuple[str, ...]] = {}  # a list for each id would keep the garbage collector busy
    for text in sorted(texts):
        folded = text.casefold()
        alike[folded] = (*alike.get(folded, ()), text)
    return {spellings[0]: spellings for spellings in alike.values()}
