"""The metrics of a network's rounds as a table."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ledgerfed.store.round_metrics import COLUMNS, LOSS, RoundMetrics, mean_rows, member_rows

if TYPE_CHECKING:
    import pandas as pd


def history_table(
    entries: Sequence[RoundMetrics], names: Sequence[str], *, mean: bool = False
) -> pd.DataFrame:
    """Return a row for each round, stage and member, or with `mean` for each round and stage."""
    import pandas as pd

    rows = mean_rows(entries) if mean else member_rows(entries, names)
    first = [name for name in (*COLUMNS, LOSS) if not (mean and name == "member")]
    return pd.DataFrame(rows, columns=[*dict.fromkeys([*first, *(name for row in rows for name in row)])])
