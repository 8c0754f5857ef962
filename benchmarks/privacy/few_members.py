"""What two or three members gain against staying alone, on the shipped data.

    python benchmarks/privacy/few_members.py

Risk: the liver trial is dealt into eight clinics of 39 patients, and a member has one clinic or several. Each
federation is cross-validated by patient. Forecasts: stations of the railway with 90 days each, 7 days ahead.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterator, Sequence
from itertools import product

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.data.datasets.liver import load_liver
from ledgerfed.tasks.forecast.simulation.example import example

CLINICS = ((1, 1), (1, 7), (1, 1, 1), (1, 2, 5))
"""How many clinics each member has."""
MODES, SEEDS, STATIONS = ("open", "secure-sum"), range(3), 12


def of_risk(clinics: Sequence[int], privacy: str, seed: int) -> pd.DataFrame:
    """Return each member's held-out measures, by model."""
    outcomes, modalities = load_liver(seed=seed)
    owners = np.repeat([f"member-{place}" for place in range(len(clinics))], clinics)
    member = outcomes.pop("clinic").map({f"clinic-{k + 1}": owner for k, owner in enumerate(owners)})
    outcomes = outcomes.assign(member=member).dropna()
    own = {name: rows[rows["unique_id"].isin(outcomes["unique_id"])] for name, rows in modalities.items()}
    return lf.simulate_risk(outcomes, own, "member", privacy=privacy).compare()


def risk_lines() -> Iterator[str]:
    """Yield the log losses of the smallest and the largest member, as means over the seeds."""
    yield "| patients | privacy | first member: local, federated, pooled | last member |"
    for clinics, privacy in product(CLINICS, MODES):
        found = pd.concat(of_risk(clinics, privacy, seed) for seed in SEEDS)
        losses = found.groupby(["member", "model"], sort=False)["log_loss"].mean()
        ends = (", ".join(f"{loss:.3f}" for loss in losses[f"member-{k}"]) for k in (0, len(clinics) - 1))
        yield f"| {', '.join(str(39 * count) for count in clinics)} | {privacy} | {' | '.join(ends)} |"


def forecast_lines() -> Iterator[str]:
    """Yield the error together over that alone, with the stations dealt into federations."""
    rows = example(STATIONS).frame
    stations = np.unique(rows["station"].to_numpy())
    yield "| members | privacy | RMSE federated / local | range | rounds aborted |"
    for members, privacy in product((2, 3), MODES):
        ratios, aborted = [], 0
        for group in stations.reshape(-1, members):
            own = rows[rows["station"].isin(group)]
            federation = lf.simulate(
                own, h=7, id_col="station", time_col="day", target_col="riders", privacy=privacy
            )
            errors = federation.compare()
            ratios += [*(errors["together"] / errors["alone"])]
            aborted += len(federation.played.given_up)
        mean = np.exp(np.log(ratios).mean())
        yield f"| {members} | {privacy} | {mean:.3f} | {min(ratios):.2f} to {max(ratios):.2f} | {aborted} |"


if __name__ == "__main__":
    warnings.simplefilter("ignore", UserWarning)  # notes on the trial's data, once for every federation
    for lines in (risk_lines, forecast_lines):
        for line in lines():
            sys.stdout.write(f"{line}\n")
