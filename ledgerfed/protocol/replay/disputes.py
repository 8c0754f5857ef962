"""Checks a dispute, and applies its consequences (docs/protocol.md, "Challenges").

Rules, for a dispute in block b:
- two statements or certificates (1-4) convict a registered node, for any round that has begun;
- a broken receipt (5) convicts the sealer, a doubled index (6) a node that forced a leaf, of the round that
  is SEALED, SCORED or inside its challenge window;
- a wrong median (7) convicts all who signed the certificate of the round inside its challenge window;
- nobody is removed twice, except together with the other signers of a wrong median;
- if that round's certificate can still be challenged, it is overturned and the round is SCORED again. A
  SCORED round gets a new certify window. A round with fewer members left than the quorum aborts in the same
  transaction.
"""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.quorum import quorum
from ledgerfed.protocol.replay.events import Aborted, Certified, Disputed, LedgerEvent
from ledgerfed.protocol.replay.rounds import DisputeTrace, RoundTrace
from ledgerfed.protocol.replay.state import FederationState, require
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Dispute, Fault

OF_THE_SEAL = (Fault.BROKEN_RECEIPT, Fault.DOUBLED_INDEX, Fault.WRONG_MEDIAN)


def dispute(state: FederationState, event: Disputed) -> FederationState:
    """Return the state after a dispute, except for the transcript.

    Raises:
        VerificationError: the contract cannot have accepted it.
    """
    block = event.at.block_number
    require(event, event.fault in tuple(Fault), f"{event.fault} is no fault")
    last = state.contestable(block)
    contested = last if last is not None and last.number == event.round else None
    fell = contested is not None
    require(event, event.contested == fell, "the certificate of the round " + _fallen(fell))
    require(event, event.round <= state.round, "the round has not begun")
    disputed = contested or state.current
    if event.fault in OF_THE_SEAL:
        sealed = disputed.sealed is not None and disputed.number == event.round
        require(event, sealed, "no seal of this round can be answered for any more")
    culprits = _culprits(state, disputed, event)
    told = _without(state, culprits)
    if contested is not None:
        told = _reopened(told, contested, event)
    elif state.phase is Phase.OPEN:
        opened = replace(state.current, opened_at=event.transcript)
        told = replace(told, current=opened, since=(*state.since, event) if state.last else ())
    else:
        told = replace(told, current=replace(state.current, steps=(*state.current.steps, event)))
    aborts = told.phase is not Phase.OPEN and not quorum(state.committee).is_met(told.active_validators)
    end = block + state.windows.certify if told.phase is Phase.SCORED else state.end
    proven = DisputeTrace(event, state.epoch, culprits, aborts, state.certified[-1] if fell else None)
    return replace(told, end=end, doomed=event if aborts else None, disputes=(*state.disputes, proven))


def require_abort(event: LedgerEvent, doomed: Disputed) -> None:
    """Check that the event is the abort that follows when a dispute leaves too few committee members."""
    aborts = isinstance(event, Aborted) and event.phase == Phase.DISPUTED
    require(event, aborts, "too few of the committee are left, so the round must abort")
    same = event.at.tx_hash == doomed.at.tx_hash
    require(event, same, "the abort stands in another transaction than its dispute")


def _fallen(fell: bool) -> str:
    return "falls with it" if fell else "does not fall with it: there is none that still can"


def _culprits(state: FederationState, disputed: RoundTrace, event: Disputed) -> frozenset[int]:
    proven = Dispute(event.round, event.fault, event.culprits, event.proof)
    culprits = proven.indices(state.committee)
    if event.fault == Fault.WRONG_MEDIAN:
        require(event, event.contested, "no certificate of the round can be challenged")
        signers = sorted(disputed.signers)
        require(event, sorted(culprits) == signers, f"the certificate was signed by {signers}")
        return culprits
    (culprit,) = culprits
    members = state.members
    known = culprit < len(members) and members[culprit] != VACANT
    require(event, known, f"{culprit} is the index of no member")
    require(event, culprit not in state.convicted, f"node {culprit} was removed before")
    if event.fault == Fault.BROKEN_RECEIPT:
        sealer = None if disputed.sealed is None else state.epoch.index_of(disputed.sealed.relayer)
        require(event, culprit == sealer, f"node {culprit} has not sealed the round")
    if event.fault == Fault.DOUBLED_INDEX:
        forced = any(leaf.index == culprit for leaf in disputed.forced)
        require(event, forced, f"node {culprit} has forced no leaf in the round")
    return culprits


def _without(state: FederationState, culprits: frozenset[int]) -> FederationState:
    """Return the state in which the culprits are removed."""
    seated = culprits & frozenset(state.committee)
    return replace(
        state,
        removed=state.removed | seated,
        out=state.out | (culprits - seated),
        faulted=state.faulted | culprits,
    )


def _reopened(state: FederationState, fell: RoundTrace, event: Disputed) -> FederationState:
    """Return the state in which the last round's certificate is overturned; its history stays."""
    assert isinstance(fell.ended, Certified)
    steps = (*fell.steps, fell.ended, *state.since, event)
    return replace(
        state,
        current=replace(fell, steps=steps, ended=None),
        certified=state.certified[:-1],
        last=None,
        since=(),
        faulted=state.faulted | fell.faulted,
    )
