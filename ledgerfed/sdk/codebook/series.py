"""Maps a data set's columns for a study that forecasts.

Rules:
- a column has its name in the codebook, unless the study knows its heading, or that names a part of a date;
- yes and no are 1 and 0. Any other category has its levels, unless it is written as 0 and 1, or the study
  reads it as a number and its levels are words;
- a target is converted if its entry and the study name units that `units.py` knows.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

from ledgerfed.data.tables.conditions.levels import are_numbers
from ledgerfed.data.tables.dates.time_names import PARTS, role_of
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.sdk.codebook.entries import Codebook, Entry
from ledgerfed.sdk.codebook.units import find_conversion
from ledgerfed.sdk.mappings import MappedColumn


def map_series(
    codebook: Codebook, known: Collection[str], keys: Collection[Entry]
) -> dict[tuple[str, str], MappedColumn]:
    """Return how each listed column is read, for a study that has these `known` names already.

    The `keys` name the series. They keep their codes, by which patients are withdrawn; so does every column
    that an existing study does not read as a covariate.
    """
    names = {plain(name.partition("=")[0]) for name in known}  # an indicator is called COLUMN=LEVEL
    numbers = {*map(plain, known)}
    ids, mapping = codebook.id_entry(), {}
    for entry in codebook.listed(None):
        is_known = plain(entry.column) in names and plain(entry.name) not in names
        name = entry.column if is_known or role_of(entry.column) in PARTS else entry.name
        if ids is not None and entry is codebook.id_entry(entry.table):
            name = ids.name  # further tables are joined by it
        is_key = any(key.name == entry.name for key in keys)
        is_covariate = not is_key and (not known or plain(name) in names)
        codes = _codes_of(entry, is_read_as_number=plain(name) in numbers) if is_covariate else {}
        mapping[entry.table, entry.column] = MappedColumn(
            table=entry.table, name=name, column=entry.column, codes=codes
        )
    return mapping


def _codes_of(entry: Entry, *, is_read_as_number: bool) -> Mapping[str, str]:
    answers = answers_of(entry.levels)
    if answers.keys() == {*entry.levels} and {*answers.values()} <= {0, 1}:
        return {code: str(int(answers[level])) for code, level in entry.codes.items()}
    stays = {*entry.codes} <= {"0", "1"} or is_read_as_number
    return {} if stays and not are_numbers(entry.levels) else entry.codes


def in_unit(mapped: MappedColumn, entry: Entry, unit: str) -> MappedColumn:
    """Return a target's mapping with the conversion to the study's unit, if that is known."""
    conversion = find_conversion(entry.unit, unit) if entry.unit and unit else None
    return (
        mapped if conversion is None else replace(mapped, factor=conversion.factor, offset=conversion.offset)
    )
