"""CPU seconds and bytes of a whole fit by descent, for a member, a holder and an auditor.

    PYTHONPATH=tests python benchmarks/privacy/secure_fit_cost.py [--members 20 --columns 250]

Real nodes fit a risk model with the default settings in one process, on generated patients. Every column is a
feature of its own, which makes the totals as dear as they can be. `cryptography` is the dearest member's
dealing, proofs and encryption. `member` and `holder` are all that the dearest such node does, with its
gradient and its checks of the others. In the metered sums, each node has caches of its own; so the first
one also derives the generators. The chain's CPU is not counted.
"""

from __future__ import annotations

import argparse
import gc
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pandas as pd
from scipy.special import expit
from threadpoolctl import threadpool_limits

import ledgerfed as lf
from benchmarks.privacy.secure_cost import Meter, OwnCaches, audit
from ledgerfed.consensus.newton.totals import basis_in_force
from ledgerfed.ledger.keys import demo_key
from ledgerfed.node.rounds.secure import dealer
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.simulation.federation import SimulatedFederation, TaskMember, simulated_tasks
from ledgerfed.tasks.risk.model.secure.sum_choice import sums_of
from ledgerfed.tasks.risk.model.secure.totals import in_units
from ledgerfed.tasks.risk.simulation.federation import RiskFederation

PATIENTS = 100
METERED = ("totals", "directions", "test", "step", "step")
CRYPTOGRAPHY = ("deal", "prove_near", "seal")
"""The dealer's calls, each of which has the member's index as its second argument."""


def rehearsed(members: int, columns: int) -> RiskFederation:
    """Return the fit in memory, whose model has so many columns with its intercept."""
    random = np.random.default_rng(0)
    X = random.normal(size=(members * PATIENTS, columns - 1))
    y = random.random(len(X)) < expit(X[:, :10].sum(1) / 2 - 1)
    table = pd.DataFrame(X).add_prefix("x").assign(y=y.astype(int), member=np.arange(len(X)) % members)
    return lf.simulate_risk(table, privacy="secure-sum", nonlinear=False).trained


def members_of(fit: RiskFederation) -> Iterator[TaskMember]:
    for index, (name, cohort) in enumerate(fit.cohorts.items()):
        read = partial(lambda own: own, in_units(cohort, basis_in_force(fit.secure, None)))
        yield TaskMember(name, sums_of(fit.secure, read, name.encode()), demo_key(0, index))


def charged(seconds: Counter[int], call: Callable, terms, member: int, *more):
    start = time.thread_time()
    found = call(terms, member, *more)
    seconds[member] += time.thread_time() - start
    return found


def metered(federation: SimulatedFederation, holders: set[int]) -> Iterator[str]:
    """Play the first sums, and yield a line for each."""
    meter, cryptography = Meter(), Counter[int]()
    with ExitStack() as stack:
        for name in CRYPTOGRAPHY:
            stack.enter_context(
                patch.object(dealer, name, partial(charged, cryptography, getattr(dealer, name)))
            )
        for agent in federation.agents:
            stack.enter_context(
                patch.object(agent, "step", partial(meter.step, agent.index, agent.step, OwnCaches()))
            )
        for number, name in enumerate(METERED, 1):
            gc.freeze()  # or one node pays for searching the memory of all
            federation.run(number)
            member = max(
                (took for index, took in meter.in_all.items() if index not in holders), default=np.nan
            )
            holder = max(meter.in_all[index] for index in holders)
            yield f"{name:12}{max(cryptography.values()):12.2f}{member:8.2f}{holder:8.2f}"
            meter.in_all.clear()
            cryptography.clear()


def measured(fit: RiskFederation) -> Iterator[str]:
    sums = len(fit.rounds.decided)
    with (
        tempfile.TemporaryDirectory() as directory,
        own_chain(Path(directory), clock=lambda: int(time.time())) as url,
        simulated_tasks(Path(directory), url, fit.secure, [*members_of(fit)]) as federation,
    ):
        yield "sum         cryptography  member  holder  (CPU s)"
        yield from metered(federation, {*fit.secure.committee})
        federation.run(sums)
        manifests = federation.agents[0].manifests()
        seconds, size = audit(federation, Path(directory, "fit.zip"))
    is_whole = all(len(manifest.sums.roster) == len(fit.cohorts) for manifest in manifests)
    if not is_whole or manifests[-1].model != fit.rounds.model.hash():
        raise SystemExit(
            "the nodes did not all reach the model of the run in memory: this measures something else"
        )
    yield f"{sums} sums of {fit.basis.width} columns: {size / 1e6:.2f} MB, verified in {seconds:.1f} s"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--members", type=int, default=20)
    parser.add_argument("--columns", type=int, default=250)
    options = parser.parse_args()
    with threadpool_limits(1):  # a node's CPU is that of its thread
        for line in measured(rehearsed(options.members, options.columns)):
            sys.stdout.write(f"{line}\n")
            sys.stdout.flush()


if __name__ == "__main__":
    main()
