"""Whether joining pays, from cross-validations on several random splits of the same patients or machines.

Rules:
- the first split has the members and folds of the simulation. Each further one has other folds, and other
  members if those are random;
- the gain is the mean over the splits. Its jackknife leaves a unit out of all splits at once, so a unit
  counts once, and the variance of the mean between splits is added (`data.gain.gain_over_splits`);
- on an outcome that nothing predicts, the model with more cases fits less noise. That is no reason to join,
  so a gain counts only if the federated model is also shown to beat each member's constant event rate;
  and where cases recur, to beat the time since entry alone;
- no further split is made once the federated model beats all of these beyond doubt.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import cache
from typing import Final

import numpy as np
from scipy.special import xlogy

from ledgerfed.data.gain import Gain, Losses, gain_over_splits
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.simulation.notes import warn
from ledgerfed.tasks.risk.model.measures.time_alone import TIME_ALONE
from ledgerfed.tasks.risk.simulation.comparison import HeldOut, begin_cross_validation
from ledgerfed.tasks.risk.simulation.federation import FEDERATED, LOCAL, Attack, RiskFederation
from ledgerfed.tasks.risk.simulation.fold_workers import has_workers
from ledgerfed.tasks.risk.simulation.random_members import reassigned

SPLITS: Final = 5
SPLITS_IF_LARGE: Final = 3
LARGE: Final = 100_000
"""With more cases times columns than this, a split takes ten seconds or longer."""
BEYOND_DOUBT: Final = 2.0
"""A gain is beyond doubt if an interval so many times as wide still shows it. That allows for a variance
between splits of three times that between units, since few splits cannot estimate it."""
_EVENT_RATE: Final = "event rate"
_BASELINES: Final = {_EVENT_RATE: "each member's event rate", TIME_ALONE: "elapsed time"}


@dataclass(frozen=True, slots=True, eq=False)
class Splits:
    """The held-out risks of the same units in `each` split; unless they `are_folds`, those of test cases."""

    each: tuple[HeldOut, ...]
    are_folds: bool = True

    def gain(self) -> Gain:
        """Return the mean gain of the federated model over the local one."""
        return gain_over_splits(self._losses(), FEDERATED, LOCAL)

    def gains_without_signal(self) -> bool:
        """Return whether a gain over local models is shown, but none over a model without predictors."""
        return self.unbeaten_baseline() is not None

    def unbeaten_baseline(self, model: str = FEDERATED, other: str = LOCAL) -> str | None:
        """Return in words any such model that a shown gain of `model` over `other` does not extend to."""
        if gain_over_splits(self._losses(), model, other).shown() != 1:
            return None
        losses = [[_with_event_rate(member) for member in split] for split in self._losses()]
        for baseline, words in _BASELINES.items():
            if baseline in losses[0][0].sums and gain_over_splits(losses, model, baseline).shown() != 1:
                return words
        return None

    def is_beyond_doubt(self) -> bool:
        """Return whether joining pays so clearly that further splits would not change that."""
        losses = [[_with_event_rate(member) for member in split] for split in self._losses()]
        if not losses[0]:
            return False
        others = [model for model in (LOCAL, *_BASELINES) if model in losses[0][0].sums]
        gains = (gain_over_splits(losses, FEDERATED, other) for other in others)
        return all(replace(gain, std_error=BEYOND_DOUBT * gain.std_error).shown() == 1 for gain in gains)

    def summary(self) -> list[str]:
        """Return the sentences of the first split, with the mean gain of all."""
        mean, *others = self.each[0].summary(self.gain(), len(self.each))
        if self.are_folds and len(self.each) == 1 and self.is_beyond_doubt():
            mean += "; one split into folds was enough to put that beyond doubt"
        if (baseline := self.unbeaten_baseline()) is None:
            return [mean, *others]
        no_signal = (
            f"the federated model is not shown to predict better than {baseline} alone; its gain, also any "
            "member's, may only be that it fits less noise"
        )
        return [mean, decisive(no_signal, "no signal"), *others]

    def _losses(self) -> list[list[Losses]]:
        return [[*split.with_both_outcomes().values()] for split in self.each]


def further_splits(
    federation: RiskFederation,
    attacks: Mapping[str, Attack],
    first: HeldOut,
    on_progress: Callable[[str], None],
    *,
    has_random_members: bool,
) -> Splits:
    """Return the `first` split with further ones; one that gives no model is left out with a warning."""
    values = sum(map(len, federation.cohorts.values())) * len(federation.basis.columns)
    count = min(SPLITS, SPLITS_IF_LARGE) if values > LARGE else SPLITS

    @cache
    def begin(number: int) -> Callable[[Callable[[str], None]], HeldOut]:
        rng, other = np.random.default_rng(number), federation
        if has_random_members:
            other = replace(federation, cohorts=reassigned(federation.cohorts, federation.basis, rng))
        return begin_cross_validation(other, attacks, rng)

    splits = [first]
    for number in range(2, count + 1):
        if Splits(tuple(splits)).is_beyond_doubt():
            break
        finish, name = begin(number), f"split {number} of {count}"
        if has_workers() and number < count:  # else some would be idle during this split's last fold
            begin(number + 1)
        try:
            held_out = finish(_told(on_progress, name))
            splits.append(held_out.of_measured_cases(federation.basis))
        except InvalidValueError as error:
            warn([decisive(f"the mean gain lacks random {name}: {error.__cause__}", "lost split")])
    return Splits(tuple(splits))


def _told(on_progress: Callable[[str], None], split: str) -> Callable[[str], None]:
    return lambda step: on_progress(f"{split}: {step}")


def _with_event_rate(losses: Losses) -> Losses:
    """Return a member's losses with those of the best constant risk."""
    assert losses.events is not None
    rate = losses.events.sum() / losses.counts.sum()
    constant = -xlogy(losses.events, rate) - xlogy(losses.counts - losses.events, 1 - rate)
    return replace(losses, sums={**losses.sums, _EVENT_RATE: constant})
