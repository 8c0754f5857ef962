"""Gives no risk to a case with a rare value that masking has kept from the model.

With open updates, a member sends a value that few of its subjects have as the usual one. If most members do,
the model takes a grave finding for harmless. `results.risk.estimable` finds such *unlearned* columns.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.display.labels import Labels
from ledgerfed.display.wording import plain_of
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.results.risk.feature_words import column_words
from ledgerfed.tasks.risk.model.cases.units import Design

UNUSUAL: Final = 1.0
"""Beyond so many scales from the centre, a value is not the usual one; of a flag, it is the rarer one."""


def withhold_risks(
    columns: dict[str, Any], basis: RiskBasis, design: Design, unlearned: Sequence[int], labels: Labels | None
) -> dict[str, Any]:
    """Return the `columns` of predictions with NaN and a doubt for cases with an unlearned value."""
    has_value = np.abs(design.X[:, [*unlearned]]) > UNUSUAL  # [n, unlearned]
    is_withheld = has_value.any(1)
    words = [column_words(basis, basis.columns[position]) for position in unlearned]
    names = np.array([str(name) if labels is None else plain_of(name, labels) for name in words])

    doubts = [*columns["doubts"]]
    for case in np.flatnonzero(is_withheld):
        doubt = (
            f"{', '.join(names[has_value[case]])}: too rare at the sites for open updates, so the model has "
            "not learned its effect, and gives no risk"
        )
        doubts[case] = f"{doubt}; {doubts[case]}" if doubts[case] else doubt
    risks = {
        name: np.where(is_withheld, np.nan, columns[name]) for name in columns if name.startswith("risk")
    }
    return columns | risks | {"doubts": doubts}


def with_unlearned(document: dict[str, Any], unlearned: Sequence[int]) -> dict[str, Any]:
    """Return an exported model with the positions of its unlearned columns, if it has any."""
    if not unlearned:
        return document
    names = ", ".join(document["columns"][position]["feature"] for position in unlearned)
    note = f"A case with a rare value of {names} has no risk; use a script that reads the key `unlearned`."
    return document | {"unlearned": [*unlearned], "notes": [*document["notes"], note]}
