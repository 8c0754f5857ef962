"""How many of each member's cases count in a risk model, as a data frame."""

from __future__ import annotations

import pandas as pd

from ledgerfed.results.risk.defence_notes import Name
from ledgerfed.results.risk.defences import Defences


def member_table(found: Defences, name: Name) -> pd.DataFrame:
    """Return each member's `cases` and `events`, those `sent`, as how many they `counted`, and `why`."""
    rows = []
    for member in found.members:
        why = ", ".join(member.reasons)
        rows.append((name(member.node), member.cases, member.events, member.sent, member.counted, why))
    frame = pd.DataFrame(rows, columns=["member", "cases", "events", "sent", "counted", "why"])
    return frame.astype({"cases": "Int64", "events": "Int64", "sent": "Int64", "counted": float})
