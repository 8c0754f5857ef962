"""What the value labels of a statistics program say about a column's numbers.

Rules:
- a value whose label says that it is unknown is missing;
- labels that say yes and no give 1 and 0, whatever their codes;
- if every value has a label, and two are defined, the column is a category of `Labelled` cells;
- otherwise it holds numbers, as a scale does whose ends alone have labels.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from ledgerfed.data.tables.answers import answers_of

_UNKNOWN: Final = re.compile(
    r"missing( value| data)?|unknown|not (known|recorded|done|available|answered|measured|assessed)|n/a"
    r"|don['’]?t know|do not know|refused|no answer|unbekannt|fehlend|fehlt|keine angabe|inconnu|manquant"
    r"|desconocido"
)
_SHOWN: Final = 4


class Labelled(str):
    """The label of a value. Where a federation takes the variable for a number, its `code` counts."""

    code: float


def with_labels(
    values: Sequence[Any], labels: Mapping[Any, str], *, keep_flags: bool
) -> tuple[Sequence[Any], list[str]]:
    """Return a column's values as its labels explain them, and what to tell the user.

    With `keep_flags`, the codes 0 and 1 stay numbers.
    """
    labels, said = {code: text.strip() for code, text in labels.items() if text.strip()}, []
    unknown = {code: text for code, text in labels.items() if _UNKNOWN.fullmatch(text.lower())}
    if used := {code: text for code, text in unknown.items() if code in values}:
        rows = sum(value in used for value in values)
        said.append(f"missing by its label in {rows:,} row{'s' * (rows > 1)}: {_listed(used)}")
        values = [None if value in used else value for value in values]
    labels = {code: text for code, text in labels.items() if code not in unknown}
    if len(labels) < 2 or not {*values} - {None} <= labels.keys():
        return values, said
    answers = answers_of([*labels.values()])
    meant: dict[Any, Any] = {code: answers.get(text) for code, text in labels.items()}
    if {*meant.values()} == {0, 1}:
        if any(code != answer for code, answer in meant.items()):
            said.append(f"yes is read as 1 and no as 0, by the labels {_listed(labels)}")
        return [*map(meant.get, values)], said
    if keep_flags and labels.keys() == {0, 1}:
        return values, said
    shared = Counter(labels.values())
    meant = {code: _cell(code, f"{t} ({_code(code)})" if shared[t] > 1 else t) for code, t in labels.items()}
    return [*map(meant.get, values)], [*said, f"read with its labels {_listed(labels)}"]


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
    return ", ".join(pairs[:_SHOWN]) + ", …" * (len(pairs) > _SHOWN)
