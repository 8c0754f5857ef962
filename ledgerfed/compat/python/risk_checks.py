"""A released check of a risk model's units.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.tasks.risk.model.checks import used_in_doubt


def outside_ranges(
    basis: RiskBasis, encoded: Mapping[str, Encoded], origins: Mapping[str, str]
) -> Iterator[str]:
    """Yield a line for each variable that may be in other units, though its public range cannot prove it."""
    if basis.has_ranges:
        yield from used_in_doubt(basis, encoded, origins).values()
