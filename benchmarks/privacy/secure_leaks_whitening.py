"""Measures what the whitening of a fit by descent adds to membership inference.

    python benchmarks/privacy/secure_leaks_whitening.py FOLDER MACHINES [--members 20 7 4] [--seeds 0 1 2]

The same members fit once under rules 7, which never whiten, and once with the defaults. The readers are those
of secure_leaks_fits.py; they read the gradients in the whitened columns, and the sketch too. The populations:

- `gas`: the gas sensors of machine_data.py in MACHINES, all periods shuffled. Their 128 columns are
  strongly correlated.
- `icu`: the ICU stays in FOLDER, with two further generated variables that follow the age closely. Without
  them, this fit opens no sketch.

Rules 7 have no operating points, so no regime is sought.
Each line has the AUROC among all cases and among those with the event, and the model's AUROC on other cases.
"""

from __future__ import annotations

import argparse
import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

import numpy as np
import pandas as pd

from benchmarks.privacy import secure_leaks_risk as risk
from benchmarks.privacy.secure_leaks import STAYS
from benchmarks.privacy.secure_leaks_descent import Patients, Reader
from benchmarks.privacy.secure_leaks_fits import LEARNING_SEEDS, Figures, Scores, Trial, at_own_outcome, line
from benchmarks.privacy.secure_leaks_runs import Fits, Sum
from benchmarks.risk import risk_data
from benchmarks.risk.machine_data import gas_batch
from ledgerfed.consensus.newton.whitening import BITS, Whitening
from ledgerfed.data.metrics import auroc
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.risk.descent import Stage
from ledgerfed.tasks.risk.model.features.founding import Survey
from ledgerfed.tasks.risk.model.secure.sketch import NOISE, factors_of, in_whitened, sketched_columns

SHADOWS = 24
"""So many members are made up of known cases, to learn what a sketch is without the tested case."""


@dataclass(frozen=True, eq=False)
class UnderRules7(risk.Hospitals):
    """The same members in a federation that never whitens."""

    def configuration(self, noise: Noise | None = None, *, one_pass: bool = True) -> FederationConfig:
        return replace(super().configuration(noise, one_pass=one_pass), rules=7, sizes=())


class Reading:
    """What the readers of a trial find in one of its fits."""

    def __init__(self, trial: Trial, fits: Fits) -> None:
        self.trial, self.fits = trial, fits
        self.rows = np.r_[trial.ours, trial.strangers]

    @cached_property
    def whitening(self) -> Floats:
        """W [p, p] of the fit's steps."""
        identity = np.eye(len(self.fits.basis.columns))
        return in_whitened(identity, Whitening.of(self.fits.basis, self.fits.sums[-1].descent))

    def scores(self) -> Scores:
        """Return the gradients' log ratio as the plain test, and all others for a blend."""
        sums = self.fits.sums
        sketches = [one for one in sums if one.descent.stage is Stage.SKETCH]
        gradients = self._of_gradients(sums[2:] if sketches else sums, self.whitening)
        if not sketches:
            return self.trial.scores(self.trial.ours, gradients)
        first = self._of_gradients(sums[:1], np.eye(len(self.whitening)))[:, 0]
        tests = np.column_stack([gradients, first, *self._of_sketch(sketches[0])])
        return self.trial.scores(self.trial.ours, tests)

    def _of_gradients(self, sums: Sequence[Sum], whitening: Floats) -> Floats:
        trial = self.trial
        known, tested = (trial.patients(rows) for rows in (trial.known, self.rows))
        turned = (Patients(one.X @ whitening, one.y) for one in (known, tested))
        reader = Reader(*turned, known.risks(trial.own_model))
        opened = [
            replace(one, theta=np.r_[np.linalg.solve(whitening, one.theta[:-1]), one.theta[-1]])
            for one in trial.opened(sums)
        ]
        return at_own_outcome(reader.read(opened, np.ones((1, len(sums)), bool)).ratios, tested.y)

    def _of_sketch(self, sketch: Sum) -> Iterator[Floats]:
        """Yield tests of whether a case's own square is in the second moments that were drawn from."""
        trial, basis = self.trial, self.fits.basis
        known, reading = trial.features[trial.known], sketch.batch.of(trial.others)
        sample = np.ldexp(np.array(reading.total, float), -BITS).reshape(known.shape[1], -1)
        moments = np.zeros((len(sample), len(sample)))
        for rows in np.split(known[: SHADOWS * STAYS], SHADOWS):
            if (chosen := sketched_columns(rows, basis)).any():
                loadings, own = factors_of(rows[:, chosen], sample.shape[1])
                moments[np.ix_(chosen, chosen)] += (loadings @ loadings.T + np.diag(own)) / SHADOWS
        used = sample.any(1) & (np.diag(moments) > 0)
        moments, tested = moments[np.ix_(used, used)], trial.features[self.rows][:, used]
        white = tested @ np.linalg.inv(moments + NOISE**2 * np.eye(len(moments)))
        length = np.sum(white @ moments * white, 1)
        leverage = length / reading.cases
        squares = np.sum((white @ sample[used]) ** 2, 1) / (length * reading.members)
        yield (squares * leverage / (1 + leverage) - sample.shape[1] * np.log1p(leverage)) / 2
        yield (squares - squares.mean()) / squares.std()


