"""The further sums of curves whose rows have weights, or a competing event.

The life table counts either kind of event. Each of its blocks, the inside or the end of a cell, is then asked
how many of its events are the one of interest, and for the sums of the weights and of their squares. These
give Aalen and Johansen's estimate and its robust variance (`results.statistics.incidence`).
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from typing import Any, Final, NamedTuple

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.figures import Table, figure, pieces
from ledgerfed.consensus.totals.statistics.life_tables import Cell, cells_as_numbers
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Curves
from ledgerfed.protocol.totals import COUNT, REAL, Ask, Quantity

CENSORED, EVENT, COMPETING = range(3)
MOST_ENTRIES: Final = 1024
"""So many are asked for in one sum."""


class Entry(NamedTuple):
    """A `group`'s rows with one `fate`, inside a `cell` or at its end."""

    group: int
    cell: int
    is_end: bool
    fate: int


def entries_of(curves: Curves, cells: Sequence[Cell]) -> list[Entry]:
    """Return what the life table leaves unknown, in the order in which it is asked for."""
    found = []
    for group, at, is_end, events, censored in _blocks(cells):
        fates = {
            CENSORED: censored and curves.is_weighted,
            EVENT: events,
            COMPETING: events and curves.is_weighted and curves.competing,
        }
        found += [Entry(group, at, is_end, fate) for fate, is_unknown in fates.items() if is_unknown]
    return found


def entry_quantities(curves: Curves, entries: int) -> tuple[Quantity, ...]:
    """Return the rows of so many entries; with weights also their two sums, and the rows that were capped."""
    of_weights = (Quantity(REAL, 2 * entries, 2), Quantity(COUNT, 1)) if curves.is_weighted else ()
    return Quantity(COUNT, entries), *of_weights


def block_steps(
    curves: Curves, cells: Sequence[Cell], index: int, context: tuple[str, ...]
) -> Generator[Ask, Reply, Table | None]:
    """Return the keys `blocks` and `capped`; None if the counts contradict the life table."""
    rows: dict[Entry, int] = {}
    sums: dict[Entry, Sequence[int]] = {}
    step = "standardised-fates" if curves.is_standardised else "fates"
    capped, life_table = 0, tuple(map(str, cells_as_numbers(cells)))
    for number, asked in enumerate(pieces(entries_of(curves, cells), MOST_ENTRIES)):
        numbers = (*context, *life_table, str(number))
        reply = yield Ask(index, step, entry_quantities(curves, len(asked)), numbers)
        rows |= zip(asked, reply.values[0], strict=True)
        if curves.is_weighted:
            sums |= zip(asked, pieces(reply.values[1], 2), strict=True)
            (capped,) = reply.values[2]
    blocks: list[list[Any]] = [[] for _ in cells[0].groups]
    for group, at, is_end, events, censored in _blocks(cells):
        cell, entries = cells[at], [Entry(group, at, is_end, fate) for fate in range(3)]
        if not 0 <= (own := rows.get(entries[EVENT], 0)) <= events:
            return None
        weights = [[figure(total, 1 << UNIT_BITS) for total in sums.get(one, (0, 0))] for one in entries]
        times = (figure(time, MILLION) for time in (cell.end if is_end else max(0, cell.start), cell.end))
        block = [*times, is_end or cell.is_tied, [censored, own, events - own]]
        blocks[group].append([*block, weights] if curves.is_weighted else block)
    return {"blocks": blocks, "capped": capped}


def _blocks(cells: Sequence[Cell]) -> list[tuple[int, int, bool, int, int]]:
    """Return group, cell, whether it is its end, events and censored rows of each block that has any."""
    return [
        (group, at, is_end, events, censored)
        for group in range(len(cells[0].groups))
        for at, own in enumerate(cell.groups[group] for cell in cells)
        for is_end, events, censored in ((False, *own[:2]), (True, *own[2:4]))
        if events or censored
    ]
