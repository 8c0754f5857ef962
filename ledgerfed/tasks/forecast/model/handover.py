"""Keeps the result of costly work until the same work is asked for again in this process.

A series' families are selected for its update, and from the same rows for its forecast. Rules:
- a result is found by the hash of all that it was computed from, so it is the one that the work would give;
- it is handed over once, so no two callers share its arrays;
- memory is bounded: the oldest results give way, and their work is done again.
"""

from __future__ import annotations

import hashlib
import pickle
from collections import OrderedDict
from threading import Lock
from types import SimpleNamespace


def fingerprint(inputs: object) -> bytes:
    """Return a hash of values that can be pickled and have no cycles."""
    digest = hashlib.sha256()
    pickler = pickle.Pickler(SimpleNamespace(write=digest.update), protocol=4)
    pickler.fast = True  # equal values give equal bytes, whichever of their parts are the same objects
    pickler.dump(inputs)
    return digest.digest()


class Handover[Result]:
    """Results by `fingerprint`, of `capacity` bytes in all; threads may share it."""

    def __init__(self, capacity: int) -> None:
        self._room, self._lock = capacity, Lock()
        self._kept: OrderedDict[bytes, tuple[Result, int]] = OrderedDict()

    def put(self, key: bytes, result: Result, size: int) -> None:
        """Keep a result of so many bytes."""
        with self._lock:
            self._room += self._kept.pop(key, (None, 0))[1] - size
            self._kept[key] = result, size
            while self._room < 0:
                self._room += self._kept.popitem(last=False)[1][1]

    def take(self, key: bytes) -> Result | None:
        """Return a result and forget it; None if it is not kept."""
        with self._lock:
            result, size = self._kept.pop(key, (None, 0))
            self._room += size
            return result
