"""The modalities and features of a risk model that only the founder's partners have.

A successor keeps them from its predecessor's basis, and a founder can describe them by `variables` and
`units`. Either way they pass through the `[modalities.NAME]` tables, and become `RiskOptions.kept`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

import numpy as np

from ledgerfed.data.modalities.encoder import Feature, Scale
from ledgerfed.membership.modality_tables import ModalitySettings, kept_settings
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.model.cases.units import Design, column_of
from ledgerfed.tasks.risk.model.features.options import RiskOptions

Modalities = Mapping[str, ModalitySettings]


def with_modalities(options: RiskOptions, modalities: Modalities) -> RiskOptions:
    """Return the founder's choices with those of its `[modalities.NAME]` tables."""
    return replace(
        options,
        encoders={name: one.chosen for name, one in modalities.items() if one.is_own},
        units={name: one.units for name, one in modalities.items() if one.units},
        described={name: one.chosen for name, one in modalities.items() if not (one.is_own or one.kept)},
        lacking=tuple(one.encoding(name) for name, one in modalities.items() if one.kept),
        kept=tuple(column for one in modalities.values() for column in one.kept_columns),
    )


def kept_from(basis: RiskBasis, own: Modalities) -> dict[str, ModalitySettings]:
    """Return the basis's modalities with their columns, by the proposer's `own` settings where it has any."""
    return {
        one.name: replace(
            own.get(one.name) or kept_settings(one),
            kept_columns=tuple(c for c in basis.columns if c.modality == one.name and c.rule is None),
        )
        for one in basis.encodings
    }


def only_needed(modalities: Modalities, basis: RiskBasis, design: Design) -> dict[str, ModalitySettings]:
    """Return the modalities without the kept columns that the proposer's cases in `design` give anew."""
    assert design.recorded is not None
    lacking = {name for name, one in modalities.items() if one.kept}
    constant = {
        (column.modality, column.feature)
        for column, values in zip(basis.columns, np.transpose(design.recorded), strict=True)
        if column_of(column.modality, Feature(column.feature, scale=Scale.SCORE), values, plain=True) is None
    }

    def needed(columns: Iterable[Column]) -> tuple[Column, ...]:
        return tuple(
            one
            for one in columns
            if one.modalities & lacking
            or (one.shape is Shape.LINEAR and (one.modality, one.feature) in constant)
        )

    return {name: replace(one, kept_columns=needed(one.kept_columns)) for name, one in modalities.items()}
