"""Says where a risk model's fit by descent stands after a round, and what its test has found.

A *fit by descent* is gradient descent under secure aggregation: each round opens one sum of the members'
hidden vectors. The round's manifest has the state of the fit. The kinds of sums are, in their order:
1. directions: each member's gradient before any feature has a coefficient;
2. sketch: only if the columns are strongly correlated or lie far apart between members, random draws from
   which the fit whitens them. The directions are then summed again;
3. test: each member proves how far its hidden direction agrees with the sum of the others'. This sum is also
   the first step, unless members are left out and the others begin again;
4. step: the gradients of one step, until the planned number is done.

A failed test is a statistical finding. So no sentence calls it cheating, and each says what to check.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final, Literal

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest, Verdict
from ledgerfed.protocol.risk.descent import AGREEMENT, LEVELS_A_UNIT, Stage

SumKind = Literal["directions", "sketch", "test", "step"]
TO_CHECK: Final = (
    "That is a statistical finding, and proves no intent: check first whether the outcome is coded the other "
    "way round there, then the columns and their units"
)


@dataclass(frozen=True, slots=True)
class FitProgress:
    """The state of a fit by descent after one sum. A member is given by its index in the registry.

    Attributes:
        fit: the fit's number, from 1; a federation may fit its model more than once.
        sum: the kind of the sum that the round has opened.
        steps: how many steps are done.
        planned: how many steps the fit takes in all.
        rejected: the members that have failed the test so far, and are left out of this fit.
        opposed: those that failed it too, and stay because a sum would have too few members without them.
        is_whitened: whether the fit opens a sketch of its columns.
    """

    fit: int
    sum: SumKind
    steps: int
    planned: int
    rejected: tuple[int, ...] = ()
    opposed: tuple[int, ...] = ()
    is_whitened: bool = False

    @classmethod
    def of(cls, config: FederationConfig, manifest: Manifest) -> FitProgress | None:
        """Return the progress after a round; None unless its sum belongs to a fit by descent."""
        descent = manifest.sums.descent if manifest.sums else None
        if descent is None or config.privacy is None or config.privacy.steps is None:
            return None
        # The manifest's `stage` names the next sum, so the kind of this round's sum has to be inferred.
        has_agreements = any(agreement_of(verdict) is not None for verdict in manifest.verdicts)
        kind: SumKind
        if descent.stage in (Stage.SKETCH, Stage.TEST):
            kind = "directions"
        elif descent.steps == 1 or has_agreements:
            kind = "test"
        elif descent.steps:
            kind = "step"
        else:
            kind = "sketch"
        return cls(
            fit=descent.number,
            sum=kind,
            steps=descent.steps,
            planned=config.privacy.steps,
            rejected=descent.rejected,
            opposed=descent.opposed,
            is_whitened=descent.sketched > 0,
        )

    @property
    def is_done(self) -> bool:
        """Whether the sum has ended the fit, and so has changed the model."""
        return self.steps == self.planned

    @property
    def words(self) -> str:
        """The fit and its stage, such as "fit 1: step 3 of 16"."""
        step = f"step {self.steps} of {self.planned}"
        if self.sum == "step":
            stage = step
        elif self.sum == "test" and self.steps:
            stage = f"test of the directions, and {step}"
        elif self.sum == "test":
            stage = "test of the directions; those who remain begin again"
        elif self.sum == "sketch":
            stage = "sketch of the correlated columns"
        else:
            stage = "sum of the members' directions"
        return f"fit {self.fit}: {stage}"

    def findings(self, name: Callable[[int], str]) -> Iterator[str]:
        """Yield who has failed the test, what follows, and what to check; `name` names a member by index."""
        if self.rejected:
            members = ", ".join(map(name, self.rejected))
            yield (
                f"the test left {members} out of fit {self.fit}, for a direction that "
                f"points against the others'. {TO_CHECK}"
            )
        if self.opposed:
            members = ", ".join(map(name, self.opposed))
            yield (
                f"{members} failed the test of fit {self.fit}, but could not be left "
                f"out: a sum would have too few members. So the model may be much worse. {TO_CHECK}"
            )


def agreement_of(verdict: Verdict) -> float | None:
    """Return a member's agreement with the others, in about standard errors; None outside a test.

    The round's verdict on the member has the level that it has proved, so the true agreement may be higher.
    """
    level = dict(verdict.measures).get(AGREEMENT)
    return None if level is None else level / LEVELS_A_UNIT
