"""What a federation pins of a table of events: which codes are flags, measurements, attributes or categories.

The settings are published, so only codes that several of the founder's units have are pinned.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from ledgerfed.data.modalities.patients.same_ids import count_different
from ledgerfed.data.modalities.table_encoders.categories import LEAST_UNITS, common_levels
from ledgerfed.data.modalities.table_encoders.event_rows import BIRTH, DEATH, EventRows
from ledgerfed.data.modalities.table_encoders.variables import variables_of
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.labels import Codes

MOST_CODES: Final = 100
MOST_VALUED: Final = 60
"""With these, the first features of a table take at most two thirds of a risk model's usual width."""
_NEARLY_ALL: Final = 0.9


@dataclass(frozen=True, slots=True)
class Kinds:
    """Names by what they give: `codes` a flag, `variables` statistics, `attributes` their newest number.

    `flags` are the attributes that are 0 or 1, and categories have `levels`.
    """

    codes: list[str] = field(default_factory=list)
    variables: list[str] = field(default_factory=list)
    attributes: list[str] = field(default_factory=list)
    flags: list[str] = field(default_factory=list)
    levels: dict[str, list[str]] = field(default_factory=dict)

    @property
    def names(self) -> list[str]:
        """All that are pinned."""
        return [*self.codes, *self.variables, *self.attributes, *self.levels]


def is_of_life(name: str) -> bool:
    """Return whether a code is MEDS's birth or death, which are never flags."""
    return plain(name).partition("//")[0] in (plain(BIRTH), plain(DEATH))


def kinds_of(events: EventRows) -> Kinds:
    """Return the names that enough units have, the most frequent first."""
    events, kinds = events.with_categories(_exclusive(events)), Kinds()
    units = {key: count_different(events.units[own]) for key, own in events.by_name.items()}
    for key in sorted(units, key=lambda key: (-units[key], key)):
        if units[key] >= LEAST_UNITS and not is_of_life(key):
            _add(kinds, events, events.by_name[key])
    return kinds


def _add(kinds: Kinds, events: EventRows, own: Codes) -> None:
    name, numbers, texts = events.spelling(own), events.numbers[own], events.texts[own]
    measured = ~np.isnan(numbers)
    has_room = len(kinds.names) - len(kinds.codes) < MOST_VALUED or events.fields
    words = int((~measured & (texts != "")).sum())
    if measured.sum() > words and (events.fields or (numbers[measured] != 1).any()):
        is_attribute = 2 * np.isneginf(events.times[own][measured]).sum() > measured.sum()
        if has_room:
            (kinds.attributes if is_attribute else kinds.variables).append(name)
        if has_room and is_attribute and np.isin(numbers[measured], (0, 1)).all():
            kinds.flags.append(name)
    elif words and has_room and (levels := _levels(events, name)):
        kinds.levels[name] = levels
    elif len(kinds.codes) < MOST_CODES and not events.fields:
        kinds.codes.append(name)


def _levels(events: EventRows, name: str) -> list[str]:
    (variable,) = variables_of(events.long([name], events.texts, events.texts != "")).named.values()
    return common_levels(variable, asked=False)


def _exclusive(events: EventRows) -> list[str]:
    """Return the stems of static codes such as SEX//F and SEX//M, of which nearly all units have just one.

    A flag for each would add up to the intercept.
    """
    stems = defaultdict(list)
    for key, own in events.by_name.items():
        if "//" in key and np.isneginf(events.times[own]).all() and np.isnan(events.numbers[own]).all():
            stems[key.partition("//")[0]].append(events.units[own])
    everybody = len({*events.table.units})
    groups = {stem: np.concatenate(units) for stem, units in stems.items() if len(units) > 1}
    return [stem for stem, units in groups.items() if len(units) == len({*units}) >= _NEARLY_ALL * everybody]
