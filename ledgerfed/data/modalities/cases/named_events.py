"""Reads an outcome by the values that the user names as the event, such as `dead`, or the grades 1 to 4."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.reading.source import Source
from ledgerfed.data.modalities.table_encoders.cells import MARKS, NO_LEVEL
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.labels import coded, label, listed
from ledgerfed.errors import NotFoundError

UNKNOWN: Final = NO_LEVEL | MARKS | {"unk", "unknown", "not known"}
"""What a cell holds, in small letters, if the outcome is not known."""


@dataclass(frozen=True, slots=True)
class NamedEvents:
    """The `values` of the column `outcome` that are events; one text may list several, with commas.

    They `must_occur` in the table that is trained on; one of a few further cases may lack them.
    """

    outcome: str
    values: tuple[str, ...]
    must_occur: bool = False

    @classmethod
    def of(cls, outcome: str, given: object) -> NamedEvents | None:
        """Return the events for one value or several; None if none is given."""
        several = given if isinstance(given, Iterable) and not isinstance(given, str) else [given]
        values = tuple(label(value) for value in several if value is not None)
        return cls(outcome, values) if values else None

    def applied(self, source: Source) -> Source:
        """Return the table with 1 for the events and 0 for other known outcomes, and a note on that.

        Raises:
            NotFoundError: no row has a value that must occur.
        """
        if (column := source.find(self.outcome)) is None:
            return source
        codes, texts = coded(source.frame[column])
        events = {*map(plain, self._among(texts))}
        if self.must_occur and (absent := events - {*map(plain, filter(None, texts))}):
            raise NotFoundError(
                f"{source.origin}: {column!r} is never {min(absent)!r}; name the event among "
                f"{listed(sorted(filter(None, texts)))} with --event, or `event` in Python"
            )
        read = np.array(
            [1 if plain(one) in events else np.nan if one.lower() in UNKNOWN else 0 for one in texts]
        )
        ones, zeros = (listed(sorted(texts[read == answer])) for answer in (1, 0))
        if self.must_occur and not (read == 0).any():  # a flag, such as ADaM's DTHFL, is Y or empty
            read[texts == ""], zeros = 0, "empty cells"
        note = f"{source.origin}, {column!r}: read {ones} as the event, and {zeros} as none"
        return replace(
            source, frame=source.frame.assign(**{column: read[codes]}), notes=(*source.notes, note)
        )

    def _among(self, texts: Iterable[str]) -> list[str]:
        known = {*map(plain, texts)}
        lists = ([value] if plain(value) in known else value.split(",") for value in self.values)
        return [label(part) for parts in lists for part in parts]
