"""The patients or machines that a member has withdrawn, known by keyed hashes of their ids."""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.patients.same_ids import compact, plain


def short_hash(data: bytes) -> bytes:
    """Return the eight bytes by which a node's journal knows an id, a case or its values."""
    return hashlib.blake2b(data, digest_size=8).digest()


@dataclass(frozen=True, slots=True)
class Withdrawn:
    """The `marks` of the withdrawn units under a secret `salt`; all spellings of an id have one mark.

    If it `is_compact`, `among` also finds an id by its `compact_mark`, as a task that links ids must.
    """

    salt: bytes = field(default=b"", repr=False)
    marks: frozenset[str] = frozenset()
    is_compact: bool = False

    def mark(self, unit: str) -> str:
        """Return the mark of an id."""
        return self.mark_of_hash(short_hash(plain(unit).encode()))

    def compact_mark(self, unit: str) -> str:
        """Return the mark of an id's compact spelling; it is its `mark` if the id has no separators."""
        return self.mark_of_hash(short_hash(compact(unit).encode()))

    def mark_of_hash(self, unit: bytes) -> str:
        """Return the mark of an id from its `short_hash`."""
        return hmac.digest(self.salt, unit, "sha256")[:16].hex()

    def among(self, units: Iterable[str]) -> npt.NDArray[np.bool_]:
        """Return for each id whether it is withdrawn."""
        ids = [*units]
        if not self.marks:
            return np.zeros(len(ids), np.bool_)
        found = {unit for unit in {*ids} if self._has(unit)}
        return np.fromiter(map(found.__contains__, ids), np.bool_, len(ids))

    def _has(self, unit: str) -> bool:
        return self.mark(unit) in self.marks or (self.is_compact and self.compact_mark(unit) in self.marks)


NOBODY: Final = Withdrawn()
