"""Measures time-to-event risks, through the public API and with its defaults.

    python benchmarks/risk/risk_survival.py FOLDER [trial generated reference] [--seeds 0 1 2 3 4]

FOLDER holds `trials/IST.csv`. The study `reference` needs lifelines and scikit-survival, which
are no dependencies of ledgerfed; `--reference-python` names an interpreter that has them.
docs/measurements/risk.md has the last results.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd
from statsmodels.duration.survfunc import SurvfuncRight

import ledgerfed as lf
from ledgerfed.data.censoring import censoring_weights, concordance
from ledgerfed.data.metrics import all_measures

MODES = {
    "secure aggregation": {"privacy": "secure-sum"},
    "open": {"privacy": "open"},
    "epsilon 3": {"epsilon": 3},
}
BASELINE = "AGE,SEX,RCONSC,RSBP,RDELAY,RATRIAL,STYPE,RXASP"
HAZARDS = {"falling": (0.35, 0.22), "constant": (1.0, 0.15), "rising": (4.0, 0.002)}
"""The Weibull shape, and the usual risk in the first horizon."""
REFERENCE = """
import json, sys
import numpy as np
from lifelines import KaplanMeierFitter
from lifelines.utils import concordance_index
from sksurv.metrics import brier_score, cumulative_dynamic_auc
from sksurv.util import Surv

time, event, risk = map(np.array, json.load(sys.stdin))
both = Surv.from_arrays(event, time)
print(json.dumps({
    "brier": brier_score(both, both, 1 - risk, 1.0)[1][0],
    "auroc": cumulative_dynamic_auc(both, both, risk, 1.0)[0][0],
    "concordance": concordance_index(np.minimum(time, 1), -risk, event & (time <= 1)),
    "observed": 1 - KaplanMeierFitter().fit(time, event).predict(1.0),
}))
"""


def kaplan_meier(rows: pd.DataFrame, horizon: float) -> float:
    curve = SurvfuncRight(rows.TD, rows.DIED)
    return float(1 - curve.surv_prob[curve.surv_times <= horizon][-1])


def trial(asked: argparse.Namespace) -> Iterator[str]:
    """Yield the stroke trial's mean risk of death within 180 days at entry, beside Kaplan-Meier's."""
    file = asked.folder / "trials/IST.csv"
    rows = pd.read_csv(file, usecols=["TD", "DIED", "RCONSC"], encoding="latin-1")
    timed = rows.TD >= 0
    groups = {"all": timed} | {f"RCONSC={level}": timed & (level == rows.RCONSC) for level in "FDU"}
    for mode, options in MODES.items():
        chosen = {"outcome": "DIED", "time_col": "TD", "horizon": 180, "predictors": BASELINE}
        risk = lf.simulate_risk(file, member_col="COUNTRY", **chosen, **options).predict().risk.to_numpy()
        for name, cases in groups.items():
            ours, theirs = risk[cases].mean(), kaplan_meier(rows[cases], 180)
            yield f"{mode}, {name}: {ours:.3f}, Kaplan-Meier {theirs:.3f} ({ours / theirs - 1:+.1%})"


def generated(asked: argparse.Namespace) -> Iterator[str]:
    """Yield the mean risk at entry and three horizons later, for six members of 1,000 generated patients."""
    for name, (shape, usual) in HAZARDS.items():
        found = {mode: [] for mode in ("true", *MODES)}
        for seed in asked.seeds:
            random, ids = np.random.default_rng([seed, 180]), np.arange(6000)
            X = random.normal(size=(len(ids), 3))
            first = -np.log1p(-usual) * np.exp(X @ [0.6, -0.3, 0] - 0.225)
            life = 100 * (random.exponential(size=len(ids)) / first) ** (1 / shape)
            end = random.uniform(250, 500, len(ids))
            log = pd.DataFrame({"unique_id": ids, "ds": np.minimum(life, end), "y": life <= end})
            tables = {"patients": pd.DataFrame(X, columns=["a", "b", "c"]).assign(unique_id=ids)}
            found["true"].append([-np.expm1(first * (t**shape - (t + 1) ** shape)).mean() for t in (0, 3)])
            for mode, options in MODES.items():
                fed = lf.simulate_risk(log.assign(member=ids % 6), tables, horizon=100, **options)
                cases = (log[["unique_id"]].assign(ds=time) for time in (0, 300))
                found[mode].append([fed.predict(one).risk.mean() for one in cases])
        for mode, risks in found.items():
            yield "{}, {}: {:.4f} at entry, {:.4f} later".format(name, mode, *np.mean(risks, 0))


def reference(asked: argparse.Namespace) -> Iterator[str]:
    """Yield the measures of the generated cases of tests/data/test_censoring.py, and the references'."""
    random = np.random.default_rng(0)
    load = random.normal(size=2000)
    life, end = random.exponential(2 * np.exp(-load)), random.uniform(0, 1.6, len(load))
    risk = np.round(-np.expm1(-np.exp(load) / 2), 2)
    time, event = np.minimum(life, end), life <= end
    y, followed = 1.0 * (event & (time <= 1)), np.minimum(time, 1)
    weights = censoring_weights(y, followed, np.zeros(len(y)))[0]
    ours = all_measures(y[weights > 0], risk[weights > 0], weights[weights > 0])
    ours |= {"concordance": concordance(y, followed, risk), "observed": np.average(y, weights=weights)}
    given = json.dumps([time.tolist(), event.tolist(), risk.tolist()])
    command = [asked.reference_python, "-c", REFERENCE]
    said = subprocess.run(command, input=given, text=True, stdout=subprocess.PIPE, check=True).stdout
    for name, value in json.loads(said).items():
        yield f"{name}: {ours[name]:.10f}, reference {value:.10f}"


STUDIES = {study.__name__: study for study in (trial, generated, reference)}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("studies", nargs="*", default=[*STUDIES], help=", ".join(STUDIES))
    parser.add_argument("--seeds", type=int, nargs="+", default=range(5))
    parser.add_argument("--reference-python", default=sys.executable)
    arguments = parser.parse_args()
    warnings.simplefilter("ignore", UserWarning)
    for title in arguments.studies:
        for line in STUDIES[title](arguments):
            sys.stdout.write(f"{title}: {line}\n")
            sys.stdout.flush()
