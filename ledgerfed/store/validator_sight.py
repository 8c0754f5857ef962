"""How the members' validators stood when a directory's node last asked them."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "chain.validators"


class Health(StrEnum):
    """How a member's endpoint stands; each value ends the sentence "The validator of NAME …"."""

    SOUND = "runs"
    SILENT = "does not answer, or its node's port does not"
    BEHIND = "is behind the others"
    DIFFERS = "shows other blocks than the others"


@dataclass(frozen=True, slots=True)
class ValidatorSight:
    """What a node knows of the chain's validators; all are named by their addresses.

    Attributes:
        validators: those that the chain lists; on a chain that lists none, those that members offer.
        sealers: by member, the validator that its port last offered.
        health: by member, how that validator stands.
    """

    validators: frozenset[bytes] = frozenset()
    sealers: Mapping[bytes, bytes] = field(default_factory=dict)
    health: Mapping[bytes, Health] = field(default_factory=dict)

    @property
    def running(self) -> frozenset[bytes]:
        """The validators that are known to run."""
        sound = [sealer for member, sealer in self.sealers.items() if self.health[member] is Health.SOUND]
        return self.validators.intersection(sound)


def write_validator_sight(home: Path, sight: ValidatorSight) -> None:
    """Keep a sight in a node's directory."""
    members = {member.hex(): [sealer.hex(), sight.health[member]] for member, sealer in sight.sealers.items()}
    document = {"validators": sorted(address.hex() for address in sight.validators), "members": members}
    write_whole(home / FILE, json.dumps(document, indent=1).encode(), private=True)


def read_validator_sight(home: Path) -> ValidatorSight | None:
    """Return a directory's sight; None if members run no validators, or its node must write it anew."""
    try:
        document = json.loads((consortium_home(home) / FILE).read_bytes())
        members = {bytes.fromhex(member): row for member, row in document["members"].items()}
        return ValidatorSight(
            validators=frozenset(map(bytes.fromhex, document["validators"])),
            sealers={member: bytes.fromhex(sealer) for member, (sealer, _) in members.items()},
            health={member: Health(health) for member, (_, health) in members.items()},
        )
    except OSError, ValueError, TypeError, KeyError, AttributeError, RecursionError:
        return None
