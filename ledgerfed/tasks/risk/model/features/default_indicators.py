"""Chooses the attributes of a new model that get a missing indicator (Van Ness et al., KDD 2023).

Rules:
- an attribute of numbers gets one if OFTEN of the cases lack it, and FEWEST units at least;
- a member that never records the attribute does not count, since the indicator would only name that member;
- an attribute whose units are given by hand gets none: the founder may want to publish nothing about it.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Cases, Encoded, Flags, Texts
from ledgerfed.data.modalities.table_encoders.static import INDICATORS
from ledgerfed.protocol.encoding import Encoding

OFTEN: Final = 0.1
FEWEST: Final = 20


def with_indicators(
    encoding: Encoding, found: Encoded, cases: Cases, members: Texts | None, by_hand: Collection[str]
) -> Encoding:
    """Return the encoding with indicators, if it is of attributes and the founder has chosen none."""
    if encoding.encoder not in ("static", "columns") or INDICATORS in encoding.settings:
        return encoding
    names = []
    for feature, values in zip(found.features, found.values.T, strict=True):
        is_category = feature.variable in encoding.settings["levels"]
        if is_category or feature.variable in by_hand:
            continue
        if _is_often_missing(~np.isnan(values), found.present, cases, members):
            names.append(feature.variable)
    if not names:
        return encoding
    return replace(encoding, settings={**encoding.settings, INDICATORS: names})


def _is_often_missing(known: Flags, present: Flags, cases: Cases, members: Texts | None) -> bool:
    """Return whether an attribute is lacking often enough among the cases [n] that have its modality."""
    if members is not None:
        recording_members = [*{*members[known]}]
        present = present & np.isin(members, recording_members)
    lacking = present & ~known
    if lacking.sum() < OFTEN * present.sum():
        return False
    units = cases.clusters
    return min(len({*units[lacking]}), len({*units[known]})) >= FEWEST
