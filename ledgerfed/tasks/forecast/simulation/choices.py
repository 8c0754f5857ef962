"""Reads what a simulation is told about single members: their model families, and their attacks.

A member is named by its cell in the user's frame, of whatever type, or by the text of that cell; where
several columns name it, by a tuple of their cells.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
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


class ByMember(dict[str, str]):
    """The families of some members, and the family of the `others`."""

    def __init__(self, families: Mapping[str, str], others: str) -> None:
        super().__init__(families)
        self.others = others


def require_families(family: object) -> None:
    """Raise unless this is the name of a family that loads, or a mapping to such names."""
    for name in (*family.values(), _others(family)) if isinstance(family, Mapping) else [family]:
        if not isinstance(name, str):
            raise InvalidValueError(
                f"family is a name such as 'arima', or a mapping from member to name, got {name!r}"
            )
        require_family(name)


def families_of(family: str | Mapping[Any, str], members: Sequence[str], frames: Frames) -> dict[str, str]:
    """Return the family of each member, by its name; NotFoundError: there is no such member."""
    if isinstance(family, str):
        return dict.fromkeys(members, family)
    return dict.fromkeys(members, _others(family)) | _by_name(family, members, frames, "to give a family to")


def attacks_of(hostile: Mapping[Any, str], members: Sequence[str], frames: Frames) -> dict[int, UpdateMaker]:
    """Return the attacks by the member's position; NotFoundError: there is no such member or attack."""
    named = _by_name(hostile, members, frames, "to be Byzantine")
    for attack in named.values():
        if attack not in ATTACKS:
            raise NotFoundError(f"no attack {attack!r}; there are {', '.join(ATTACKS)}")
    return {members.index(member): ATTACKS[attack] for member, attack in named.items()}


def _others(family: Mapping[Any, str]) -> str:
    return family.others if isinstance(family, ByMember) else AUTO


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
