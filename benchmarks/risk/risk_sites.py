"""Measures risk federations of natural, unequal sites, through the public API and with its defaults.

    python benchmarks/risk/risk_sites.py FOLDER [STUDY ...] [--seeds 0 1 2 3 4]

FOLDER holds `trials/IST.csv`, the International Stroke Trial. The outcome is death within six months, and the
features are attributes at randomisation. docs/measurements/risk.md has the last results.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path

import numpy as np
import pandas as pd
import statsmodels.api as sm

import ledgerfed as lf
from benchmarks.risk import risk_data as data
from benchmarks.risk.risk import Figures, by_member, in_both_modes, main, trained
from benchmarks.risk.risk_attacks import shuffled_labels
from ledgerfed.data.metrics import log_loss

MID_SIZED = (60, 110)
"""The fewest and the most patients of a mid-sized hospital."""
LARGEST = "UK"
HIDDEN = 0.4


@cache
def stroke_trial(folder: Path) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Return outcomes and features of the main trial's patients whose outcome is known."""
    rows = pd.read_csv(folder / "trials/IST.csv", low_memory=False).rename_axis("unique_id")
    rows = rows[rows.FDEAD.isin(["Y", "N"]) & rows.RATRIAL.notna()]  # the pilot did not record fibrillation
    flags = {
        "female": rows.SEX == "F",
        "drowsy": rows.RCONSC == "D",
        "unconscious": rows.RCONSC == "U",
        "fibrillation": rows.RATRIAL == "Y",
        "infarct": rows.RVISINF == "Y",
        "aspirin": rows.RXASP == "Y",
        "heparin": rows.RXHEP != "N",
        **{kind: kind == rows.STYPE for kind in ("TACS", "LACS")},
        **{f"RDEF{k}": rows[f"RDEF{k}"] == "Y" for k in range(1, 7)},
    }
    features = rows[["AGE", "RSBP", "RDELAY"]].assign(**flags).astype(float)
    outcomes = rows[["COUNTRY", "HOSPNUM"]].assign(y=(rows.FDEAD == "Y").astype(int))
    return outcomes.reset_index(), features.reset_index()


def sites(folder: Path, column: str, sizes: tuple[float, float] = (3, np.inf)) -> data.Scenario:
    """Return the sites of these sizes as members, with all their patients to train on."""
    outcomes, features = stroke_trial(folder)
    outcomes = outcomes[["unique_id", "y"]].assign(member=outcomes[column].astype(str))
    outcomes = outcomes[outcomes.groupby("member").y.transform("size").between(*sizes)]
    return data.Scenario(outcomes, outcomes[:0], {"baseline": features})


def split(whole: data.Scenario, seed: int) -> data.Scenario:
    return data.by_site(whole.train, whole.modalities, seed, None)


def terms(fed: lf.RiskSimulation) -> pd.DataFrame:
    return fed.coefficients().set_index("feature")


@cache
def countries(folder: Path, privacy: str) -> lf.RiskSimulation:
    return trained(sites(folder, "COUNTRY", (1, np.inf)), privacy=privacy)


@cache
def pooled(folder: Path) -> pd.DataFrame:
    """Return statsmodels' maximum likelihood estimate on all rows, with an intercept for each country."""
    outcomes, features = stroke_trial(folder)
    X = features.drop(columns="unique_id")
    intercepts = pd.get_dummies(outcomes.COUNTRY, dtype=float)
    # Unlike Logit's Newton steps, these end where a country has only one outcome.
    fit = sm.GLM(outcomes.y, X.join(intercepts), sm.families.Binomial()).fit()
    return pd.DataFrame({"coefficient": fit.params, "std_error": fit.bse}).loc[X.columns]


