"""Estimates what a network's rounds send and store, and how long its windows must be for that.

Every member keeps every update for audits. Validators compute the model, and the other members fetch it.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil, log2
from typing import Final

from ledgerfed.display.wording import Wording, abridged, compose
from ledgerfed.node.rounds.stray_shards import kept_models
from ledgerfed.node.rounds.update_wait import TRANSFER_EIGHTHS
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.score import ONE

SLOW_MBIT: Final = 5
"""The windows suit a busiest line of so many Mbit/s. Longer ones would make a failed relayer costlier."""
USUAL_MBIT: Final = 20
LARGE_ROUND: Final = 50_000_000
LARGE_DISK: Final = 5_000_000_000
_BYTES_PER_MBIT: Final = 125_000
_WEIGHT_BYTES: Final = 3
"""On the default grid, three bytes hold weights up to 8."""
_MOMENT_BYTES: Final = 4
_SHIFTS: Final = 1 / 256
"""Bytes for each value of an update: a block of them shares one shift."""
_EXAMPLE_ROUNDS: Final = 100


@dataclass(frozen=True, slots=True, kw_only=True)
class Traffic:
    """Estimates in bytes.

    Attributes:
        update: one member's update.
        first_model: the copies of it that all other members fetch.
        behind_one_port: what the only listening site sends in a round.
        all_listening: what a site sends in a round if all listen.
        disk: what a site stores after the planned rounds, or after 100 if there is no limit.
        bundle: the final bundle, which closing adds to that.
    """

    update: int
    first_model: int
    behind_one_port: int
    all_listening: int
    disk: int
    bundle: int


def estimate_traffic(config: FederationConfig, members: int) -> Traffic:
    """Return the bytes of a network with so many members; for gossip, every member counts as a neighbour."""
    training = config.training or Training()
    kept, value_bytes = training.top_k / ONE, training.bits / 8
    if kept <= 1 / 2:
        value_bytes = kept * (value_bytes + (2 - log2(kept)) / 8)  # with its position
    update = ceil(config.width * (value_bytes + min(kept, _SHIFTS)))
    moments = 0 if training.optimizer is None else training.optimizer.moments
    model = config.width * (_WEIGHT_BYTES + moments * _MOMENT_BYTES)
    others, seats = members - 1, len(config.committee)
    drawn = min(members, max(config.min_updates, round(members * training.fraction / ONE)))
    to_light_members = max(0, members - seats) * model
    from_one_site = others * (update + training.gossip_steps * config.width * training.bits // 8)
    rounds = training.rounds or _EXAMPLE_ROUNDS
    return Traffic(
        update=update,
        first_model=others * config.width * _WEIGHT_BYTES,
        bundle=rounds * drawn * update + config.width * _WEIGHT_BYTES,
        behind_one_port=min(drawn, others) * from_one_site + to_light_members,
        all_listening=from_one_site + to_light_members // seats,
        disk=rounds * drawn * update + (1 + min(rounds, kept_models(config))) * model,
    )


def window_seconds(size: int) -> int:
    """Return by how much a window must grow, so that so many bytes pass a slow line while validators wait."""
    return size * 8 // (TRANSFER_EIGHTHS * SLOW_MBIT * _BYTES_PER_MBIT)


def traffic_in_words(config: FederationConfig, members: int) -> tuple[str, ...]:
    """Return each round's bytes at the busiest site, each site's disk, and remedies where they are large."""
    traffic, training = estimate_traffic(config, members), config.training or Training()
    until: str = f"after round {training.rounds or _EXAMPLE_ROUNDS:,}"
    if not training.rounds:
        until = compose(
            "{}, and more with each round, since {} sets no limit", until, Wording("`--rounds`", "the study")
        )
    lines = [
        f"with {members} members, the busiest site sends about {_size(traffic.behind_one_port)} a round if "
        f"only one listens, and {_size(traffic.all_listening)} if all do; "
        f"the first model takes up to {_size(traffic.first_model)} more",
        compose(
            "each site needs about {} of disk {}; the final bundle adds {}",
            _size(traffic.disk),
            until,
            _size(traffic.bundle),
        ),
    ]
    in_short = (
        f"about {_size(traffic.behind_one_port)} a round",
        compose("about {} of disk {}", _size(traffic.disk), until),
    )
    lines = [*map(abridged, lines, in_short)]
    if traffic.behind_one_port >= LARGE_ROUND or traffic.disk >= LARGE_DISK:
        seconds = ceil(traffic.behind_one_port / (USUAL_MBIT * _BYTES_PER_MBIT))
        remedies = compose(
            "behind one port of {} Mbit/s, a round's transfers take {:,} s; members that {} share the "
            "load, and {} shrinks transfers and disk",
            USUAL_MBIT,
            seconds,
            Wording("run their nodes with `--listen`", "open a port of their own"),
            Wording("a small `--top-k`", "sending only the largest changes"),
        )
        lines.append(abridged(remedies, f"a round's transfers take {seconds:,} s at {USUAL_MBIT} Mbit/s"))
    return tuple(lines)


def _size(size: int) -> str:
    for unit, name in ((10**12, "TB"), (10**9, "GB"), (10**6, "MB")):
        if size >= unit:
            return f"{size / unit:.{1 if size < 10 * unit else 0}f} {name}"
    return f"{ceil(size / 1000)} kB"
