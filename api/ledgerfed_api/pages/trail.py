"""The audit trail's page: the ledger's events, with each round's updates under the event that ended it."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from ledgerfed.results.updates import UpdateRow
from ledgerfed.store.reading import read_round, read_trail
from ledgerfed.store.records import TrailRecord
from ledgerfed_api.event_names import EventPlace
from ledgerfed_api.update_table import UpdateFilter, updates_of
from ledgerfed_api.view import View

EVENTS: Final = 50
UPDATES: Final = 200
"""A page ends with the event that brings it to so many events, or updates."""

Entry = tuple[TrailRecord, Sequence[UpdateRow]]


@dataclass(frozen=True, slots=True)
class TrailSection:
    """Events and updates of one `round`; 0 is between rounds, and None is all that a filter has found."""

    round: int | None
    events: Sequence[TrailRecord]
    updates: Sequence[UpdateRow]


def trail_sections(
    view: View, kinds: Collection[str], wanted: UpdateFilter, after: EventPlace | None
) -> tuple[list[TrailSection], TrailRecord | None]:
    """Return a page's sections, oldest first, and its last event if another page follows."""
    events = events_of(view, kinds, wanted.rounds, after)
    entries = ((event, _updates(view, event, wanted)) for event in events)
    if not wanted.nodes and not wanted.verdicts:
        page, last = _first_page(entries)
        rounds = ((number, [*found]) for number, found in groupby(page, lambda entry: entry[0].round))
        return [TrailSection(n, [event for event, _ in found], _rows(found)) for n, found in rounds], last
    page, last = _first_page((event, rows) for event, rows in entries if rows or _names(view, event, wanted))
    found = TrailSection(None, [event for event, rows in page if not rows], _rows(page))
    return [found] if page else [], last


def events_of(
    view: View, kinds: Collection[str], rounds: Collection[int], after: EventPlace | None
) -> Iterator[TrailRecord]:
    """Yield the events behind a place, oldest first; no `kinds` or no `rounds` means all."""
    while found := read_trail(
        view.connection, view.id, after=after, limit=EVENTS, kind=kinds or None, round_number=rounds or None
    ):
        yield from found
        after = found[-1].block_number, found[-1].block_hash, found[-1].log_index


def _updates(view: View, event: TrailRecord, wanted: UpdateFilter) -> list[UpdateRow]:
    """Return the updates that an event decided; none if a fork or a dispute has taken it back."""
    is_end = event.kind in ("Certified", "Aborted")
    found = read_round(view.connection, view.id, event.round) if is_end else None
    rows = [] if found is None else updates_of(view, found, wanted)
    place = event.block_hash, event.log_index
    return [row for row in rows if (row.decided.block_hash, row.decided.log_index) == place]


def _names(view: View, event: TrailRecord, wanted: UpdateFilter) -> bool:
    """Return whether an event is about a wanted member, and more than its updates is wanted."""
    if wanted.verdicts:
        return False
    if event.kind == "Disputed":
        proven = (one for one in view.state.disputes if one.event.at.tx_hash == event.tx_hash)
        return any(node in dispute.culprits for dispute in proven for node in wanted.nodes)
    return event.arguments.get("index") in wanted.nodes


def _first_page(entries: Iterator[Entry]) -> tuple[list[Entry], TrailRecord | None]:
    page: list[Entry] = []
    events = updates = 0
    for event, rows in entries:
        if events >= EVENTS or updates >= UPDATES:
            return page, page[-1][0]
        page.append((event, rows))
        events += event.kind != "MemberRegistered"  # or a large federation's first pages would have no round
        updates += len(rows)
    return page, None


def _rows(entries: Sequence[Entry]) -> list[UpdateRow]:
    return [row for _, rows in entries for row in rows]
