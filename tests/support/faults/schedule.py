"""The faults of a run: drawn from a seed, or named as in `snapshot:0 kill:2`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

SITES, HOST = 4, 0
FAMILIES = (
    ("kill", "kill-two", "kill-all"),
    ("full-disk",),
    ("packet-loss",),
    ("deaf", "mute"),
    ("clock", "clock-restart", "clock-restore"),
    ("snapshot", "snapshot-restart-all", "snapshot-alone"),
    ("restore",),
    ("damaged-chain", "damaged-database", "damaged-blob"),
    ("twin",),
    ("expired-certificate",),
    ("false-answers", "false-block", "false-challenge", "false-sender"),
)
"""A seed plays the families in a random order, and draws one kind of each."""
KINDS = tuple(kind for family in FAMILIES for kind in family)
NEED_NAMESPACES = frozenset({"full-disk", "packet-loss", "deaf", "mute"})
GO_BACK = frozenset({"snapshot", "snapshot-restart-all", "snapshot-alone", "restore", "clock-restore"})
CHANGE_FILES = GO_BACK | {"damaged-chain", "damaged-database", "damaged-blob"}
HOST_SHARE = 0.5
"""The host has the chain and the port that all dial, so a fault there tests most."""


@dataclass(frozen=True, slots=True)
class Fault:
    """A `kind` of fault at the site with a number; HOST is whichever site has the chain by then."""

    kind: str
    site: int

    def __str__(self) -> str:
        return f"{self.kind}:{self.site}"


def draw_faults(seed: int, count: int) -> list[Fault]:
    """Return so many faults; a longer schedule of a seed begins with the shorter one."""
    rng = Random(seed)
    faults: list[Fault] = []
    while len(faults) < count:
        for family in rng.sample(FAMILIES, len(FAMILIES)):
            site = HOST if rng.random() < HOST_SHARE else rng.randrange(1, SITES)
            faults.append(Fault(rng.choice(family), site))
    return faults[:count]


def parse_fault(text: str, kinds: Sequence[str] = KINDS, sites: int = SITES) -> Fault:
    """Return the fault of a name such as `kill:2`; ValueError: there is none."""
    kind, _, site = text.partition(":")
    if kind not in kinds or site not in map(str, range(sites)):
        raise ValueError(
            f"{text!r} is no fault; write KIND:SITE, with a site from 0 to {sites - 1} and one of "
            f"{', '.join(kinds)}"
        )
    return Fault(kind, int(site))


def details_of(seed: int, position: int) -> Random:
    """Return what draws a fault's moment and size, so that named faults replay those of their seed."""
    return Random(f"{seed}:{position}")
