"""The released test for an epoch that the owner imposed; nodes now ask their member's consent.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise

from ledgerfed.membership.owner_limits import _weakens
from ledgerfed.protocol.replay.epochs import Epoch


def imposed(epochs: Sequence[Epoch]) -> Epoch | None:
    """Return the first epoch of a secure federation that needed a quorum and had none."""
    alone = ((old, new) for old, new in pairwise(epochs) if not new.signers)
    return next((new for old, new in alone if _weakens(old.members, old, new.members, new)), None)