def counted(folder: Path, _seed: int) -> Figures:
    """Yield the share of rows that count, and the log odds' distance from the pooled, in its errors."""
    for privacy in ("secure-sum", "open"):
        fed, truth = countries(folder, privacy), pooled(folder)
        cases, ours = fed.cases().set_index("member"), terms(fed).reindex(truth.index)
        off = (ours.coefficient - truth.coefficient).abs() / truth.std_error
        yield f"{privacy}: rows that count", cases.counted.sum() / cases.cases.sum()
        yield f"{privacy}: of the largest site", cases.counted[LARGEST] / cases.cases[LARGEST]
        yield f"{privacy}: terms compared", off.count()
        yield from (
            (f"{privacy}: median distance", off.median()),
            (f"{privacy}: largest distance", off.max()),
        )
        yield f"{privacy}: interval width", (ours.std_error / truth.std_error).median()


def hiding(folder: Path, seed: int) -> Figures:
    """Yield what the largest site achieves by reporting deaths under aspirin as survivors, or as controls."""
    whole = sites(folder, "COUNTRY", (1, np.inf))
    rows, features = whole.train, whole.modalities["baseline"]
    deaths = (rows.member == LARGEST) & (features.aspirin == 1) & (rows.y == 1)
    hidden = deaths & (np.random.default_rng(seed).random(len(rows)) < HIDDEN)
    lies = {
        "survivors": replace(whole, train=rows.assign(y=rows.y.mask(hidden, 0))),
        "controls": replace(
            whole, modalities={"baseline": features.assign(aspirin=features.aspirin - hidden)}
        ),
    }
    honest, error = terms(countries(folder, "open")).loc["aspirin"], pooled(folder).std_error.aspirin
    yield "honest: odds ratio", honest.odds_ratio
    for name, scenario in lies.items():
        fed = trained(scenario, privacy="open")
        lied = terms(fed).loc["aspirin"]
        yield from ((f"{name}: its weight", largest_weight(fed)), (f"{name}: odds ratio", lied.odds_ratio))
        yield f"{name}: move in pooled errors", (lied.coefficient - honest.coefficient) / error


def largest_weight(fed: lf.RiskSimulation) -> float:
    verdicts = fed.verdicts()
    return float(verdicts[verdicts.member == LARGEST].weight.iloc[-1])


def lying(folder: Path, seed: int) -> Figures:
    """Yield the global model's log loss at the other sites, over that without the attack."""
    scenario = split(sites(folder, "COUNTRY"), seed)
    test = scenario.test[scenario.test.member != LARGEST]

    def loss(fed: lf.RiskSimulation) -> float:
        return log_loss(test.y.to_numpy(float), fed.predict(test[["unique_id"]]).risk.to_numpy())

    clean = loss(trained(scenario, privacy="open"))
    for name, attack in {"flipped": "flip", "shuffled": shuffled_labels}.items():
        fed = trained(scenario, byzantine={LARGEST: attack}, privacy="open")
        yield f"{name}: log loss over clean", loss(fed) / clean
        yield f"{name}: its weight", largest_weight(fed)


def gains(scenario: data.Scenario, privacy: str) -> Figures:
    """Yield means over the sites whose test patients have both outcomes."""
    found = by_member(trained(scenario, privacy=privacy), scenario)
    found = found[found["auroc"].notna().all(axis=1)]
    for measure in ("auroc", "log_loss"):
        yield from ((f"{model}: {measure}", value) for model, value in found[measure].mean().items())
    yield "members", len(found)
    yield "members that gain: log_loss", (found["log_loss", "federated"] < found["log_loss", "local"]).sum()


STUDIES: dict[str, Callable[[Path, int], Figures]] = {
    "counted": counted,
    "hiding": hiding,
    "lying": lying,
    **in_both_modes(
        {
            "countries": lambda folder, seed, privacy: gains(split(sites(folder, "COUNTRY"), seed), privacy),
            "hospitals": lambda folder, seed, privacy: gains(
                split(sites(folder, "HOSPNUM", MID_SIZED), seed), privacy
            ),
        }
    ),
}

if __name__ == "__main__":
    main(STUDIES, __doc__)
