"""The columns by which effects depend on the operating point: each point's intercept, and its own slopes.

Rules:
- a product has the units that its feature has at its point, since a sensor may vary far less there than
  between the points. It has the shared units where no source runs at the point, or they are given by hand;
- shared units are widened to cover points at which the founder does not run. Those of a variable that is off
  by a factor there are not, but for the regime's own, so that a wrong unit is still found;
- the search takes no variable in one member's wrong unit for the regime, or as evidence of one.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Encoded, Feature, Flags, Scale
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import AUTO, FLAG_SCALE, Column, Point, Shape, regime_in_words
from ledgerfed.protocol.versions import NEWEST_RULES
from ledgerfed.tasks.risk.model.cases.units import as_range, column_of, rounded_units, standardised
from ledgerfed.tasks.risk.model.data_checks.checks import FAR, LEVELS, off_by_a_factor
from ledgerfed.tasks.risk.model.data_checks.other_units import (
    VariableValues,
    counted_as_missing,
    levels_among,
)
from ledgerfed.tasks.risk.model.features.offers import Offer
from ledgerfed.tasks.risk.model.features.operating_points import FEWEST_CASES, candidates_of
from ledgerfed.tasks.risk.model.features.options import NONE, RiskOptions, read_regime, regime_setting
from ledgerfed.tasks.risk.model.features.regime import Regime, Sample, find_regime, named_regime

MOST_PRODUCTS: Final = 256
"""Products of further statistics are added by rank up to so many; those of levels while there is room."""
WIDEST: Final = 384
"""The most columns with products, but for a descent: a Newton step grows with their square."""


@dataclass(frozen=True, slots=True, eq=False)
class Founding:
    """What the founder has read and chosen.

    Attributes:
        options: its choices.
        encodings: those of the modalities of which it has a file.
        encoded: the cases' features, by modality.
        outcomes: the cases with their outcomes.
        sources: the cases [n] of each member that publishes its units, the founder's first.
        coarse: whether only the ranges of these units are published.
        by_descent: whether the model is fitted by descent.
    """

    options: RiskOptions
    encodings: Sequence[Encoding]
    encoded: Mapping[str, Encoded]
    outcomes: Outcomes
    sources: Sequence[Flags]
    coarse: bool
    by_descent: bool

    def recorded(self, column: Column) -> tuple[Feature, Floats]:
        """Return a column's feature and its values [n], NaN where unknown."""
        modality = self.encoded[column.modality]
        position = next(
            place for place, feature in enumerate(modality.features) if feature.name == column.feature
        )
        values = np.where(modality.present, modality.values[:, position], np.nan)
        return modality.features[position], values

    def is_by_hand(self, column: Column) -> bool:
        """Return whether the founder gives a column's units."""
        given = self.options.units.get(column.modality, {})
        if column.feature in given:
            return True
        feature, _ = self.recorded(column)
        return feature.variable in given


def with_products(founding: Founding, taken: Sequence[Offer], room: int) -> tuple[list[Offer], list[str]]:
    """Return the offers with at most `room` more for the regime, if one is named or found, and notes.

    Raises:
        InvalidValueError: the named regime cannot be used.
    """
    # 1. Choose the regime.
    linear = (offer for offer in taken if offer.column.shape is Shape.LINEAR and not offer.column.flag)
    slopes = sorted(linear, key=lambda offer: offer.rank)
    regime = _choose_regime(founding, [offer.column for offer in slopes])
    if regime is None:
        return [*taken], []
    points = regime.points
    if room < 2 * len(points):  # each point needs an intercept and at least one product
        note = f"there is no room for the regime {regime_in_words(points)}; choose fewer `variables`"
        return [*taken], [note]

    # 2. Find each source's cases at each point. Units are published only of enough cases.
    sources_by_point = []
    for weights in regime.candidate.weights(points).T:
        at_point = [source & (weights > 0.5) for source in founding.sources]
        sources_by_point.append([cases for cases in at_point if cases.sum() >= FEWEST_CASES])

    # 3. Widen the shared units to cover all points.
    offers = [
        replace(offer, column=_cover_points(founding, offer.column, points, sources_by_point))
        for offer in taken
    ]
    widened = {
        (offer.column.modality, offer.column.feature): offer
        for offer in offers
        if offer.column.shape is Shape.LINEAR
    }

    # 4. Add each point's intercept and products.
    chosen = [
        widened[offer.column.modality, offer.column.feature]
        for offer in _choose_slopes(founding, slopes, regime, room)
    ]
    for point, sources in zip(points, sources_by_point, strict=True):
        offers += _offer_point_columns(founding, point, chosen, sources)
    return offers, [*_describe_regime(regime, left_out=len(slopes) - len(chosen))]


