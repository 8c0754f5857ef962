"""Facts about a federation from outside its bundle; without them it can only be consistent with itself."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.protocol.anchor import Anchor
from ledgerfed.protocol.federation import require_address
from ledgerfed.protocol.hashing import require_hash


@dataclass(frozen=True, slots=True)
class TrustInputs:
    """Facts from outside the bundle; a step fails if the bundle differs from one, or cannot be held to it.

    `genesis_transcript` alone identifies a federation: it covers chain, contract, configuration, members,
    genesis model and reputations. `final_transcript`, read from the chain, shows that no later events are
    missing; so does `block_hash`, the hash of the block at which the history was read, which any explorer of
    the chain shows. `anchors` are the entries on the second chain that the configuration names (ADR 46).
    `blocks` maps the numbers of all blocks with events to their hashes on a trusted chain. `predecessor` is
    the bundle of the federation that this one continues. `expects_anchors`: the second chain was read, so
    one of the `anchors` must count even if there is none. `earlier` are bundles with the shards that this one
    lacks, since old rounds were moved into them; each shard is checked by its hash. `checkpoint` is another
    member's transcript after the bundle's last certified round; it says nothing of later events.

    `block_hash`, `blocks` and `contract_code_hash` need a bundle with proofs.
    """

    genesis_transcript: bytes | None = None
    config_hash: bytes | None = None
    members: tuple[bytes, ...] | None = None
    contract_code_hash: bytes | None = None
    final_transcript: bytes | None = None
    block_hash: bytes | None = None
    anchors: tuple[Anchor, ...] = ()
    blocks: Mapping[int, bytes] | None = None
    predecessor: Path | None = None
    expects_anchors: bool = False
    earlier: tuple[Path, ...] = ()
    checkpoint: bytes | None = None

    def __post_init__(self) -> None:
        hashes = ("genesis_transcript", "config_hash", "contract_code_hash", "final_transcript", "block_hash")
        for name in (*hashes, "checkpoint"):
            value = getattr(self, name)
            if value is not None:
                require_hash(name, value)
        for member in self.members or ():
            require_address("a member", member)

    @property
    def pins_origin(self) -> bool:
        """Whether the facts identify the federation: by genesis, checkpoint, or configuration and members."""
        has_transcript = self.genesis_transcript is not None or self.checkpoint is not None
        return has_transcript or None not in (self.config_hash, self.members)
