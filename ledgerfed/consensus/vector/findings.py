"""What the gates V7 and V8 of a network hand to the weighing."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.protocol.manifest import Verdict

SET_ASIDE: Final = "set_aside"
"""The measure of an update that is set aside."""


@dataclass(frozen=True, slots=True)
class Unlike:
    """The updates that V7 or V8 rejects and that are `excused`, and the one that is `spared` the clipping."""

    excused: frozenset[int]
    spared: int | None = None


@dataclass(frozen=True, slots=True)
class Findings:
    """The result of the gates, by registry index.

    Attributes:
        verdicts: the verdicts, still without weights.
        unlike: the updates that are taken for those of members with unlike data.
        harmless: the updates whose agreed sizes count in full.
        aside: the updates that are admitted without weight.
        major: the updates that centered clipping does not damp.
    """

    verdicts: dict[int, Verdict]
    unlike: Unlike
    harmless: frozenset[int]
    aside: frozenset[int] = frozenset()
    major: frozenset[int] = frozenset()
