"""Finds the members' signed statements in a federation's history, for step 8 of an audit and for reports.

Nobody can prove the answers in a statement (`protocol.statement`). The ledger proves who signed them, and by
when, through this chain of hashes:

1. In each round, the seal writes the Merkle root of the members' leaves to the chain. Each leaf is salted.
2. A member then reveals its leaf's opening, which has the salt.
3. To *bind* a statement, it has chosen as salt the hash of the statement's hash and a secret. It publishes
   both those bytes and the statement as blobs.

Anybody can choose any salt, so a statement counts only if the leaf's own member has signed it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from ledgerfed.audit.contract import unread_state
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.replay import replay_events
from ledgerfed.audit.round_checks import RoundDocuments, unfold
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.statement import MemberStatement, bound_statement


@dataclass(frozen=True, slots=True)
class StatementSummary:
    """A member's signed statement, and the rounds that bind it.

    Attributes:
        statement: the member's `index`, its `answers` by question, and its `signature`.
        rounds: the certified rounds in which the member's leaf binds it, ascending.
        since: the time of the block that sealed the first of them, in seconds since 1970.
        salts: the salt of the leaf in each of those rounds.
        is_last: the member has bound no other statement since.
    """

    statement: MemberStatement
    rounds: tuple[int, ...]
    since: int
    salts: tuple[bytes, ...]
    is_last: bool = True

    @property
    def digest(self) -> bytes:
        """The statement's hash, which the leaves bind."""
        return keccak(self.statement.to_bytes())

    def document(self) -> dict[str, Any]:
        """Return the JSON object of a statement."""
        return {
            "member": self.statement.index,
            "hash": to_hex(self.digest),
            "rounds": list(self.rounds),
            "since": self.since,
            "is_last": self.is_last,
            "answers": dict(self.statement.answers),
            "signature": to_hex(self.statement.signature),
        }


def statements_in(history: FederationHistory) -> tuple[StatementSummary, ...]:
    """Return the statements in a trusted history, such as one's own, without deciding its rounds again."""
    replay = replay_events(unread_state(history), history.events)
    certified = (
        (trace, unfold(trace.ended, history.blobs))  # decodes the documents that the certificate names
        for trace in replay.rounds
        if isinstance(trace.ended, Certified)
    )
    return statement_summaries(history.federation, certified, history.blobs)


def statement_summaries(
    federation: Federation,
    rounds: Iterable[tuple[RoundTrace, RoundDocuments]],
    blobs: Mapping[bytes, bytes],
) -> tuple[StatementSummary, ...]:
    """Return the statements that certified rounds bind, by member, and each member's oldest first.

    Args:
        federation: the chain and contract that a statement must name.
        rounds: the certified rounds in order, each as its events on the chain and its decoded documents.
        blobs: the history's documents by hash. A statement that is not among them is passed over.
    """
    summaries: dict[tuple[int, bytes], StatementSummary] = {}  # by member and the statement's hash
    newest_digest: dict[int, bytes] = {}  # by member
    for trace, documents in rounds:
        assert trace.sealed is not None  # since the round is certified
        for opening in documents.evidence.openings:
            member = opening.index
            address = trace.epoch.members[member]  # of the key that the member had in this round
            statement = bound_statement(federation, member, opening.salt, address, blobs.get)
            if statement is None:
                continue
            digest = keccak(statement.to_bytes())
            summary = summaries.get((member, digest))
            if summary is None:
                summary = StatementSummary(statement, rounds=(), since=trace.sealed.at.timestamp, salts=())
            summaries[member, digest] = replace(
                summary, rounds=(*summary.rounds, trace.number), salts=(*summary.salts, opening.salt)
            )
            newest_digest[member] = digest

    # The sort is stable, so each member's statements stay in the order in which they were first bound.
    return tuple(
        replace(summaries[member, digest], is_last=digest == newest_digest[member])
        for member, digest in sorted(summaries, key=lambda key: key[0])
    )
