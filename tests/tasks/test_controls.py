"""A small seeded part of the negative controls, and that their limits can fail."""

import runpy
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.statistics.predicted_risks import patients, validate

import ledgerfed as lf
from benchmarks.controls import alike, claims, intervals, logs, noise, other_models
from benchmarks.controls.draws import mean_at_most, share_at_least, share_at_most
from benchmarks.controls.layouts import LAYOUTS, draw_studies, early_deaths, machine_runs, one_row
from benchmarks.limits import FAILS, HOLDS
from ledgerfed.cli.risk_text import ratio_lines
from ledgerfed.report.scheme_results import odds_ratio_table
from ledgerfed.results.risk.figures import RiskRound
from ledgerfed.results.risk.heading import certified_heading
from ledgerfed.results.risk.odds_ratios import OddsRatio
from ledgerfed.tasks.risk.model.measures.validation import validation
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison
from ledgerfed.tasks.risk.model.privacy.masking import masked_design

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


@pytest.fixture(scope="module")
def survival():
    study = early_deaths(np.random.default_rng(0))
    return study.outcomes, lf.simulate_risk(study.outcomes, horizon=study.horizon, privacy="open")


def test_noise_with_early_deaths_is_at_chance_in_every_way(survival, tmp_path):
    study, new = (early_deaths(np.random.default_rng(seed)) for seed in (0, 1))
    figures = noise.by_python(study, new, tmp_path, "open")
    figures["cross-validated"] = noise.above_chance(survival[1].compare())
    ways = noise.PYTHON, noise.NODE, noise.EXPORT, "cross-validated"
    assert max(figures[way] for way in ways) < 0.08


def test_survival_counts_patients_and_the_events_within_the_horizon(survival):
    table, fed = survival
    events = int((table.y.eq(1) & (table.ds <= 190)).sum())
    assert f"({events} events) in 240 subjects" in fed.heading
    assert (fed.cases().cases.tolist(), fed.cases().events.sum()) == ([60] * 4, events)
    assert fed.compare().cases.eq(60).all()
    assert "auroc_time_alone" not in fed.compare()


def test_a_node_publishes_its_measures_at_entry(survival):
    _, fed = survival
    task = fed.trained.tasks["site-0"]
    published = validation(task.cohort, fed.basis, task.local.held_out, task.local)
    assert sum(risk_bin.cases for risk_bin in published.bins) <= 60 < len(task.cohort)


def test_machines_that_wear_out_show_what_elapsed_time_achieves():
    study = machine_runs(np.random.default_rng(0))
    fed = lf.simulate_risk(study.outcomes, study.modalities, horizon=study.horizon, privacy="open")
    own = own_comparison(fed.trained.cohorts["site-0"], fed.basis, fed.trained.rounds.model, 1.0)
    for compared in (fed.compare(), own):
        assert compared.auroc_time_alone.min() > 0.7
        assert noise.above_chance(compared) < 0.02


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["plain", "repeated timestamps"])
def test_a_log_of_unrelated_sensors_is_refused_and_its_printed_command_claims_nothing(layout):
    figures = logs.draw(layout, 5, 0, "open")
    assert figures[logs.REFUSED]
    assert not figures[noise.PAYS]


@pytest.mark.slow
def test_the_printed_command_finds_a_sensor_that_rises_before_the_alarms():
    assert logs.draw(logs.WARNED, 40, 0, "open")[noise.COMMAND] > 0.2


def test_the_strongest_single_predictors_begin_with_a_planted_leak():
    rng = np.random.default_rng(0)
    table = early_deaths(rng).outcomes
    table = table.assign(c=rng.normal(size=240), d=(np.log(table.ds) + rng.normal(0, 3, 240)).round(1))
    strongest = lf.simulate_risk(table, horizon=190, privacy="open").single_predictors
    assert (len(strongest), strongest[0].feature) == (3, "d")
    assert strongest[0].auroc > 0.75 > 0.62 > strongest[1].auroc


def test_a_leak_in_a_categorys_reference_level_is_among_the_strongest_predictors():
    rng = np.random.default_rng(0)
    table = one_row(rng).outcomes
    ward = np.where((table.y == 0) & (rng.random(len(table)) < 0.9), "A", rng.choice([*"BCDE"], len(table)))
    strongest, *_ = lf.simulate_risk(table.assign(ward=ward), privacy="open").single_predictors
    assert (strongest.feature, strongest.auroc > 0.9) == ("ward=A", True)


def test_one_long_lived_patients_rare_value_is_masked():
    table = early_deaths(np.random.default_rng(0)).outcomes
    table["rare"] = 1 * ((table.member != "site-0") & (table.index % 3 == 0))
    table.loc[0, ["rare", "ds", "y"]] = 1, 1400, 0
    fed = lf.simulate_risk(table, horizon=190, privacy="open")
    cohort, column = fed.trained.cohorts["site-0"], [one.feature for one in fed.basis.columns].index("rare")
    assert (cohort.design.X[:, column] == cohort.design.X[:, column].max()).sum() > fed.basis.min_events
    assert np.ptp(masked_design(cohort, fed.basis).X[:, column]) == 0


