"""Where a fit by descent stands after a round, and what its test has found, from the round's manifest.

Rules:
- a failed test is a statistical finding. No sentence calls it cheating, and each says what to check;
- a member's agreement is the level that it has proved, so the true one may be higher.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Final, Literal

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.descent import AGREEMENT, LEVELS_A_UNIT, Stage
from ledgerfed.protocol.manifest import Manifest, Verdict

SumKind = Literal["directions", "sketch", "test", "step"]
_DIRECTIONS: Final = "sum of the members' directions"
TO_CHECK: Final = (
    "That is a statistical finding, and proves no intent: check first whether the outcome is coded the other "
    "way round there, then the columns and their units"
)


@dataclass(frozen=True, slots=True)
class FitProgress:
    """A `sum` of the `fit` with this number, after which so many `steps` of the `planned` ones are done.

    The test has `rejected` some members in this fit so far. The `opposed` ones failed it too, and stay
    because a sum could not do without them. A fit that `is_whitened` opens a sketch of its columns.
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
        is_test = descent.steps == 1 or any(agreement_of(one) is not None for one in manifest.verdicts)
        kind: SumKind = "test" if is_test else "step" if descent.steps else "sketch"
        return cls(
            fit=descent.number,
            sum="directions" if descent.stage in (Stage.SKETCH, Stage.TEST) else kind,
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
        test = "test of the directions" + (
            f", and {step}" if self.steps else "; those who remain begin again"
        )
        stages = {"test": test, "step": step, "sketch": "sketch of the correlated columns"}
        return f"fit {self.fit}: {stages.get(self.sum, _DIRECTIONS)}"

    def findings(self, name: Callable[[int], str]) -> Iterator[str]:
        """Yield who has failed the test, what follows from that, and what to check."""
        if self.rejected:
            yield (
                f"the test left {_listed(self.rejected, name)} out of fit {self.fit}, for a direction that "
                f"points against the others'. {TO_CHECK}"
            )
        if self.opposed:
            yield (
                f"{_listed(self.opposed, name)} failed the test of fit {self.fit}, but could not be left "
                f"out: a sum would have too few members. So the model may be much worse. {TO_CHECK}"
            )


def agreement_of(verdict: Verdict) -> float | None:
    """Return a member's proved agreement with the others, in about standard errors; None outside a test."""
    level = dict(verdict.measures).get(AGREEMENT)
    return None if level is None else level / LEVELS_A_UNIT


def _listed(nodes: Iterable[int], name: Callable[[int], str]) -> str:
    return ", ".join(map(name, nodes))
