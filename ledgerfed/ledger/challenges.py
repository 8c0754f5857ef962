"""Proofs that a member has broken the protocol, in the form in which the contract checks them.

Sending one is a *challenge*. If it holds, the contract removes the culprit, and can void the round's outcome.
Each class encodes its call, and all but the last find the culprit from the signatures. Where a proof can
never hold, it is refused before a transaction is made. Only the contract can check who sealed, and the
history.

The proofs are about these steps of a round:
1. Each member signs its leaf (`protocol.leaf`). Its index in the contract's registry is also its place in
   each Merkle tree.
2. The relayer signs a receipt for each leaf, and then seals. A member that was left out can force its leaf
   (`protocol.transition`).
3. Each validator signs a commitment to its scores of the updates, and then reveals them.
4. A quorum of validators signs the certificate of the round's outcome.

Each signature also covers the transcript (`protocol.transcript`). The contract keeps no list of its
transitions. So a proof about the past brings an earlier transcript and the tail since then, and the contract
checks that they lead to its present transcript.

In each class, `kind` is the contract's function and `fault` the contract's number for what is proven.
docs/protocol.md, "Challenges", has the bytes.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import ClassVar

from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.calls import TransactionKind, functions
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.reputation import Reputation, heard_row
from ledgerfed.protocol.signature import recover_address
from ledgerfed.protocol.transition import Certify, Fault
from ledgerfed.protocol.typed_data import (
    certificate_digest,
    leaf_digest,
    receipt_digest,
    score_commitment_digest,
)

type Outcome = tuple[bytes, bytes, bytes]
"""What a certificate fixes: the hashes of the round's manifest and model, and the root of the reputations."""
_TWO_STATEMENTS = (Fault.TWO_LEAVES, Fault.TWO_RECEIPTS, Fault.TWO_COMMITMENTS)


@dataclass(frozen=True, slots=True)
class _Proof(ABC):
    kind: ClassVar[TransactionKind]

    def calldata(self) -> bytes:
        """Return the calldata of the contract's function for this proof."""
        return functions()[self.kind].encode(*self._arguments())

    @abstractmethod
    def _arguments(self) -> tuple[object, ...]:
        """Return the arguments of that function."""


@dataclass(frozen=True, slots=True)
class TwoStatements(_Proof):
    """Equivocation: one member has signed two different leaves, receipts or score commitments for one place.

    Attributes:
        fault: TWO_LEAVES, TWO_RECEIPTS or TWO_COMMITMENTS.
        round: the round of both statements.
        index: the member that both are about; for receipts the leaves' author, and not the signer.
        transcript: the one that both name.
        subjects: the two leaves, or the two score commitments.
        signatures: the culprit's, over each of them.
        deadlines: for leaves only: the last block in which each may be sealed, which is signed with it.
    """

    kind: ClassVar = TransactionKind.CHALLENGE_STATEMENTS
    fault: Fault
    round: int
    index: int
    transcript: bytes
    subjects: tuple[bytes, bytes]
    signatures: tuple[bytes, bytes]
    deadlines: tuple[int, int] = (0, 0)

    def __post_init__(self) -> None:
        if self.fault not in _TWO_STATEMENTS:
            raise InvalidValueError(f"two statements prove fault 1, 2 or 3, not {int(self.fault)}")
        if self.subjects[0] == self.subjects[1]:
            raise InvalidValueError("the two statements are the same; they prove nothing")

    def culprit(self, federation: Federation) -> bytes:
        """Return the address that signed both; VerificationError, InvalidValueError: no one address did."""
        first, second = self.signatures
        return _recover_common_signer(
            (self._digest(federation, 0), first), (self._digest(federation, 1), second)
        )

    def _arguments(self) -> tuple[object, ...]:
        return (
            int(self.fault),
            self.round,
            self.index,
            self.transcript,
            self.subjects,
            self.deadlines,
            *self.signatures,
        )

    def _digest(self, federation: Federation, position: int) -> bytes:
        """Return the hash that was signed (EIP-712) for the statement at `position` 0 or 1."""
        statement = (federation, self.round, self.index, self.subjects[position], self.transcript)
        if self.fault == Fault.TWO_LEAVES:
            return leaf_digest(*statement, self.deadlines[position])
        if self.fault == Fault.TWO_RECEIPTS:
            return receipt_digest(*statement)
        return score_commitment_digest(*statement)


@dataclass(frozen=True, slots=True)
class TwoCertificates(_Proof):
    """Equivocation: one validator has signed two different outcomes of a round.

    Attributes:
        round: the round of both certificates.
        transcript: the one that both extend, from after the scores.
        outcomes: the two outcomes.
        signatures: the culprit's, over each of them.
    """

    kind: ClassVar = TransactionKind.CHALLENGE_CERTIFICATES
    round: int
    transcript: bytes
    outcomes: tuple[Outcome, Outcome]
    signatures: tuple[bytes, bytes]
    fault: Fault = Fault.TWO_CERTIFICATES

    def __post_init__(self) -> None:
        if self.outcomes[0] == self.outcomes[1]:
            raise InvalidValueError("the two certificates have the same outcome; they prove nothing")

    def culprit(self, federation: Federation) -> bytes:
        """Return the address that signed both; VerificationError, InvalidValueError: no one address did."""
        digests = []
        for outcome in self.outcomes:
            # A validator signs the transcript that the contract would have after this outcome.
            certified_transcript = Certify(self.round, *outcome).after(self.transcript)
            digests.append(certificate_digest(federation, self.round, certified_transcript))
        first, second = digests
        return _recover_common_signer((first, self.signatures[0]), (second, self.signatures[1]))

    def _arguments(self) -> tuple[object, ...]:
        return (self.round, self.transcript, self.outcomes, *self.signatures)


