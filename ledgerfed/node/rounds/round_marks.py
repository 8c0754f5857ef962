"""Marks in a node's blob store that say how much of a certified round is here.

A mark is a blob: one of these texts, and then the hash of the round's manifest.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

DOCUMENTED: Final = b"the documents of this round and of all before are here: "
RECORDED: Final = b"the results of this round and of all before are here, but not its evidence: "
UNRECORDED: Final = b"the documents of this round and of all before are here, but not its results: "
WANTED: Final = b"an export waits for the documents of this round: "
"""A command leaves this one, so that a light member does not put the fetching off."""
