"""Checks which event may follow, in which block and with which transcript: the contract's rules in Python.

Rules (docs/protocol.md, "State machine on chain" and "Epochs"), for an event in block b, where `end` is the
block in which the last window ended:
- the deployment: `replay.founding`;
- Sealed in OPEN unless an epoch is due, end < b <= end + commit window; Scored in SEALED, end < b <= end +
  score window; both by the relayer of the turn (`protocol.turns`), in the second half of the window by any
  committee member; never by a removed or suspended member;
- since contract 3, Sealed also in an idle round, b > end + commit window, by the relayer of the turn in b;
- Forced in SEALED, b <= end, by a registered node, once a round;
- Certified in SCORED, b <= end, signed by a quorum; the next round opens with end = b + challenge window;
- Aborted once the window of the phase is over; the next round opens with end = b;
- disputes: `replay.disputes`;
- epochs and the owner: `replay.governance`;
- block numbers never decrease, and each event holds the transcript after its transition.
"""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.replay.certificates import signers_of
from ledgerfed.protocol.replay.disputes import dispute, require_abort
from ledgerfed.protocol.replay.events import (
    Aborted,
    Certified,
    Disputed,
    EpochOpened,
    Forced,
    LedgerEvent,
    MemberLeft,
    MemberRegistered,
    RoundEvent,
    Scored,
    Sealed,
    transition_of,
)
from ledgerfed.protocol.replay.founding import apply_deployment
from ledgerfed.protocol.replay.governance import apply_decision, apply_governance, open_epoch
from ledgerfed.protocol.replay.rounds import CertifiedRound, RoundTrace
from ledgerfed.protocol.replay.state import FederationState, require
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.turns import without_turns


def apply(state: FederationState, event: LedgerEvent) -> FederationState:
    """Return the state after `event`.

    Raises:
        VerificationError: the contract cannot have emitted it here; the message names round and value.
    """
    block = event.at.block_number
    require(event, block >= state.block, f"block {state.block} came before it")
    return replace(_after(state.before(block), event).before(block), block=block)


def _after(state: FederationState, event: LedgerEvent) -> FederationState:
    if not state.owned:
        return apply_deployment(state, event)
    if state.doomed is not None:
        require_abort(event, state.doomed)
    if state.signed is not None:
        return apply_decision(state, state.signed, event)
    entry = isinstance(event, MemberLeft | MemberRegistered | EpochOpened)
    require(event, entry or not state.enrolled, "registrations stand before it without their epoch")
    return _move(state, event) if isinstance(event, RoundEvent) else apply_governance(state, event)


def _move(state: FederationState, event: RoundEvent) -> FederationState:
    """Return the state after an event that extends the transcript."""
    try:
        after = transition_of(event).after(state.transcript)
    except InvalidValueError as error:
        raise VerificationError(f"round {event.round}: {type(event).__name__}: {error}") from error
    if not isinstance(event, Disputed):
        require(event, event.round == state.round, f"round {state.round} is current")
    told = f"the transcript is {to_hex(after)}, the event names {to_hex(event.transcript)}"
    require(event, after == event.transcript, told)
    match event:
        case Sealed():
            moved = _seal(state, event)
        case Forced():
            moved = _force(state, event)
        case Scored():
            moved = _score(state, event)
        case Certified():
            return _certify(state, event)
        case Aborted():
            return _abort(state, event)
        case Disputed():
            moved = dispute(state, event)
        case EpochOpened():
            return open_epoch(state, event)
    return replace(moved, transcript=after)


