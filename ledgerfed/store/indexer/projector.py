"""Computes the index's rows from events and documents, and writes them inside the caller's transaction."""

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
_WAITS: Final = (NotFoundError, VerificationError, InvalidValueError)
"""Raised for a round whose documents are missing, or contradict the chain."""


def follow_events(
    state: FederationState, events: Iterable[LedgerEvent]
) -> tuple[FederationState, dict[int, RoundRecord]]:
    """Return the state after these events, and the rounds that they change; raises as `replay.apply`."""
    changed = {}
    for event in events:
        before, state = state, apply(state, event)
        if isinstance(event, Certified | Aborted):
            ended = state.last or replace(before.current, ended=event)
            changed[ended.number] = _round(ended, before.model, before.end, event.transcript)
        if state.genesis is not None:
            changed[state.round] = _round(state.current, state.model, state.end, state.transcript)
    return state, changed


def write_rounds(
    connection: Connection,
    record: FederationRecord,
    state: FederationState,
    changed: Mapping[int, RoundRecord],
) -> None:
    """Write the rounds that events changed up to `state`; a dispute may have taken back the newest ones."""
    rows = [row for number, row in changed.items() if number <= state.round]
    if rows:
        projections.rewrite_rounds(connection, record.id, rows)


def unfold_next(
    connection: Connection, record: FederationRecord, state: FederationState, blobs: BlobStore, after: int
) -> int | None:
    """Write the rows from the documents of up to BATCH rounds after round `after`; 0 includes genesis.

    A round whose documents are missing, or contradict the chain, waits. Returns the last round handled, None
    if there are no more.
    """
    if state.genesis is None:
        return None
    rows: list[ReputationRecord] = []
    if after == 0 and last_reputation_round(connection, record.id, 0) is None:
        with suppress(*_WAITS):
            rows += unfold_genesis(state.genesis, state.founders, blobs)
    folded = unfinished_rounds(connection, record.id, after=after, limit=BATCH)
    done = {}
    for certified in folded:
        with suppress(*_WAITS):
            evidence, reputations = unfold_round(state, certified, blobs)
            done[certified.number] = evidence
            rows += reputations
    projections.add_reputations(connection, record.id, rows)
    projections.mark_unfolded(connection, record.id, done)
    return folded[-1].number if len(folded) == BATCH else None


def rebuild(connection: Connection, record: FederationRecord, blobs: BlobStore) -> None:
    """Compute all projections again from the canonical events and the documents that are here."""
    projections.clear_projections(connection, record.id)
    events = canonical_events(connection, record.id)
    state, changed = follow_events(FederationState(record.federation, contract=record.contract), events)
    write_rounds(connection, record, state, changed)
    after: int | None = 0
    while after is not None:
        after = unfold_next(connection, record, state, blobs, after)


def _round(trace: RoundTrace, base_model: bytes, end: int, transcript: bytes) -> RoundRecord:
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
        root=sealed.root if sealed else None,
        n=sealed.n if sealed else None,
        sealed_block=sealed.at.block_number if sealed else None,
        forced=len(trace.forced),
        score_root=scored.root if scored else None,
        scored_block=scored.at.block_number if scored else None,
        manifest=certified.manifest if certified else None,
        model=certified.model if certified else None,
        reputation_root=certified.reputations if certified else None,
        ended_block=ended.at.block_number if ended else None,
        aborted_in=ended.phase if isinstance(ended, Aborted) else None,
        epoch=trace.epoch.number,
        attempt=trace.attempt,
    )
