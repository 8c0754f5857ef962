"""Names a site that may use another name or code. Other codes are refused (`faults`)."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping

import numpy as np

from ledgerfed.data.modalities.encoder import Encoded, Flags, Scale
from ledgerfed.data.modalities.reading.other_names import renaming, similar_name, toml_key
from ledgerfed.data.modalities.table_encoders.static import Indicator, is_rare_count, recoded_flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.display.notes import Note, Weight, decisive
from ledgerfed.tasks.risk.model.data_checks.checks import FEWEST_UNITS, leading
from ledgerfed.tasks.risk.model.data_checks.faults import OTHER_CODES


def under_other_names(
    encoded: Mapping[str, Encoded], origins: Mapping[str, str], members: Mapping[str, Flags]
) -> Iterator[str]:
    """Yield a line for each pair of a simulation's variables that no member has both of, and that are alike.

    They are alike by their names or by their values, or by being the only such pair.
    """
    for name, modality in encoded.items():
        values = _collect_values(modality)
        holders = {
            variable: [member for member, cases in members.items() if not np.isnan(recorded[cases]).all()]
            for variable, recorded in values.items()
        }
        everybody = {member for some in holders.values() for member in some}
        partial = [variable for variable, some in holders.items() if 0 < len(some) < len(everybody)]
        # The commoner name comes first, so that the note asks the fewer members to rename theirs.
        partial.sort(key=lambda variable: -len(holders[variable]))
        is_only_pair = len(partial) == 2
        for position, rare in enumerate(partial):
            others = [other for other in partial[:position] if {*holders[other]}.isdisjoint(holders[rare])]
            alike = [other for other in others if is_only_pair or _are_alike(values[other], values[rare])]
            common = similar_name(rare, others)
            if not common and alike:
                common = alike[0]
            if common:
                yield decisive(
                    f"{origins[name]}: {rare!r} is only at {listed(holders[rare])}, and {common!r} only "
                    "at other members, so the model takes them for two variables. If they are one, write "
                    f"{renaming(rare, common)} into the column settings",
                    "other names",
                )


def with_other_codes(
    encoded: Mapping[str, Encoded], origins: Mapping[str, str], members: Mapping[str, Flags]
) -> Iterator[str]:
    """Yield a line for each variable of a simulation that some members write with other codes than most.

    Such members share no level of a category with most; or everybody has two numbers, and they another pair.
    Levels that no two members share, such as their wards, are no codes of the same.
    """
    for name, modality in encoded.items():
        for variable, (codes, is_category) in _collect_codes(modality).items():
            # Few cases, or a single value, do not show which codes a member uses.
            codes_by_member: dict[str, frozenset[float]] = {}
            for member, cases in members.items():
                known = codes[cases & ~np.isnan(codes)]
                used = frozenset(known.tolist())
                if len(known) >= FEWEST_UNITS and len(used) > 1:
                    codes_by_member[member] = used
            if not codes_by_member:
                continue
            # A number with more than two values is taken for a measurement.
            if not is_category and max(map(len, codes_by_member.values())) > 2:
                continue

            usual, with_usual = Counter(codes_by_member.values()).most_common(1)[0]
            if is_category:
                odd = [member for member, used in codes_by_member.items() if used.isdisjoint(usual)]
            else:
                odd = [
                    member
                    for member, used in codes_by_member.items()
                    if used != usual and not (0 in usual and is_rare_count(codes[members[member]]))
                ]
            are_own_levels = is_category and with_usual == 1 and len(codes_by_member) > 2
            if odd and not are_own_levels:
                yield Note(
                    f"{origins[name]}: {variable!r} has other codes at {listed(odd)} than at most "
                    f"members. If they mean the same, write {toml_key(variable)} = {{values = {{OWN = "
                    "USUAL}} in the column settings, and otherwise {unit_confirmed = true}",
                    OTHER_CODES,
                    Weight.DECISIVE,
                    about=variable,
                )


def misread_flags(encoded: Mapping[str, Encoded], origins: Mapping[str, str]) -> Iterator[str]:
    """Yield a line for each of the federation's flags that a member writes otherwise, such as 1 and 2."""
    for name, modality in encoded.items():
        for variable in recoded_flags(modality):
            text = (
                f"{origins[name]}: {variable!r} has other codes than the federation's 0 and 1; write "
                f"{toml_key(variable)} = {{values = {{OWN = USUAL}}}} in the column settings"
            )
            yield Note(text, OTHER_CODES, Weight.DECISIVE, about=variable)


def _collect_codes(modality: Encoded) -> dict[str, tuple[Floats, bool]]:
    """Return each variable's values [n], for a category the number of its level, and whether it is one."""
    codes: dict[str, tuple[Floats, bool]] = {
        feature.variable: (modality.values[:, position], False) for position, feature in leading(modality)
    }
    flags_by_variable = defaultdict[str, list[int]](list)
    for position, feature in enumerate(modality.features):
        if feature.scale is Scale.FLAG and not isinstance(feature, Indicator):
            flags_by_variable[feature.variable].append(position)
    for variable, positions in flags_by_variable.items():
        level_numbers = modality.values[:, positions] @ np.arange(1.0, len(positions) + 1)
        codes[variable] = (level_numbers, True)
    return codes


def _collect_values(modality: Encoded) -> dict[str, Floats]:
    """Return the values [n] of each measured variable and each flag or category."""
    positions = {}
    for position, feature in enumerate(modality.features):
        if feature.scale is Scale.FLAG and not isinstance(feature, Indicator):
            positions[feature.variable] = position
    for position, feature in leading(modality):
        positions[feature.variable] = position
    return {variable: modality.values[:, position] for variable, position in positions.items()}


def _are_alike(first: Floats, second: Floats) -> bool:
    """Return whether all quartiles differ by less than half of the narrower interquartile range."""
    quartiles = np.array([np.nanquantile(values, [0.25, 0.5, 0.75]) for values in (first, second)])
    largest_difference = np.abs(quartiles[0] - quartiles[1]).max()
    narrower_range = np.ptp(quartiles, axis=1).min()
    return bool(largest_difference < narrower_range / 2)
