"""Step 6 of an audit: runs the contract's events through its state machine, and collects the rounds.

`protocol.replay.apply` is the smart contract's logic in Python. It takes a state and the next event, and
raises if the contract cannot have emitted that event: in another phase, outside its window of blocks, without
a quorum's signatures, or with another transcript. The state has the events of the newest rounds only, so this
module keeps those of each round as it ends.

A round is opened, sealed, scored, and then certified or aborted. A dispute can overturn the newest
certificate.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import Aborted, Certified, Disputed, LedgerEvent
from ledgerfed.protocol.replay.rounds import RoundTrace


@dataclass(frozen=True, slots=True)
class Replay:
    """The result of replaying a ledger.

    Attributes:
        rounds: the events of each round, in order from round 1; one under way counts once it is sealed.
        state: the contract's state after the last event.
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
        before = state
        state = apply(before, event)
        if isinstance(event, Disputed) and event.contested:
            # The last certificate is void. Its round is under way again, and is collected when it ends.
            rounds.pop()
        elif isinstance(event, Certified | Aborted):
            # The state has a `last` round only after a certificate, which can still be disputed. An
            # aborted round is taken from the state before, with the members that had a proven fault.
            rounds.append(state.last or replace(before.current, ended=event, faulted=before.faulted))
    if not state.complete:
        raise VerificationError("the history ends within a transaction: its last event demands another")
    if state.seal is not None:
        rounds.append(state.current)
    return Replay(tuple(rounds), state)
