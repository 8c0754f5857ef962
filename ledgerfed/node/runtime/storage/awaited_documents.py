"""Lets an export wait for the documents that the directory's running node has yet to fetch.

A certificate is on chain before a light member has the round's evidence.

Internal: it may change in any release.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Sequence
from typing import Final

from ledgerfed.node.rounds.round_marks import DOCUMENTED, UNRECORDED, WANTED
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.store import Store
from ledgerfed.store.wakeups import notify

PATIENCE_SECONDS, TELL_SECONDS, LOOK_SECONDS = 30.0, 2.0, 0.1
"""The first is for each round."""
_HERE: Final = (DOCUMENTED, UNRECORDED)
_log = logging.getLogger(__name__)


def await_documents(store: Store, rounds: Sequence[Certified]) -> None:
    """Return once the node has the documents of these rounds, does not run, or gets no further."""
    if not rounds or not _node_runs(store):
        return
    for certified in rounds:
        store.blobs.put(WANTED + certified.manifest)
    notify(store.directory)
    tell_at: float | None = time.monotonic() + TELL_SECONDS
    for certified in rounds:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not any(store.blobs.has(keccak(mark + certified.manifest)) for mark in _HERE):
            if time.monotonic() >= deadline or not _node_runs(store):
                return
            if tell_at is not None and time.monotonic() >= tell_at:
                tell_at = None
                _log.warning("waiting for the node to fetch the evidence of round %d", certified.round)
            time.sleep(LOOK_SECONDS)


def _node_runs(store: Store) -> bool:
    sight = read_sight(store.directory)
    return sight is not None and sight.runs and not sight.is_out
