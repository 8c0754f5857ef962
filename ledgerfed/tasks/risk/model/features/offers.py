"""Chooses among the columns that the founder's features offer, where these are too many.

Rules:
- a deviation that is nearly a linear function of its feature is not offered;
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
from ledgerfed.tasks.risk.model.cases.units import standardised
from ledgerfed.tasks.risk.model.features.options import RiskOptions

MOST_COLUMNS: Final = 256
"""Further statistics are added up to this width, but for a descent: a Newton step grows with its square."""
BENT: Final = 2
"""So many of a variable's statistics are offered as deviations too."""
REDUNDANT: Final = 0.98
"""Two statistics with this correlation say the same."""
STRAIGHT: Final = 0.995
"""A deviation with this correlation to its feature adds nothing to it."""
_SPREADS: Final = ("recent_std", "std")
_FEWEST_CASES: Final = 30
"""A correlation of fewer cases makes no statistic redundant."""
_LEVEL_RANK: Final = 0
_FIRST_SPREAD_RANK: Final = 1
_FIRST_DEVIATION_RANK: Final = 3
"""Further statistics have the even ranks, so each goes before the deviation of the statistic before it."""


@dataclass(frozen=True, slots=True)
class Offer:
    """A column that the basis may take.

    Attributes:
        column: the column, with its units.
        group: what it has in common with the columns that share its ridge: modality, shape, and maybe more.
        rank: lower ranks are taken first; that of a level is 0, and that of the first spread 1.
        is_redundant: whether it repeats an earlier statistic of its variable.
    """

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
    values_by_variable = defaultdict[str, list[Floats]](list)
    statistics_by_variable = defaultdict[str, list[str]](list)
    has_deviations = options.nonlinear and not options.is_plain
    for position, feature in enumerate(modality.features):
        column = columns.get(feature.name)
        if column is None:
            continue
        values = np.empty(0) if cases is None else standardised(column, modality.values[cases, position])

        # Only a window's statistics compete within their variable; any other feature ranks as a level.
        statistic = ""
        before: list[str] = []
        repeats = False
        if encoding.encoder == "window" and feature.scale is not Scale.FLAG:
            statistic = feature.statistic
            before = [*statistics_by_variable[feature.variable]]
            repeats = any(_repeats_statistic(values, other) for other in values_by_variable[feature.variable])
        values_by_variable[feature.variable].append(values)
        statistics_by_variable[feature.variable].append(statistic)

        rank = rank_of(Shape.LINEAR, statistic, before)
        yield Offer(
            column=column,
            group=(encoding.name, Shape.LINEAR, statistic),
            rank=rank,
            is_redundant=repeats and rank != _FIRST_SPREAD_RANK,  # every variable keeps one spread
        )
        may_bend = len(before) < BENT and feature.scale in (Scale.MEASUREMENT, Scale.SCORE)
        if has_deviations and may_bend and not _is_straight(column, values):
            yield Offer(
                column=replace(column, shape=Shape.DEVIATION),
                group=(encoding.name, Shape.DEVIATION),
                rank=rank_of(Shape.DEVIATION, statistic, before),
                is_redundant=repeats,
            )


def rank_of(shape: Shape, statistic: str, before: Sequence[str]) -> int:
    """Return the rank of a column whose variable has the statistics `before` this one."""
    if shape is Shape.DEVIATION:
        return 2 * len(before) + _FIRST_DEVIATION_RANK
    is_first_spread = bool(before) and statistic in _SPREADS and not {*before} & {*_SPREADS}
    return _FIRST_SPREAD_RANK if is_first_spread else 2 * len(before)


def within_width(
    offers: Sequence[Offer], intercepts: int, *, by_descent: bool
) -> tuple[list[Offer], list[str]]:
    """Return the offers that fit, and a note on the others; InvalidValueError: none, or far too many."""
    widest = MAX_WIDTH - intercepts
    levels = sum(offer.rank == _LEVEL_RANK for offer in offers)
    if not 0 < levels <= widest:
        raise InvalidValueError(
            f"the modalities give {levels} features that vary, and a risk model takes 1 to {widest}; check "
            "the tables, or choose `variables`"
        )
    most = widest if by_descent else MOST_COLUMNS
    distinct = [*offers]
    if len(offers) > most:
        distinct = [offer for offer in offers if not offer.is_redundant]

    # A rank is taken for all variables or for none. The levels always are, and the spreads where possible.
    offers_by_rank = Counter(offer.rank for offer in distinct)
    taken_ranks = {_LEVEL_RANK}
    for rank in sorted(offers_by_rank):
        width = sum(offers_by_rank[other] for other in {*taken_ranks, rank})
        allowed = widest if rank == _FIRST_SPREAD_RANK else most
        if width <= allowed:
            taken_ranks.add(rank)
    taken = [offer for offer in distinct if offer.rank in taken_ranks]

    counts = {"repeat others": len(offers) - len(distinct), "rank last": len(distinct) - len(taken)}
    left_out = " and ".join(f"{count} that {what}" for what, count in counts.items() if count)
    if not left_out:
        return taken, []
    remedy = "choose `variables` or `statistics` to have others"
    return taken, [f"to stay within {most} columns, statistics are left out: {left_out}; {remedy}"]


def _is_straight(column: Column, values: Floats) -> bool:
    """Return whether the deviations of these standardised values follow from them, as with only two."""
    known = values[~np.isnan(values)]
    if len(known) < _FEWEST_CASES or not np.ptp(known):
        return False
    sizes = np.abs(known - known.mean() if column.coarse else known)  # the totals move a range's centre
    return len(np.unique(known)) == 2 or bool(abs(np.corrcoef(known, sizes)[0, 1]) > STRAIGHT)


def _repeats_statistic(values: Floats, earlier: Floats) -> bool:
    """Return whether a statistic is known only where an earlier one is, and follows from it there."""
    known = ~np.isnan(values)
    if known.sum() < _FEWEST_CASES or np.isnan(earlier[known]).any():
        return False
    if not np.ptp(values[known]) or not np.ptp(earlier[known]):  # a constant has no correlation
        return False
    correlation = np.corrcoef(values[known], earlier[known])[0, 1]
    return bool(abs(correlation) > REDUNDANT)
