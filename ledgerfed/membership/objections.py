"""How long members have to object on the embedded chain, whose blocks are fast."""

from __future__ import annotations

from dataclasses import replace
from math import ceil

from ledgerfed.protocol.round_limits import Windows

FORCE_SECONDS, CHALLENGE_SECONDS = 1.5, 3.0
"""The least on the embedded chain. Every round waits out the first, and only the next round the second."""


def with_time_to_object(windows: Windows, pace: float) -> Windows:
    """Return windows that leave a member time to force its leaf or to challenge, however fast blocks are."""
    force, challenge = ceil(FORCE_SECONDS / pace), ceil(CHALLENGE_SECONDS / pace)
    return replace(windows, force=max(windows.force, force), challenge=max(windows.challenge, challenge))
