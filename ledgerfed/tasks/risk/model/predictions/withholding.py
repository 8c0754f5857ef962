"""Leaves out the risks that a case's input would make wrong. Its `doubts` say why; the others are served.

A case gets no risk if
- it has no data by its time, or its rows stand under another spelling of its id;
- it has a value of a variable that a conversion shows to be in another unit. A mere power of
  ten shows that only where training would leave the variable out too: not at another operating point;
- its log was cut, or nothing tells its entry (`short_history`, `since_entry`);
- it has a rare value of an *unlearned* column (`results.risk.estimable`). With open updates, a member sends a
  value that few of its subjects have as the usual one. If most do, a grave finding looks harmless. A
  descent leaves out a flag that next to nobody has (`consensus.newton.rare_flags`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.encoder import Cases, Encoded, Flags
from ledgerfed.data.modalities.patients.same_ids import compact
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.display.labels import Labels
from ledgerfed.display.notes import decisive
from ledgerfed.display.wording import plain_of
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import NEWEST_RULES
from ledgerfed.results.risk.feature_words import column_words
from ledgerfed.tasks.risk.model.cases.data import Tables
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES, design_of
from ledgerfed.tasks.risk.model.data_checks.checks import Variable, leading, without
from ledgerfed.tasks.risk.model.data_checks.confirmed_units import Confirmed
from ledgerfed.tasks.risk.model.data_checks.other_units import (
    VariableValues,
    counted_as_missing,
    in_wrong_units,
    measured_variables,
)
from ledgerfed.tasks.risk.model.predictions.doubtful_values import is_mostly_doubtful

if TYPE_CHECKING:
    import pandas as pd

NO_RISK: Final = "no risk"
NO_DATA: Final = "it has no data by its time; check its id and its time"
UNUSUAL: Final = 1.0
"""Beyond so many scales from the centre, a value is not the usual one; of a flag, it is the rarer one."""
_FIGURES: Final = ("risk", "baseline", "contribution-", "score", "since_entry")
"""How the columns begin that are empty for such a case."""


def withhold(
    frame: pd.DataFrame,
    basis: RiskBasis,
    tables: Tables,
    cases: Cases,
    encoded: Mapping[str, Encoded],
    *,
    confirmed: Collection[Confirmed] = (),
    left_out: Collection[Variable] = (),
    unlearned: Sequence[int] = (),
    labels: Labels | None = None,
) -> tuple[pd.DataFrame, list[str]]:
    """Return the predictions without such cases' figures, and a note on them.

    The variables `left_out` count as missing. With `labels`, a reason names a feature as a page does.
    """
    encoded = without(encoded, left_out)
    reasons = np.full(len(cases), "", object) if cases.withheld is None else cases.withheld.copy()
    for affected, reason in (
        *_find_unlearned(basis, encoded, len(cases), unlearned, labels),
        *_find_faults(basis, tables, cases, encoded, confirmed),
    ):
        reasons[affected] = reason
    is_withheld = reasons != ""
    if not is_withheld.any():
        return frame, []

    first_figure = frame.columns.get_loc("risk")  # the cases' own columns come before it
    figures = [name for name in frame.columns[first_figure:] if name.startswith(_FIGURES)]
    frame = frame.assign(**{name: frame[name].mask(is_withheld) for name in figures})
    if "reasons" in frame:
        frame["reasons"] = frame["reasons"].mask(is_withheld, "")
    frame["doubts"] = [
        f"{NO_RISK}: {reason}; {doubts}".removesuffix("; ") if reason else doubts
        for reason, doubts in zip(reasons, frame["doubts"], strict=True)
    ]
    first = is_withheld.argmax()
    note = (
        f"there is no risk for {counted(int(is_withheld.sum()), 'case')}, such as {cases.units[first]!r}: "
        f"{reasons[first]}"
    )
    return frame, [decisive(note, NO_RISK)]


def unit_suspects(
    basis: RiskBasis, cases: Cases, encoded: Mapping[str, Encoded], confirmed: Collection[Confirmed]
) -> list[VariableValues]:
    """Return the variables whose median among the cases suggests another unit."""
    unconfirmed = [
        level
        for level in measured_variables(basis, encoded, cases.clusters)
        if not any(confirmed_range.has(level.column, level.median) for confirmed_range in confirmed)
    ]
    # One patient's visits repeat each other. So the median of a few subjects is judged as a single value is.
    return [
        level
        for level in in_wrong_units(unconfirmed)
        if level.units >= FEWEST_VALUES or is_mostly_doubtful(basis, encoded, level.variable)
    ]


def _find_unlearned(
    basis: RiskBasis,
    encoded: Mapping[str, Encoded],
    cases: int,
    unlearned: Sequence[int],
    labels: Labels | None,
) -> Iterator[tuple[Flags, str]]:
    """Yield the cases [n] with a rare value of each column at the positions `unlearned`, with the reason."""
    if not unlearned:
        return
    design = design_of(basis, encoded, cases)
    for position in unlearned:
        words = column_words(basis, basis.columns[position])
        name = str(words) if labels is None else plain_of(words, labels)
        yield (
            np.abs(design.X[:, position]) > UNUSUAL,
            f"its value of {name} is too rare at the sites, so the model has not learned it",
        )


def _find_faults(
    basis: RiskBasis,
    tables: Tables,
    cases: Cases,
    encoded: Mapping[str, Encoded],
    confirmed: Collection[Confirmed],
) -> Iterator[tuple[Flags, str]]:
    """Yield some cases [n] with a reason; a later reason explains more than an earlier one."""
    has_data = np.any([modality.present for modality in encoded.values()], 0)
    yield ~has_data, NO_DATA

    for name, table in tables.items():
        if name not in encoded:  # no id of the table is that of a case
            spellings = {*map(compact, {*table.units})}
            is_misspelt = np.array([compact(unit) in spellings for unit in cases.units], np.bool_)
            yield is_misspelt, f"{name!r} spells its id otherwise; write the ids alike in both tables"

    suspects = unit_suspects(basis, cases, encoded, confirmed)
    if not suspects:
        return
    measured = measured_variables(basis, encoded, cases.clusters)
    not_for_training = {level.variable for level in counted_as_missing(measured, NEWEST_RULES)}
    for level in suspects:
        conversion = level.conversion
        if conversion is None:
            continue
        # Some factor fits any one subject's values, and a failing machine's are far out too.
        if conversion.is_named or (level.units >= FEWEST_VALUES and level.variable in not_for_training):
            modality = encoded[level.modality]
            position = next(at for at, feature in leading(modality) if feature.variable == level.name)
            has_value = ~np.isnan(modality.values[:, position])
            yield (
                has_value,
                f"{level.name!r} seems to have another unit; convert it if {conversion.condition}",
            )