def _describe_regime(regime: Regime, left_out: int) -> Iterator[str]:
    chosen = f"the regime is {regime_in_words(regime.points)}, {regime.why}"
    remedy = f'on real nodes, set regime = "{regime_setting(regime.points)}"'
    unseen = "" if regime.is_founders else f". The founder's own cases do not show it; {remedy}"
    yield f"effects may depend on the operating point: {chosen}{unseen}"
    if left_out:
        yield f"{left_out} features keep one slope at all operating points, to keep the model narrow"


def _choose_regime(founding: Founding, columns: Sequence[Column]) -> Regime | None:
    """Return the regime that the founder names, or else one that these columns give evidence of."""
    options, sources = founding.options, founding.sources
    name, numbers = read_regime(options.regime)
    if name == NONE:
        return None
    can_search = options.nonlinear and not options.is_plain and bool(sources and columns)
    if name == AUTO and not can_search:
        return None
    candidates = [
        candidate
        for encoding in founding.encodings
        for candidate in candidates_of(encoding, founding.encoded[encoding.name])
    ]
    if name != AUTO:
        return named_regime(name, numbers, candidates, sources, coarse=founding.coarse)

    recorded = [(column, *founding.recorded(column)) for column in columns]
    missing = [*_find_missing_at_partners(founding, columns)]
    sample = Sample(
        Z=np.column_stack([standardised(column, values) for column, _, values in recorded]),
        variables=[(column.modality, feature.variable) for column, feature, _ in recorded],
        y=founding.outcomes.y,
        units=founding.outcomes.cases.clusters,
        doubted={level.variable for level in missing},
    )
    # A partner's other unit of measurement would look like an operating point.
    in_other_units = {level.variable for level in missing if level.conversion}
    candidates = [
        candidate
        for candidate in candidates
        if (candidate.modality, candidate.variable) not in in_other_units
    ]
    return find_regime(sample, candidates, sources, coarse=founding.coarse)


def _find_missing_at_partners(founding: Founding, columns: Sequence[Column]) -> Iterator[VariableValues]:
    """Yield the variables that would count as missing at a partner."""
    for cases in founding.sources[1:]:
        encoded = {
            name: replace(modality, values=modality.values[cases], present=modality.present[cases])
            for name, modality in founding.encoded.items()
        }
        yield from counted_as_missing(levels_among(columns, encoded), NEWEST_RULES)


def _is_doubted(column: Column, feature: Feature, values: Floats, sources: Sequence[Flags]) -> bool:
    """Return whether a source may record a feature in other units."""
    if feature.scale is not Scale.MEASUREMENT or feature.statistic not in LEVELS:
        return False
    exact = replace(column, coarse=False)
    is_far = np.abs(standardised(column, values)) > 1
    for cases in sources:
        is_mostly_far = is_far[cases].mean() > 0.5
        if is_mostly_far and off_by_a_factor(exact, values[cases]) is not None:
            return True
    return False


