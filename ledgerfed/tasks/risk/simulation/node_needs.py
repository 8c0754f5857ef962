"""Says what real nodes need for a simulated model: there, nobody reads another member's tables."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ledgerfed.data.modalities.encoder import Encoded, Flags, Scale
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.display.notes import routine
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.units import column_of
from ledgerfed.tasks.risk.model.features.founding import Survey


def node_needs(basis: RiskBasis, found: Survey, members: Mapping[str, Flags]) -> Iterator[str]:
    """Yield a sentence on each step that nodes need beyond a proposal by the largest member."""
    by_size = sorted(members, key=lambda name: -members[name].sum())
    having = {
        modality: [name for name in by_size if encoded.present[members[name]].any()]
        for modality, encoded in found.encoded.items()
    }
    bringers = {modality: names[0] for modality, names in having.items() if names}
    proposer, *others = [name for name in by_size if name in bringers.values()] or by_size[:1]
    for other in others:
        added = listed([modality for modality, name in bringers.items() if name == other])
        yield routine(
            f"on real nodes, {other!r} adds {added} to the proposal of {proposer!r} with `ledgerfed "
            "study propose --from`; `study approve` prints that command",
            "real nodes",
        )
    for modality, name in bringers.items():
        if unseen := _unseen(basis, modality, found.encoded[modality], members[name], found):
            yield routine(
                f"on real nodes, the files of {name!r} do not give {listed(unseen)}; its proposal needs "
                f"them in `variables` or `levels`, and in `units`, of [modalities.{modality}]",
                "real nodes",
            )
    if bare := [name for name in members if not any(name in names for names in having.values())]:
        yield routine(
            f"on real nodes, a member needs a modality; there is none at {listed(bare)}", "real nodes"
        )


def _unseen(basis: RiskBasis, name: str, modality: Encoded, cases: Flags, found: Survey) -> list[str]:
    """Return the basis's variables and levels of a modality that get no units from these cases."""
    used = {column.feature for column in basis.columns if column.modality == name}
    by_hand, seen = found.options.units.get(name, {}), dict[str, bool]()
    for k, feature in enumerate(modality.features):
        label = feature.name if feature.scale is Scale.FLAG else feature.variable
        if feature.name in used and not seen.get(label):
            own = column_of(name, feature, modality.values[cases, k], plain=True)
            seen[label] = own is not None or label in by_hand or feature.name in by_hand
    return [label for label, is_seen in seen.items() if not is_seen]
