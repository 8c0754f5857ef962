"""What a federation with differential privacy promises, and how much of its budget it has spent."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.protocol.configuration import FederationConfig

LIMITS: Final = (
    "Nobody can check that a member added its noise: the guarantee rests on the honest members' programs.",
    "A patient at two members, or under two ids, counts twice; its epsilon can then more than double.",
    "The columns, categories and units come from the founder's data without noise, and are not covered.",
)


@dataclass(frozen=True, slots=True)
class Budget:
    """The budget for each patient or machine, as decimal texts, and how much of it is spent.

    The noise of `honest` members gives the guarantee, so `faults` on the smallest roster may add none.
    """

    epsilon: str
    delta: str
    spent_epsilon: str
    spent_delta: str
    honest: int
    faults: int

    @property
    def promise(self) -> str:
        """The guarantee, as one sentence."""
        return (
            f"Differential privacy with epsilon {self.epsilon} and delta {self.delta} for each subject, "
            f"if at most {self.faults} of the {self.honest + self.faults} or more members in a sum "
            "conspire or add no noise."
        )

    @property
    def spending(self) -> str:
        """What has been spent, as one sentence."""
        return (
            f"Spent: epsilon {self.spent_epsilon} and delta {self.spent_delta}. A patient is in one sum at "
            "most, so further sums spend no more."
        )


def honest_members(config: FederationConfig) -> int:
    """Return how many members on the smallest roster are sure to add noise."""
    return config.min_updates - config.conspirators


def budget_of(config: FederationConfig, sums: int = 0) -> Budget | None:
    """Return the budget after so many `sums`, those that were given up included; None without noise."""
    if config.privacy is None or (noise := config.privacy.noise) is None:
        return None
    spent = (noise.epsilon, noise.delta) if sums else ("0", "0")
    return Budget(noise.epsilon, noise.delta, *spent, honest_members(config), config.conspirators)
