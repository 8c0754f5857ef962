"""Replays a federation's events, and collects its rounds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import Aborted, Certified, Disputed, LedgerEvent
from ledgerfed.protocol.replay.rounds import RoundTrace


@dataclass(frozen=True, slots=True)
class Replay:
    """The result of replaying a ledger: rounds in order from 1, and the final state.

    The last round is included unless it has only opened.
    """

    rounds: tuple[RoundTrace, ...]
    state: FederationState


def replay_events(state: FederationState, events: Sequence[LedgerEvent]) -> Replay:
    """Return the rounds and state that `events` lead to from `state`.

    Raises:
        VerificationError: an event that the contract cannot have emitted; the message names round and value.
    """
    rounds: list[RoundTrace] = []
    for event in events:
        before, state = state, apply(state, event)
        if isinstance(event, Disputed) and event.contested:
            rounds.pop()
        elif isinstance(event, Certified | Aborted):
            rounds.append(state.last or replace(before.current, ended=event, faulted=before.faulted))
    if not state.complete:
        raise VerificationError("the history ends within a transaction: its last event demands another")
    if state.seal is not None:
        rounds.append(state.current)
    return Replay(tuple(rounds), state)
