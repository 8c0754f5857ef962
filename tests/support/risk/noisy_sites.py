"""Generated hospitals in a federation with differential privacy."""

from __future__ import annotations

from functools import cache

from ledgerfed.consensus.scheme import sum_rules
from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.spent import Spent
from ledgerfed.node.training.sum_task import SumStart
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.secure.noise import noise_terms
from ledgerfed.tasks.risk.model.secure.noise_task import NoisySums
from ledgerfed.tasks.risk.noise_defaults import with_noise
from support.risk.risk_sites import cohorts, sites

terms = cache(noise_terms)


@cache
def hospitals(members=7, each=300, seed=0):
    """Return the basis, and each hospital's cohort."""
    return cohorts(*sites(members, each, seed), site_intercepts=False)


def configuration(basis, epsilon=8.0, members=7):
    return with_noise(risk_configuration("noisy", basis, members), terms(epsilon), members)


def task_of(cohort, basis, secret):
    return NoisySums(lambda: cohort, basis, secret)


def tasks_of(basis, members):
    return [task_of(cohort, basis, bytes([index]) * 32) for index, cohort in enumerate(members)]


def finished(basis, members, epsilon=8.0):
    """Return a federation in memory after its last sum."""
    run = SumRun(configuration(basis, epsilon, len(members)), tasks_of(basis, members))
    while run.is_due():
        run.play()
    return run


def start_of(before: BatchStart, spent: Spent | None = None) -> SumStart:
    return SumStart(before, sum_rules(before).blocks(before), 0, spent or Spent())
