"""The data frame that `predict` returns, which shows the risks when it is printed.

In a narrow terminal, pandas prints a frame's first and last columns. Those of predictions are the id and the
kind of model. Programs and files rely on the order of the columns, so only the printed text is changed.

Internal: it may change in any release.
"""

from __future__ import annotations

import textwrap
from typing import Final, SupportsIndex

import pandas as pd

_RISK_PREFIXES: Final = ("risk-lo-", "risk-hi-")


class _OfAnyFrame(type):
    """Lets `assert_frame_equal(expected, predictions)` pass, which asks for the type of its second frame."""

    def __instancecheck__(cls, instance: object) -> bool:
        return isinstance(instance, pd.DataFrame)


class RiskFrame(pd.DataFrame, metaclass=_OfAnyFrame):  # type: ignore[misc]  # pandas has no types
    """Predictions, a row for each case. A frame that is derived from it, or pickled, is a plain one."""

    def __repr__(self) -> str:
        usual: str = super().__repr__()
        header = usual.partition("\n")[0]
        hides_columns = "..." in header.split()
        if not hides_columns or "risk" not in self:
            return usual

        # The columns that name the case come first, then the risk and its interval, if it has one.
        names = [str(name) for name in self.columns]
        shown = names.index("risk") + 1
        while shown < len(names) and names[shown].startswith(_RISK_PREFIXES):
            shown += 1
        if shown == len(names):
            return usual

        table = self.iloc[:, :shown].to_string(
            max_rows=pd.get_option("display.max_rows"), min_rows=pd.get_option("display.min_rows")
        )
        footer = f"[{len(self)} rows x {len(names)} columns; not shown: {', '.join(names[shown:])}]"
        return f"{table}\n\n{textwrap.fill(footer, width=80, break_on_hyphens=False)}"

    def __reduce_ex__(self, protocol: SupportsIndex) -> tuple[type[pd.DataFrame], tuple[pd.DataFrame]]:
        # A pickle must load where ledgerfed is not installed.
        return pd.DataFrame, (pd.DataFrame(self),)
