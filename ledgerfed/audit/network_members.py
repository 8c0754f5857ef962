"""What the audit of a network says of each member: its agreed size, its claim, its weight, what it earned.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

from ledgerfed.audit.results.network_credit import earned_nothing, last_claims
from ledgerfed.consensus.draw import FIRST_CLAIM
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.network_basis import Training
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.versions import rules_of


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkMemberFigures:
    """The member `node` has the agreed `size` in the newest epoch, or by its first claim; 0 for none.

    Its newest admitted update `claimed` so many examples, of which so many `counted`; None if it has none.
    `weight` is its Q16 weight in the last certified round. In the rounds `earned_nothing` it was admitted
    without reputation. In the epochs `sized_by_owner` the owner changed its size without a vote.
    """

    node: int
    size: int
    claimed: int | None
    counted: int | None
    weight: int
    earned_nothing: tuple[int, ...]
    sized_by_owner: tuple[int, ...]


def member_figures(
    epochs: Sequence[Epoch], configs: Mapping[bytes, FederationConfig], manifests: Sequence[Manifest]
) -> Iterator[NetworkMemberFigures]:
    """Yield the figures of each registry index; none under rules that know neither sizes nor novelty."""
    known = [(epoch, configs[epoch.config_hash]) for epoch in epochs if epoch.config_hash in configs]
    if not any(config.gates.step_memory or _training(config).sizes for _, config in known):
        return
    claims = last_claims(manifests)
    weights = {v.index: v.weight for manifest in manifests[-1:] for v in manifest.verdicts}
    unearned = [(v.index, one.round) for one in manifests for v in one.verdicts if earned_nothing(v)]
    first = {v.index: dict(v.measures).get(FIRST_CLAIM, 0) for one in manifests[-1:] for v in one.verdicts}
    imposed = [*_imposed(known)]
    for index in range(len(epochs[-1].members)):
        claim = claims.get(index)
        yield NetworkMemberFigures(
            node=index,
            size=_training(known[-1][1]).size_of(index) or first.get(index, 0),
            claimed=None if claim is None else claim.claimed,
            counted=None if claim is None else claim.counted,
            weight=weights.get(index, 0),
            earned_nothing=tuple(number for member, number in unearned if member == index),
            sized_by_owner=tuple(number for member, number in imposed if member == index),
        )


def _imposed(epochs: Sequence[tuple[Epoch, FederationConfig]]) -> Iterator[tuple[int, int]]:
    """Yield the member and the epoch of each change of a size that no quorum has signed."""
    for (earlier, before), (epoch, after) in pairwise(epochs):
        for index, address in enumerate(epoch.members):
            if index >= len(earlier.members) and rules_of(after).approves_sizes:
                continue  # a newcomer's size is part of its admission
            is_changed = _training(before).size_of(index) != _training(after).size_of(index)
            if is_changed and address != VACANT and not epoch.signers:
                yield index, epoch.number


def _training(config: FederationConfig) -> Training:
    return config.training or Training()
