"""The settings of the task `statistics` besides its codebook and analyses (`ledgerfed.options`)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.options import setting
from ledgerfed.protocol.analysis_plan import ROUND_TO


@dataclass(frozen=True, slots=True, kw_only=True)
class Controls:
    """What holds for all analyses of a plan."""

    min_cell: int = setting(5, "Smaller counts are redacted in what is released; members see them all.")
    round_to: int = setting(ROUND_TO, "Released counts are rounded to a multiple of it.")
    rows_per_column: int = setting(10, "A model needs so many complete rows for each of its terms.")


GROUPS: Final = (Controls,)