def _seal(state: FederationState, event: Sealed) -> FederationState:
    epoch = state.epoch
    _require_phase(state, event, Phase.OPEN)
    require(event, not state.due, "an epoch is due and must be opened first")
    _require_turn(state, event)
    require(event, event.root != EMPTY, "the root is EMPTY")
    allowed = range(epoch.min_updates, state.capacity + 1)
    wanted = f"from {epoch.min_updates} to {state.capacity} are allowed"
    require(event, event.n in allowed, f"{event.n} leaves, {wanted}")
    opened_in = state.current.opened_in
    sealed = RoundTrace(event.round, epoch, state.transcript, opened_in, event, removed=state.removed)
    end = event.at.block_number + state.windows.force
    return replace(state, current=sealed, end=end, last=None, since=())


def _force(state: FederationState, event: Forced) -> FederationState:
    members = state.members
    _require_phase(state, event, Phase.SEALED)
    require(event, event.at.block_number <= state.end, f"the force window ended with block {state.end}")
    known = event.index < len(members) and members[event.index] != VACANT
    require(event, known, f"{event.index} is the index of no member")
    require(event, event.leaf != EMPTY, "the leaf is EMPTY")
    again = any(forced.index == event.index for forced in state.current.forced)
    require(event, not again, f"node {event.index} forced before")
    return _with_step(state, event)


def _score(state: FederationState, event: Scored) -> FederationState:
    _require_phase(state, event, Phase.SEALED)
    _require_turn(state, event)
    require(event, event.root != EMPTY, "the root is EMPTY")
    return replace(_with_step(state, event), end=event.at.block_number + state.windows.certify)


def _certify(state: FederationState, event: Certified) -> FederationState:
    _require_phase(state, event, Phase.SCORED)
    require(event, event.at.block_number <= state.end, f"the certify window ended with block {state.end}")
    signers = signers_of(state, event)
    block = event.at.block_number
    trace = replace(state.current, ended=event, faulted=state.faulted, signers=signers)
    done = CertifiedRound(
        event.round,
        state.opened_at,
        event.manifest,
        event.model,
        event.reputations,
        state.epoch.config_hash,
        event.transcript,
        event.signatures,
        signers,
        block,
        trace.attempt,
    )
    certified = replace(
        state, transcript=event.transcript, certified=(*state.certified, done), faulted=frozenset()
    )
    return certified.with_round_ended(trace, block + state.windows.challenge, block)


def _abort(state: FederationState, event: Aborted) -> FederationState:
    phase, block = state.phase, event.at.block_number
    suspended = state.suspended
    if state.doomed is None:
        require(event, event.phase == phase, f"it says phase {event.phase}, the round is {phase.name}")
        require(event, block > state.deadline, f"the deadline is block {state.deadline}")
        if state.contract.fair_turns:
            suspended = without_turns(suspended, state.current.relayers, state.committee)
    trace = replace(state.current, ended=event, faulted=state.faulted)
    aborted = replace(state, transcript=event.transcript, suspended=suspended, doomed=None)
    return aborted.with_round_ended(trace, block, block)


def _with_step(state: FederationState, event: Forced | Scored) -> FederationState:
    return replace(state, current=replace(state.current, steps=(*state.current.steps, event)))


def _require_phase(state: FederationState, event: LedgerEvent, phase: Phase) -> None:
    require(event, state.phase is phase, f"the round is {state.phase.name}, it needs {phase.name}")


def _require_turn(state: FederationState, event: Sealed | Scored) -> None:
    block, end, window, epoch = event.at.block_number, state.end, state.window, state.epoch
    idle = state.is_idle(block)
    in_time = idle or end < block <= end + window
    require(event, in_time, f"the window is from block {end + 1} to {end + window}")
    relayer, index = to_hex(event.relayer), epoch.index_of(event.relayer)
    require(event, index is not None, f"the relayer {relayer} is not on the committee")
    passed_over = state.removed | state.suspended
    require(event, index not in passed_over, f"the relayer {relayer} has lost its turns")
    first, *_ = state.turns_in(block)
    late = not idle and block > end + window // 2
    turn = to_hex(epoch.members[first])
    require(event, late or index == first, f"sent by {relayer} in the turn of {turn}")
