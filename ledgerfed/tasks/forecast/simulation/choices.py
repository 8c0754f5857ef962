"""Reads what a simulation is told about single members: their model families, and their attacks.

A member is named by its cell in the user's frame, of whatever type, or by the text of that cell; where
several columns name it, by a tuple of their cells.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, time
from typing import Any, Final

import narwhals as nw
import numpy as np

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.limits import some_of
from ledgerfed.tasks.forecast.model.named_fit import require_family
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker
from ledgerfed.tasks.forecast.simulation.attacks import FreeRider, SignFlip
from ledgerfed.tasks.forecast.simulation.frames import Frames

ATTACKS: Final[Mapping[str, UpdateMaker]] = {"sign flip": SignFlip(), "free rider": FreeRider(0)}
"""The attacks that a simulated member can make: send a falsified model, or copy another member's."""


@dataclass(frozen=True, slots=True)
class Families:
    """The names of the members' model families: those `by_member`, and the `default` for all others."""

    default: str = AUTO
    by_member: Mapping[Any, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        for name in (*self.by_member.values(), self.default):
            if not isinstance(name, str):
                raise InvalidValueError(
                    f"family is a name such as 'arima', or a mapping from member to name, got {name!r}"
                )
            require_family(name)

    def of_each(self, members: Sequence[str], frames: Frames) -> dict[str, str]:
        """Return the family of each member, by its name; NotFoundError: there is no such member."""
        named = _by_name(self.by_member, members, frames, "to give a family to")
        return dict.fromkeys(members, self.default) | named


def attacks_of(
    byzantine: Mapping[Any, str], members: Sequence[str], frames: Frames
) -> dict[int, UpdateMaker]:
    """Return the attacks by the member's position; NotFoundError: there is no such member or attack."""
    named = _by_name(byzantine, members, frames, "to be Byzantine")
    for attack in named.values():
        if attack not in ATTACKS:
            raise NotFoundError(f"no attack {attack!r}; there are {', '.join(ATTACKS)}")
    return {members.index(member): ATTACKS[attack] for member, attack in named.items()}


def _by_name(
    given: Mapping[Any, str], members: Sequence[str], frames: Frames, purpose: str
) -> dict[str, str]:
    if not given:
        return {}
    cells = nw.from_native(frames.made({frames.names.series: members}), eager_only=True).rows()
    names: dict[tuple[object, ...], str] = {
        _comparable(row): name for row, name in zip(cells, members, strict=True)
    }
    names.update((texts, name) for name in members for texts in (frames.parts(name), (name,)))
    found = {}
    for key, value in given.items():
        parts = key if isinstance(key, tuple) else (key,)
        name = names.get(_comparable(parts), names.get(tuple(map(str, parts))))
        if name is None:
            raise NotFoundError(f"no member {str(key)!r} {purpose}; the table has {some_of(members)}")
        found[name] = value
    return found


def _comparable(cells: Sequence[object]) -> tuple[object, ...]:
    """Return the cells with dates and numpy's times as `datetime`, so that equal ones are one key."""
    plain = (c.astype("datetime64[us]").item() if isinstance(c, np.datetime64) else c for c in cells)
    return tuple(datetime.combine(cell, time()) if type(cell) is date else cell for cell in plain)
