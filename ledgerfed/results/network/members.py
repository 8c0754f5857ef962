"""What the audit of a neural network says of each member: its agreed size, claim, weight and reputation.

Nobody can check how many training examples stand behind an update. So members may agree on each other's
*sizes*, which bound the examples that an update claims, and a claim may count for less than it says. Sizes
are part of the configuration, and change only with a new epoch.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

from ledgerfed.consensus.draw import FIRST_CLAIM
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.versions import rules_of
from ledgerfed.results.network.credit import earned_nothing, last_claims


@dataclass(frozen=True, slots=True, kw_only=True)
class NetworkMemberFigures:
    """One member's figures.

    Attributes:
        node: its index in the contract's registry.
        size: its agreed size in the newest epoch, or else its first claim; 0 if it has neither.
        claimed: the examples that its newest admitted update claimed; None if no verdict records a claim.
        counted: for how many of them that update counted; None likewise.
        weight: its weight in the last certified round, in fixed point, where 65536 stands for 1.
        earned_nothing: the rounds in which its update was admitted and earned no reputation, for example
            because it brought nothing new.
        sized_by_owner: the epochs in which the federation's owner changed its size without a vote.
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
    """Yield the figures of each member that has ever had an index, in that order.

    Yield none if no epoch has agreed sizes or a `step_memory`, the record of earlier steps by which a round
    tells whether an update is new.

    Args:
        epochs: all epochs, oldest first.
        configs: their configurations by hash; that of an epoch without a certified round may be lacking.
        manifests: the outcomes of the certified rounds, oldest first, with a verdict on each member.
    """
    configured = [(epoch, configs[epoch.config_hash]) for epoch in epochs if epoch.config_hash in configs]
    if not any(config.gates.step_memory or _training_of(config).sizes for _, config in configured):
        return
    _, newest_config = configured[-1]
    claims = last_claims(manifests)

    last_verdicts = manifests[-1].verdicts if manifests else ()
    weights = {verdict.index: verdict.weight for verdict in last_verdicts}
    # Where a verdict records a member's first claim among its measures, every later one repeats it.
    first_claims = {verdict.index: dict(verdict.measures).get(FIRST_CLAIM, 0) for verdict in last_verdicts}

    unearned_rounds: dict[int, list[int]] = defaultdict(list)
    for manifest in manifests:
        for verdict in manifest.verdicts:
            if earned_nothing(verdict):
                unearned_rounds[verdict.index].append(manifest.round)
    imposed_epochs = _find_imposed_sizes(configured)

    for index in range(len(epochs[-1].members)):
        claim = claims.get(index)
        yield NetworkMemberFigures(
            node=index,
            size=_training_of(newest_config).size_of(index) or first_claims.get(index, 0),
            claimed=None if claim is None else claim.claimed,
            counted=None if claim is None else claim.counted,
            weight=weights.get(index, 0),
            earned_nothing=tuple(unearned_rounds[index]),
            sized_by_owner=tuple(imposed_epochs.get(index, ())),
        )


def _find_imposed_sizes(epochs: Sequence[tuple[Epoch, FederationConfig]]) -> dict[int, list[int]]:
    """Return, by member, the numbers of the epochs that changed its size without a quorum's signatures."""
    imposed: dict[int, list[int]] = defaultdict(list)
    for (earlier_epoch, earlier_config), (epoch, config) in pairwise(epochs):
        for index, address in enumerate(epoch.members):
            is_newcomer = index >= len(earlier_epoch.members)
            if is_newcomer and rules_of(config).approves_sizes:
                continue  # in these versions of the protocol, a newcomer's size is part of its admission
            is_changed = _training_of(earlier_config).size_of(index) != _training_of(config).size_of(index)
            has_left = address == VACANT
            if is_changed and not has_left and not epoch.signers:  # without signers, the owner opened it
                imposed[index].append(epoch.number)
    return imposed


def _training_of(config: FederationConfig) -> Training:
    """Return a network's settings of training, which hold the agreed sizes; the defaults have none."""
    return config.training or Training()
