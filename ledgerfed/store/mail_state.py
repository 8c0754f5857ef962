"""What a node has mailed, and why it last failed to."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Final

from ledgerfed.files import write_whole

FILE: Final = "mail.json"


def read_state(home: Path) -> dict[str, Any]:
    """Return the subjects that were `sent` to all, whom the others have `reached`, and any `failure`.

    A file that cannot be read is a failure itself, and marked as `damaged`.
    """
    try:
        state = {**json.loads((home / FILE).read_bytes())}
        for texts in (state.get("sent", []), *{**state.get("reached", {})}.values()):
            if not isinstance(texts, list) or not all(isinstance(text, str) for text in texts):
                raise ValueError("a list of texts is expected")
    except FileNotFoundError, NotADirectoryError:
        return {}
    except (OSError, ValueError, TypeError) as error:
        failure = f"{FILE} cannot be read ({error}); a running node writes it anew, if its account may"
        return {"sent": [], "damaged": True, "failure": failure}
    return state


def write_state(home: Path, state: dict[str, Any]) -> None:
    """Keep what `read_state` returns."""
    write_whole(home / FILE, json.dumps(state, indent=1).encode())
