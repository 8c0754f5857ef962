"""How a modality becomes features, as a federation's configuration pins it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import canonical_json, parse_canonical
from ledgerfed.protocol.document import Record, Sparse

Settings = Mapping[str, Any]
"""Whole numbers, texts, booleans, and lists and objects of them. A fraction or a duration is a text."""
BOUNDS: Final = "codes_outside"
"""The one setting that no founder chooses: beyond which bounds a code such as 999 is a missing value."""
KNOWN_BEFORE: Final = "known_before"
"""A setting of any encoder: the variables that look as if they told the outcome, and are known before it."""


@dataclass(frozen=True, slots=True)
class Encoding(Sparse):
    """The encoder of the modality `name`, with all its settings and the hash of its weights, if it has any.

    Members that encode by the same value get the same features in the same order. With `dates_next_day`,
    which rules 13 bring, cases with hours know a row that has only a date from the next day on.
    """

    ALWAYS: ClassVar = ("settings", "weights")
    name: str
    encoder: str
    settings: Mapping[str, Any] = field(default_factory=dict, hash=False)
    weights: str = ""
    dates_next_day: bool = False

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not 0 < len(self.name) <= 64:
            raise InvalidValueError(f"the name of a modality has 1 to 64 characters, got {self.name!r}")
        object.__setattr__(self, "settings", parse_canonical(canonical_json(dict(self.settings))))
