"""The columns that a basis keeps from an earlier one, since the proposer's own files do not give them.

Rules:
- a kept column has its earlier units, which are public already;
- it competes for the model's width by the same ranks as the proposer's own (`risk.model.offers`);
- a product is kept while its operating point is one of the new basis.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from math import exp, nan

from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.labels import label
from ledgerfed.data.modalities.source import find_name
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import AUTO, Column, Point, Shape
from ledgerfed.tasks.risk.model.offers import Offer, rank_of
from ledgerfed.tasks.risk.model.options import NONE, RiskOptions
from ledgerfed.tasks.risk.model.products import Founding, with_products
from ledgerfed.tasks.risk.model.units import rounded_units


def kept_units(name: str, options: RiskOptions, *, coarse: bool) -> dict[str, Column]:
    """Return the kept units of a modality's features, by the feature's name."""
    linear = (one for one in options.kept if one.modality == name and one.shape is Shape.LINEAR)
    return {one.feature: _suited(one, options, coarse=coarse) for one in linear}


def kept_offers(encoding: Encoding, options: RiskOptions, *, coarse: bool) -> Iterator[Offer]:
    """Yield the columns of a modality that the proposer lacks, but for those of operating points."""
    statistics = defaultdict[str, list[str]](list)
    bends = options.nonlinear and not options.is_plain
    for column in (one for one in options.kept if one.modality == encoding.name and one.point is None):
        is_statistic = encoding.encoder == "window" and not column.flag
        variable, _, kind = column.feature.rpartition(".") if is_statistic else (column.feature, "", "")
        if kind not in (known := statistics[variable]):
            known.append(kind)
        if bends or column.shape is not Shape.DEVIATION:
            rank = rank_of(column.shape, kind, known[: known.index(kind)])
            group = encoding.name, column.shape, str(column.group)
            yield Offer(_suited(column, options, coarse=coarse), group, rank)


def with_regime(founding: Founding, taken: Sequence[Offer], room: int) -> tuple[list[Offer], list[str]]:
    """Return `with_products` for offers of which the founder has only some modalities.

    A kept regime that the founder lacks stays, unless it names another, or none.
    """
    options = founding.options
    is_left_open = options.regime == AUTO and not options.is_plain
    points = {
        c.point
        for c in options.kept
        if c.shape is Shape.POINT and c.modality not in founding.encoded and is_left_open
    }
    if points or (is_left_open and options.interactions):  # rules replace the search for a regime
        founding = replace(founding, options=replace(options, regime=NONE))
    offers, notes = with_products(founding, [o for o in taken if o.column.modality in founding.encoded], room)
    offers += (offer for offer in taken if offer.column.modality not in founding.encoded)
    points |= {offer.column.point for offer in offers}
    offers, on_kept = _with_kept_products(offers, options, points, room + len(taken) - len(offers))
    return offers, [*notes, *on_kept]


def _with_kept_products(
    taken: Sequence[Offer], options: RiskOptions, points: Collection[Point | None], room: int
) -> tuple[list[Offer], list[str]]:
    """Return the offers with at most `room` kept columns at these points, and a note on the others."""
    lacking = {encoding.name for encoding in options.lacking}
    asked = [column for column in options.kept if column.point is not None and column.modalities & lacking]
    shared = {(offer.column.modality, offer.column.feature) for offer in taken}
    fitting = [
        Offer(column, ("", column.shape, str(column.group)), 0)
        for column in asked
        if column.point in points
        and (column.shape is Shape.POINT or (column.modality, column.feature) in shared)
    ]
    kept = fitting if len(fitting) <= room else []
    why = "their regime or feature is gone" if len(fitting) <= room else "there is no room for them"
    note = f"left out {len(asked) - len(kept)} earlier columns of operating points: {why}"
    notes = [note] if len(kept) < len(asked) else []
    return [*taken, *kept], notes


def with_kept_predictors(name: str, table: ModalityTable, options: RiskOptions) -> ModalityTable:
    """Return the proposer's attributes with an empty column for each kept predictor that it lacks."""
    headings, chosen = [*map(label, table.frame.columns)], options.encoders[name].get("variables", ())
    kept = (one.feature for one in options.kept if one.modality == name and one.feature in chosen)
    empty = {feature: nan for feature in kept if find_name(headings, feature) is None}
    return replace(table, frame=table.frame.assign(**empty)) if empty else table


def _suited(column: Column, options: RiskOptions, *, coarse: bool) -> Column:
    """Return a column that is a range only where totals refine it, and no logarithm in a plain model."""
    column = replace(column, coarse=column.coarse and coarse, group=0)
    if column.log_shift is None or not options.is_plain:
        return column
    median = exp(min(max(float(column.centre), -40), 40))
    recorded = replace(column, log_shift=None)
    return rounded_units(recorded, median - float(column.log_shift), median * float(column.scale))
