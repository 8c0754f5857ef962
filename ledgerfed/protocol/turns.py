"""Computes whose turn it is to write to the chain, also after a silent validator, as the contract does.

One validator, the *relayer*, writes a round's seal to the chain (`protocol.transition`), and one the root of
its score commitments. Each of these ends a *phase*. A round is *idle* if it is still unsealed after its
commit window, as when too few members have new rows.

Rules:
- turns follow from the round's number and the phase, never from a hash, which a relayer could influence;
- the members that relayed a round that was sealed and not certified have no more turns in the epoch;
- once as many members as the quorum have lost their turns, all get them back, so that every quorum has a
  member that may relay;
- in a round that is idle, the turn to seal goes round, so that an absent member is passed over;
- on the first version of the contract, the turn follows the transcript instead, and nobody loses it.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ledgerfed.protocol.quorum import quorum
from ledgerfed.protocol.transcript import Phase


def turns(
    committee: Sequence[int], round_number: int, phase: Phase, passed_over: Collection[int], idle: int = 0
) -> tuple[int, ...]:
    """Return the committee in the order in which members may end the phase; the first is the relayer.

    Members in `passed_over`, which were removed or have lost their turns, come last. `idle` are the
    `idle_turns` of an open round.
    """
    return begun_with(committee, (round_number + phase + idle) % len(committee), passed_over)


def idle_turns(since: int, window: int) -> int:
    """Return how many turns have begun after the commit window, in the first `since` blocks of an open round.

    Each lasts a quarter of the window and a block.
    """
    return max(0, (since - window + window // 4) // (window // 4 + 1))


def turns_by_transcript(committee: Sequence[int], transcript: bytes) -> tuple[int, ...]:
    """Return the order of `turns` on the first contract, where the turn may fall on a removed member."""
    return begun_with(committee, int.from_bytes(transcript, "big") % len(committee), ())


def begun_with(committee: Sequence[int], seat: int, passed_over: Collection[int]) -> tuple[int, ...]:
    """Return the committee by seat, starting at `seat`, with the members in `passed_over` at the end."""
    ordered = (*committee[seat:], *committee[:seat])
    return tuple(sorted(ordered, key=lambda index: index in passed_over))


def without_turns(
    suspended: frozenset[int], relayers: Collection[int], committee: Sequence[int]
) -> frozenset[int]:
    """Return the members without turns after the round that `relayers` sealed and scored was aborted."""
    now_suspended = suspended | frozenset(relayers)
    return frozenset() if quorum(committee).is_met(now_suspended) else now_suspended
