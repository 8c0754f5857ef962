"""Plays the faults of a schedule, and prints a line for each. A failure says how to replay it."""

# ruff: noqa: T201  # it reports to a terminal
from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from support.faults.faults import FAULTS, await_moment
from support.faults.remedies import Operator
from support.faults.schedule import CHANGE_FILES, GO_BACK, Fault, details_of
from support.faults.sites import consortium_in
from support.faults.studies import NETWORK
from support.faults.trial import Trial
from support.harness.waiting import PATIENCE

REGRESSION_SHARE, REGRESSION_SHARE_GOING_BACK = 0.25, 0.75
"""How often a fault gets a new regression to strike. One costs about as much as a fault with its checks."""


def play(seed: int, faults: Sequence[Fault], folder: Path, patience: float = PATIENCE) -> bool:
    """Return whether all invariants hold, in an empty folder. Some faults need `machine.isolate` first."""
    kinds = {fault.kind for fault in faults}
    with consortium_in(
        folder,
        has_disks="full-disk" in kinds,
        has_clocks=any(kind.startswith("clock") for kind in kinds),
        has_certificate="expired-certificate" in kinds,
    ) as consortium:
        return play_trial(Trial(consortium, patience), seed, faults, FAULTS)


def play_trial(
    trial: Trial, seed: int, faults: Sequence[Fault], kinds: Mapping[str, Callable], replay: str = ""
) -> bool:
    """Return whether all invariants hold in a trial that has yet to begin.

    `kinds` are the faults by name, and `replay` ends the command that replays a failure.
    """
    began = time.monotonic()
    played: list[Fault] = []
    misses: list[str] = []
    try:
        trial.begin()
        print(f"   the studies run after {time.monotonic() - began:.0f} s", flush=True)
        misses += _take_misses(trial, "before any fault")
        for fault in faults:
            played.append(fault)
            _strike(trial, fault, kinds[fault.kind], seed, position=len(played))
            misses += _take_misses(trial, f"fault {len(played)}, {fault}")
        trial.check_end()
    except AssertionError as failure:
        _report_failure(trial, str(failure), seed, played, replay)
        _report_concerns(trial)
        return False
    for line in trial.summary():
        print(line)
    if misses:
        _report_failure(trial, "; ".join(misses), seed, played, replay)
        return False
    print(f"seed {seed} passed: all bundles verify, after {time.monotonic() - began:.0f} s", flush=True)
    return True


def _take_misses(trial: Trial, when: str) -> list[str]:
    misses = [f"{when}: {miss}" for miss in trial.misses]
    trial.misses.clear()
    for miss in misses:
        print(f"   MISSED {miss}", flush=True)
    return misses


def _strike(trial: Trial, fault: Fault, happen: Callable, seed: int, position: int) -> None:
    site, rng = trial.consortium.site(fault.site), details_of(seed, position)
    trial.operator = Operator(trial.consortium, trial.studies)

    share = REGRESSION_SHARE_GOING_BACK if fault.kind in GO_BACK else REGRESSION_SHARE
    wants_regression = rng.random() < share or position == 1
    if trial.is_brief and fault.kind not in CHANGE_FILES:
        wants_regression = False
    if wants_regression and trial.studies.running == trial.studies.lasting:
        trial.studies.start_regression()

    moment = await_moment(trial, site, rng)
    print(f"{position:2} {fault} {moment}", end="", flush=True)
    for each in trial.sites:
        each.note(f"fault {position}: {fault}")

    struck = time.monotonic()
    details = happen(trial, site, rng)
    print(f", {details}" if details else "", end="", flush=True)
    ended = time.monotonic()

    trial.check_recovery()
    trial.disturbed.append((struck, time.monotonic()))
    if fault.kind in CHANGE_FILES:
        trial.check_bundles([site], [NETWORK, trial.studies.regressions[-1]])
    trial.check_results([site] if site in trial.sites else trial.sites, trial.studies.regressions)
    done = f" ({'; '.join(trial.operator.done)})" if trial.operator.done else ""
    print(f": all holds after {time.monotonic() - ended:.0f} s{done}", flush=True)


def _report_failure(trial: Trial, failure: str, seed: int, played: Sequence[Fault], replay: str) -> None:
    print(f"\nseed {seed} FAILED: {failure}")
    print(f'replay: make test-faults SEED={seed} FAULTS="{" ".join(map(str, played))}"{replay}')
    print(f"logs and directories: {trial.consortium.folder}", flush=True)


def _report_concerns(trial: Trial) -> None:
    print(f"the operator did: {'; '.join(trial.operator.done) or 'nothing'}")
    for site in trial.sites:
        concerns = site.status()["concerns"]
        print(f"{site.name} {'runs' if site.runs else 'has ended'}; concerns: {len(concerns)}")
        for concern in concerns:
            print(f"  {concern['kind']}: {concern['what']} {concern['remedy']}", flush=True)
