"""Measures the model for repeated measures on generated trials: the level of its test, and its speed.

    PYTHONPATH=tests python benchmarks/statistics/statistics_repeated.py level [--trials 1000] [--seed 0]
    PYTHONPATH=tests python benchmarks/statistics/statistics_repeated.py speed [--rscript Rscript]

`level` fits trials without any effect, in which patients with a bad score leave, and counts how often the
arms differ at the last visit with p < 0.05. Its exit code is 1 unless that is 3.5 to 6.5 % at both sizes.
`speed` times the default fit beside R's nlme::gls on the pooled rows; neither time has the program's start.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from statistics import median

from support.statistics.repeated_trials import FORMULA, trial
from tqdm import trange

import ledgerfed as lf
from ledgerfed.errors import FitError

_GLS = """
rows <- read.csv(commandArgs(TRUE)[1], stringsAsFactors = TRUE)
fit <- function() nlme::gls(change ~ site + base + arm * visit, rows,
  nlme::corSymm(form = ~ as.integer(visit) | patient), nlme::varIdent(form = ~ 1 | visit))
invisible(loadNamespace("nlme"))
cat(system.time(fit())[["elapsed"]])
"""


def measure_level(trials: int, first_seed: int) -> bool:
    """Print the share of rejections at each size, and return whether both are near 5 %."""
    holds = True
    for patients in (60, 240):
        rejected, sums, failures = 0, [], Counter[str]()
        for seed in trange(first_seed, first_seed + trials, desc=f"{patients} patients", disable=None):
            rows = trial([patients, seed], patients)
            study = lf.simulate_statistics(rows, "site", cluster_col="patient")
            try:
                result = study.mmrm(FORMULA, visit="visit")
            except FitError as error:
                failures[str(error)[:40]] += 1
                continue
            rejected += result.contrasts("arm", by="visit")["p"].iloc[-1] < 0.05
            sums.append(len(result.rounds()))
        share = rejected / len(sums)
        holds &= 0.035 <= share <= 0.065
        sys.stdout.write(
            f"{patients} patients: {share:.1%} of {len(sums)} rejected; a median of {median(sums):.0f} sums, "
            f"and at most {max(sums)}; without a result: {dict(failures) or 'none'}\n"
        )
    return holds


def measure_speed(rscript: str) -> None:
    """Print the median times of three trials, and their ratio, at two sizes."""
    for patients in (300, 3000):
        seconds, seconds_of_r = [], []
        for seed in range(3):  # a fit of the same rows again would find its replay in a cache
            rows, start = trial([patients, seed], patients), time.perf_counter()
            lf.simulate_statistics(rows, "site", cluster_col="patient").mmrm(FORMULA, visit="visit")
            seconds.append(time.perf_counter() - start)
            with tempfile.TemporaryDirectory() as folder:
                table, script = Path(folder, "trial.csv"), Path(folder, "gls.R")
                rows.to_csv(table, index=False)
                script.write_text(_GLS)
                timed = subprocess.run([rscript, script, table], check=True, capture_output=True)
            seconds_of_r.append(float(timed.stdout))
        ours, of_r = median(seconds), median(seconds_of_r)
        sys.stdout.write(f"{patients:,} patients: {ours:.2f} s, gls {of_r:.2f} s, ratio {ours / of_r:.2f}\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("part", choices=("level", "speed"))
    parser.add_argument("--trials", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--rscript", default="Rscript")
    asked = parser.parse_args()
    if asked.part == "speed":
        measure_speed(asked.rscript)
        return 0
    return 0 if measure_level(asked.trials, asked.seed) else 1


if __name__ == "__main__":
    sys.exit(main())
