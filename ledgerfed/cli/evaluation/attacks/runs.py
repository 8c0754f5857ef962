"""Plays the rounds of one federation, with or without Byzantine members, and keeps what came of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache

from ledgerfed.cli.evaluation.attacks.byzantine import Hostile, HostileRun
from ledgerfed.cli.evaluation.attacks.scenarios import Members
from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.manifest import Outcome, Verdict
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.model.training.update import TrainingContext


@dataclass(frozen=True, slots=True, eq=False)
class Run:
    """The `outcomes` of the certified rounds, the last certified `model`, and what was `sent` last."""

    outcomes: tuple[Outcome, ...]
    aborted: int
    model: GlobalModel
    sent: tuple[Update, ...]

    def verdicts(
        self, indices: Sequence[int], counts: Callable[[int], bool] = lambda _: True
    ) -> list[Verdict]:
        """Return the verdicts on these members, in the certified rounds whose number `counts`."""
        return [v for o in self.outcomes if counts(o.round) for v in o.verdicts if v.index in indices]


class _Recording(HostileRun):
    newest: tuple[Update, ...] = ()

    def updates(self, contexts: Sequence[TrainingContext]) -> list[Update]:
        self.newest = tuple(super().updates(contexts))
        return list(self.newest)


def run(members: Members, rounds: int, hostile: Mapping[int, Hostile]) -> Run:
    """Return what so many rounds come to, in which the members at some indices are `hostile`."""
    federation = _Recording(members.config, members.series, members.locals_, hostile)
    found = [federation.play() for _ in range(rounds)]
    certified = tuple(outcome for outcome in found if not isinstance(outcome, RoundAbortedError))
    return Run(certified, rounds - len(certified), federation.models[-1], federation.newest)


@lru_cache(maxsize=32)
def honest_run(members: Members, rounds: int, present: tuple[int, ...] | None = None) -> Run:
    """Return the run without attack, of all members or of those `present`; cached, as a reference."""
    return run(members if present is None else members.only(present), rounds, {})


def reasons(verdicts: Sequence[Verdict]) -> dict[str, int]:
    """Return how often each reason was given."""
    return dict(sorted(Counter(verdict.reason.value for verdict in verdicts).items()))
