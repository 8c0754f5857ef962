"""What the value labels of a statistics program say about a column's numbers.

Rules:
- a value whose label says that it is unknown is missing, and so is a labelled code among measurements
  (`labelled_codes`), unless the reader keeps it as a level;
- labels that say yes and no give 1 and 0, whatever their codes;
- if every value has a label, and two are defined, the column is a category of `Labelled` cells;
- otherwise it holds numbers, as a scale does whose ends alone have labels.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from typing import Any, Final

from ledgerfed.data.tables.formats.labelled_codes import codes_for_missing
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.display.notes import Note

_UNKNOWN: Final = re.compile(
    r"missing( value| data)?|unknown|not (known|recorded|done|available|answered|measured|assessed)|n/a"
    r"|don['’]?t know|do not know|refused|no answer|unbekannt|fehlend|fehlt|keine angabe|inconnu|manquant"
    r"|desconocido"
)
_SHOWN: Final = 4
YES_IS_ONE: Final = "yes is one"
"""The kind of the note that a column's codes are replaced by 1 and 0."""
type Keeps = Callable[[str, Any, str], bool]
"""Says of a column's name, a value and its label whether the value stays, though it seems to be missing."""


class Labelled(str):
    """The label of a value. Where a federation takes the variable for a number, its `code` counts."""

    code: float


def says_unknown(text: str) -> bool:
    """Return whether a label is one of the usual words for a missing value."""
    return _UNKNOWN.fullmatch(text.lower()) is not None


def with_labels(
    values: Sequence[Any], labels: Mapping[Any, str], *, series: bool, keeps: Callable[[Any, str], bool]
) -> tuple[Sequence[Any], list[str]]:
    """Return a column's values as its labels explain them, and what to tell the user.

    In a table of `series`, the codes 0 and 1 stay numbers, and only a label's words make a value missing.
    What `keeps` names by value and label is never missing.
    """
    labels, said = {code: text.strip() for code, text in labels.items() if text.strip()}, []
    different = {*values} - {None}
    are_measured = not series and not any(isinstance(value, str | date) for value in (*different, *labels))
    others = {code: text for code, text in labels.items() if not says_unknown(text)}
    coded = codes_for_missing(others, different - labels.keys()) if are_measured else set()
    unknown = {c: t for c, t in labels.items() if (c in coded or c not in others) and not keeps(c, t)}
    if used := {code: text for code, text in unknown.items() if code in different}:
        rows = sum(value in used for value in values)
        noun = "rows" if rows > 1 else "row"
        said.append(f"missing by its label in {rows:,} {noun}: {_listed(used)}")
        values = [None if value in used else value for value in values]
    labels = {code: text for code, text in labels.items() if code not in unknown}
    if len(labels) < 2 or not different - unknown.keys() <= labels.keys():
        if are_measured and (stay := {code: text for code, text in labels.items() if code in different}):
            said.append(
                f"used as numbers, since not all values have a label: {_listed(stay)}; if one stands for a "
                "missing value, list it as `missing` in your column settings"
            )
        return values, said
    answers = answers_of([*labels.values()])
    meant: dict[Any, Any] = {code: answers.get(text) for code, text in labels.items()}
    if {*meant.values()} == {0, 1}:
        if any(code != answer for code, answer in meant.items()):
            said.append(Note(f"yes is read as 1 and no as 0, by the labels {_listed(labels)}", YES_IS_ONE))
        return [*map(meant.get, values)], said
    if series and labels.keys() == {0, 1}:
        return values, said
    shared = Counter(labels.values())
    meant = {code: _cell(code, f"{t} ({_code(code)})" if shared[t] > 1 else t) for code, t in labels.items()}
    return [*map(meant.get, values)], [*said, Note(f"read with its labels {_listed(labels)}", "value labels")]


def _cell(code: float | str, text: str) -> str:
    if isinstance(code, str):
        return text
    cell = Labelled(text)
    cell.code = float(code)
    return cell


def _code(code: float | str) -> str:
    return code if isinstance(code, str) else f"{code:.15g}"


def _listed(labels: Mapping[Any, str]) -> str:
    pairs = [f"{_code(code)} = {text!r}" for code, text in labels.items()]
    more = ", …" if len(pairs) > _SHOWN else ""
    return ", ".join(pairs[:_SHOWN]) + more
