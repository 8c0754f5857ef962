"""Several rounds without a chain, in which some members may train on older models."""

from __future__ import annotations

from ledgerfed.errors import RoundAbortedError
from ledgerfed.tasks.forecast.simulation.dry_run import DryRun


class _LaggingRun(DryRun):
    def __init__(self, config, series, locals_, makers, behind):
        super().__init__(config, series, locals_, makers)
        self.behind = behind

    def context(self, index, history, base):
        lag = min(self.behind.get(index, 0), len(self.models) - 1)
        return super().context(index, history, self.models[-1 - lag])


def dry_rounds(config, series, locals_, makers, rounds, behind=None):
    """Return the outcome of each round; `behind` says by index how many models a member lags.

    Raises:
        RoundAbortedError: a round has too few verified updates.
    """
    run, outcomes = _LaggingRun(config, series, locals_, makers, behind or {}), []
    for _ in range(rounds):
        outcome = run.play()
        if isinstance(outcome, RoundAbortedError):
            raise outcome
        outcomes.append(outcome)
    return tuple(outcomes)
