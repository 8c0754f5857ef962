"""The built-in Transformer on ECG waveforms, through the public API with default settings.

    make bench-network BENCH=ecg ARGS="MIT-BIH [--seeds 0 1 2] [--cache FOLDER]"

The cases and deals are those of risk_media.py: a seed deals three patients each to ten members, and every
model is tested on the beats of the 13 others. Figures are means over the members.

"transformer alone" is a member's own network after as many steps. "pooled" takes as many steps on ten times
as large batches of everybody's cases. "linear federation" is the global model of `simulate_risk`.

The defaults were chosen on the 30 training patients of seed 0, by leaving members out. So only the test
patients of seed 0 played no part in any choice; those of other seeds are mostly among these 30.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
import warnings
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

os.environ.setdefault("OMP_NUM_THREADS", "1")
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
import pandas as pd

import ledgerfed as lf
from benchmarks.risk.risk_media import MEASURES, MEMBERS, Scenario, dealt, ecg
from ledgerfed.data.metrics import all_measures
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.likelihood import risk_of
from ledgerfed.tasks.transformer.model.risk_inputs import Examples, RiskNetwork, with_waveforms
from ledgerfed.tasks.transformer.simulation.risk import ALONE, ROUNDS


def pooled(network: RiskNetwork, train: RiskData, test: RiskData, cache: Path) -> np.ndarray:
    """Return the test cases' risks from a network that is trained in one place."""
    from ledgerfed.tasks.transformer.model.risk_client import SCHEDULE, RiskClient

    def examples(data: RiskData) -> Examples:
        return with_waveforms(network, read_cohort(data, network.linear, Work(cache)), data, Work(cache))

    own = examples(train)
    as_one = replace(own.cohort.cases, units=np.full(len(own.cohort), "all", object))  # held out in time too
    own = replace(own, cohort=replace(own.cohort, cases=as_one))
    client = RiskClient(network, lambda _: own, replace(SCHEDULE, batch_size=MEMBERS * SCHEDULE.batch_size))
    weights = client.get_parameters({})
    for number in range(1, ROUNDS + 1):
        weights = client.fit(weights, {"server_round": number})[0]
    return risk_of(network.log_odds(np.concatenate([one.ravel() for one in weights]), examples(test).inputs))


def measured(scenario: Scenario, seed: int, cache: Path) -> str:
    """Return the table of one deal."""
    train, test = dealt(scenario, seed)
    ours, theirs, y = scenario.tables(train), scenario.tables(test), test.y.to_numpy(float)
    with warnings.catch_warnings(action="ignore"):  # of members with too few events, which is the scenario
        fed = lf.simulate_risk_transformer(train, ours, "site", cache=cache)
        found = fed.compare(test, theirs, alone=True)
        shared = {
            "linear federation": lf.simulate_risk(
                train, ours, "site", cache=cache, privacy="open", min_units=2
            )
            .predict(test, theirs)
            .risk,
            "pooled transformer": pooled(fed.network, RiskData(train, ours), RiskData(test, theirs), cache),
        }
    table = found.groupby("model", sort=False)[MEASURES].mean().rename({"linear": "linear alone"})
    for name, risk in shared.items():
        table.loc[name] = pd.Series(all_measures(y, np.asarray(risk)))[MEASURES]
    auroc, loss = (found.pivot(index="member", columns="model", values=v) for v in ("auroc", "log_loss"))
    verdicts, weights = fed.verdicts(), fed.weights().weight
    refused = verdicts.reason[verdicts.reason != "admitted"].value_counts().to_dict()
    return (
        f"## seed {seed}: {fed!r}\n{table.astype(float).round(3).to_string()}\n"
        f"members for whom it beats their own network: {(auroc.transformer > auroc[ALONE]).sum()} by AUROC, "
        f"{(loss.transformer < loss[ALONE]).sum()} by log loss, of {len(auroc)}\n"
        f"its weight in the ensembles: {weights.min():.2f} to {weights.max():.2f}\n"
        f"honest updates rejected: {sum(refused.values())} of {len(verdicts)} {refused or ''}\n"
        f"CPU so far: {time.process_time():.0f} s\n\n"
    )


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seeds", type=int, nargs="+", default=range(3))
    parser.add_argument("--cache", type=Path, help="keeps the encodings for another run")
    given = parser.parse_args(arguments)
    scenario = next(ecg(given.folder))
    with tempfile.TemporaryDirectory() as scratch:
        for seed in given.seeds:
            sys.stdout.write(measured(scenario, seed, given.cache or Path(scratch)))
            sys.stdout.flush()


if __name__ == "__main__":
    main()
