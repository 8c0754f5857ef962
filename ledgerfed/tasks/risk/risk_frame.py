"""Makes the data frame that `predict` returns show the risks when it is printed.

In a narrow terminal, pandas prints a frame's first and last columns. Those of predictions are the id and the
kind of model. Programs and files rely on the order of the columns, so only the printed text is changed. A
subclass would not do: `DataFrame.compare` and `assert_frame_equal` refuse a frame of another type.
"""

from __future__ import annotations

import textwrap
from functools import partial
from typing import Any, Final

import pandas as pd

_RISK_PREFIXES: Final = ("risk-lo-", "risk-hi-")


def with_risks_printed(predictions: pd.DataFrame) -> pd.DataFrame:
    """Return the predictions as a frame that prints its risks; one derived from it prints as any other."""
    frame = pd.DataFrame(predictions)
    # pandas prints a frame through its `to_string`.
    vars(frame)["to_string"] = partial(_to_string, frame)
    return frame


def _to_string(frame: pd.DataFrame, *arguments: Any, **options: Any) -> Any:
    """Return pandas' own text, unless that is the printed one and leaves columns out."""
    usual = pd.DataFrame.to_string(frame, *arguments, **options)
    is_printed = usual is not None and options.get("show_dimensions") == "truncate"
    if not is_printed or "risk" not in frame:
        return usual
    header = usual.partition("\n")[0]
    if "..." not in header.split():
        return usual

    # The columns that name the case come first, then the risk and its interval, if it has one.
    names = [str(name) for name in frame.columns]
    shown = names.index("risk") + 1
    while shown < len(names) and names[shown].startswith(_RISK_PREFIXES):
        shown += 1
    if shown == len(names):
        return usual

    table = frame.iloc[:, :shown].to_string(
        max_rows=options.get("max_rows"), min_rows=options.get("min_rows")
    )
    footer = f"[{len(frame)} rows x {len(names)} columns; not shown: {', '.join(names[shown:])}]"
    return f"{table}\n\n{textwrap.fill(footer, width=80, break_on_hyphens=False)}"
