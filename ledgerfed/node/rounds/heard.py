"""What a node has heard members sign in this round, so that it can tell one that has lost its journal.

It keeps the statements of which a member may sign only one: leaves, commitments to scores, receipts and
signatures of outcomes. They are written as lines. The first is a fragment of evidence with the leaves and
commitments, and each further one a receipt or a signature. Peers' answers and the journal have that form.
"""

from __future__ import annotations

import logging
from collections.abc import Collection
from typing import TYPE_CHECKING

from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import EvidencePool
from ledgerfed.node.rounds.messages import Statement
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf, SignedScoreCommitment

if TYPE_CHECKING:
    from ledgerfed.store.heard_log import HeardLog

Heard = SignedLeaf | SignedScoreCommitment | Statement
_log = logging.getLogger(__name__)


class HeardStatements:
    """Keeps the statements of a validator's pool in a `log`, and brings them back after a restart."""

    def __init__(self, chain: ChainView, log: HeardLog | None) -> None:
        self._chain, self._log = chain, log
        self._pool: EvidencePool | None = None
        self._kept: set[Heard] = set()

    @property
    def are_loaded(self) -> bool:
        """Whether the evidence pool has got what the log had at the node's start."""
        return self._log is None or self._pool is not None

    def keep(self, pool: EvidencePool) -> None:
        """Write what is new to the log; the first call reads the log into the evidence pool before."""
        if self._log is None:
            return
        if self._pool is None:
            for entry in self._log.entries():
                try:
                    take_statements(pool, entry, self._chain.index)  # it drops those of another round
                except InvalidValueError as error:
                    _log.warning("an entry of %s is torn or damaged, and left out: %s", self._log.path, error)
            self._kept = set(signed_in(pool))
        elif pool is not self._pool:
            self._kept = set()
        self._pool = pool

        if not self._chain.is_validator:
            return
        new = [statement for statement in signed_in(pool) if statement not in self._kept]
        if new:
            self._log.add(write_statements(pool, new), is_first=not self._kept)
        self._kept.update(new)


def signed_in(pool: EvidencePool, signer: int | None = None) -> list[Heard]:
    """Return the statements of an evidence pool: those of one member, or all."""
    by_signer: list[tuple[int, Heard]] = [
        *sorted(pool.leaves.items()),
        *sorted(pool.commitments.items()),
    ]
    by_signer += [(receipt.signer, receipt) for receipt in tuple(pool.receipts.values())]
    for member, signatures in tuple(pool.certificates.items()):
        for subject, signature in tuple(signatures.items()):
            by_signer.append((member, Statement(pool.view.round, member, member, subject, signature)))
    return [statement for member, statement in by_signer if signer in (None, member)]


def write_statements(pool: EvidencePool, statements: Collection[Heard]) -> bytes:
    """Return statements of an evidence pool's round as lines."""
    fragment = pool.fragment(
        leaves=tuple(leaf for leaf in statements if isinstance(leaf, SignedLeaf)),
        commitments=tuple(scores for scores in statements if isinstance(scores, SignedScoreCommitment)),
    )
    others = [statement.to_bytes() for statement in statements if isinstance(statement, Statement)]
    return b"\n".join([fragment.to_bytes(), *others])


def take_statements(pool: EvidencePool, lines: bytes, sender: int) -> None:
    """Add those of the statements to a pool that are valid; InvalidValueError: they are malformed."""
    fragment, *others = lines.split(b"\n")
    pool.merge(RoundEvidence.from_bytes(fragment), sender)
    for statement in map(Statement.from_bytes, others):
        # Its signature shows which of the two kinds it is; the other call drops it.
        pool.take_receipt(statement)
        pool.take_certificate(statement)
