"""What this site's custodian has decided of a study's results, by their hashes."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import StoreError
from ledgerfed.files import write_whole
from ledgerfed.store.lock import locked

FILE, LOCK = "releases.json", "releases.lock"
_REMEDY: Final = "move it away, and release the results again"


@dataclass(frozen=True, slots=True)
class Decision:
    """That a `person` has released or refused a `result` at a Unix `time`, after reading the `reasons`."""

    result: str
    person: str
    time: int
    reasons: list[str]
    is_released: bool


def read_decisions(folder: Path) -> dict[str, Decision]:
    """Return the decisions in a study's folder; StoreError, which names no path: they cannot be read."""
    try:
        stored = json.loads((folder / FILE).read_bytes())
        return {result_hash: Decision(**fields) for result_hash, fields in stored.items()}
    except FileNotFoundError:
        return {}
    except OSError as error:
        raise StoreError(f"{FILE} of {folder.name!r} cannot be read: {error.strerror}; {_REMEDY}") from error
    except (ValueError, TypeError, AttributeError, RecursionError) as error:
        raise StoreError(f"{FILE} of {folder.name!r} is damaged; {_REMEDY}") from error


def keep_decision(folder: Path, result_hash: str, decision: Decision) -> None:
    """Keep a decision in place of an earlier one; StoreError: it cannot be written."""
    try:
        with locked(folder / LOCK):
            decisions = read_decisions(folder) | {result_hash: decision}
            stored = {known: asdict(fields) for known, fields in decisions.items()}
            write_whole(folder / FILE, json.dumps(stored, indent=1).encode())
    except OSError as error:
        raise StoreError(f"{FILE} cannot be written: {error.strerror}; make it accessible") from error
