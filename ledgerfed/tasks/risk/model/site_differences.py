"""Names a site that may use another unit, name or code. Its patients may just differ, so nothing changes.

`risk.model.checks` has the units that differ so much that a variable is left out.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Flags, Scale, Texts
from ledgerfed.data.modalities.labels import listed
from ledgerfed.data.modalities.other_names import renaming, similar_name, toml_key
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk_basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.model.checks import FAR, FEWEST_UNITS, Variable, confirming, leading, usual
from ledgerfed.tasks.risk.model.units import FEWEST_VALUES, standardised

LEAST_FACTOR: Final = 1.2
APART: Final = 1.5
"""So many scales from the centre, a median is doubtful if the spread differs by the same factor."""
FAR_APART: Final = 2.25
"""From here on it is doubtful whatever the spread; beside a public range, from FAR on."""
_SAME: Final = 1.3
"""Up to this ratio, two sites' spreads are alike."""
_ERRORS: Final = 3.0
"""The standard errors by which a median must lie beyond that."""


def in_doubtful_units(
    basis: RiskBasis,
    encoded: Mapping[str, Encoded],
    origins: Mapping[str, str],
    units: Texts,
    named: Collection[Variable],
) -> Iterator[str]:
    """Yield a line for each variable of one member that looks like the federation's times a factor.

    `units` [n] are those of the cases, and variables that are `named` already are passed over.
    """
    columns = {(c.modality, c.feature): c for c in basis.columns if c.shape is Shape.LINEAR}
    for name, modality in encoded.items():
        for k, feature in leading(modality):
            column, values = columns.get((name, feature.name)), modality.values[:, k]
            if column is None or (name, feature.variable) in named:
                continue
            known = ~np.isnan(values)
            if factor := _factor(column, values[known], len({*units[known]})):
                yield (
                    f"{origins[name]}: {feature.variable!r} has a median of {np.median(values[known]):.4g}, "
                    f"and the federation expects about {usual(column):.4g}. It is used as it is; if its unit "
                    f"is another, convert it in the column settings: {toml_key(feature.variable)} = "
                    f"{{factor = F}}, with the units' exact F, here about {1 / factor:.2g}. If it is "
                    f"not, {confirming(feature.variable)}"
                )


def _factor(column: Column, values: Floats, units: int) -> float | None:
    """Return the factor by which values [n] of so many units seem to be off; None if they do not."""
    if units < FEWEST_UNITS or len(np.unique(values)) < FEWEST_VALUES or not (expected := usual(column)):
        return None
    factor = float(np.median(values)) / expected
    if factor <= 0 or 1 / LEAST_FACTOR < factor < LEAST_FACTOR:
        return None
    own, converted = standardised(column, values), standardised(column, values / factor)
    low, median, high = np.quantile(own, [0.16, 0.5, 0.84])
    spread = float(high - low) / 2
    distance = abs(median) - _ERRORS * 1.25 * spread / np.sqrt(units)
    if column.coarse or distance > FAR_APART:
        return factor if distance > (FAR if column.coarse else FAR_APART) else None
    if column.log_shift is not None:  # a factor leaves the spread of logarithms as it is
        return factor if distance > APART and 1 / APART < spread < APART else None
    after = float(np.diff(np.quantile(converted, [0.16, 0.84]))[0]) / 2
    fits_better = spread > 0 and abs(np.log(after)) < max(abs(np.log(spread)), np.log(_SAME))
    return factor if distance > APART and fits_better else None


def under_other_names(
    encoded: Mapping[str, Encoded], origins: Mapping[str, str], members: Mapping[str, Flags]
) -> Iterator[str]:
    """Yield a line for each pair of a simulation's variables that no member has both of, and that are alike.

    They are alike by their names or by their values, or by being the only such pair.
    """
    for name, modality in encoded.items():
        values = _values(modality)
        holders = {
            variable: [member for member, cases in members.items() if not np.isnan(own[cases]).all()]
            for variable, own in values.items()
        }
        everybody = {member for some in holders.values() for member in some}
        partial = [variable for variable, some in holders.items() if 0 < len(some) < len(everybody)]
        partial.sort(key=lambda variable: -len(holders[variable]))
        for at, rare in enumerate(partial):
            others = [one for one in partial[:at] if not {*holders[one]} & {*holders[rare]}]
            alike = [one for one in others if len(partial) == 2 or _alike(values[one], values[rare])]
            if common := similar_name(rare, others) or next(iter(alike), None):
                yield (
                    f"{origins[name]}: {rare!r} is only at {listed(holders[rare])}, and {common!r} only at "
                    "other members, so the model takes them for two variables. "
                    f"If they are one, write {renaming(rare, common)} into the column settings"
                )


def with_other_codes(
    encoded: Mapping[str, Encoded], origins: Mapping[str, str], members: Mapping[str, Flags]
) -> Iterator[str]:
    """Yield a line for each variable of a simulation that some members write with other codes than most.

    Such members share no level of a category with most; or everybody has two numbers, and they another pair.
    """
    for name, modality in encoded.items():
        for variable, (codes, are_levels) in _codes(modality).items():
            known = {member: codes[cases & ~np.isnan(codes)] for member, cases in members.items()}
            used = {
                member: frozenset(own.tolist()) for member, own in known.items() if len(own) >= FEWEST_UNITS
            }
            used = {member: own for member, own in used.items() if len(own) > 1}
            if not used or (not are_levels and max(map(len, used.values())) > 2):
                continue
            most = Counter(used.values()).most_common(1)[0][0]
            if odd := [m for m, own in used.items() if (own.isdisjoint(most) if are_levels else own != most)]:
                yield (
                    f"{origins[name]}: {variable!r} has other codes at {listed(odd)} than at most members, "
                    "and the model takes them for other values. If they mean the same, say so in the column "
                    f"settings: {toml_key(variable)} = {{values = {{OWN = USUAL}}}}"
                )


def _codes(modality: Encoded) -> dict[str, tuple[Floats, bool]]:
    """Return each variable's values [n], for a category the number of its level, and whether it is one."""
    found = {feature.variable: (modality.values[:, k], False) for k, feature in leading(modality)}
    levels = defaultdict[str, list[int]](list)
    for k, feature in enumerate(modality.features):
        if feature.scale is Scale.FLAG:
            levels[feature.variable].append(k)
    numbered = {name: modality.values[:, at] @ np.arange(1.0, len(at) + 1) for name, at in levels.items()}
    return found | {name: (numbers, True) for name, numbers in numbered.items()}


def _values(modality: Encoded) -> dict[str, Floats]:
    """Return the values [n] of each measured variable and each flag or category."""
    flags = {f.variable: k for k, f in enumerate(modality.features) if f.scale is Scale.FLAG}
    places = flags | {feature.variable: k for k, feature in leading(modality)}
    return {variable: modality.values[:, k] for variable, k in places.items()}


def _alike(one: Floats, other: Floats) -> bool:
    quartiles = np.array([np.nanquantile(values, [0.25, 0.5, 0.75]) for values in (one, other)])
    return bool(np.abs(quartiles[0] - quartiles[1]).max() < np.ptp(quartiles, axis=1).min() / 2)