def _choose_slopes(founding: Founding, slopes: Sequence[Offer], regime: Regime, room: int) -> list[Offer]:
    """Return the offers that get products: the hinted ones first, then the others by rank."""
    points = len(regime.points)
    if founding.by_descent and regime.is_tested:
        # A descent has one ridge for all columns, so products without evidence would only add noise there.
        variables = [(offer.column.modality, founding.recorded(offer.column)[0].variable) for offer in slopes]
        with_evidence = {variables[position] for position in regime.hinted}
        with_evidence.add((regime.candidate.modality, regime.candidate.variable))
        others = [position for position, variable in enumerate(variables) if variable in with_evidence]
    else:
        ranks = [offer.rank for offer in slopes]  # ascending
        others = []
        for position, rank in enumerate(ranks):
            is_level = rank == 0
            products_up_to_rank = points * bisect(ranks, rank)
            if is_level or products_up_to_rank <= MOST_PRODUCTS:
                others.append(position)

    most = room // points - 1  # one column of each point is its intercept
    chosen = [*dict.fromkeys([*regime.hinted, *others])][:most]
    return [slopes[position] for position in sorted(chosen)]


def _cover_points(
    founding: Founding, column: Column, points: Sequence[Point], sources_by_point: Sequence[Sequence[Flags]]
) -> Column:
    """Return a column in units that cover all points; the first source at each point stands for it."""
    if column.flag or founding.is_by_hand(column):
        return column
    feature, values = founding.recorded(column)
    cases_by_point = [sources[0] for sources in sources_by_point if sources]

    is_regime = (column.modality, (column.feature,)) == (points[0].modality, points[0].features)
    if is_regime:
        values_by_point = [np.array([float(point.value)]) for point in points]
    elif _is_doubted(column, feature, values, cases_by_point):  # wider units would hide a wrong unit
        return column
    else:
        known_by_point = [values[cases & ~np.isnan(values)] for cases in cases_by_point]
        values_by_point = [known for known in known_by_point if len(known) >= FEWEST_CASES]

    medians = np.array([np.median(standardised(column, known)) for known in values_by_point])
    if np.abs(medians).max(initial=0) <= FAR:
        return column
    # The new variance is the old one, which is 1 in scales, plus that between the points.
    centre, scale = float(column.centre), float(column.scale)
    wide = rounded_units(column, centre + scale * medians.mean(), scale * np.sqrt(1 + medians.var()))
    return as_range(wide) if founding.coarse else wide


def _offer_point_columns(
    founding: Founding, point: Point, slopes: Sequence[Offer], sources: Sequence[Flags]
) -> Iterator[Offer]:
    """Yield a point's intercept and its products; `sources` mark the cases at it."""
    intercept = Column(point.modality, point.features[0], "0", FLAG_SCALE, shape=Shape.POINT, point=point)
    yield Offer(intercept, group=("", Shape.POINT), rank=0)
    for offer in slopes:
        column = _find_units_at_point(founding, offer.column, sources)
        if column is not None:
            _, _, *statistic = offer.group
            group = (column.modality, Shape.PRODUCT, *statistic)
            yield Offer(replace(column, shape=Shape.PRODUCT, point=point), group, offer.rank)


def _find_units_at_point(founding: Founding, shared: Column, sources: Sequence[Flags]) -> Column | None:
    """Return a feature's units in the first of the sources in which it varies; None if there is none."""
    if not sources or founding.is_by_hand(shared):
        return shared
    # A product keeps the logarithm of the shared units, if they have one, and must not get another.
    _, recorded = founding.recorded(shared)
    values = standardised(replace(shared, centre="0", scale="1"), recorded)
    feature = Feature(shared.feature, scale=Scale.SCORE)
    for cases in sources:
        if (~np.isnan(values[cases])).sum() < FEWEST_CASES:
            continue
        column = column_of(shared.modality, feature, values[cases], plain=True)
        if column is None:
            continue
        if founding.coarse:
            column = as_range(column)
        # The totals refine only a feature's shared units, so this range stays as it is.
        return replace(column, log_shift=shared.log_shift, coarse=False)
    return None
