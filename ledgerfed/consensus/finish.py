"""Says from the certified rounds whether a network's training is finished, so all nodes say the same.

It reads the verdict on each member's update in those rounds' manifests (`protocol.manifest`). `rounds` and
`patience` (early stopping) are settings of the training; 0 means no limit. Up to f members may lie, where f
is the number of faulty validators that the committee tolerates.

Rules:
- it is finished after `rounds` certified rounds;
- with `patience`, each update says in one bit whether its author's loss has not fallen for so many certified
  rounds. The training is finished when more than half of the members say so, and more than f. Only those
  count whose last update was admitted, and only what they said under this patience or a longer one;
- an update speaks of the models before its round. So the best model, by the median member, is the one that
  was certified `patience` + 1 rounds before the last;
- honest members send no update once it is finished. An agreed change resumes it if it raises the setting
  that ended it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.consensus.draw import STALLED, has_lapsed
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.quorum import at_least


@dataclass(frozen=True, slots=True, kw_only=True)
class Finish:
    """The end of a network's training.

    Attributes:
        certified: how many rounds were certified.
        round: the number of the last of them.
        patience: if it stopped early, the number of rounds for which most losses had not fallen.
        best_round: if it stopped early, the number of the round with the best model.
    """

    certified: int
    round: int
    patience: int | None = None
    best_round: int | None = None

    @property
    def words(self) -> str:
        """Why it has ended, to follow "finished: "."""
        if self.patience is None:
            return f"it has its {_pluralize_rounds(self.certified, 'certified ')}"
        return (
            f"most members' losses did not fall for {_pluralize_rounds(self.patience)}, so it stopped in "
            f"round {self.round}; round {self.best_round} was best"
        )


def finish_of(config: FederationConfig, certified: Sequence[int], last: Manifest | None) -> Finish | None:
    """Return how the training has ended, or None.

    `certified` are the numbers of the certified rounds. Without the `last` one's manifest, only their count
    can end it.
    """
    training = config.training
    if training is None or not certified:
        return None
    if training.patience and last is not None and _have_most_stalled(config, training.patience, last):
        # `patience` + 1 places before the last one, whose place is len - 1; at the earliest the first.
        best = certified[max(0, len(certified) - training.patience - 2)]
        return Finish(
            certified=len(certified), round=certified[-1], patience=training.patience, best_round=best
        )
    if 0 < training.rounds <= len(certified):
        return Finish(certified=len(certified), round=certified[-1])
    return None


def _have_most_stalled(config: FederationConfig, patience: int, last: Manifest) -> bool:
    """Return whether more than half of the members that count, and more than f, report a stalled loss."""
    # A member has lapsed if its last update was absent or rejected. For a member that has set the bit, the
    # verdict's measure STALLED is the patience then in force; it stays while the member sits rounds out.
    voters = [verdict.index for verdict in last.verdicts if not has_lapsed(verdict)]
    stalled = (
        verdict.index for verdict in last.verdicts if dict(verdict.measures).get(STALLED, 0) >= patience
    )
    needed = max(len(voters) // 2, config.faults) + 1
    return at_least(needed, voters).is_met(stalled)  # it counts only voters


def _pluralize_rounds(count: int, kind: str = "") -> str:
    noun = "round" if count == 1 else "rounds"
    return f"{count} {kind}{noun}"
