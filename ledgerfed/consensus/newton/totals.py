"""The first secure sum of a risk federation: the totals from which its columns get their shared units.

The founding basis holds only a public range for such a column (`Column.coarse`). Rules:
- for each feature with a range, a member sends three means over its batch, in the units of the range: the
  share of values that it has, the values, and their squares;
- the three are centred in their intervals, weighted, and make one block. So a liar's mean and mean square
  stay within 1.5 times their intervals. A block for each number would triple the cost of the proof;
- the totals are the number of members, and then the sums of the three means of each feature, Q16;
- the shared units are the mean and standard deviation of the totals, held within the range's reach: the
  centre within one scale of it, the scale within a factor of three. They are rounded as published units are;
- a feature that fewer than half of the batch have keeps its range as its units.
"""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache
from itertools import cycle
from math import isqrt
from typing import Final

from ledgerfed.consensus.secure.rules import BatchResult, BatchStart, OpenedTotal, SumRules
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.risk.basis import Column, RiskBasis
from ledgerfed.protocol.score import ONE

MIDDLES: Final = (ONE // 2, 0, 4 * ONE)
HALF_WIDTHS: Final = (ONE // 2, 2 * ONE, 4 * ONE)
"""A share lies between 0 and 1, a mean between -2 and 2, and a mean square between 0 and 8."""
WEIGHTS: Final = (4, 2, 1)
BLOCK: Final = Block(len(WEIGHTS), 6 * ONE)
"""Its radius is the norm of the weighted half widths."""
_Feature = tuple[str, str]
_Decimal = tuple[int, int]
"""A number as its digits and its power of ten."""


def summed_columns(basis: RiskBasis) -> dict[_Feature, int]:
    """Return the position of the first column of each feature in the totals, in their order."""
    first: dict[_Feature, int] = {}
    for j, column in enumerate(basis.columns):
        if column.coarse:
            first.setdefault((column.modality, column.feature), j)
    return first


def totals_are_due(before: BatchStart) -> bool:
    """Return whether the next sum is that of the totals."""
    basis = before.config.risk
    return basis is not None and before.privacy.shared_units and basis.has_ranges and not before.sums.totals


def is_totals(manifest: Manifest) -> bool:
    """Return whether this round opened the totals; it has no fit, and leaves the model as it was."""
    return manifest.sums is not None and bool(manifest.sums.totals) and manifest.sums.opened == 1


def basis_in_force(config: FederationConfig, manifest: Manifest | None) -> RiskBasis:
    """Return the basis with a round's units and its model's limit; InvalidValueError: there is none."""
    totals = manifest.sums.totals if manifest and manifest.sums else ()
    limit = manifest.fit.limit if manifest and manifest.fit else None
    return refined(_founding_basis(config), totals).cut_at(limit)


@lru_cache(maxsize=16)
def refined(basis: RiskBasis, totals: tuple[int, ...]) -> RiskBasis:
    """Return the founding basis with the units that the totals give; without totals, as it is.

    Raises:
        InvalidValueError: the totals are those of another basis.
    """
    if not totals:
        return basis
    features = summed_columns(basis)
    if len(totals) != 1 + BLOCK.size * len(features) or totals[0] < 1:
        raise InvalidValueError(f"{len(totals)} numbers are not the totals of {len(features)} features")
    means = iter([total // totals[0] for total in totals[1:]])
    moments = dict(zip(features, zip(means, means, means, strict=True), strict=True))
    columns = (_column(c, *moments[c.modality, c.feature]) if c.coarse else c for c in basis.columns)
    return replace(basis, columns=tuple(columns))


def _founding_basis(config: FederationConfig) -> RiskBasis:
    if config.risk is None:
        raise InvalidValueError(
            f"the federation {config.name!r} forecasts; it has no federated standardisation"
        )
    return config.risk


def _blocks(before: BatchStart) -> tuple[Block, ...]:
    return (BLOCK,) * len(summed_columns(_founding_basis(before.config)))


def _advance(before: BatchStart, opened: OpenedTotal) -> BatchResult:
    sent = zip(opened.total, cycle(WEIGHTS), cycle(MIDDLES))
    sums = (total // weight + opened.members * middle for total, weight, middle in sent)
    return BatchResult(before.base, (opened.members, *sums))


TOTALS: Final = SumRules(_blocks, _advance)


def _column(column: Column, share: int, mean: int, square: int) -> Column:
    """Return a column in the units that three Q16 means give."""
    if 2 * share < ONE:
        return column
    shift = min(max(mean, -ONE), ONE)
    spread = min(max(isqrt(max(square * ONE - mean * mean, 0)), ONE // 3), 3 * ONE)
    origin, origin_power = _read(column.centre)
    unit, unit_power = _read(column.scale)
    power = min(origin_power, unit_power)
    origin, unit = origin * 10 ** (origin_power - power), unit * 10 ** (unit_power - power)
    # a Q16 number is 5^16 times its integer, in units of 10^-16
    centre = (origin * ONE + unit * shift) * 5**16
    scale = unit * spread * 5**16
    power -= 16
    dropped = len(str(scale)) - 2
    try:
        centre_text, scale_text = (_written(_rounded(x, dropped), power + dropped) for x in (centre, scale))
        return replace(column, centre=centre_text, scale=scale_text, coarse=False)
    except InvalidValueError:  # more digits than a basis can spell; the range serves
        return column


def _read(decimal: str) -> _Decimal:
    digits, _, power = decimal.partition("e")
    whole, _, fraction = digits.partition(".")
    return int(whole + fraction), int(power or "0") - len(fraction)


def _rounded(digits: int, dropped: int) -> int:
    step: int = 10**dropped
    return (digits + step // 2) // step


def _written(digits: int, power: int) -> str:
    """Return digits times a power of ten as a basis spells it."""
    if not digits or not -9 <= power <= 9:
        return f"{digits}e{power}" if digits else "0"
    if power >= 0:
        return str(digits * 10**power)
    whole, fraction = divmod(abs(digits), 10 ** abs(power))
    sign = "-" if digits < 0 else ""
    return f"{sign}{whole}.{fraction:0{-power}}".rstrip("0").rstrip(".")
