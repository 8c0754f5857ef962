"""The members' signed statements; the ledger proves which member signed each, and when."""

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
    """A member's signed statement, and the rounds in which the ledger holds a hash of it.

    `since` is the time of the block that sealed the first of them, in seconds since 1970; `salts` are those
    of the leaves. `is_last`: the member has bound no newer one.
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
    """Return the statements in a trusted history, such as one's own, without checking the certificates."""
    traces = replay_events(unread_state(history), history.events).rounds
    ended = [(trace, trace.ended) for trace in traces if isinstance(trace.ended, Certified)]
    rounds = ((trace, unfold(event, history.blobs)) for trace, event in ended)
    return statement_summaries(history.federation, rounds, history.blobs)


def statement_summaries(
    federation: Federation,
    rounds: Iterable[tuple[RoundTrace, RoundDocuments]],
    blobs: Mapping[bytes, bytes],
) -> tuple[StatementSummary, ...]:
    """Return the statements in the blobs that certified rounds bind, by member, the oldest first."""
    found: dict[tuple[int, bytes], StatementSummary] = {}
    newest: dict[int, bytes] = {}
    for trace, item in rounds:
        assert trace.sealed is not None
        for opening in item.evidence.openings:
            key = trace.epoch.members[opening.index]
            statement = bound_statement(federation, opening.index, opening.salt, key, blobs.get)
            if statement is None:
                continue
            digest = keccak(statement.to_bytes())
            first = StatementSummary(statement, (), trace.sealed.at.timestamp, ())
            known = found.get((opening.index, digest), first)
            found[opening.index, digest] = replace(
                known, rounds=(*known.rounds, trace.number), salts=(*known.salts, opening.salt)
            )
            newest[opening.index] = digest
    by_member = sorted(found.items(), key=lambda item: item[0][0])
    return tuple(replace(entry, is_last=newest[member] == digest) for (member, digest), entry in by_member)
