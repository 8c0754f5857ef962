"""The columns by which effects depend on the operating point: each point's intercept, and its own slopes.

Rules:
- a product has the units that its feature has at its point, since a sensor may vary far less there than
  between the points. It has the shared units where no source runs at the point, or they are given by hand;
- shared units are widened to cover points at which the founder does not run. Those of a variable that is off
  by a factor there are not, but for the regime's own, so that a wrong unit is still found;
- the search takes no variable in one member's wrong unit for the regime, or as evidence of one.

Internal: it may change in any release.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Feature, Flags, Scale
from ledgerfed.data.modalities.outcomes import Outcomes
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import AUTO, FLAG_SCALE, Column, Point, Shape, regime_in_words
from ledgerfed.protocol.versions import RULES_10
from ledgerfed.tasks.risk.model.checks import FAR, LEVELS, off_by_a_factor
from ledgerfed.tasks.risk.model.offers import Offer
from ledgerfed.tasks.risk.model.operating_points import FEWEST_CASES, candidates_of
from ledgerfed.tasks.risk.model.options import NONE, RiskOptions, read_regime, regime_setting
from ledgerfed.tasks.risk.model.other_units import Level, counted_as_missing, levels_among
from ledgerfed.tasks.risk.model.regime import Regime, Sample, found_regime, named_regime
from ledgerfed.tasks.risk.model.units import as_range, column_of, rounded_units, standardised

MOST_PRODUCTS: Final = 256
"""Products of further statistics are added by rank up to so many; those of levels while there is room."""
WIDEST: Final = 384
"""The most columns with products, but for a descent: a Newton step grows with their square."""


@dataclass(frozen=True, slots=True, eq=False)
class Founding:
    """What the founder has read and chosen; `founding.basis_of` explains the last three."""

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
        k = next(k for k, feature in enumerate(modality.features) if feature.name == column.feature)
        return modality.features[k], np.where(modality.present, modality.values[:, k], np.nan)

    def is_by_hand(self, column: Column) -> bool:
        """Return whether the founder gives a column's units."""
        given = self.options.units.get(column.modality, {})
        return column.feature in given or self.recorded(column)[0].variable in given


def with_products(founding: Founding, taken: Sequence[Offer], room: int) -> tuple[list[Offer], list[str]]:
    """Return the offers with at most `room` more for the regime, if one is named or found, and notes.

    Raises:
        InvalidValueError: the named regime cannot be used.
    """
    linear = (offer for offer in taken if offer.column.shape is Shape.LINEAR and not offer.column.flag)
    slopes = sorted(linear, key=lambda offer: offer.rank)
    regime = _regime(founding, [offer.column for offer in slopes])
    if regime is None:
        return [*taken], []
    if room < 2 * len(points := regime.points):
        return [*taken], [
            f"there is no room for the regime {regime_in_words(points)}; choose fewer `variables`"
        ]
    weights = regime.candidate.weights(points).T
    there = [
        [cases for source in founding.sources if (cases := source & (weight > 0.5)).sum() >= FEWEST_CASES]
        for weight in weights
    ]
    taken = [replace(offer, column=_covering(founding, offer.column, points, there)) for offer in taken]
    shared = {(o.column.modality, o.column.feature): o for o in taken if o.column.shape is Shape.LINEAR}
    fitting = [shared[o.column.modality, o.column.feature] for o in _fitting(founding, slopes, regime, room)]
    for point, sources in zip(points, there, strict=True):
        taken += _offers_at(founding, point, fitting, sources)
    return taken, [*_notes(regime, len(slopes) - len(fitting))]


def _notes(regime: Regime, left_out: int) -> Iterator[str]:
    chosen = f"the regime is {regime_in_words(regime.points)}, {regime.why}"
    remedy = f'on real nodes, set regime = "{regime_setting(regime.points)}"'
    unseen = "" if regime.is_founders else f". The founder's own cases do not show it; {remedy}"
    yield f"effects may depend on the operating point: {chosen}{unseen}"
    if left_out:
        yield f"{left_out} features keep one slope at all operating points, to keep the model narrow"


def _regime(founding: Founding, columns: Sequence[Column]) -> Regime | None:
    options, sources = founding.options, founding.sources
    name, numbers = read_regime(options.regime)
    is_sought = options.nonlinear and not options.is_plain and bool(sources and columns)
    if name == NONE or (name == AUTO and not is_sought):
        return None
    candidates = [c for one in founding.encodings for c in candidates_of(one, founding.encoded[one.name])]
    if name != AUTO:
        return named_regime(name, numbers, candidates, sources, coarse=founding.coarse)
    read = [(column, *founding.recorded(column)) for column in columns]
    missing = [*_missing_at_partners(founding, columns)]
    sample = Sample(
        Z=np.column_stack([standardised(column, values) for column, _, values in read]),
        variables=[(column.modality, feature.variable) for column, feature, _ in read],
        y=founding.outcomes.y,
        units=founding.outcomes.cases.clusters,
        doubted={level.variable for level in missing},
    )
    mistaken = {level.variable for level in missing if level.conversion}
    candidates = [one for one in candidates if (one.modality, one.variable) not in mistaken]
    return found_regime(sample, candidates, sources, coarse=founding.coarse)


