"""The state of a federation after an event of its ledger; `replay.rules` computes the next one."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import pairwise

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.replay.events import (
    Aborted,
    Certified,
    Disputed,
    EpochProposed,
    Forced,
    Genesis,
    LedgerEvent,
    MemberLeft,
    MemberRegistered,
    QuorumSigned,
    Sealed,
    transition_of,
)
from ledgerfed.protocol.replay.rounds import CertifiedRound, DisputeTrace, RoundTrace
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Transition
from ledgerfed.protocol.turns import begun_with, idle_turns, turns, turns_by_transcript
from ledgerfed.protocol.typed_data import change_digest, owner_digest
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract

NO_DEADLINE = (1 << 40) - 1
"""The last block that the contract can count."""
UNFOUNDED = Epoch(0, EMPTY, (), 0, (), 0, 0, EMPTY)


@dataclass(frozen=True, slots=True)
class FederationState:
    """The federation after all events up to block `block`. `block_hash` is EMPTY before the first read.

    `windows` are in blocks; `end` is the block in which the last window ended, from which the others count.
    `current` is the present round, round 0 before Genesis; `certified` are the rounds with a valid
    certificate. `last` is the previous round while its certificate can still be challenged; `since` are the
    disputes after it.

    `removed` are the committee members, by index, that disputes removed in this epoch, `out` other convicted
    nodes, until they get a new key; `suspended` have lost their turns to relay; `faulted` were convicted
    since the last valid certificate. `proposed` was announced for the next epoch; it is `due` once the round
    of the announcement has ended or is idle. `owner_block` had the last change of `owner` or `successor`.
    `proposed_by` and `appointed_by` are the quorums, by index, that announced the change and chose the owner;
    empty where an owner did. `change_nonce` and `owner_nonce` count the decisions of quorums.

    Within a transaction, `enrolled` holds registrations whose epoch has not opened yet, `doomed` a dispute
    after which the round must abort; `owned`: the deployment is complete, since the owner comes last.
    `signed` holds a quorum's signatures until the event of their decision.
    `contract` is the version of RoundLedger whose rules the events follow. `given_up` are the rounds that
    were aborted after their scores were anchored. `aborted` has the aborts since the last certificate.
    """

    federation: Federation
    genesis: Genesis | None = None
    windows: Windows = field(default_factory=lambda: Windows(2, 0, 2, 2, 0))
    epochs: tuple[Epoch, ...] = (UNFOUNDED,)
    current: RoundTrace = field(default_factory=lambda: RoundTrace(0, UNFOUNDED, EMPTY, 0))
    transcript: bytes = EMPTY
    certified: tuple[CertifiedRound, ...] = ()
    last: RoundTrace | None = None
    since: tuple[Disputed, ...] = ()
    disputes: tuple[DisputeTrace, ...] = ()
    removed: frozenset[int] = frozenset()
    suspended: frozenset[int] = frozenset()
    out: frozenset[int] = frozenset()
    faulted: frozenset[int] = frozenset()
    owned: bool = False
    owner: bytes = VACANT
    successor: bytes = VACANT
    owner_block: int = 0
    proposed: EpochProposed | None = None
    due: bool = False
    enrolled: tuple[MemberLeft | MemberRegistered, ...] = ()
    doomed: Disputed | None = None
    end: int = 0
    block: int = -1
    block_hash: bytes = EMPTY
    contract: Contract = NEWEST_CONTRACT
    change_nonce: int = 0
    owner_nonce: int = 0
    signed: QuorumSigned | None = None
    proposed_by: tuple[int, ...] = ()
    appointed_by: tuple[int, ...] = ()
    given_up: tuple[int, ...] = ()
    aborted: tuple[Aborted, ...] = ()

    # ---- the federation ----

    @property
    def epoch(self) -> Epoch:
        """The epoch in force."""
        return self.epochs[-1]

    @property
    def members(self) -> tuple[bytes, ...]:
        """The addresses by registry index, VACANT where a node has left."""
        return self.epoch.members

    def keys_of(self, node: int) -> tuple[tuple[int, bytes], ...]:
        """Return the keys of a node, each with its first epoch; the last one is VACANT if the node left."""
        had = [(epoch.number, epoch.members[node]) for epoch in self.epochs if node < len(epoch.members)]
        return tuple(had[:1]) + tuple(key for before, key in pairwise(had) if key[1] != before[1])

    @property
    def capacity(self) -> int:
        """The number of leaves of the Merkle trees, and so of possible members."""
        return 1 << self.depth

    @property
    def depth(self) -> int:
        """The depth of the Merkle trees."""
        return self._genesis.depth

    @property
    def leaves_on_chain(self) -> bool:
        """Whether a seal's calldata must contain its leaves."""
        return self._genesis.leaves_on_chain

    @property
    def founders(self) -> int:
        """The number of founding members."""
        return len(self.epochs[0].members)

    @property
    def committee(self) -> tuple[int, ...]:
        """The registry indices of the committee, by seat."""
        return self.epoch.committee

    @property
    def active_validators(self) -> tuple[int, ...]:
        """The committee members that were not removed, by index."""
        return tuple(index for index in self.committee if index not in self.removed)

    @property
    def discredited(self) -> frozenset[int]:
        """The validators with a proven fault, by index, whose scores do not count.

        In a later epoch their scores count again once an outcome has lowered their reputation.
        """
        return self.removed | self.faulted

    @property
    def convicted(self) -> frozenset[int]:
        """The members that cannot be removed again before another epoch."""
        return self.removed | (self.out - frozenset(self.committee))

    @property
    def next_epoch(self) -> Change | None:
        """The change announced for the next epoch, or None."""
        return None if self.proposed is None else self.proposed.change

    @property
    def configs(self) -> tuple[bytes, ...]:
        """The hashes of the configurations of all epochs."""
        return tuple(epoch.config_hash for epoch in self.epochs) if self.genesis else ()

    def certificate(self, round_number: int) -> CertifiedRound | None:
        """Return what a round left on the ledger, if its certificate stands."""
        return next((done for done in reversed(self.certified) if done.round == round_number), None)

    @property
    def model(self) -> bytes:
        """The hash of the model in force: that of the last valid certificate, or of genesis."""
        return self.certified[-1].model if self.certified else self._genesis.model

    def batch_of(self, round_number: int) -> int:
        """Return the number of a round's batch, from 1. A round that anchors no scores passes it on."""
        ended = (*(done.round for done in self.certified), *self.given_up)
        return 1 + sum(number < round_number for number in ended)

    def change_digest(self, change: Change) -> bytes:
        """Return what validators sign now to announce a change as a quorum."""
        return change_digest(self.federation, self.epoch.number, self.change_nonce, change.hash())

    def owner_digest(self, successor: bytes) -> bytes:
        """Return what validators sign now to replace the owner."""
        return owner_digest(self.federation, self.epoch.number, self.owner_nonce, successor)

    # ---- the round ----

    @property
    def round(self) -> int:
        """The number of the present round."""
        return self.current.number

    @property
    def phase(self) -> Phase:
        """The phase of the present round."""
        return self.current.phase

    @property
    def opened_at(self) -> bytes:
        """The transcript before the present round's seal."""
        return self.current.opened_at

    @property
    def seal(self) -> Sealed | None:
        """The seal of the round, None while it is open."""
        return self.current.sealed

    @property
    def window(self) -> int:
        """How many blocks after `end` the current phase can still end without an abort."""
        return {Phase.OPEN: self.windows.commit, Phase.SEALED: self.windows.score}.get(self.phase, 0)

    @property
    def deadline(self) -> int:
        """The last block of the phase's window; after it the round is idle, or can only be aborted."""
        return self.end + self.window

    @property
    def leaf_deadline(self) -> int:
        """The last block in which the open round can be sealed; a leaf's signature must last until then."""
        return NO_DEADLINE if self.contract.rounds_idle else self.deadline

    def is_idle(self, block: int) -> bool:
        """Return whether in `block` the round is open beyond its commit window, and can still be sealed."""
        return self.contract.rounds_idle and self.phase is Phase.OPEN and block > self.deadline

    @property
    def history(self) -> tuple[Transition, ...]:
        """Every transition since the last seal, even after a certificate that can still be challenged."""
        if self.last is None or self.last.ended is None:
            return self.current.history
        after = (self.last.ended, *self.since)
        return (*self.last.history, *(transition_of(event) for event in after))

    @property
    def forced(self) -> tuple[Forced, ...]:
        """The leaves forced in the round, in the order of the chain."""
        return self.current.forced

    @property
    def sealed_transcript(self) -> bytes:
        """The transcript after the seal or the last forced leaf; score commitments are signed over it."""
        last = self.forced[-1] if self.forced else self.seal
        return EMPTY if last is None else last.transcript

    @property
    def score_root(self) -> bytes:
        """The root of the score commitments, EMPTY until it is anchored."""
        return EMPTY if self.current.scored is None else self.current.scored.root

    @property
    def turns(self) -> tuple[int, ...]:
        """The committee in the order in which it acts in the next block; the relayer comes first."""
        return self.turns_in(self.block + 1)

    def turns_in(self, block: int) -> tuple[int, ...]:
        """Return the committee in the order in which it acts in `block`; the relayer of the turn comes first.

        In phase SCORED that is the member that anchored the scores.
        """
        passed_over, relayers = self.removed | self.suspended, self.current.relayers
        if self.phase is Phase.SCORED and relayers:
            return begun_with(self.committee, self.committee.index(relayers[-1]), passed_over)
        if not self.contract.fair_turns:
            return turns_by_transcript(self.committee, self.transcript)
        idle = idle_turns(block - self.end, self.window) if self.is_idle(block) else 0
        return turns(self.committee, self.round, self.phase, passed_over, idle)

    def contestable(self, block: int) -> RoundTrace | None:
        """Return the round whose certificate a transaction in `block` can still challenge, or None."""
        return self.last if block <= self.end else None

    # ---- where it stands ----

    @property
    def complete(self) -> bool:
        """Whether all events of the last transaction have been applied."""
        return self.owned and not self.enrolled and self.doomed is None and self.signed is None

    def seen(self, block: int, block_hash: bytes) -> FederationState:
        """Return the state after reading up to `block`, whether or not it held an event."""
        return replace(self.before(block + 1), block=block, block_hash=block_hash)

    def before(self, block: int) -> FederationState:
        """Return the state that a transaction in `block` finds: an idle round makes an epoch due."""
        return replace(self, due=True) if self.proposed is not None and self.is_idle(block) else self

    def with_round_ended(self, trace: RoundTrace, end: int, block: int) -> FederationState:
        """Return the state in which the round after `trace` is open; an announced epoch is due."""
        given_up = self.given_up
        if isinstance(trace.ended, Aborted) and trace.scored:
            given_up += (trace.number,)
        return replace(
            self,
            current=RoundTrace(trace.number + 1, self.epoch, self.transcript, block),
            end=end,
            due=self.proposed is not None,
            last=trace if isinstance(trace.ended, Certified) else None,
            since=(),
            given_up=given_up,
            aborted=(*self.aborted, trace.ended) if isinstance(trace.ended, Aborted) else (),
        )

    @property
    def _genesis(self) -> Genesis:
        if self.genesis is None:
            raise VerificationError("no federation has been founded yet")
        return self.genesis


def require(event: LedgerEvent, holds: bool, otherwise: str) -> None:
    """Raise VerificationError with the event's round, block and `otherwise`, unless `holds`."""
    if holds:
        return
    what = f"{type(event).__name__} in block {event.at.block_number}: {otherwise}"
    number = getattr(event, "round", None)
    if number is not None:
        raise VerificationError(f"round {number}: {what}")
    number = getattr(event, "epoch", None)
    raise VerificationError(what if number is None else f"epoch {number}: {what}")
