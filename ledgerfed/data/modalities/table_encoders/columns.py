"""The encoder "columns": the attributes that stand in the table of outcomes itself.

It encodes as "static" does. Such a table was rarely made for a model, so where the founder chooses no
predictors, the columns that cannot be one are left out and named.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.patients.id_columns import ID_HEADINGS, names_patients
from ledgerfed.data.modalities.reading.source import find_name
from ledgerfed.data.modalities.table_encoders.static import StaticAttributes
from ledgerfed.data.modalities.table_encoders.variables import Variable, variables_of
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.labels import label, listed
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError

_OF_IDS: Final = re.compile(r".*_id|row_?(names?|number)")
_COUNTED: Final = 20
"""So many whole numbers that never repeat, and mostly follow one another, are no measurements."""
_AS_CATEGORY: Final = "--categories (`categories` in Python and in federation.toml)"


class OwnColumns(StaticAttributes):
    """The static attributes in a member's table of outcomes."""

    name = "columns"


def chosen_columns(table: ModalityTable, chosen: Mapping[str, Any]) -> tuple[ModalityTable, dict[str, Any]]:
    """Return the table without the columns of the setting `ignore`, and the other settings.

    Names are spelled as in the table, and one text may have several with commas between them.
    Raises:
        InvalidValueError: a name is no column that could be a predictor, or is both chosen and ignored.
    """
    settings, levels = dict(chosen), chosen.get("levels") or ()
    named = {
        key: [*_found(table, settings.pop(key), levels)]
        for key in ("variables", "categories", "ignore")
        if settings.get(key) is not None
    }
    ignored = named.pop("ignore", [])
    if both := [name for names in named.values() for name in names if name in ignored]:
        raise InvalidValueError(
            f"{table.origin}: {both[0]!r} is both chosen and ignored; keep one of the two"
        )
    if named.get("variables"):
        named["variables"] = [*dict.fromkeys([*named["variables"], *named.get("categories", ())])]
    return without_columns(table, ignored), settings | {key: names for key, names in named.items() if names}


def unusable(table: ModalityTable, settings: Mapping[str, Any]) -> dict[str, str]:
    """Return a note for each column that is no predictor, though the `settings` do not exclude it.

    Raises:
        InvalidValueError: a chosen predictor has words among its numbers.
    """
    chosen, categories = settings.get("variables", ()), {*settings.get("categories", ())}
    found: dict[str, str] = {}
    for name, variable in variables_of(table, chosen).named.items():
        if name in categories or name in settings.get("levels", ()) or (chosen and name not in chosen):
            continue
        why = None if variable.is_category() else _unreadable(variable)
        if why and chosen:
            raise InvalidValueError(f"{why}; if {name!r} holds codes, name it in {_AS_CATEGORY}")
        if why:
            text = f"{why}. {name!r} is left out; if it holds codes, name it in {_AS_CATEGORY}"
            found[name] = decisive(text, "predictors left out")
        elif not chosen and _identifies(variable):
            found[name] = (
                f"{table.origin}: left out {name!r} as a predictor, since it seems to hold ids or row "
                "numbers; name it with --series (`id_col`) if it is the id, or among the predictors if it is "
                "one"
            )
    return found


def without_columns(table: ModalityTable, names: list[str]) -> ModalityTable:
    """Return the table without these variables."""
    return replace(table, frame=table.frame.drop(columns=[c for c in table.frame if label(c) in names]))


def _found(table: ModalityTable, given: Any, levels: Any) -> Iterator[str]:
    columns = [*map(label, table.frame.columns)]
    for text in map(label, [given] if isinstance(given, str | int) else given):
        for name in [text] if find_name(columns, text) or text in levels else filter(None, text.split(",")):
            found = name if name in levels else find_name(columns, name)
            if found is None:
                raise InvalidValueError(
                    f"{table.origin} has no column {name!r} that could be a predictor, only "
                    f"{listed(columns)}; the outcome, its time, the id and the member never are"
                )
            yield found


def _unreadable(variable: Variable) -> str | None:
    """Return why a column of numbers cannot be read; None if it can."""
    try:
        variable.numbers()
    except InvalidValueError as error:
        return str(error).partition("; a category is named")[0]
    return None


def _identifies(variable: Variable) -> bool:
    name = plain(variable.name)
    cells = variable.table.frame.get(variable.name)
    if cells is not None and names_patients(variable.name, cells):
        return True
    if variable.is_category():
        return name in ID_HEADINGS
    if name in ID_HEADINGS or _OF_IDS.fullmatch(name):
        return True
    values = variable.numbers()
    gaps = np.diff(np.sort(values[~np.isnan(values)]))
    return len(gaps) >= _COUNTED and bool((gaps >= 1).all() and np.median(gaps) == 1)
