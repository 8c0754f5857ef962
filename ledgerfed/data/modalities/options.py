"""Reads an encoder's settings, with one line for each that is unknown or malformed."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import NoReturn

from ledgerfed.data.modalities.durations import parse_duration
from ledgerfed.data.modalities.encoder import Clock, ModalityTable
from ledgerfed.data.modalities.named import names_of
from ledgerfed.data.tables.values.labels import label
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import KNOWN_BEFORE, Settings


@dataclass(frozen=True, slots=True, eq=False)
class Options:
    """The settings `given` for a table to an `encoder`, which has the `known` ones."""

    encoder: str
    known: Collection[str]
    given: Settings
    table: ModalityTable

    def __post_init__(self) -> None:
        for key in self.given:
            if key not in (*self.known, KNOWN_BEFORE):
                raise InvalidValueError(
                    f"{self.table.origin}: the encoder {self.encoder!r} has no setting {key!r}, "
                    f"only {', '.join(self.known)}"
                )

    def names(self, key: str, default: Collection[str] = ()) -> list[str]:
        """Return a list of different names; a single one need not stand in a list."""
        return self._names(key, self.given.get(key, list(default)))

    def levels(self) -> dict[str, list[str]]:
        """Return the levels of each category; the first is the reference."""
        given = self.given.get("levels", {})
        if not isinstance(given, Mapping):
            self.refuse("levels", 'a table such as {ward = ["medical", "surgical"]}', given)
        levels = {name: self._names("levels", names) for name, names in given.items()}
        for names in levels.values():
            if len({name.casefold() for name in names}) < max(len(names), 2):
                self.refuse("levels", "two or more different levels for each category", names)
        return levels

    def whole(self, key: str, default: int, most: int) -> int:
        """Return a whole number from 1 to `most`."""
        value = self.given.get(key, default)
        if not label(value).isdecimal() or not 1 <= int(label(value)) <= most:
            self.refuse(key, f"a whole number from 1 to {most}", value)
        return int(label(value))

    def duration(self, key: str, *, zero: bool = False) -> float | None:
        """Return a duration's length on the table's clock; None if it is not set."""
        value = self.given.get(key, "")
        if value == "":
            return None
        return parse_duration(value, self.table.clock, f"{self.table.origin}: {key}", zero=zero)

    def require_clock(self) -> None:
        """Raise InvalidValueError if the table has no times."""
        if self.table.clock is Clock.NONE:
            raise InvalidValueError(
                f"{self.table.origin} has no column of times, which the encoder {self.encoder!r} needs; "
                "add the column 'ds', or choose the encoder 'static'"
            )

    def refuse(self, key: str, expected: str, value: object) -> NoReturn:
        """Raise InvalidValueError for a setting."""
        raise InvalidValueError(f"{self.table.origin}: the setting {key!r} takes {expected}, got {value!r}")

    def _names(self, key: str, value: object) -> list[str]:
        if (names := names_of(value)) is None:
            self.refuse(key, "a list of names", value)
        return names
