"""The form on which a custodian confirms a codebook, beside what each column holds."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.reading.column_settings import ColumnSetting, setting_in_words
from ledgerfed.data.modalities.table_encoders.cells import quartiles_of
from ledgerfed.data.tables.values.labels import label
from ledgerfed.display.numbers import readable
from ledgerfed.errors import LedgerFedError
from ledgerfed.sdk.codebook.entries import ColumnKind, Entry
from ledgerfed.sdk.codebook.suggestion import sorted_codes
from ledgerfed.sdk.codebook.survey import ColumnSurvey
from ledgerfed.sdk.codebook.units import USUAL_UNITS
from ledgerfed.sdk.datasets import SiteData

KINDS: Final = {
    ColumnKind.NUMBER: "Number",
    ColumnKind.CATEGORY: "Category",
    ColumnKind.DATE: "Date",
    ColumnKind.ID: "Patient's id",
    ColumnKind.TEXT: "Free text",
}
AGGREGATES: Final = {
    "": "One value a period",
    "sum": "Amounts, to be added up",
    "increase": "A counter's readings",
    "mean": "A level, read regularly",
    "time-mean": "A level, logged on change",
}
_FEW_NUMBERS: Final = 40
"""A column of more different numbers is not offered as a category."""
_FEW_WORDS: Final = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class EntryForm:
    """One column.

    Attributes:
        entry, survey: what is suggested, and what the column holds.
        codes: the values that need a level if it is a category; none if it cannot be one.
        maybe_missing: the values that may be ticked as missing if it is not.
        quartiles: in words, its least number, quartiles and largest number, without the missing codes.
        declared: IT's settings in words.
        gained: the values that a listed category has gained since; they get no level until somebody types it.
    """

    entry: Entry
    survey: ColumnSurvey
    codes: tuple[str, ...]
    maybe_missing: tuple[str, ...]
    quartiles: tuple[str, ...]
    declared: str
    gained: frozenset[str] = frozenset()


def codebook_form(data: SiteData) -> dict[str, Any]:
    """Return the context of the page; it reads the data set once."""
    context = {
        "name": data.name,
        "description": data.declared.description,
        "codebook": data.codebook(),
        "kinds": KINDS,
        "aggregates": AGGREGATES,
        "units": USUAL_UNITS,
    }
    try:
        suggestion = data.suggest_codebook()
    except LedgerFedError as error:
        return context | {"trouble": str(error), "forms": [], "notes": ()}
    forms = [*map(_entry_form, suggestion.entries, suggestion.surveys, suggestion.declared)]
    if (codebook := data.codebook()) is not None:
        known = {(entry.table, entry.column): entry.codes for entry in codebook.listed(None) if entry.codes}
        for place, form in enumerate(forms):
            if before := known.get((form.entry.table, form.entry.column)):
                forms[place] = replace(form, gained=frozenset(form.entry.codes.keys() - before.keys()))
    return context | {"trouble": "", "forms": forms, "notes": suggestion.notes, "ids": suggestion.id_column}


def declared_in_words(setting: ColumnSetting) -> str:
    """Return what IT's setting does to values and rows; the name that it gives shows elsewhere."""
    changes_values = setting.converts or setting.values or setting.missing or setting.keep
    return setting_in_words(replace(setting, name="")) if changes_values else ""


def _entry_form(entry: Entry, survey: ColumnSurvey, setting: ColumnSetting) -> EntryForm:
    codes: tuple[str, ...] = ()
    if entry.kind is ColumnKind.CATEGORY:
        codes = (*entry.codes, *entry.missing)
    elif survey.different <= _FEW_NUMBERS or (survey.words and entry.kind is not ColumnKind.ID):
        codes = tuple(dict.fromkeys([*sorted_codes(survey), *entry.missing])) if survey.counts else ()
    measured = survey.numbers[~np.isin([*map(label, survey.numbers.tolist())], entry.missing)]
    is_number = entry.kind is ColumnKind.NUMBER
    return EntryForm(
        entry=entry,
        survey=survey,
        codes=codes,
        maybe_missing=tuple(
            dict.fromkeys([*entry.missing, *(survey.words[:_FEW_WORDS] if is_number else ())])
        ),
        quartiles=tuple(map(readable, quartiles_of(measured))) if entry.kind is not ColumnKind.ID else (),
        declared=declared_in_words(setting),
    )
