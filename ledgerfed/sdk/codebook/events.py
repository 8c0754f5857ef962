"""Names the event of a new risk study by the proposer's codebook, for partners to map their levels to."""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.data.tables.conditions.levels import are_numbers
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.errors import InvalidValueError
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook, Entry
from ledgerfed.sdk.mappings import MappedColumn


def name_event(
    codebook: Codebook, target: str, mapped: Sequence[MappedColumn] | None, named: str
) -> tuple[Sequence[MappedColumn] | None, str]:
    """Return the mapping with the target's codes, and the event as LABEL=LEVEL; empty if it has no name.

    The event is the level that is `mapped` to 1, that is `named`, whose code is 1, or that says yes.

    Raises:
        InvalidValueError: what is `named` is no level, or not the one that is `mapped` to 1.
    """
    chosen = next((one for one in mapped or () if (one.table, one.name) == (OUTCOMES, target)), None)
    for entry in codebook.listed():
        if entry.levels and (entry.column == chosen.column if chosen else entry.name == target):
            break
    else:
        return mapped, named
    level = named.partition("=")[2].strip()
    has_words = not are_numbers(entry.levels) and not answers_of(entry.levels)
    if level and has_words and level not in entry.levels and not (chosen and chosen.codes):
        raise InvalidValueError(
            f"{entry.name!r} has no level {level!r}; name one of {listed(entry.levels)} as the event"
        )
    if chosen is not None and chosen.codes:
        events = {
            entry.codes[code] for code, read in chosen.codes.items() if read == "1" and code in entry.codes
        }
        if level in entry.levels and events != {level}:
            raise InvalidValueError(
                f"the study's event is {level!r}, and the mapping reads another level as 1; choose that level"
            )
    elif level in entry.levels:
        others = [one for one in mapped or () if one is not chosen]
        return (*others, event_column(entry, target, level)), named
    elif {*entry.codes} <= {"0", "1"}:
        events = {entry.codes["1"]} if "1" in entry.codes else set()
    else:
        events = {level for level, answer in answers_of(entry.levels).items() if answer == 1}
    if named or not events or are_numbers(entry.levels):  # a code is no name
        return mapped, named
    return mapped, f"{event_label(entry)}={' or '.join(sorted(events))}"


def event_column(entry: Entry, name: str, level: str) -> MappedColumn:
    """Return the mapping under which a category is 1 for one level, and else 0."""
    codes = {code: str(int(own == level)) for code, own in entry.codes.items()}
    return MappedColumn(table=OUTCOMES, name=name, column=entry.column, codes=codes)


def event_label(entry: Entry) -> str:
    """Return what stands before the = of an event's name."""
    return entry.title.replace("=", " ").strip() or entry.name
