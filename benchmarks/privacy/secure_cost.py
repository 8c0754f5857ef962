"""CPU seconds and bytes that a round with secure sums costs a member, a holder and an auditor.

    PYTHONPATH=tests python benchmarks/privacy/secure_cost.py [--members 20 --holders 7 --columns 69]

Real nodes of a risk federation play rounds in one process, with generated updates. A node is charged all that
it does but to compute its update from rows, and has caches of its own. A holder is a member too: its figure
is the dearest holder's without its own dealing, and the next column has it. The chain's CPU is not counted.
The first round, which also derives the generators, is left out; the figures are means of the later ones.
"""

from __future__ import annotations

import argparse
import gc
import os
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import lru_cache, partial
from pathlib import Path
from unittest.mock import patch

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # a node's CPU is that of its thread

from support.federations.secure_world import Numbers

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.secure_defaults import with_holders, with_privacy
from ledgerfed.node.rounds.secure import dealer
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.node.simulation.federation import SimulatedFederation, TaskMember, simulated_tasks
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.risk.basis import Column, Encoding, RiskBasis
from ledgerfed.tasks.risk.defaults import risk_configuration


@dataclass(frozen=True, slots=True)
class Case:
    """A federation whose model has so many columns, with its intercept."""

    members: int
    holders: int
    columns: int


@dataclass(frozen=True, slots=True)
class Cost:
    """Of one round, for updates of so many `numbers`."""

    numbers: int
    member: float
    holder: float
    holder_and_member: float
    auditor: float
    megabytes: float

    @property
    def is_within_targets(self) -> bool:
        return (
            max(self.member, self.holder, self.auditor) <= MOST_SECONDS and self.megabytes <= MOST_MEGABYTES
        )


HELD = Case(20, 7, 69)
"""The widest model whose whole matrix fits into 2,500 numbers; wider ones are sketched to that size."""
MOST_SECONDS, MOST_MEGABYTES = 1.0, 2.0
CASES = (Case(7, 4, 16), Case(20, 7, 16), Case(20, 13, 16), HELD)
ROUNDS = 3
CACHED = type(lru_cache(len))


class OwnCaches:
    """Empty copies of the package's caches, as another process would have."""

    def __init__(self) -> None:
        modules = [module for name, module in sys.modules.items() if name.startswith("ledgerfed.")]
        self._shared = [
            (module, name, value)
            for module in modules
            for name, value in vars(module).items()
            if isinstance(value, CACHED)
        ]
        self._own = {one: lru_cache(**one.cache_parameters())(one.__wrapped__) for _, _, one in self._shared}

    @contextmanager
    def in_use(self) -> Iterator[None]:
        for module, name, shared in self._shared:
            setattr(module, name, self._own[shared])
        try:
            yield
        finally:
            for module, name, shared in self._shared:
                setattr(module, name, shared)


class Meter:
    """Each node's CPU seconds: `in_all`, and of those for its `dealing`."""

    def __init__(self) -> None:
        self.in_all: Counter[int] = Counter()
        self.dealing: Counter[int] = Counter()
        self._deal = dealer.deal

    def step(self, index: int, step: Callable[[int], bool], caches: OwnCaches, last_round: int) -> bool:
        with caches.in_use():
            start = time.thread_time()
            acted = step(last_round)
            self.in_all[index] += time.thread_time() - start
        return acted

    def deal(self, terms, member, values, seed):
        start = time.thread_time()
        dealing = self._deal(terms, member, values, seed)
        self.dealing[member] += time.thread_time() - start
        return dealing


def configuration(case: Case) -> FederationConfig:
    """Return the rules that a risk federation of this size is founded with."""
    columns = tuple(Column("table", f"x{k}", "0", "1") for k in range(case.columns - 1))
    basis = RiskBasis("y", (Encoding("table", "table", {}),), columns)
    return with_privacy(
        with_holders(risk_configuration("cost", basis, case.members), case.holders), SecureSum()
    )


def audit(federation: SimulatedFederation, path: Path) -> tuple[float, int]:
    """Return the CPU seconds that verifying the history so far takes, and the bytes of its bundle."""
    write_bundle(read_history(federation.ledger, federation.file.deployed_in, federation.fetch), path)
    with OwnCaches().in_use():
        start = time.thread_time()
        report = verify_bundle(path)
        took = time.thread_time() - start
    if not report.passed:
        raise SystemExit(f"the bundle does not verify: {report.verdict}")
    return took, path.stat().st_size


def measured(case: Case) -> Cost:
    """Return what a round costs."""
    tasks, meter = [Numbers() for _ in range(case.members)], Meter()
    members = [TaskMember(f"member {index}", task, demo_key(0, index)) for index, task in enumerate(tasks)]
    with (
        tempfile.TemporaryDirectory() as directory,
        own_chain(Path(directory), clock=lambda: int(time.time())) as url,
        simulated_tasks(Path(directory), url, configuration(case), members) as federation,
        patch.object(dealer, "deal", meter.deal),
    ):
        for agent in federation.agents:
            agent.step = partial(meter.step, agent.index, agent.step, OwnCaches())
        federation.run(1)
        meter.in_all.clear()
        meter.dealing.clear()
        audit(federation, Path(directory, "imports.zip"))
        first = audit(federation, Path(directory, "first.zip"))
        gc.freeze()  # or one node pays for searching the memory of all
        for number in range(2, ROUNDS + 1):
            if sys.stderr.isatty():
                sys.stderr.write(f"round {number} of {ROUNDS}\r")
            federation.run(number)
        last = audit(federation, Path(directory, "last.zip"))
        rosters = [len(manifest.sums.roster) for manifest in federation.agents[0].manifests()]
    if rosters != [case.members] * ROUNDS:
        raise SystemExit(f"the sums have {rosters} members: this measures something else")
    totals = (
        max(meter.in_all[index] for index in range(case.holders, case.members)),
        max(meter.in_all[index] - meter.dealing[index] for index in range(case.holders)),
        max(meter.in_all[index] for index in range(case.holders)),
        last[0] - first[0],
        (last[1] - first[1]) / 1e6,
    )
    return Cost(len(tasks[0].made[0].values), *(total / (ROUNDS - 1) for total in totals))


def main(arguments: Sequence[str] | None = None) -> int:
    """Print a line for each case; return 1 if a target is missed, else 0."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--members", type=int, default=HELD.members)
    parser.add_argument("--holders", type=int, default=HELD.holders)
    parser.add_argument("--columns", type=int, help="measure this one size")
    options = parser.parse_args(arguments)
    if options.members <= options.holders:
        parser.error(f"--members must exceed the {options.holders} holders, so that one is a member only")
    sys.stdout.write("members  holders  numbers  CPU s: member  holder  as both  auditor  bundle MB\n")
    missed = False
    for case in [Case(options.members, options.holders, options.columns)] if options.columns else CASES:
        cost = measured(case)
        line = f"{case.members:7}{case.holders:9}{cost.numbers:9}{cost.member:15.2f}{cost.holder:8.2f}"
        line += f"{cost.holder_and_member:9.2f}{cost.auditor:9.2f}{cost.megabytes:11.2f}"
        if case == HELD:
            missed = not cost.is_within_targets
            line += f"  {MOST_SECONDS:g} s and {MOST_MEGABYTES:g} MB: {'missed' if missed else 'held'}"
        sys.stdout.write(f"{line}\n")
        sys.stdout.flush()
    return int(missed)


if __name__ == "__main__":
    raise SystemExit(main())
