"""The setting `missing`: which numbers stand for a missing value in which variable, such as 999 for an age.

Whether 999 is a code follows from a variable's other values (`tables.values.missing_codes`). So that is
decided once, on the founder's table, and pinned. From then on a cell is read by itself: the same for a single
case as in training, and whatever other units or later rows hold.

A member may use a code that the founder does not. So a risk federation also pins `codes_outside`: for each
variable, the bounds beyond which any usual code is one. A new study refuses a code that neither covers.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.reading.column_proposal import FEW_CODES, FEWEST_BESIDE_CODE
from ledgerfed.data.modalities.reading.other_names import toml_key
from ledgerfed.data.modalities.table_encoders.variables import Variable, Variables
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import counted, label
from ledgerfed.data.tables.values.missing_codes import CODES, codes_among, is_code
from ledgerfed.display.notes import Note, Weight, weight_of_loss
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import BOUNDS

CODES_AS_VALUES: Final = "codes used as values"


def pin_codes(found: Variables, numbers: Sequence[str], options: Options) -> dict[str, dict[str, list[str]]]:
    """Return the setting for the variables `numbers`; nothing if there is no code, as in earlier releases.

    Raises:
        InvalidValueError: the chosen setting is malformed, or names another variable; or it does not decide
            on a number that may be a code or a value.
    """
    chosen = chosen_codes(options)
    if strangers := [name for name in chosen if name not in numbers]:
        options.refuse("missing", "codes for variables that hold numbers", strangers[0])
    pinned = dict(chosen)
    for name in numbers:
        variable = None if name in chosen else found.find(name)
        if variable is None:
            continue
        _require_same_zeros(variable)
        proposal = variable.proposal()
        if proposal.doubtful:
            codes = ", ".join(map(label, sorted([*proposal.codes, *proposal.doubtful])))
            raise InvalidValueError(
                f"{variable.table.origin}, {name!r}: {label(proposal.doubtful[0])} may be a value or a code "
                f"for a missing one; give the setting missing = {{{toml_key(name)} = [{codes}]}}, or "
                "without it in the list if it is a value"
            )
        if proposal.codes:
            pinned[name] = [*proposal.codes]
    return {"missing": {name: [*map(label, codes)] for name, codes in pinned.items()}} if pinned else {}


def _require_same_zeros(variable: Variable) -> None:
    """Refuse a few codes of which several come with and without a leading zero, as 01 and 1 do."""
    cells = variable.cells
    if cells.texts is None or cells.codes is None:
        return
    texts = {*cells.texts[np.unique(cells.codes[variable.rows])].tolist()}
    if len(texts) > 2 * FEW_CODES:
        return
    padded = [text for text in texts if text.isdecimal() and text != str(int(text))]
    twice = sorted(text for text in padded if str(int(text)) in texts)
    if len(twice) > 1:
        raise InvalidValueError(
            f"{variable.table.origin}, {variable.name!r}: it has both {twice[0]} and {int(twice[0])}, as if "
            "a spreadsheet had dropped the zeros of a category's codes; write all with their zeros for a "
            "category, or all without for numbers"
        )


def chosen_codes(options: Options) -> dict[str, list[float]]:
    """Return the codes of each variable that the setting names; InvalidValueError: it is malformed."""
    return _numbers(options, "missing", "a table of numbers such as {age = [999]}")


def chosen_bounds(options: Options) -> dict[str, list[float]]:
    """Return the bounds outside which each variable's usual codes are missing values."""
    expected = "a table of bounds such as {age = [0, 250]}"
    bounds = _numbers(options, BOUNDS, expected)
    if any(len(pair) != 2 for pair in bounds.values()):
        options.refuse(BOUNDS, expected, options.given[BOUNDS])
    return bounds


def _numbers(options: Options, key: str, expected: str) -> dict[str, list[float]]:
    given = options.given.get(key, {})
    if not isinstance(given, Mapping):
        options.refuse(key, expected, given)
    try:
        codes = {name: np.array(some, dtype=np.float64, ndmin=1) for name, some in given.items()}
    except TypeError, ValueError:
        options.refuse(key, expected, given)
    if not all(some.ndim == 1 and np.isfinite(some).all() for some in codes.values()):
        options.refuse(key, expected, given)
    return {name: some.tolist() for name, some in codes.items()}


def codes_outside(values: Floats, bounds: Sequence[float]) -> list[float]:
    """Return the usual codes among the values that lie outside the bounds, ascending."""
    outside = values[(values < bounds[0]) | (values > bounds[1])]
    return [code for code in CODES.tolist() if is_code(outside, code).any()] if len(outside) else []


def without_codes(
    variable: Variable, codes: Sequence[float] | None, bounds: Sequence[float] | None = None
) -> tuple[Floats, list[str]]:
    """Return a variable's numbers, NaN for its `codes` and for usual ones outside `bounds`; and notes."""
    values, notes, place = variable.numbers(), list[str](), f"{variable.table.origin}, {variable.name!r}"
    for code in codes or ():
        if (same := is_code(values, code)).any():
            values = np.where(same, np.nan, values)
            notes.append(
                Note(
                    f"{place}: {label(code)} stands for a missing value, and is left out in "
                    f"{counted(int(same.sum()), 'row')}; the setting 'missing' lists such codes",
                    "missing values",
                )
            )
    for code in codes_outside(values, bounds) if bounds else ():
        same = is_code(values, code)
        values = np.where(same, np.nan, values)
        notes.append(
            Note(
                f"{place}: {label(code)} is a usual code for a missing value and far from the usual "
                f"values, so it is left out in {counted(int(same.sum()), 'row')}",
                "codes left out",
                weight_of_loss(int(same.sum()), len(values)),
            )
        )
    declared_free = codes is not None and not codes
    return values, notes + [
        Note(
            f"{place}: {label(code)} in {counted(int(is_code(values, code).sum()), 'row')} seems to stand "
            "for a missing value, and the model's setting 'missing' does not list it; write "
            f"{toml_key(variable.name)} = {{missing = [{label(code)}]}} in your column settings, or "
            "{unit_confirmed = true} if it is measured",
            CODES_AS_VALUES,
            Weight.DECISIVE,
            about=variable.name,
        )
        for code in (() if declared_free else codes_among(values, FEWEST_BESIDE_CODE))
    ]
