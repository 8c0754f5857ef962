"""Measures what shared units from a secure sum cost against published ones, in a secure risk federation.

    python benchmarks/privacy/secure_units.py FOLDER [liver] [icu] [heart] [--seeds N]

A figure is the global model's on other patients: the mean over the seeds, and the mean difference from
published units with its standard error. Liars send the largest values that the proof admits for the totals,
and honest updates afterwards. `benchmarks/risk/risk_data.py` says what FOLDER holds.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median_low

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.risk import risk_data as data
from ledgerfed.consensus.newton.totals import BLOCK, basis_in_force, totals_are_due
from ledgerfed.data.metrics import auroc, log_loss
from ledgerfed.data.modalities.encoder import Flags, Work
from ledgerfed.membership.secure_defaults import HOLDERS, with_holders, with_privacy
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.sum_task import Summand, SumStart
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.tasks.risk.defaults import risk_configuration, risk_privacy
from ledgerfed.tasks.risk.model.cohort import Cohort, cohort_of
from ledgerfed.tasks.risk.model.data import RiskData
from ledgerfed.tasks.risk.model.founding import Survey, basis_of, survey
from ledgerfed.tasks.risk.model.options import RiskOptions
from ledgerfed.tasks.risk.model.predict import Predictor
from ledgerfed.tasks.risk.model.sum_task import RiskSums
from ledgerfed.tasks.risk.model.totals import in_units


@dataclass(frozen=True)
class Units:
    """Where the units come from; `lie` is what a tenth of the members send, in sixths of the radius."""

    coarse: bool = True
    summed: bool = True
    patients: int | None = None
    lie: tuple[int, int, int] | None = None


VARIANTS = {
    "published": Units(coarse=False, summed=False),
    "ranges alone": Units(summed=False),
    "totals (default)": Units(),
    "totals of 1 patient each": Units(patients=1),
    "totals of 10 patients each": Units(patients=10),
    "liars: centres": Units(lie=(0, 6, 0)),
    "liars: wide scales": Units(lie=(0, 0, 6)),
    "liars: narrow scales": Units(lie=(0, -4, -4)),
}


@dataclass(frozen=True, eq=False)
class Member(RiskSums):
    """A member that gives the totals another number of `patients`, or a `lie`."""

    patients: int | None = None
    lie: tuple[int, int, int] | None = None

    def summand(self, start: SumStart) -> Summand:
        before = start.before
        if not totals_are_due(before):
            return super().summand(start)
        least = before.privacy.min_cases
        config = replace(before.config, privacy=replace(before.privacy, min_cases=self.patients or least))
        found = replace(super().summand(replace(start, before=replace(before, config=config))), cases=least)
        if self.lie is None:
            return found
        return replace(found, values=tuple(BLOCK.radius * k // 6 for k in self.lie) * len(start.blocks))


def heart(folder: Path) -> RiskData:
    sites = data.heart(folder, 0)
    return RiskData(pd.concat([sites.train, sites.test]), sites.modalities)


SETS: dict[str, tuple[Callable[[Path], RiskData], int, int]] = {
    "liver": (lambda _: RiskData(*lf.load_liver()), 10, 21),
    "icu": (lambda folder: RiskData(*data.icu_tables(folder)), 20, 100),
    "heart": (heart, 10, 40),
}
"""Each set with its number of members, and of patients at each; the other patients are the test."""


def figures(
    basis: RiskBasis, everybody: Cohort, members: list[Flags], units: Units, seed: int
) -> list[float]:
    """Return AUROC and log loss after all sums."""
    cohorts = [everybody[cases] for cases in members]
    usual, cases = median_low((own.units, len(own)) for own in cohorts)
    privacy = risk_privacy(basis, cases, usual, events=sum(own.events for own in cohorts))
    privacy = replace(privacy, shared_units=units.summed)
    config = with_privacy(with_holders(risk_configuration("units", basis, len(members)), HOLDERS), privacy)
    lies = [units.lie if k % 10 == 9 else None for k in range(len(members))]
    tasks = [
        Member(lambda own=own: own, basis, bytes([seed, k]), units.patients, lies[k])
        for k, own in enumerate(cohorts)
    ]
    run = SumRun(config, tasks)
    while run.is_due():
        run.play()
    assert run.last is not None
    assert run.last.fit is not None
    in_force = basis_in_force(config, run.last)
    test = in_units(everybody[~np.any(members, 0)], in_force)
    risk = Predictor.of(in_force, run.models[-1], run.last.fit).risk(test.design)
    return [auroc(test.y, risk), log_loss(test.y, risk)]


def of_seed(found: Survey, count: int, each: int, seed: int) -> Iterator[list[float]]:
    """Yield the figures of each variant for one deal of the patients; the first member is the founder."""
    ids = found.outcomes.cases.units
    order = np.random.default_rng(seed).permutation(np.unique(ids))
    members = [pd.Series(ids).isin(order[k * each : (k + 1) * each]).to_numpy() for k in range(count)]
    bases = {coarse: basis_of(found, members[:1], coarse=coarse)[0] for coarse in (False, True)}
    origins = dict.fromkeys(found.encoded, "table")
    cohorts = {
        coarse: replace(cohort_of(basis, found.outcomes, found.encoded, origins), left_out=frozenset())
        for coarse, basis in bases.items()
    }
    for units in VARIANTS.values():
        yield figures(bases[units.coarse], cohorts[units.coarse], members, units, seed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("sets", nargs="+", choices=SETS)
    parser.add_argument("--seeds", type=int, default=10)
    arguments = parser.parse_args()
    for name in arguments.sets:
        read, count, each = SETS[name]
        found, results = survey(read(arguments.folder), RiskOptions(), Work()), []
        for seed in range(arguments.seeds):
            print(f"{name}, seed {seed}", file=sys.stderr)  # noqa: T201
            results.append([*of_seed(found, count, each, seed)])
        table = np.array(results)
        gaps = table - table[:, :1]
        errors = gaps.std(0, ddof=1) / np.sqrt(len(table))
        print(f"## {name}: {count} members of {each} patients; AUROC, then log loss")  # noqa: T201
        for label, *columns in zip(VARIANTS, table.mean(0), gaps.mean(0), errors, strict=True):
            cells = (
                f"{mean:.3f} ({gap:+.4f} ± {error:.4f})" for mean, gap, error in zip(*columns, strict=True)
            )
            print(f"{label:28}", *cells, sep="  ", flush=True)  # noqa: T201


if __name__ == "__main__":
    main()
