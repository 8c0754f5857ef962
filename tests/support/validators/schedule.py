"""The faults of a run on validators: drawn from a seed, or named as in `machine-off:0 paused-validator:2`."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random

from support.faults.schedule import Fault, parse_fault

NAMES = ("north", "south", "east", "west", "hospital")
"""The members by their number. The first is the founder."""
VALIDATORS = 4
"""So many of the first members run one."""
OFF, LOST, PAUSED, SPLIT = "machine-off", "machine-lost", "paused-validator", "split-validators"
FAMILIES = (
    ("kill", "kill-two", "kill-all"),
    ("full-disk",),
    ("packet-loss",),
    ("deaf", "mute"),
    ("clock", "clock-restart", "clock-restore"),
    ("snapshot", "snapshot-restart-all", "snapshot-alone"),
    ("restore",),
    ("damaged-database", "damaged-blob"),
    ("twin",),
)
"""The faults of `support.faults` that need no host."""
KINDS = (OFF, LOST, PAUSED, SPLIT, *(kind for family in FAMILIES for kind in family))
FURTHER_FAULTS = 2
"""So many of the families a seed has; each takes about a minute."""


def draw_faults(seed: int, further: int = FURTHER_FAULTS) -> list[Fault]:
    """Return a seed's faults. Each machine is switched off once, and in the end a validator's is lost."""
    rng = Random(seed)
    faults = [Fault(OFF, site) for site in range(len(NAMES))]
    faults += [Fault(kind, rng.randrange(VALIDATORS)) for kind in (PAUSED, SPLIT)]
    lost = Fault(LOST, rng.randrange(VALIDATORS))
    families = rng.sample(FAMILIES, len(FAMILIES))
    for position in range(further):
        faults.append(Fault(rng.choice(families[position % len(families)]), rng.randrange(len(NAMES))))
    return [*rng.sample(faults, len(faults)), lost]


def parse_faults(texts: Sequence[str]) -> list[Fault]:
    """Return the faults of these names; ValueError: one cannot be played, or not at its place."""
    faults = [parse_fault(text, KINDS, len(NAMES)) for text in texts]
    for position, fault in enumerate(faults, 1):
        if fault.kind in (PAUSED, SPLIT) and fault.site >= VALIDATORS:
            raise ValueError(f"'{fault}' names a site with no validator; take one from 0 to {VALIDATORS - 1}")
        if fault.kind == LOST and position < len(faults):
            raise ValueError(f"'{fault}' is for good; name it last")
    return faults
