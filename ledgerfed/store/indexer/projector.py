"""Derives the index's rows, its *projections*, from the contract's events and the documents that they name.

The projections are the rows of rounds and reputations. The stored events and documents are the truth, and
`rebuild` can derive every row from them again. There are two steps, since a round's documents may reach this
store later than its events:
1. `follow_events` replays the events by the contract's rules, and `write_rounds` stores a row for each round.
2. `unfold_next` *unfolds* certified rounds: it loads the documents whose hashes the certificate has, and
   stores the members' reputations from them.

In all functions, `record` is the federation's row in the database, `state` the contract's state by the
replay, and `blobs` the store of documents by hash. They write inside the caller's database transaction.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final

from sqlalchemy import Connection

from ledgerfed.errors import InvalidValueError, NotFoundError, VerificationError
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import Aborted, Certified, LedgerEvent
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.store import projections
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.chain_log import canonical_events
from ledgerfed.store.indexer.unfold import unfold_genesis, unfold_round
from ledgerfed.store.reading import last_reputation_round, unfinished_rounds
from ledgerfed.store.records import FederationRecord, ReputationRecord, RoundRecord

BATCH: Final = 500
"""The most blocks, or rounds with documents, that are written in one transaction."""
_NOT_UNFOLDABLE: Final = (NotFoundError, VerificationError, InvalidValueError)
"""Raised for a round whose documents are missing, or contradict the chain. It is tried again later."""


def follow_events(
    state: FederationState, events: Iterable[LedgerEvent]
) -> tuple[FederationState, dict[int, RoundRecord]]:
    """Return the state after these events, and the new rows of the rounds that they change, by number.

    Raises:
        VerificationError: the contract cannot have emitted an event in this state.
    """
    changed = {}
    for event in events:
        before, state = state, apply(state, event)
        if isinstance(event, Certified | Aborted):
            # The state has moved on to the next round, and keeps the last one only if it was certified.
            ended = state.last or replace(before.current, ended=event)
            changed[ended.number] = _make_round_row(ended, before.model, before.end, event.transcript)
        if state.genesis is not None:  # the federation is founded, so it has a current round
            changed[state.round] = _make_round_row(state.current, state.model, state.end, state.transcript)
    return state, changed


def write_rounds(
    connection: Connection,
    record: FederationRecord,
    state: FederationState,
    changed: Mapping[int, RoundRecord],
) -> None:
    """Write the `changed` rows of rounds up to the current one.

    A later row is left out: a proven fault may have overturned a certificate, and so reopened its round.
    """
    rows = [row for number, row in changed.items() if number <= state.round]
    if rows:
        projections.rewrite_rounds(connection, record.id, rows)


def unfold_next(
    connection: Connection, record: FederationRecord, state: FederationState, blobs: BlobStore, after: int
) -> int | None:
    """Unfold up to BATCH certified rounds after round `after`; with 0, the founding reputations too.

    A round whose documents are missing, or contradict the chain, is skipped and stays for a later call.

    Returns:
        The `after` for the next call; None if no more rounds wait.
    """
    if state.genesis is None:
        return None
    reputation_rows: list[ReputationRecord] = []
    if after == 0 and last_reputation_round(connection, record.id, 0) is None:
        with suppress(*_NOT_UNFOLDABLE):
            reputation_rows += unfold_genesis(state.genesis, state.founders, blobs)
    waiting_rounds = unfinished_rounds(connection, record.id, after=after, limit=BATCH)
    evidence_hashes = {}
    for certified in waiting_rounds:
        with suppress(*_NOT_UNFOLDABLE):
            evidence_hash, reputations = unfold_round(state, certified, blobs)
            evidence_hashes[certified.number] = evidence_hash
            reputation_rows += reputations
    projections.add_reputations(connection, record.id, reputation_rows)
    projections.mark_unfolded(connection, record.id, evidence_hashes)
    return waiting_rounds[-1].number if len(waiting_rounds) == BATCH else None


def rebuild(connection: Connection, record: FederationRecord, blobs: BlobStore) -> None:
    """Derive all rows again from the events of the indexed branch and the documents that are here."""
    projections.clear_projections(connection, record.id)
    events = canonical_events(connection, record.id)
    state, changed = follow_events(FederationState(record.federation, contract=record.contract), events)
    write_rounds(connection, record, state, changed)
    after: int | None = 0
    while after is not None:
        after = unfold_next(connection, record, state, blobs, after)


def _make_round_row(trace: RoundTrace, base_model: bytes, end: int, transcript: bytes) -> RoundRecord:
    """Return the row of a round from its `trace`, the events that it has had so far.

    `base_model` is the hash of the model with which it began, `end` the block from which deadlines count,
    and `transcript` the contract's running hash after the round's last event.
    """
    sealed, scored, ended = trace.sealed, trace.scored, trace.ended
    certified = ended if isinstance(ended, Certified) else None
    return RoundRecord(
        trace.number,
        trace.phase,
        trace.opened_at,
        base_model,
        trace.opened_in,
        end,
        transcript,
        root=sealed.root if sealed else None,  # the Merkle root of the members' commitments to updates
        n=sealed.n if sealed else None,  # their number
        sealed_block=sealed.at.block_number if sealed else None,
        forced=len(trace.forced),  # commitments that the seal left out, and that members added themselves
        score_root=scored.root if scored else None,
        scored_block=scored.at.block_number if scored else None,
        manifest=certified.manifest if certified else None,
        model=certified.model if certified else None,
        reputation_root=certified.reputations if certified else None,
        ended_block=ended.at.block_number if ended else None,
        aborted_in=ended.phase if isinstance(ended, Aborted) else None,
        epoch=trace.epoch.number,
        attempt=trace.attempt,  # how many proofs of faults have given the round more time to be certified
    )
