"""On four node processes, the defaults compare within sites, count patients, and refuse unfitting rows."""

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.federations.consortium import NAMES, running
from support.harness.node_processes import called
from support.harness.waiting import until
from support.histories.second_verifier import refusal

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import fit_errors, pooled_glm

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
PATIENTS = 200
PLAN = """
analysis = [
    {name = "table1", kind = "describe", columns = ["age"], by = "drug"},
    {name = "odds", kind = "glm", family = "binomial", formula = "y ~ drug", heterogeneity = "drug"},
    {name = "curves", kind = "kaplan_meier", time = "days", event = "dead", by = "drug", times = [365]},
]

[columns]
age = {range = [18, 110]}
drug = {levels = ["0", "1"]}
y = {levels = ["0", "1"]}
dead = {levels = ["0", "1"]}
days = {range = [0, 731]}
"""


def generated():
    """Sites with more events give a helpful drug more often, and their inert assay reads higher."""
    rng, level = np.random.default_rng(0), np.repeat(np.linspace(-1.2, 1.2, 4), PATIENTS)
    drug, age = rng.binomial(1, expit(1.5 * level)), rng.integers(40, 90, len(level))
    days = rng.exponential(400 / np.exp(level - 0.4 * drug))
    columns = {
        "site": np.repeat(NAMES, PATIENTS),
        "PATIENT": 1000 + np.arange(len(level)),
        "age": age,
        "assay": (level + rng.normal(size=len(level))).round(2),
        "drug": drug,
        "y": rng.binomial(1, expit(-0.7 + level - 0.4 * drug + (age - 65) / 30)),
        "days": np.minimum(days, 730).round() + 1,
        "dead": 1 * (days < 730),
    }
    return pd.DataFrame(columns)


ROWS = generated()


@pytest.fixture(scope="module")
def sites(tmp_path_factory):
    root = tmp_path_factory.mktemp("right")
    (root / "plan.toml").write_text(PLAN)
    for name, own in ROWS.groupby("site"):
        own.loc[own.index.repeat(3)].drop(columns="site").to_csv(root / f"{name}-trial.csv", index=False)
        own[["age", "assay", "y"]].to_csv(root / f"{name}-risk.csv", index=False)
    west = ROWS.query("site == 'west'").drop(columns=["site", "PATIENT"])
    halves = west.assign(start=0, days=west.days / 2, dead=0), west.assign(start=west.days / 2)
    pd.concat(halves).to_csv(root / "intervals.csv", index=False)

    with running(root) as sites:
        plan = f"plan={root / 'plan.toml'}"
        for study, *words in (
            ("trial", "--task", "statistics", "--option", plan),
            ("risk", "--task", "risk"),
        ):
            table = root / f"north-{study}.csv"
            sites.done("north", "study", "propose", study, table, *words, "--purpose", "To try it")
            for name in NAMES[1:]:
                until(lambda name=name, study=study: study in lf.consortium(sites.home(name)).studies)
        west_home = str(sites.home("west"))
        refused = called(
            "study", "approve", "trial", str(root / "intervals.csv"), "--yes", "--dir", west_home
        )
        (root / "refusal.txt").write_text(f"{refused.code}: {refused.err}")
        for study in ("trial", "risk"):
            for name in NAMES[1:]:
                sites.done(name, "study", "approve", study, root / f"{name}-{study}.csv", "--yes")
        for study in ("trial", "risk"):
            lf.consortium(sites.home("south")).studies[study].wait(timeout=900)
    return sites


@pytest.fixture(scope="module")
def results(sites):
    return lf.open(sites.home("south"), study="trial", exact=True).results


def test_a_site_does_not_sign_for_intervals_of_follow_up(sites):
    refused = (sites.root / "refusal.txt").read_text()
    assert refused.startswith("2: ")
    assert 'entry = "start"' in refused


def test_visits_under_another_heading_are_one_patient(results):
    assert results["table1"].nobs == len(ROWS)
    assert abs(results["table1"].release().nobs - len(ROWS)) <= 5


def test_the_regression_compares_within_sites(results):
    reference = pooled_glm(ROWS.astype({"drug": str}), "y ~ drug", "binomial", "site")
    assert max(fit_errors(results["odds"], reference)) < 0.01
    lower, upper = results["odds"].conf_int().iloc[0]
    assert lower < -0.4 < upper
    assert ROWS.groupby("drug").y.mean().diff()[1] > 0


def test_the_curves_are_standardised(results):
    assert results["curves"].at_times.survival.diff()[1] > 0 < ROWS.groupby("drug").dead.mean().diff()[1]
    assert results["curves"].stratified_logrank.most_events == "0"


def test_the_risk_model_gives_the_assay_no_effect(sites):
    ratios = lf.open(sites.home("south"), study="risk").coefficients().set_index("feature")
    assert ratios.lower["assay"] < 1 < ratios.upper["assay"]
    assert ratios.lower["age"] > 1
    assert ROWS.assay.corr(ROWS.y) > 0.15


@pytest.mark.parametrize("study", ["trial", "risk"])
def test_both_verifiers_accept_the_bundle(sites, study):
    bundle = sites.root / f"{study}.zip"
    sites.done("south", "audit", "export", "--study", study, "-o", bundle)
    assert called("audit", "verify", str(bundle)).code == 0
    assert refusal(bundle) is None
