"""What a node has found of its model's drift, for status, dashboard and metrics. It names no patient."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole

FILE: Final = "drift.json"


@dataclass(frozen=True, slots=True)
class DriftNote:
    """The `warning` that has held `since` a Unix time, and the `problem` that keeps it from being renewed."""

    warning: str = ""
    since: int = 0
    problem: str = ""


def read_drift_note(home: Path) -> DriftNote:
    """Return a directory's note; it is empty if there is none, and has a `problem` if it is damaged."""
    try:
        noted = json.loads((home / FILE).read_bytes())
        return DriftNote(str(noted["warning"]), int(noted["since"]), str(noted["problem"]))
    except FileNotFoundError:
        return DriftNote()
    except (OSError, ValueError, TypeError, KeyError) as error:
        return DriftNote(problem=f"{home / FILE} cannot be read ({error}); a restart writes it anew")


def write_drift_note(home: Path, note: DriftNote) -> None:
    """Replace a directory's note."""
    write_whole(home / FILE, json.dumps(asdict(note)).encode(), private=True)
