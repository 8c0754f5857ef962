"""Marks in a node's blob store that say how much of a certified round is here, so that a restart goes on.

The contract records a round only by hashes. The node fetches its *documents*: the manifest, the model, the
evidence and the updates. Its task then takes the member's results from them. A mark is a blob: one of these
texts, followed by the hash of the round's manifest. The store finds blobs by their hash, so the texts must
never change.
"""

from __future__ import annotations

from typing import Final

DOCUMENTED: Final = b"the documents of this round and of all before are here: "
"""The round is complete: its documents are fetched, and its results taken."""
RECORDED: Final = b"the results of this round and of all before are here, but not its evidence: "
"""A member outside the committee has taken the results first, and has put off fetching the rest."""
UNRECORDED: Final = b"the documents of this round and of all before are here, but not its results: "
"""The member's data could not be used at the time, so its task has yet to take the results."""
WANTED: Final = b"an export waits for the documents of this round: "
"""A command leaves this one, so that a member outside the committee stops putting the fetching off."""
