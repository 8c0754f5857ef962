"""Describes the ledger's events in sentences with the members' names, and as a table."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.events import LedgerEvent, arguments_of
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Fault

Names = Callable[[int], str]
"""Returns a member's name by registry index."""


def namer(names: Sequence[str]) -> Names:
    """Return a function from index to name; members without a name are called `member 3`."""
    return lambda member: names[member] if member < len(names) else f"member {member}"


NUMBERED: Final = namer(())
"""Calls members where no names are known."""


def told(
    kind: str, values: Mapping[str, Any], names: Names, *, hidden: bool = False, planned: bool = False
) -> str:
    """Return a sentence about an event of the ledger; `kind` is its name, `values` are its fields.

    `hidden`: the federation opens only sums of updates. `planned`: it follows a plan of sums or messages.
    """
    match kind:
        case "Genesis":
            return "The federation began."
        case "MemberRegistered":
            return f"{names(values['index'])} was let in."
        case "MemberLeft":
            return f"{names(values['index'])} left, or has another key now."
        case "Sealed":
            return f"The hashes of {values['n']} updates were committed."
        case "Forced":
            return f"{names(values['index'])} committed its own update's hash, which had been left out."
        case "Scored":
            of_committee = f"The committee's {'receipts' if planned else 'scores'} were fixed."
            return "The holders' receipts were fixed." if hidden else of_committee
        case "Certified":
            result = "a hidden sum" if hidden else "a step of the plan" if planned else "a new global model"
            return f"Most of the committee signed the result: {result}."
        case "Aborted":
            if values["phase"] == Phase.OPEN:
                return "An idle pause ended: nothing had been sealed, and the next round began."
            return "The round was given up; the next one began."
        case "Disputed":
            fault = Fault(values["fault"]).name.lower().replace("_", " ")
            return f"Somebody proved a breach of the protocol: {fault}."
        case "EpochProposed":
            return "Other members or rules were announced."
        case "QuorumSigned":
            return f"{len(values['signatures'])} committee members, not the owner, decided the next event."
        case "EpochOpened":
            return "What had been announced came into force."
        case "OwnershipProposed":
            return "The owner named who may take over."
    had, has = (int(values[whose], 16) for whose in ("previous", "owner"))
    return f"The federation has {('another' if had else 'an') if has else 'no'} owner."


def event_columns(
    events: Iterable[LedgerEvent], names: Names, *, hidden: bool = False, planned: bool = False
) -> dict[str, list[Any]]:
    """Return a table of events: time, round, description, member, kind, block and transaction.

    `kind` is the event's name in the contract, to filter by.
    """
    columns: dict[str, list[Any]] = {
        name: [] for name in ("time_utc", "round", "event", "member", "kind", "block", "transaction")
    }
    for event in events:
        kind, values, at = type(event).__name__, arguments_of(event), event.at
        row = (
            datetime.fromtimestamp(at.timestamp, UTC).replace(tzinfo=None),  # Excel knows no time zones
            values.get("round"),
            told(kind, values, names, hidden=hidden, planned=planned),
            names(values["index"]) if "index" in values else None,
            kind,
            at.block_number,
            to_hex(at.tx_hash),
        )
        for column, value in zip(columns.values(), row, strict=True):
            column.append(value)
    return columns
