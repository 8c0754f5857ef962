"""Decides which epochs a node believes, by the handovers of each committee to the next (ADR 35).

A *handover* is a validator's signature of the transcript with which the next epoch begins. It binds its
signer (`node.rounds.finality`), so a quorum's handovers show that one committee succeeds the old one, and
that no round belongs to both. Rules:
1. The founding epoch is *confirmed*. A later one is confirmed by a quorum's handovers from the confirmed
   epoch before it, or by a person who gives the node its federation file with `--next`. The journal keeps it.
2. A newcomer's federation file only says where to begin: it too needs the handovers to that file's epoch.
3. A validator of a confirmed epoch hands over once the next is due, or later if it was away.
4. Of a pair, one handover is enough. A node's own is enough only if its member has voted for the change: else
   its chain endpoint alone could make an epoch up.
5. The node sees no certificate of an epoch that is not confirmed.

A node keeps all handovers in its journal, and asks its peers for those that it lacks. So the signers may all
have left. Running nodes also pass them on in their announcements, which wake a node that waits.
"""

from __future__ import annotations

import struct
from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.membership.announcements import Handover, handover_digest
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.finality import Finality, Refusal, SignedBranch
from ledgerfed.node.rounds.messages import HANDOVERS
from ledgerfed.node.rounds.publishing import PARTS
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.protocol.quorum import PAIR, handing_over
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.signature import require_signer
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import EpochOpening

if TYPE_CHECKING:
    from ledgerfed.membership.federation_file import FederationFile, Validators
    from ledgerfed.transport import InProcessTransport

SURE: Final = "sure of epoch"
"""The journal step that says that an epoch was confirmed."""
HELD: Final = "handover of "
"""Begins the journal step with a validator's handover."""
_ENTRY: Final = struct.Struct(">32sI65s")
"""A handover in the journal and in an answer: transcript, validator and signature."""


