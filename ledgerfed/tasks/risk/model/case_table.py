"""How many of each member's cases count in a risk model, as a data frame.

Internal: it may change in any release.
"""

from __future__ import annotations

import pandas as pd

from ledgerfed.results.risk.defence_notes import Name
from ledgerfed.results.risk.defences import Defences


def member_table(found: Defences, name: Name) -> pd.DataFrame:
    """Return each member's `cases` and `events`, those `sent`, as how many they `counted`, and `why`."""
    rows = [(name(m.node), m.cases, m.events, m.sent, m.counted, ", ".join(m.reasons)) for m in found.members]
    frame = pd.DataFrame(rows, columns=["member", "cases", "events", "sent", "counted", "why"])
    return frame.astype({"cases": "Int64", "events": "Int64", "sent": "Int64", "counted": float})