def figures(trial: Trial) -> Figures:
    plain = Fits(UnderRules7(**vars(trial.sites)), trial.seed).play()
    others = trial.patients(trial.strangers)
    for name, fits in (("rules 7", plain), ("defaults", trial.first)):
        yield name, Reading(trial, fits).scores()
        yield f"{name}: the model", auroc(others.y, others.risks(fits.theta))
    yield "share of fits with a sketch", float(trial.first.sums[-1].descent.sketched > 0)


def gas(folder: Path) -> Survey:
    """Return the measurements of all periods in a random order, with whether the gas is of class 1."""
    rows = pd.concat(map(gas_batch, sorted(folder.glob("gas/batch*.dat"))))
    rows = rows.sample(frac=1, random_state=0, ignore_index=True).rename_axis("unique_id")
    outcomes = (rows.pop("gas") == 1).astype(int).rename("y").reset_index()
    return risk.surveyed(outcomes, {"sensors": rows.copy().reset_index()}, regime="none")


def icu_with_twins(folder: Path) -> Survey:
    outcomes, tables = risk_data.icu_tables(folder)
    patients, rng = tables["patients"], np.random.default_rng(0)
    twins = {f"age{k}": patients.Age + rng.normal(0, 1, len(patients)) for k in (2, 3)}
    return risk.surveyed(outcomes, tables | {"patients": patients.assign(**twins)}, regime="none")


def collected(trials: Iterator[Trial]) -> dict[str, list[Scores | float]]:
    found = defaultdict(list)
    for trial in trials:
        for name, figure in figures(trial):
            found[name].append(figure)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("machines", type=Path)
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    parser.add_argument(
        "--members", type=int, nargs="+", default=[20, 7, 4], choices=range(4, 21), metavar="N"
    )
    parser.add_argument("--sets", nargs="+", choices=("gas", "icu"), default=["gas", "icu"])
    asked = parser.parse_args()
    for name in asked.sets:
        found = gas(asked.machines) if name == "gas" else icu_with_twins(asked.folder)
        for members in asked.members:
            learnt = collected(Trial(found, members, seed, 0) for seed in LEARNING_SEEDS)
            measured = collected(Trial(found, members, seed, 1) for seed in asked.seeds)
            sys.stdout.write(f"## {name}, {members} members\n")
            sys.stdout.writelines(line(what, learnt[what], own) for what, own in measured.items())
            sys.stdout.flush()


if __name__ == "__main__":
    main()
