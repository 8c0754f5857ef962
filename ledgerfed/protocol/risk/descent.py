"""Where a risk model's fit by gradient descent stands: the key `descent` of a manifest's `sums`."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from math import isqrt
from typing import Annotated, ClassVar, Final

from ledgerfed.protocol.document import Sparse
from ledgerfed.protocol.hashing import MAX_NUMBER, Hash, MemberIndex

_Signed = Annotated[int, -MAX_NUMBER, MAX_NUMBER]
AGREEMENT: Final = "agreement"
"""The name of a member's proved level among the measures of its verdict."""
LEVELS_A_UNIT: Final = 8
"""Levels of agreement are eighths of about a standard error."""
WEIGHT_BITS: Final = 32
"""The binary places of the mean weight of a case."""
HEAVIEST: Final = 2
"""No member counts for more than so many of the usual size."""
FINEST_SCALE: Final = 36
"""The largest `theta_scale` at which the sum of the averaged models is a number of a document."""
DEEPEST: Final = 12
"""The largest `depth`: the sum of the directions of more members is too long for the proof."""


class Stage(StrEnum):
    """What the next sum of a fit is; the sum of the TEST is also its first step."""

    DIRECTIONS = "directions"
    SKETCH = "sketch"
    TEST = "test"
    STEP = "step"
    DONE = "done"


@dataclass(frozen=True, slots=True)
class Descent(Sparse):
    """The fit with this `number`, from 1, under the configuration with the hash `config`.

    Only the `members` may be in its next sum, each with the `cases` that it declared; before its first sum
    there are none, and anybody may. The test has `rejected` some. Those that are `opposed` failed it too,
    and stay because a sum could not do without them.

    `usual` is the size that bounds a member's pull, and `curvature` and `design_effect` are the medians of
    the members' votes, Q16. `weight` is the mean information of a case about the intercept, Q32.
    After so many `steps`, `theta` is where the next gradients are taken, `move` the last step, and `later`
    the sum of the models that are averaged, all at the scale of a model's coefficients. `counted` is the sum
    of those steps' information after clipping, Q16.

    Until the test, `directions` is the sum of the members' directions, with their `commitments`.

    The other fields are those of rules 8, and are written only where they are set. `slope` is the sum of the
    averaged steps' penalised gradients, Q16. A fit that whitens its columns has the widest `limit` that a
    member needs, and the number of cases that were to be `sketched`. `consensus.newton.whitening` explains
    `unexplained` and the `axes`.
    """

    ALWAYS: ClassVar = (
        *("stage", "members", "cases", "rejected", "opposed", "usual", "curvature", "design_effect"),
        *("weight", "steps", "theta", "move", "later", "counted", "directions", "commitments"),
    )
    number: int
    config: Hash
    stage: Stage = Stage.DIRECTIONS
    members: tuple[MemberIndex, ...] = ()
    cases: tuple[int, ...] = ()
    rejected: tuple[MemberIndex, ...] = ()
    opposed: tuple[MemberIndex, ...] = ()
    usual: int = 0
    curvature: int = 0
    design_effect: int = 0
    weight: int = 0
    steps: int = 0
    theta: tuple[_Signed, ...] = ()
    move: tuple[_Signed, ...] = ()
    later: tuple[_Signed, ...] = ()
    counted: int = 0
    directions: tuple[_Signed, ...] = ()
    commitments: tuple[Annotated[bytes, 33], ...] = ()
    slope: tuple[_Signed, ...] = ()
    limit: int = 0
    sketched: int = 0
    unexplained: tuple[int, ...] = ()
    axes: tuple[_Signed, ...] = ()

    def cases_of(self, index: int) -> int:
        """Return the cases that a member of the fit has declared."""
        return self.cases[self.members.index(index)]

    def counts_as(self, cases: int) -> int:
        """Return as how many cases a member counts that has declared so many; all, up to the usual size."""
        size = min(cases, self.usual)
        return min(isqrt(size * cases), HEAVIEST * size)

    def is_open_to(self, index: int) -> bool:
        """Return whether a member may be in the next sum."""
        return not self.members or index in self.members