def test_a_subgroup_that_nobody_followed_so_long_is_named_for_that():
    rows = patients().assign(days=lambda own: np.where(own.sex == "m", own.days // 2, own.days))
    result = validate(rows, time="days", horizon=300, by="sex")
    for notes in (result.notes, result.release().notes):
        assert "no estimate, in: sex = m;" in " ".join(notes)
        assert "no row has" not in " ".join(notes)
    result = validate(rows.assign(seen=1 * (rows.sex == "m")), time="days", horizon=300, trained="seen")
    for shown in (result, result.release()):
        assert "some of them from the model's training" in " ".join(shown.headline)


def test_a_released_curve_covers_the_truth_at_its_thin_end():
    released = [intervals.draw("thin tail", seed)[intervals.RELEASED] for seed in range(12)]
    assert sum(one["survival at 3"] for one in released) >= 11


@pytest.mark.parametrize(
    ("privacy", "layout"),
    [
        ("open", "drifting sensors"),
        ("secure-sum", "early deaths"),
        *(
            pytest.param("open", layout, marks=pytest.mark.slow)
            for layout in LAYOUTS
            if "drift" not in layout
        ),
    ],
)
def test_among_unlike_sites_inert_predictors_are_at_chance_on_new_cases(privacy, layout, tmp_path):
    figures = noise.by_python(*draw_studies(layout, 0), tmp_path, privacy)
    assert figures[noise.PYTHON] < 0.1


def test_among_unlike_sites_an_inert_predictors_odds_ratio_covers_1():
    fits = (
        lf.simulate_risk(draw_studies("one row", seed)[0].outcomes, privacy="open") for seed in range(2, 7)
    )
    counts = pd.DataFrame(map(noise.count_claims, fits)).sum()
    assert counts[noise.CLAIMED] == 0 < counts[noise.RATIOS]


def test_among_unlike_sites_statistics_claim_nothing_for_an_inert_predictor():
    shown = pd.DataFrame(map(claims.draw, range(3))).map(any)
    assert shown.pop(claims.UNLIKE_GROUPS).sum() >= 2  # so the sites do confound
    assert shown.sum().max() <= 1


@pytest.mark.slow
@pytest.mark.ci
def test_a_hospitals_linked_scores_do_not_give_its_outcomes_back(monkeypatch):
    rng = np.random.default_rng(0)

    def gaussian(scale):  # OpenDP's takes no seed
        return lambda values: [value + round(rng.normal(0, scale)) for value in values]

    monkeypatch.setattr("ledgerfed.tasks.linked.exchange.noise.gaussian", gaussian)
    assert max(other_models.draw("linked", "one row", 0).values()) < 0.08


def test_alike_sites_keep_their_weights_and_an_unlike_one_alone_is_called_so():
    assert not alike.generated(8, 40, 3, "open").why.str.contains("unlike").any()
    rng = np.random.default_rng(0)
    table = (
        pd.DataFrame(rng.normal(size=(1600, 3)).round(2)).add_prefix("x").assign(member=np.arange(1600) % 8)
    )
    slope = np.where(table.member == 5, 0.8, 1.5)
    cases = lf.simulate_risk(table.assign(y=rng.binomial(1, expit(slope * table.x0))), privacy="open").cases()
    assert cases[cases.why.str.contains("unlike")].member.astype(int).tolist() == [5]


def test_no_site_of_noise_is_rejected_for_the_others_wild_slopes(survival):
    assert set(survival[1].verdicts().reason) == {"admitted"}


def test_the_readmes_clinics_all_count_in_full(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runpy.run_path(str(Path(__file__).parents[2] / "examples" / "tables.py"))
    table = pd.read_csv("patients.csv").rename(columns={"id": "unique_id", "days": "ds", "event": "y"})
    cases = lf.simulate_risk(table, member_col="clinic", horizon=1826, privacy="open").cases()
    assert (cases.counted.tolist(), {*cases.why}) == ([39] * 8, {""})


def test_odds_ratios_with_a_horizon_are_of_the_hazard_and_a_fit_counts_all_follow_up(survival):
    table, fed = survival
    terms = fed.coefficients()
    of_hazard = f"ratios of the hazard of “{fed.basis.outcome}” in each of 4 intervals that together span 190"
    ratios = [OddsRatio(**row) for row in terms.to_dict("records")]
    assert of_hazard in odds_ratio_table(fed.basis, ratios, ()).title
    assert of_hazard in "\n".join(ratio_lines(terms, fed.basis, 95, 20))
    fit = fed.trained.rounds.decided[-1].fit
    assert fit.events > (table.y.eq(1) & (table.ds <= 190)).sum()
    size = RiskRound(1, fit, {}).describe_size(fed.basis)
    assert f"with {fit.events} events over all follow-up" in size
    assert ("at risk for one horizon" in size, "visit" in size) == (True, False)


def test_a_certified_heading_counts_patients_and_the_events_within_the_horizon(survival):
    table, fed = survival
    events, last = int((table.y.eq(1) & (table.ds <= 190)).sum()), fed.trained.rounds.decided[-1]
    assert f"({events} events within that time) in 240 subjects" in certified_heading(fed.basis, [last])
    first, *others = last.verdicts
    with_few = replace(first, measures=tuple(one for one in first.measures if one[0] != "early_events"))
    assert "(at least " in certified_heading(fed.basis, [replace(last, verdicts=(with_few, *others))])


def test_the_limits_allow_for_the_draws_and_can_fail():
    assert share_at_most("", [True] * 3 + [False] * 17, 0.05).verdict({}) == HOLDS
    assert share_at_most("", [True] * 6 + [False] * 14, 0.05).verdict({}) == FAILS
    assert share_at_least("", [True] * 180 + [False] * 20, 0.92).verdict({}) == HOLDS
    assert share_at_least("", [True] * 162 + [False] * 38, 0.92).verdict({}) == FAILS
    assert mean_at_most("", [0.2, 0.25, 0.3, 0.22], 0.02).verdict({}) == FAILS
