"""The columns that a basis keeps from an earlier one, since the proposer's own files do not give them.

Rules:
- a kept column has its earlier units, which are public already;
- it competes for the model's width by the same ranks as the proposer's own (`risk.model.features.offers`);
- a product is kept while its operating point is one of the new basis.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from math import exp, nan
from typing import Final

from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.reading.source import find_name
from ledgerfed.data.tables.values.labels import label
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import AUTO, Column, Point, Shape
from ledgerfed.tasks.risk.model.cases.units import rounded_units
from ledgerfed.tasks.risk.model.features.offers import Offer, rank_of
from ledgerfed.tasks.risk.model.features.options import NONE, RiskOptions
from ledgerfed.tasks.risk.model.features.products import Founding, with_products

_LARGEST_EXPONENT: Final = 40
"""It keeps the recorded units of a logarithm finite and above zero, whatever the earlier basis says."""


def kept_units(name: str, options: RiskOptions, *, coarse: bool) -> dict[str, Column]:
    """Return the kept units of a modality's features, by the feature's name."""
    return {
        column.feature: _adapt_column(column, options, coarse=coarse)
        for column in options.kept
        if column.modality == name and column.shape is Shape.LINEAR
    }


def kept_offers(encoding: Encoding, options: RiskOptions, *, coarse: bool) -> Iterator[Offer]:
    """Yield the columns of a modality that the proposer lacks, but for those of operating points."""
    statistics_by_variable = defaultdict[str, list[str]](list)
    has_deviations = options.nonlinear and not options.is_plain
    for column in options.kept:
        if column.modality != encoding.name or column.point is not None:
            continue
        # Only the name, such as "pulse.mean", tells which statistic of which variable a column is.
        if encoding.encoder == "window" and not column.flag:
            variable, _, statistic = column.feature.rpartition(".")
        else:
            variable, statistic = column.feature, ""
        statistics = statistics_by_variable[variable]
        if statistic not in statistics:
            statistics.append(statistic)

        if column.shape is Shape.DEVIATION and not has_deviations:
            continue
        rank = rank_of(column.shape, statistic, before=statistics[: statistics.index(statistic)])
        group = encoding.name, column.shape, str(column.group)
        yield Offer(_adapt_column(column, options, coarse=coarse), group, rank)


def with_regime(founding: Founding, taken: Sequence[Offer], room: int) -> tuple[list[Offer], list[str]]:
    """Return `with_products` for offers of which the founder has only some modalities.

    A kept regime that the founder lacks stays, unless it names another, or none.
    """
    options = founding.options
    points: set[Point | None] = set()
    if options.regime == AUTO and not options.is_plain:
        points = {
            column.point
            for column in options.kept
            if column.shape is Shape.POINT and column.modality not in founding.encoded
        }
        # A model has one regime, so a kept one ends the search for another. Rules replace that search too.
        if points or options.interactions:
            founding = replace(founding, options=replace(options, regime=NONE))

    of_founder = [offer for offer in taken if offer.column.modality in founding.encoded]
    of_partners = [offer for offer in taken if offer.column.modality not in founding.encoded]
    offers, notes = with_products(founding, of_founder, room)
    offers += of_partners

    points |= {offer.column.point for offer in offers}
    room_left = room + len(taken) - len(offers)
    offers, kept_notes = _add_kept_products(offers, options, points, room_left)
    return offers, [*notes, *kept_notes]


def _add_kept_products(
    taken: Sequence[Offer], options: RiskOptions, points: Collection[Point | None], room: int
) -> tuple[list[Offer], list[str]]:
    """Return the offers with at most `room` kept columns at these points, and a note on the others."""
    lacking = {encoding.name for encoding in options.lacking}
    earlier = [column for column in options.kept if column.point is not None and column.modalities & lacking]
    taken_features = {(offer.column.modality, offer.column.feature) for offer in taken}

    kept = []
    for column in earlier:
        is_intercept = column.shape is Shape.POINT
        has_feature = (column.modality, column.feature) in taken_features
        if column.point in points and (is_intercept or has_feature):
            kept.append(Offer(column, group=("", column.shape, str(column.group)), rank=0))

    why = "their regime or feature is gone"
    if len(kept) > room:
        kept = []
        why = "there is no room for them"
    notes = []
    if len(kept) < len(earlier):
        notes.append(f"left out {len(earlier) - len(kept)} earlier columns of operating points: {why}")
    return [*taken, *kept], notes


def with_kept_predictors(name: str, table: ModalityTable, options: RiskOptions) -> ModalityTable:
    """Return the proposer's attributes with an empty column for each kept predictor that it lacks."""
    headings = [*map(label, table.frame.columns)]
    chosen = options.encoders[name].get("variables", ())
    kept = [column.feature for column in options.kept if column.modality == name and column.feature in chosen]
    empty = {feature: nan for feature in kept if find_name(headings, feature) is None}
    return replace(table, frame=table.frame.assign(**empty)) if empty else table


def _adapt_column(column: Column, options: RiskOptions, *, coarse: bool) -> Column:
    """Return a column that is a range only where totals refine it, and no logarithm in a plain model."""
    column = replace(column, coarse=column.coarse and coarse, group=0)
    if column.log_shift is None or not options.is_plain:
        return column
    median = exp(min(max(float(column.centre), -_LARGEST_EXPONENT), _LARGEST_EXPONENT))
    return rounded_units(
        replace(column, log_shift=None),
        centre=median - float(column.log_shift),
        scale=median * float(column.scale),  # the slope of exp at the centre
    )
