"""One round as recorded on the ledger."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.replay.events import (
    Aborted,
    Certified,
    Disputed,
    Forced,
    Scored,
    Sealed,
    transition_of,
)
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Transition

RoundStep = Forced | Scored | Certified | Disputed
"""Events between the seal and the end of a round; a certificate among them was overturned."""


@dataclass(frozen=True, slots=True)
class RoundTrace:
    """The events of a round, opened in block `opened_in`. `ended` is None during the round.

    `opened_at` is the transcript before the seal. `removed` are the committee members, by index, that
    disputes had removed when the round was sealed, `faulted` those convicted since the last outcome that
    stands, at the time of the certificate. `signers` signed the last certificate, by index.
    """

    number: int
    epoch: Epoch
    opened_at: bytes
    opened_in: int
    sealed: Sealed | None = None
    steps: tuple[RoundStep, ...] = ()
    ended: Certified | Aborted | None = None
    removed: frozenset[int] = frozenset()
    faulted: frozenset[int] = frozenset()
    signers: tuple[int, ...] = ()

    @property
    def forced(self) -> tuple[Forced, ...]:
        """The leaves that were forced in."""
        return tuple(step for step in self.steps if isinstance(step, Forced))

    @property
    def scored(self) -> Scored | None:
        """The event that anchored the scores, None before it."""
        return next((step for step in self.steps if isinstance(step, Scored)), None)

    @property
    def relayers(self) -> tuple[int, ...]:
        """The members, by index, that sealed the round and anchored its scores.

        They lose their turns if the round is aborted. Empty once a certificate was overturned.
        """
        sent = () if self.fell else (self.sealed, self.scored)
        seated = (self.epoch.index_of(event.relayer) for event in sent if event is not None)
        return tuple(index for index in seated if index is not None)

    @property
    def fell(self) -> tuple[Certified, ...]:
        """The certificates that disputes overturned."""
        return tuple(step for step in self.steps if isinstance(step, Certified))

    @property
    def history(self) -> tuple[Transition, ...]:
        """The transitions after the seal and before the end, as in the round's evidence."""
        return tuple(transition_of(step) for step in self.steps)

    @property
    def scored_at(self) -> bytes:
        """The transcript that an outcome extends."""
        return self.steps[-1].transcript if self.steps else self.opened_at

    @property
    def closed_at(self) -> bytes:
        """The transcript after the last event of the round."""
        last = self.ended or (self.steps[-1] if self.steps else self.sealed)
        return self.opened_at if last is None else last.transcript

    @property
    def attempt(self) -> int:
        """How many disputes gave the round a new certify window."""
        attempts, scored = 0, False
        for step in self.steps:
            if isinstance(step, Disputed) and (scored or step.contested):
                attempts, scored = attempts + 1, True
            elif isinstance(step, Scored | Certified):
                scored = isinstance(step, Scored)
        return attempts

    @property
    def idle(self) -> bool:
        """Whether the round ended before anything was sealed: a pause, and no round that failed."""
        return isinstance(self.ended, Aborted) and self.ended.phase == Phase.OPEN

    @property
    def phase(self) -> Phase:
        """The phase of the round, or how it ended."""
        if self.ended is not None:
            return Phase.CERTIFIED if isinstance(self.ended, Certified) else Phase.ABORTED
        if self.scored is not None:
            return Phase.SCORED
        return Phase.OPEN if self.sealed is None else Phase.SEALED


@dataclass(frozen=True, slots=True)
class CertifiedRound:
    """The hashes that a certified round left on the ledger.

    `opened_at` is the transcript before its seal, `config_hash` the configuration that decided it,
    `transcript` the one after its certificate in `block`, over which the `signatures` of the `signers`, by
    index, are. `attempt` counts the disputes that gave the round a new certify window before.
    """

    round: int
    opened_at: bytes
    manifest: bytes
    model: bytes
    reputations: bytes
    config_hash: bytes
    transcript: bytes
    signatures: tuple[bytes, ...]
    signers: tuple[int, ...]
    block: int
    attempt: int


@dataclass(frozen=True, slots=True)
class DisputeTrace:
    """A dispute and its consequences: the epoch in which it was raised, the registry indices that it
    convicted, whether the round aborted because too few committee members were left, and the certificate that
    it overturned."""

    event: Disputed
    epoch: Epoch
    culprits: frozenset[int]
    aborted: bool
    fell: CertifiedRound | None
