"""Reads the table of updates (`ledgerfed.results.updates`) from the index, a round at a time."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.transcript import Phase
from ledgerfed.results.updates import Documents, RowVerdict, UpdateRow, round_updates, verdict_of
from ledgerfed.store.chain_log import canonical_events
from ledgerfed.store.reading import read_reputations, read_round, read_rounds
from ledgerfed.store.records import RoundRecord
from ledgerfed_api.view import View


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdateFilter:
    """Which rows are wanted: those with any of the values of each field. An empty field allows all."""

    nodes: Collection[int] = ()
    verdicts: Collection[RowVerdict] = ()
    rounds: Collection[int] = ()

    def allows(self, node: int | None, verdict: RowVerdict) -> bool:
        """Return whether a row is wanted; a round without its documents might hold any, so it always is."""
        has_member = not self.nodes or node in self.nodes
        has_verdict = not self.verdicts or verdict in self.verdicts
        return verdict == "unknown" or (has_member and has_verdict)


ALL = UpdateFilter()


def read_updates(view: View, wanted: UpdateFilter, first: int = 1) -> Iterator[UpdateRow]:
    """Yield the rows from round `first` on, by round and registry index."""
    numbers = sorted(wanted.rounds) or range(first, view.state.round + 1)
    for number in numbers:
        if number >= first and (found := read_round(view.connection, view.id, number)) is not None:
            yield from updates_of(view, found, wanted)


def updates_of(view: View, found: RoundRecord, wanted: UpdateFilter = ALL) -> list[UpdateRow]:
    """Return a round's rows with the wanted member and verdict."""
    if found.sealed_block is None or found.ended_block is None:
        return []
    verdicts = view.verdicts(found)
    if verdicts and not any(wanted.allows(one.index, verdict_of(one.reason)) for one in verdicts):
        return []  # spares a search the evidence of most rounds
    rows = round_updates(
        view.config,
        members=view.epoch_of(found).members,
        events=[*canonical_events(view.connection, view.id, round_number=found.number)],
        documents=_documents(view, found),
        before=_reputations_before(view, found.number),
    )
    return [row for row in rows if wanted.allows(row.node, row.verdict)]


def _documents(view: View, found: RoundRecord) -> Documents | None:
    try:
        manifest = view.decided(found)
        return None if manifest is None else (manifest, view.evidence(manifest))
    except NotFoundError, StoreError:  # the round's row says so, and the round's own resource says why
        return None


def _reputations_before(view: View, number: int) -> list[Reputation] | None:
    earlier = read_rounds(view.connection, view.id, after=number, limit=1, phase=Phase.CERTIFIED)
    records = read_reputations(view.connection, view.id, earlier[0].number if earlier else 0)
    return [record.reputation for record in records] or None
