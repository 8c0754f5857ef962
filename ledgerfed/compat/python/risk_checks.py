"""Released checks of a risk model's units.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ledgerfed.data.modalities.encoder import Encoded
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.checks import Variable
from ledgerfed.tasks.risk.model.other_units import is_suspected, measured_variables, unit_notes


def in_other_units(
    basis: RiskBasis, encoded: Mapping[str, Encoded], origins: Mapping[str, str]
) -> dict[Variable, str]:
    """Return the variables whose values are off by a factor, each with a line that says so."""
    return {
        one.variable: next(unit_notes([one], origins))
        for one in measured_variables(basis, encoded)
        if one.is_off
    }


def outside_ranges(
    basis: RiskBasis, encoded: Mapping[str, Encoded], origins: Mapping[str, str]
) -> Iterator[str]:
    """Yield a line for each variable that may be in other units, though its public range cannot prove it."""
    for one in measured_variables(basis, encoded):
        if is_suspected(one) and not one.is_off:
            yield from unit_notes([one], origins, "Until then it is used as it is")
