"""Chooses among the columns that the founder's features offer, where these are too many.

Rules:
- every variable keeps its level and one measure of its spread;
- a statistic that repeats an earlier one of its variable is the first to go;
- the others are added by rank, for all variables at once, while there is room.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Flags, Scale
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk.basis import Column, Shape
from ledgerfed.tasks.risk.model.options import RiskOptions
from ledgerfed.tasks.risk.model.units import standardised

MOST_COLUMNS: Final = 256
"""Further statistics are added up to this width, but for a descent: a Newton step grows with its square."""
BENT: Final = 2
"""So many of a variable's statistics are offered as deviations too."""
REDUNDANT: Final = 0.98
"""Two statistics with this correlation say the same."""
_SPREADS: Final = ("recent_std", "std")
_FEWEST_CASES: Final = 30


@dataclass(frozen=True, slots=True)
class Offer:
    """A column that the basis may take; the `rank` of a level is 0, and that of the first spread 1."""

    column: Column
    group: tuple[str, ...]
    rank: int
    is_redundant: bool = False


def offers_of(
    encoding: Encoding,
    modality: Encoded,
    columns: Mapping[str, Column],
    options: RiskOptions,
    cases: Flags | None,
) -> Iterator[Offer]:
    """Yield a modality's columns, and the deviations of each variable's first; `cases` are the founder's."""
    earlier, kinds = defaultdict[str, list[Floats]](list), defaultdict[str, list[str]](list)
    for k, feature in enumerate(modality.features):
        if (column := columns.get(feature.name)) is None:
            continue
        is_statistic = encoding.encoder == "window" and feature.scale is not Scale.FLAG
        place, kind = (len(earlier[feature.variable]), feature.statistic) if is_statistic else (0, "")
        values = np.empty(0) if cases is None else standardised(column, modality.values[cases, k])
        repeats = place > 0 and any(_repeats(values, other) for other in earlier[feature.variable])
        earlier[feature.variable].append(values)
        before = kinds[feature.variable][:place]
        kinds[feature.variable].append(kind)
        rank = rank_of(Shape.LINEAR, kind, before)
        yield Offer(column, (encoding.name, Shape.LINEAR, kind), rank, repeats and rank != 1)
        bends = options.nonlinear and not options.is_plain and place < BENT
        if bends and feature.scale in (Scale.MEASUREMENT, Scale.SCORE):
            bent = replace(column, shape=Shape.DEVIATION)
            yield Offer(
                bent, (encoding.name, Shape.DEVIATION), rank_of(Shape.DEVIATION, kind, before), repeats
            )


def rank_of(shape: Shape, statistic: str, before: Sequence[str]) -> int:
    """Return the rank of a column whose variable has the statistics `before` this one."""
    if shape is Shape.DEVIATION:
        return 2 * len(before) + 3
    is_first_spread = bool(before) and statistic in _SPREADS and not {*before} & {*_SPREADS}
    return 1 if is_first_spread else 2 * len(before)


def within_width(
    offers: Sequence[Offer], intercepts: int, *, by_descent: bool
) -> tuple[list[Offer], list[str]]:
    """Return the offers that fit, and a note on the others; InvalidValueError: none, or far too many."""
    widest, levels = MAX_WIDTH - intercepts, sum(offer.rank == 0 for offer in offers)
    if not 0 < levels <= widest:
        raise InvalidValueError(
            f"the modalities give {levels} features that vary, and a risk model takes 1 to {widest}; check "
            "the tables, or choose `variables`"
        )
    most = widest if by_descent else MOST_COLUMNS
    distinct = [offer for offer in offers if len(offers) <= most or not offer.is_redundant]
    by_rank, ranks = Counter(offer.rank for offer in distinct), {0}
    for rank in sorted(by_rank):
        if sum(by_rank[other] for other in {*ranks, rank}) <= (widest if rank == 1 else most):
            ranks.add(rank)
    taken = [offer for offer in distinct if offer.rank in ranks]
    counts = {"repeat others": len(offers) - len(distinct), "rank last": len(distinct) - len(taken)}
    said = " and ".join(f"{count} that {what}" for what, count in counts.items() if count)
    if not said:
        return taken, []
    remedy = "choose `variables` or `statistics` to have others"
    return taken, [f"to stay within {most} columns, statistics are left out: {said}; {remedy}"]


def _repeats(one: Floats, other: Floats) -> bool:
    """Return whether a statistic is known in the same cases as another, and follows from it there."""
    known = ~np.isnan(one)
    if known.sum() < _FEWEST_CASES or np.isnan(other[known]).any():
        return False
    return bool(
        np.ptp(one[known])
        and np.ptp(other[known])
        and abs(np.corrcoef(one[known], other[known])[0, 1]) > REDUNDANT
    )
