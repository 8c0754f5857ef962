"""The version of everything that users store, and which rules a round is decided by.

Rules:
- a version is a whole number that goes up whenever its subject changes; a later program reads every earlier
  one, and answers a later one with `NewerVersionError`;
- a round is decided, and replayed, under the rules that `rules_of` chooses: those that its configuration
  names, or else those that came with its contract. Nothing else compares versions of rules;
- a released `Rules` value never changes. A new way to decide is a new field and a new value.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError, NewerVersionError


@dataclass(frozen=True, slots=True)
class Format:
    """A kind of stored thing; `version` is the one that this program writes."""

    subject: str
    version: int

    @property
    def name(self) -> str:
        """How a file of the present version names its format, such as `ledgerfed-backup-2`."""
        return self.named(self.version)

    def named(self, version: int) -> str:
        """Return how a file of that version names its format."""
        return f"ledgerfed-{self.subject.replace(' ', '-')}-{version}"

    def require(self, version: int, source: object) -> int:
        """Return the version that `source`, a file or its like, has.

        Raises:
            NewerVersionError: a later release made it.
        """
        if version > self.version:
            raise NewerVersionError(
                f"{source} has {self.subject} version {version}, and this program knows versions up to "
                f"{self.version}; upgrade ledgerfed"
            )
        return version

    def read(self, name: object, source: object) -> int:
        """Return the version in the name that `source` gives its format.

        Raises:
            NewerVersionError: a later release made it.
            InvalidValueError: the name is none of this format's.
        """
        prefix = self.name.rpartition("-")[0]
        found = re.fullmatch(f"{prefix}-([1-9][0-9]{{0,8}})", name) if isinstance(name, str) else None
        if found is None:
            raise InvalidValueError(f"{source} names the format {name!r:.80}, not {self.name!r}")
        return self.require(int(found[1]), source)


RULES: Final = Format("rules", 3)
CONTRACT: Final = Format("contract", 2)
BUNDLE: Final = Format("audit bundle", 2)
DIRECTORY: Final = Format("directory", 3)
BACKUP: Final = Format("backup", 2)
FEDERATION_FILE: Final = Format("federation", 1)
