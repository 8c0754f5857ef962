"""The settings of the task `statistics` besides its codebook and analyses (`ledgerfed.options`)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.options import setting
from ledgerfed.protocol.statistics.analysis_plan import MIN_SITES, ROUND_TO


@dataclass(frozen=True, slots=True, kw_only=True)
class Controls:
    """What holds for all analyses of a plan."""

    min_cell: int = setting(5, "Smaller counts are redacted in what is released; members see them all.")
    round_to: int = setting(
        ROUND_TO, "Released counts are rounded to a multiple of it; those of curves to a coarser grid."
    )
    rows_per_column: int = setting(10, "A model needs so many complete rows for each of its terms.")
    min_sites: int = setting(
        MIN_SITES,
        "Random intercepts, errors by site, heterogeneity and the AUROC within sites need so many members.",
    )
    keep_patients: bool = setting(
        False, "Keep the one or two patients by whom two analyses differ; members can then read their values."
    )
    subset: tuple[str, ...] = setting(
        (), "Every analysis has only the rows that meet it.", metavar="CONDITION"
    )
    id_col: str | None = setting(
        None, "The column of patients' ids, whose rows are joined; empty keeps all rows.", metavar="COLUMN"
    )
    cluster_col: str | None = setting(
        None,
        "The column of patients' ids, if their rows stay apart; errors are clustered by it.",
        metavar="COLUMN",
    )
    visit_col: str | None = setting(None, "The column that tells a patient's rows apart.", metavar="COLUMN")
    visit: str | None = setting(
        None, "The visit, or REDCap's event, whose value counts where a patient has several.", metavar="NAME"
    )


GROUPS: Final = (Controls,)
