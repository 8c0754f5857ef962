"""The tables `verdicts()` and `rounds()`, which share their columns in every simulation."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest, Reason, Verdict
from ledgerfed.protocol.score import ONE

if TYPE_CHECKING:
    import pandas as pd

VERDICT_COLUMNS: Final = ("round", "member", "verdict", "reason", "weight", "rejected", "why")
ROUND_COLUMNS: Final = ("round", "admitted", "rejected", "model")


def is_rejected(verdict: Verdict) -> bool:
    """Return whether a gate kept the member out, as opposed to its being absent or not drawn."""
    return verdict.is_left_out and verdict.reason is not Reason.ABSENT


def verdict_table(
    decided: Sequence[Manifest],
    names: Sequence[str],
    of_task: Callable[[Manifest, Verdict], Mapping[str, Any]] = lambda _manifest, _verdict: {},
) -> pd.DataFrame:
    """Return a row for each certified round and member, with VERDICT_COLUMNS and the cells `of_task`.

    `names` are the members by index; further seats are empty, and get no row.
    """
    import pandas as pd

    rows = [
        {
            "round": manifest.round,
            "member": name,
            "verdict": "rejected" if is_rejected(verdict) else verdict.reason.value,
            "reason": verdict.reason.value,
            "weight": verdict.weight / ONE,
            "rejected": is_rejected(verdict),
            "why": "" if verdict.admitted else verdict.reason.words,
            **of_task(manifest, verdict),
        }
        for manifest in decided
        for name, verdict in _named(manifest, names)
    ]
    return pd.DataFrame(rows) if rows else pd.DataFrame(columns=VERDICT_COLUMNS).astype({"rejected": bool})


def round_table(decided: Sequence[Manifest], names: Sequence[str]) -> pd.DataFrame:
    """Return a row for each certified round: how many were admitted, who was rejected, the model's hash."""
    import pandas as pd

    rows = [
        (
            manifest.round,
            sum(verdict.admitted for verdict in manifest.verdicts),
            ", ".join(name for name, verdict in _named(manifest, names) if is_rejected(verdict)),
            to_hex(manifest.model),
        )
        for manifest in decided
    ]
    return pd.DataFrame(rows, columns=ROUND_COLUMNS)


def _named(manifest: Manifest, names: Sequence[str]) -> list[tuple[str, Verdict]]:
    return [(names[verdict.index], verdict) for verdict in manifest.verdicts if verdict.index < len(names)]
