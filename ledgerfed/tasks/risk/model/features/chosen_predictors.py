"""Keeps a chosen predictor in a model, though the founder's own cases hardly show it.

Rules:
- a flag that the founder never has set keeps its column, since its partners may have it. So the basis does
  not tell whether the founder has a few such cases or none;
- in a draft, every variable is one that somebody has ticked. If one of them gives no column, the draft is
  refused. A command prints a note on it instead.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ledgerfed.data.modalities.encoder import Encoded, ModalityTable, Scale
from ledgerfed.data.modalities.table_encoders.chosen_variables import are_all_chosen
from ledgerfed.data.modalities.table_encoders.variables import variables_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import FLAG_SCALE, Column, RiskBasis

_OF_VARIABLES: Final = ("static", "columns", "window")
"""The encoders that give each variable of a table columns of its own."""


def unset_flags(encoding: Encoding, modality: Encoded, chosen: Mapping[str, Any]) -> dict[str, Column]:
    """Return the units of the flags that no case has set: of pinned levels, and of chosen 0/1 variables."""
    if encoding.encoder not in _OF_VARIABLES:
        return {}
    is_chosen = are_all_chosen() or bool(chosen.get("variables"))
    columns = {}
    for feature, values in zip(modality.features, modality.values.T, strict=True):
        is_wanted = is_chosen or feature.variable in encoding.settings["levels"]
        is_never_set = (values == 0).any() and not (values == 1).any()
        if feature.scale is Scale.FLAG and is_wanted and is_never_set:
            columns[feature.name] = Column(encoding.name, feature.name, "0", FLAG_SCALE, flag=True)
    return columns


def require_chosen_used(
    basis: RiskBasis, encoding: Encoding, table: ModalityTable, modality: Encoded, chosen: Mapping[str, Any]
) -> None:
    """Raise InvalidValueError if a draft has a variable in this table of which the basis has no column."""
    if not are_all_chosen() or encoding.encoder not in _OF_VARIABLES:
        return
    features = {column.feature for column in basis.columns if column.modality == encoding.name}
    used = {feature.variable for feature in modality.features if feature.name in features}
    pinned = encoding.settings["variables"]
    for name in pinned if chosen.get("variables") else variables_of(table, pinned).named:
        if name not in used:
            raise InvalidValueError(
                f"{name!r} cannot be a predictor, since too few of this site's patients differ in it. Leave "
                "it out, or let a site with more such patients propose the study"
            )
