"""What the settings of a modality name. `study show` and the encoders read them with the same functions."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from ledgerfed.data.tables.values.labels import label
from ledgerfed.protocol.encoding import Settings

_NAMING: Final = ("column", "variables", "attributes", "categories", "levels", "codes", "channels")
"""The settings in which the built-in encoders name what they read."""


def names_of(value: object) -> list[str] | None:
    """Return the different names in a setting, of which a single one needs no list; None if it has none."""
    names = [value] if isinstance(value, str) else value
    if not isinstance(names, list | tuple) or not all(isinstance(name, str | int) for name in names):
        return None
    return list(dict.fromkeys(map(label, names)))


def named_in(settings: Settings) -> tuple[str, ...]:
    """Return the columns, codes and channels that an encoder with these settings may read."""
    return _named(settings, _NAMING)


def categories_in(settings: Settings) -> tuple[str, ...]:
    """Return the variables that are categories by these settings."""
    return _named(settings, ("categories", "levels"))


def _named(settings: Settings, keys: Iterable[str]) -> tuple[str, ...]:
    values = (settings.get(key) for key in keys)
    lists = (names_of([*value] if isinstance(value, Mapping) else value) or () for value in values if value)
    return tuple(dict.fromkeys(name for names in lists for name in names))