class Handovers:
    """Gives, collects and counts the handovers of one contract.

    Args:
        chain: the ledger's state as last read.
        signing: the key and the journal.
        transport: carries the requests for handovers.
        named: for each federation file, the hash of its rules and its validators' addresses. Without any, the
            node believes its endpoint about who founded the federation.
        finality: is there if handovers bind on this chain.

    Attributes:
        accepted: the files that a person has given with `--next` (rule 1).
        voted: the files that this member has voted for (rule 4).
    """

    def __init__(
        self,
        chain: ChainView,
        signing: Signing,
        transport: InProcessTransport,
        named: Collection[Validators] = (),
        finality: Finality | None = None,
    ) -> None:
        self._chain, self._signing, self._transport = chain, signing, transport
        self._branch = SignedBranch(chain, signing, finality)
        self.named = frozenset(named)
        self.accepted: Collection[FederationFile] = ()
        self.voted: Collection[FederationFile] = ()
        self._held: dict[tuple[bytes, int], Handover] = {}  # by transcript and validator
        self._loaded: set[bytes] = set()  # the transcripts whose handovers were read from the journal
        self._asked: tuple[object, int] = None, 0  # for which epoch peers were last asked, and in which block
        transport.serve(chain.index, HANDOVERS, lambda _, asked: answer_handovers(self.held, asked))

    @property
    def held(self) -> tuple[Handover, ...]:
        """All handovers that the node holds; each was checked against the chain when it came."""
        return tuple(self._held.values())

    def last_confirmed(self, view: FederationState) -> Epoch | None:
        """Return the newest epoch that the node believes; None if no epoch is that of a federation file."""
        for epoch in reversed(view.epochs):
            if self._signing.recalled(SURE, epoch.transcript, epoch.round) == epoch.transcript:
                return epoch
        for epoch in view.epochs:
            if not self.named or (epoch.config_hash, epoch.holders) in self.named:
                return view.epochs[max(0, epoch.number - 1)]  # rule 2
        return None

    def believed(self, view: FederationState) -> FederationState:
        """Confirm the epochs of a state as far as possible; return it without the others' certificates."""
        self._load(view)
        for file in self.accepted:
            # Only the first epoch that fits: the file may stay on the command line for good.
            if accepted := next((epoch for epoch in view.epochs[1:] if describes(file, epoch)), None):
                self.remember(view, accepted)
        confirmed = self.last_confirmed(view)
        if confirmed is None:
            return replace(view, certified=(), last=None)
        for epoch in view.epochs[confirmed.number + 1 :]:
            self._ask_peers(view, epoch)
            if self.missing(view, epoch):
                certified = tuple(done for done in view.certified if done.round < epoch.round)
                return replace(view, certified=certified, last=None)
            self.remember(view, epoch)
        if coming := coming_epoch(view):
            self._ask_peers(view, coming)
        return view

    def remember(self, view: FederationState, epoch: Epoch) -> None:
        """Write to the journal that an epoch is confirmed; and the one before, in case a branch is lost."""
        for confirmed in (epoch, view.epochs[max(0, epoch.number - 1)]):
            if self._signing.recalled(SURE, confirmed.transcript, confirmed.round) is None:
                self._signing.record(SURE, confirmed.transcript, confirmed.transcript, confirmed.round)

    def missing(self, view: FederationState, epoch: Epoch) -> int:
        """Return how many more validators of the epoch before must hand over to this one."""
        old = view.epochs[epoch.number - 1]
        signers = {index for index in old.committee if (epoch.transcript, index) in self._held}
        if len(old.committee) == PAIR and not any(describes(file, epoch) for file in self.voted):
            signers -= {old.index_of(self._signing.signer.address)}  # rule 4
        return handing_over(old.committee).missing(signers)

    def give(self) -> bool:
        """Hand over wherever this validator may (rule 3); return whether it has signed anything new."""
        view, signer = self._chain.view, self._signing.signer
        self._load(view)
        confirmed, count = self.last_confirmed(view), len(self._held)
        if confirmed is None or self._transport.has_twin:
            return False
        for epoch in _successors(view)[: confirmed.number + 1]:
            index = view.epochs[epoch.number - 1].index_of(signer.address)
            if index is None or self._branch.hand_over(epoch) is not None:
                continue
            if (epoch.transcript, index) not in self._held:
                signature = signer.sign_digest(handover_digest(view.federation, epoch.transcript))
                self._keep(epoch, Handover(epoch.transcript, index, signature))
        return len(self._held) > count

    def refusal(self, epoch: Epoch) -> Refusal | None:
        """Return why `give` has not handed over to an epoch; None if it has, or has had no reason to."""
        return self._branch.refusal(epoch)

    def has_left_office(self) -> bool:
        """Return whether this validator has handed the present round over, on a branch that is lost."""
        return self._branch.has_left_office()

    def take(self, view: FederationState, told: Iterable[Handover]) -> bool:
        """Keep those of the `told` handovers that fit a state's epochs; return whether any was new."""
        self._load(view)
        epochs, count = {epoch.transcript: epoch for epoch in _successors(view)}, len(self._held)
        for handover in told:
            epoch = epochs.get(handover.transcript)
            if epoch is None or (handover.transcript, handover.validator) in self._held:
                continue
            if is_signed(view, view.epochs[epoch.number - 1], handover):
                self._keep(epoch, handover)
        return len(self._held) > count

    def _load(self, view: FederationState) -> None:
        """Read the handovers to a state's epochs from the journal, once for each epoch."""
        for epoch in _successors(view):
            if epoch.transcript in self._loaded:
                continue
            for validator in view.epochs[epoch.number - 1].committee:
                entry = self._signing.recalled(f"{HELD}{validator}", epoch.transcript, epoch.round)
                if entry is not None:
                    self._held[epoch.transcript, validator] = Handover(*_ENTRY.unpack(entry))
            self._loaded.add(epoch.transcript)

    def _keep(self, epoch: Epoch, handover: Handover) -> None:
        self._signing.record(f"{HELD}{handover.validator}", epoch.transcript, _packed(handover), epoch.round)
        self._held[handover.transcript, handover.validator] = handover

    def _ask_peers(self, view: FederationState, epoch: Epoch) -> None:
        """Ask for the handovers that an epoch lacks: at once, and then after each pause of some blocks."""
        subject, (asked_for, asked_in) = (view.epoch.number, epoch.transcript), self._asked
        is_too_soon = subject == asked_for and 0 <= view.block - asked_in < max(1, view.window // PARTS)
        if is_too_soon or not self.missing(view, epoch):
            return
        self._asked = subject, view.block
        longest = _ENTRY.size * len(view.epochs[epoch.number - 1].committee)
        for _, answer in self._transport.request_all(HANDOVERS, epoch.transcript, self._chain.index):
            with suppress(struct.error, InvalidValueError):  # a faulty member's
                self.take(view, [Handover(*entry) for entry in _ENTRY.iter_unpack(answer[:longest])])
            if not self.missing(view, epoch):
                return


def answer_handovers(held: Iterable[Handover], transcript: bytes) -> bytes:
    """Return the answer to a request for the handovers to the epoch that begins with `transcript`."""
    return b"".join(_packed(handover) for handover in held if handover.transcript == transcript)


def is_signed(view: FederationState, old: Epoch, handover: Handover) -> bool:
    """Return whether a handover has the signature of the validator of the `old` epoch that it names."""
    if handover.validator not in old.committee:
        return False
    digest = handover_digest(view.federation, handover.transcript)
    try:
        require_signer(digest, handover.signature, old.members[handover.validator], "a handover")
    except VerificationError:
        return False
    return True


def describes(file: FederationFile, epoch: Epoch) -> bool:
    """Return whether a file has the members and the rules of an epoch."""
    return file.addresses == epoch.members and file.config.hash() == epoch.config_hash


def coming_epoch(view: FederationState) -> Epoch | None:
    """Return the epoch that a transaction in the next block can open, if there is one."""
    change, number = view.next_epoch, view.epoch.number + 1
    # Until `view.end`, a challenge of the last certificate can still change the transcript.
    if change is None or not view.due or view.phase is not Phase.OPEN or view.block < view.end:
        return None
    return Epoch(
        number=number,
        config_hash=change.config_hash,
        committee=change.committee,
        min_updates=change.min_updates,
        members=change.apply(view.members),
        round=view.round,
        block=view.block + 1,
        transcript=EpochOpening(view.round, number, change.hash()).after(view.transcript),
    )


def _successors(view: FederationState) -> tuple[Epoch, ...]:
    """Return the epochs to which a committee hands over: all but the first, and one that is due."""
    coming = coming_epoch(view)
    return view.epochs[1:] if coming is None else (*view.epochs[1:], coming)


def _packed(handover: Handover) -> bytes:
    return _ENTRY.pack(handover.transcript, handover.validator, handover.signature)