def _missing_at_partners(founding: Founding, columns: Sequence[Column]) -> Iterator[Level]:
    """Yield the variables that would count as missing at a partner."""
    for own in founding.sources[1:]:
        encoded = {
            n: replace(e, values=e.values[own], present=e.present[own]) for n, e in founding.encoded.items()
        }
        yield from counted_as_missing(levels_among(columns, encoded), RULES_10)


def _is_doubted(column: Column, feature: Feature, values: Floats, sources: Sequence[Flags]) -> bool:
    """Return whether a source may record a feature in other units."""
    if feature.scale is not Scale.MEASUREMENT or feature.statistic not in LEVELS:
        return False
    exact = replace(column, coarse=False)
    is_far = np.abs(standardised(column, values)) > 1
    return any(
        is_far[own].mean() > 0.5 and off_by_a_factor(exact, values[own]) is not None for own in sources
    )


def _fitting(founding: Founding, slopes: Sequence[Offer], regime: Regime, room: int) -> list[Offer]:
    """Return the offers that get products: the hinted ones first, then the others by rank.

    A descent has one ridge for all columns, so products without evidence would only add noise there.
    """
    points, ranks = len(regime.points), [offer.rank for offer in slopes]
    ranked = (j for j, rank in enumerate(ranks) if not rank or points * bisect(ranks, rank) <= MOST_PRODUCTS)
    if founding.by_descent and regime.is_tested:
        variables = [(o.column.modality, founding.recorded(o.column)[0].variable) for o in slopes]
        kept = {variables[j] for j in regime.hinted} | {
            (regime.candidate.modality, regime.candidate.variable)
        }
        ranked = (j for j, variable in enumerate(variables) if variable in kept)
    chosen = [*dict.fromkeys([*regime.hinted, *ranked])][: room // points - 1]
    return [slopes[j] for j in sorted(chosen)]


def _covering(
    founding: Founding, column: Column, points: Sequence[Point], there: Sequence[Sequence[Flags]]
) -> Column:
    """Return a column in units that cover all points; `there` has the sources' cases at each."""
    if column.flag or founding.is_by_hand(column):
        return column
    feature, values = founding.recorded(column)
    firsts = [sources[0] for sources in there if sources]
    if (column.modality, (column.feature,)) == (points[0].modality, points[0].features):
        parts = [np.array([float(point.value)]) for point in points]
    elif _is_doubted(column, feature, values, firsts):
        return column
    else:
        parts = [own for cases in firsts if len(own := values[cases & ~np.isnan(values)]) >= FEWEST_CASES]
    middles = np.array([np.median(standardised(column, own)) for own in parts])
    if np.abs(middles).max(initial=0) <= FAR:
        return column
    centre, scale = float(column.centre), float(column.scale)
    wide = rounded_units(column, centre + scale * middles.mean(), scale * np.sqrt(1 + middles.var()))
    return as_range(wide) if founding.coarse else wide


def _offers_at(
    founding: Founding, point: Point, slopes: Sequence[Offer], sources: Sequence[Flags]
) -> Iterator[Offer]:
    """Yield a point's intercept and its products; `sources` mark the cases at it."""
    own = Column(point.modality, point.features[0], "0", FLAG_SCALE, shape=Shape.POINT, point=point)
    yield Offer(own, ("", Shape.POINT), 0)
    for offer in slopes:
        if column := _units_among(founding, offer.column, sources):
            group = (column.modality, Shape.PRODUCT, *offer.group[2:])
            yield Offer(replace(column, shape=Shape.PRODUCT, point=point), group, offer.rank)


def _units_among(founding: Founding, shared: Column, sources: Sequence[Flags]) -> Column | None:
    """Return a feature's units in the first of the sources in which it varies; None if there is none."""
    if not sources or founding.is_by_hand(shared):
        return shared
    values = standardised(replace(shared, centre="0", scale="1"), founding.recorded(shared)[1])
    feature = Feature(shared.feature, scale=Scale.SCORE)
    known = (values[cases] for cases in sources if (~np.isnan(values[cases])).sum() >= FEWEST_CASES)
    found = next(filter(None, (column_of(shared.modality, feature, own, plain=True) for own in known)), None)
    if found is None:
        return None
    # the totals refine only a feature's shared units, so this range stays as it is
    return replace(as_range(found) if founding.coarse else found, log_shift=shared.log_shift, coarse=False)
