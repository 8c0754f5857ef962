"""What a node has mailed, and why it last failed to.

Internal: it may change in any release.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Final

FILE: Final = "mail.json"


def read_state(home: Path) -> dict[str, Any]:
    """Return the subjects that were `sent`, and any `failure`; nothing if the file is unreadable."""
    try:
        return {**json.loads((home / FILE).read_bytes())}
    except (OSError, ValueError, TypeError):
        return {}
