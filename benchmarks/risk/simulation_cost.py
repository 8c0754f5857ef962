"""The CPU of a risk simulation with open updates, beside scikit-learn's cross-validation of the table.

    python benchmarks/risk/simulation_cost.py

The table is generated: 5,000 rows of 22 predictors at 8 sites. Each program is a process with one BLAS
thread, and its imports count. scikit-learn makes five folds, and chooses the ridge in each by five more. It
fits the pooled rows once; with `and each site`, also each site's own rows, as the simulation does.
"""

from __future__ import annotations

import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd

LEDGERFED = "from ledgerfed.cli import main; main()"
SCIKIT_LEARN = """
import sys
import pandas as pd
from sklearn.linear_model import LogisticRegressionCV
from sklearn.model_selection import cross_val_predict

table = pd.read_csv("table.csv")
for rows in [table, *(rows for _, rows in table.groupby("site") if sys.argv[1:])]:
    model = LogisticRegressionCV(scoring="neg_log_loss")
    cross_val_predict(model, rows.drop(columns=["site", "died"]), rows["died"], method="predict_proba")
"""
PROGRAMS = {
    "ledgerfed": (
        LEDGERFED,
        "simulate",
        "table.csv",
        "--task",
        "risk",
        "--target",
        "died",
        "--member-col",
        "site",
        "--privacy",
        "open",
    ),
    "scikit-learn": (SCIKIT_LEARN,),
    "scikit-learn, and each site": (SCIKIT_LEARN, "sites"),
}


def generated() -> pd.DataFrame:
    rng = np.random.default_rng(1)
    X = rng.normal(size=(5000, 22)).round(3)
    table = pd.DataFrame(X).add_prefix("x").assign(site=[f"s{k}" for k in rng.integers(0, 8, len(X))])
    risk = 1 / (1 + np.exp(1.5 - X[:, :6] @ [0.8, -0.6, 0.5, 0.4, -0.3, 0.2]))
    return table.assign(died=(rng.random(len(X)) < risk).astype(int))


def childrens_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def main() -> None:
    environment = os.environ | {"OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"}
    seconds = {}
    with tempfile.TemporaryDirectory() as scratch:
        generated().to_csv(Path(scratch, "table.csv"), index=False)
        for name, words in PROGRAMS.items():
            before = childrens_seconds()
            subprocess.run(
                [sys.executable, "-c", *words], cwd=scratch, env=environment, capture_output=True, check=True
            )
            seconds[name] = childrens_seconds() - before
            ratio = seconds["ledgerfed"] / seconds[name]
            print(f"{name}: {seconds[name]:.1f} s of CPU; ledgerfed takes {ratio:.1f} times that")  # noqa: T201


if __name__ == "__main__":
    main()