@dataclass(frozen=True, slots=True)
class BrokenReceipt(_Proof):
    """Censorship: the relayer has signed a receipt for a leaf, and then sealed the round without that leaf.

    Attributes:
        round: the round of the receipt and the seal.
        opened_at: the transcript before the seal.
        root: the Merkle root that was sealed.
        n: the number of leaves that the seal has stated.
        index: the member that got the receipt.
        receipted: the leaf that the receipt names.
        signature: the relayer's, on the receipt.
        sealed: what the tree has at `index` instead: another leaf, or zeros if it has none.
        path: the Merkle proof of `sealed`: its siblings up to the root.
        tail: the contract's state changes since the seal.
    """

    kind: ClassVar = TransactionKind.CHALLENGE_RECEIPT
    round: int
    opened_at: bytes
    root: bytes
    n: int
    index: int
    receipted: bytes
    signature: bytes
    sealed: bytes
    path: tuple[bytes, ...]
    tail: bytes
    fault: Fault = Fault.BROKEN_RECEIPT

    def culprit(self, federation: Federation) -> bytes:
        """Return the address that signed the receipt; VerificationError: the signature is malformed."""
        digest = receipt_digest(federation, self.round, self.index, self.receipted, self.opened_at)
        return recover_address(digest, self.signature)

    def _arguments(self) -> tuple[object, ...]:
        seal = (self.opened_at, self.root, self.n)
        receipt = (self.index, self.receipted, self.signature)
        return (*seal, *receipt, self.sealed, self.path, self.tail)


@dataclass(frozen=True, slots=True)
class DoubledIndex(_Proof):
    """Two updates in one round: a member has signed one leaf, and forced another.

    Attributes:
        round: the round of both leaves.
        opened_at: the transcript before the seal.
        root: the Merkle root that was sealed.
        n: the number of leaves that the seal has stated.
        index: the member.
        leaf: the leaf that it has signed.
        deadline: the last block in which that leaf may be sealed, which is signed with it.
        signature: the member's, on that leaf.
        tail: the contract's state changes since the seal; the forced leaf is among them.
    """

    kind: ClassVar = TransactionKind.CHALLENGE_DOUBLED
    round: int
    opened_at: bytes
    root: bytes
    n: int
    index: int
    leaf: bytes
    deadline: int
    signature: bytes
    tail: bytes
    fault: Fault = Fault.DOUBLED_INDEX

    def culprit(self, federation: Federation) -> bytes:
        """Return the address that signed the leaf; VerificationError: the signature is malformed."""
        digest = leaf_digest(federation, self.round, self.index, self.leaf, self.opened_at, self.deadline)
        return recover_address(digest, self.signature)

    def _arguments(self) -> tuple[object, ...]:
        seal = (self.opened_at, self.root, self.n)
        signed_leaf = (self.index, self.leaf, self.deadline, self.signature)
        return (*seal, *signed_leaf, self.tail)


@dataclass(frozen=True, slots=True)
class WrongMedian(_Proof):
    """A false outcome: an update's certified score is not the lower median of the scores certified with it.

    It convicts all who signed the certificate. The certified reputation tree has an entry for each member,
    which binds its reputation, its update's score, and the validators' single scores.

    Attributes:
        round: the certified round.
        scored_at: the transcript that the certificate extends.
        outcome: what was certified.
        index: the member whose update was scored.
        reputation: that member's certified reputation.
        score: the update's certified score.
        heard: the validators' scores that counted, each repeated by its weight.
        path: the Merkle proof of the member's entry: its siblings up to the root of the reputations.
        tail: the contract's state changes since the certificate.
    """

    kind: ClassVar = TransactionKind.CHALLENGE_MEDIAN
    round: int
    scored_at: bytes
    outcome: Outcome
    index: int
    reputation: Reputation
    score: int
    heard: tuple[int, ...]
    path: tuple[bytes, ...]
    tail: bytes = b""
    fault: Fault = Fault.WRONG_MEDIAN

    def _arguments(self) -> tuple[object, ...]:
        # The contract takes the reputation as five numbers, and the scores packed as 32-bit integers.
        tree_entry = (self.reputation.document(), self.score, heard_row(self.heard))
        return (self.scored_at, self.outcome, self.index, *tree_entry, self.path, self.tail)


type Challenge = TwoStatements | TwoCertificates | BrokenReceipt | DoubledIndex | WrongMedian


def _recover_common_signer(first: tuple[bytes, bytes], second: tuple[bytes, bytes]) -> bytes:
    """Return the address that signed both (digest, signature) pairs.

    Raises:
        VerificationError: a signature is malformed.
        InvalidValueError: two nodes signed.
    """
    signers = {recover_address(*first), recover_address(*second)}
    if len(signers) > 1:
        raise InvalidValueError("the two statements have different signers; they prove nothing")
    return signers.pop()
