"""A statistics study that a lost site blocks, and the survivors' way to its successor."""

from __future__ import annotations

import time

from support.faults.invariants import LIVE, BrokenInvariantError
from support.faults.sites import Site
from support.faults.trial import RETRY_SECONDS, Trial
from support.federations.following_status import next_commands

EARLY_ROUNDS = 2
"""A regression with no more certified rounds is not about to finish."""


def await_early_regression(trial: Trial) -> str:
    """Return a regression that has its first sums and needs more; no other one runs then."""
    studies = trial.studies

    def rounds(name: str) -> int:
        return min(len(site.reported("certified", name)) for site in trial.sites)

    if studies.running != studies.lasting and rounds(studies.running[-1]) > EARLY_ROUNDS:
        trial.await_regressions()
    if studies.running == studies.lasting:
        studies.start_regression()
    name = studies.regressions[-1]
    trial.watch_for(trial.patience, unless=lambda: rounds(name))
    if not rounds(name):
        raise BrokenInvariantError(LIVE, f"{name} certifies no round")
    return name


def follow_status(trial: Trial, blocked: str, lost: Site) -> str:
    """Run what `status` names at the survivors, until all have closed the study; return its successor."""
    assert not trial.studies.has_finished(blocked), f"{blocked} has finished before {lost.name} was lost"
    successor, have_closed = None, set()
    deadline = time.monotonic() + trial.patience
    while len(have_closed) < len(trial.sites):
        if time.monotonic() > deadline:
            raise BrokenInvariantError(LIVE, f"`status` leads to no successor that replaces {blocked}")
        for site in [site for site in trial.sites if site not in have_closed]:
            for words in next_commands(site.status(), lost.name):
                if words[:2] == ["study", "propose"]:
                    if successor is not None:
                        continue  # one of them proposes, and this site has yet to hear of it
                    successor = words[2]
                    trial.studies.replace_regression(blocked, successor)
                site.run(*words)
                trial.operator.done.append(f"{site.name}: {' '.join(words[:3])}")
                if words[:3] == ["study", "close", blocked]:
                    have_closed.add(site)
        trial.watch_for(RETRY_SECONDS)
    return successor
