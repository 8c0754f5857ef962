"""By default a risk model compares cases within sites, and gives no odds ratio that its fit cannot give."""

from dataclasses import replace
from functools import partial

import numpy as np
import pandas as pd
import pytest
import statsmodels.formula.api as smf
from scipy.optimize import brentq
from scipy.special import expit
from support.risk.replayed import Ledger
from support.risk.risk_sites import cohorts

import ledgerfed as lf
from benchmarks.risk.site_coverage import unlike_sites
from ledgerfed.cli.risk_text import ratio_lines
from ledgerfed.protocol.versions import RULES_12, RULES_13
from ledgerfed.report.risk_sections import risk_sections
from ledgerfed.results.risk.figures import RiskFigures, RiskRound
from ledgerfed.tasks.risk.model.newton import newton_step, site_intercept

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def confounded_table():
    """Six sites with ever more events, at which the inert assay reads ever higher."""
    rng, level = np.random.default_rng(0), np.repeat(np.linspace(-1, 1, 6), 150)
    assay, marker, age = rng.normal(size=(3, len(level)))
    table = pd.DataFrame({"assay": assay + level, "marker": marker, "age": 60 + 10 * age})
    y = rng.binomial(1, expit(level + 0.6 * marker + 0.5 * age - 0.7))
    return table.assign(member=np.repeat([f"site-{number}" for number in range(6)], 150), y=y)


TABLE = confounded_table()


def ratios(fed):
    return fed.coefficients().set_index("feature")


@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_an_assay_that_only_differs_between_sites_has_no_effect_unless_they_share_an_intercept(privacy):
    fed = lf.simulate_risk(TABLE, privacy=privacy)
    found, reference = ratios(fed), smf.logit("y ~ assay + marker + age + member", TABLE).fit(disp=0)
    assert found.lower["assay"] < 1 < found.upper["assay"]
    for name in ("assay", "marker", "age"):
        assert found.coefficient[name] == pytest.approx(reference.params[name], abs=reference.bse[name])
        # Hidden updates are clipped, and one member's cases estimate the intervals, which are then wider.
        assert 0.9 < found.std_error[name] / reference.bse[name] < (1.25 if privacy == "open" else 2)
    assert not [note for note in fed.notes if "event rate" in note or "site_intercepts" in note]
    pooled = ratios(lf.simulate_risk(TABLE, privacy=privacy, site_intercepts=False))
    assert pooled.coefficient["assay"] > 3 * reference.bse["assay"]


def test_a_large_site_that_differs_a_little_keeps_its_weight_beside_site_intercepts():
    rng, site = np.random.default_rng(0), np.repeat(range(9), [9000] + [1500] * 8)
    x, noise = rng.normal(size=(2, len(site)))
    table = pd.DataFrame({"member": site, "x": x, "y": rng.binomial(1, expit(np.where(site, 0.8, 0.95) * x))})
    fit = partial(lf.simulate_risk, table.assign(noise=noise), privacy="open", nonlinear=False)
    assert fit().cases().counted[0] == pytest.approx(fit(site_intercepts=False).cases().counted[0], rel=0.03)


@pytest.mark.parametrize("seed", range(5))
def test_alike_sites_with_one_predictor_are_not_taken_for_copies(seed):
    rng, site = np.random.default_rng(seed), np.repeat(range(8), 400)
    x = rng.normal(size=len(site))
    table = pd.DataFrame({"member": site, "x": x, "y": rng.binomial(1, expit(0.8 * x))})
    rounds = lf.simulate_risk(table, privacy="open", nonlinear=False).trained.rounds.decided
    assert all(verdict.admitted for manifest in rounds for verdict in manifest.verdicts)


def test_a_new_site_gets_the_overall_event_rate_and_intervals_that_say_something():
    fed = lf.simulate_risk(TABLE, privacy="open")
    for cases in (TABLE.drop(columns=["y", "member"]), TABLE.drop(columns="y")):
        found = fed.predict(cases)
        assert found.risk.mean() == pytest.approx(TABLE.y.mean(), abs=0.02)
        assert (found["risk-hi-95"] - found["risk-lo-95"]).median() < 0.2


def test_intercepts_of_small_sites_do_not_steepen_the_slope():
    rng, sites, size = np.random.default_rng(0), 300, 6
    x = rng.normal(size=(sites, size))
    y = rng.binomial(1, expit(x + rng.normal(size=(sites, 1))))
    outcomes = pd.DataFrame(
        {"unique_id": range(x.size), "y": y.ravel(), "site": np.repeat(range(sites), size)}
    )
    table = pd.DataFrame({"unique_id": range(x.size), "x": x.ravel()})
    basis, members = cohorts(outcomes, {"t": table}, ridge=0, units={"t": {"x": (0, 1)}})
    rows = [member.rows(basis) for member in members]

    def gradient(slope):
        theta = np.array([slope, 0.0])
        steps = (newton_step(own, basis, theta, size) for own in rows)
        return sum((step.moment - step.information @ theta)[0] for step in steps)

    assert brentq(gradient, 0.5, 2, xtol=0.01) == pytest.approx(1, abs=0.12)  # 1.27 by plain intercepts


@pytest.mark.parametrize(("rules", "variance"), [(RULES_12, 1), (RULES_13, 16)])
def test_a_study_of_earlier_rules_keeps_its_prior(rules, variance):
    fed = lf.simulate_risk(TABLE[:450], privacy="open")
    rows = fed.trained.cohorts["site-0"].rows(fed.basis)
    assert site_intercept(rows, fed.basis, np.zeros(fed.basis.width), 150, rules=rules)[1] == variance


@pytest.mark.parametrize(
    ("table", "options", "why"),
    [
        (TABLE, {"epsilon": 3}, "noise"),
        (TABLE, {"fit": "one-pass"}, "one pass"),
        (unlike_sites(0, 8, 10), {}, "small sites"),
        (pd.concat([TABLE[:450], TABLE[:300].replace({"site-0": "a", "site-1": "b"})]), {}, "copies"),
    ],
    ids=["noise", "one pass", "small sites", "copies"],
)
def test_a_fit_that_cannot_estimate_effects_predicts_and_shows_no_odds_ratio(table, options, why):
    fed = lf.simulate_risk(table, **options)
    found = fed.coefficients()
    assert fed.basis.site_intercepts == (not options)
    assert set(found.withheld) == {why}
    assert found[["odds_ratio", "lower", "upper", "std_error"]].isna().all(axis=None)
    assert fed.predict(table.drop(columns="y")).risk.notna().all()
    assert ratio_lines(found, fed.basis, 95, 20)[0] == f"no odds ratios ({why})"
    figures = RiskFigures.after(fed._defences, [RiskRound(3, fed.trained.rounds.fit, {}, hidden=True)])
    assert {term["odds_ratio"] for term in figures.document()["coefficients"]} == {None}
    page = risk_sections(figures, str)
    assert ("has no odds ratios" in page, "for a change of" in page) == (True, False)


def test_a_feature_that_takes_over_a_modality_which_members_lack_gets_no_hidden_odds_ratio():
    rng, cases = np.random.default_rng(0), 1800
    lactate, age = rng.normal(size=(2, cases))
    ids = pd.DataFrame({"unique_id": range(cases)})
    outcomes = ids.assign(member=np.arange(cases) % 6, y=rng.binomial(1, expit(1.5 * lactate + 0.5 * age)))
    signs = ids.assign(pulse=0.8 * lactate + 0.6 * rng.normal(size=cases))
    modalities = {"signs": signs, "labs": ids.assign(lactate=lactate)[outcomes.member < 3]}
    assert ratios(lf.simulate_risk(outcomes, modalities)).withheld["pulse"] == "unadjusted"
    pulse = ratios(lf.simulate_risk(outcomes, modalities, privacy="open")).loc["pulse"]
    assert pulse.lower < 1 < pulse.upper


def test_a_rare_flag_whose_effect_a_descent_does_not_reach_gets_no_odds_ratio():
    rng, cases = np.random.default_rng(0), 12_000
    table = pd.DataFrame({"member": np.arange(cases) % 4, "age": rng.normal(size=cases)})
    table = table.assign(coma=rng.binomial(1, 0.01, cases), male=rng.binomial(1, 0.5, cases))
    table["y"] = rng.binomial(1, expit(0.5 + 0.5 * table.age + 3.5 * table.coma - 0.3 * table.male))
    found = ratios(lf.simulate_risk(table, nonlinear=False))
    assert found.withheld[["age", "coma", "male"]].tolist() == ["", "unconverged", ""]
    assert found.coefficient["coma"] < 3


def rare_finding(common_at):
    """Twelve sites with four patients in shock, whose risk is about 0.69; some sites have twenty."""
    rng, row = np.random.default_rng(0), np.arange(1200)
    shock = (row < 48) | ((row % 12 < common_at) & (row < 240))
    table = pd.DataFrame({"member": row % 12, "age": rng.normal(60, 10, 1200).round(), "shock": 1 * shock})
    return table.assign(y=rng.binomial(1, expit(-1.7 + 0.04 * (table.age - 60) + 2.5 * table.shock)))


@pytest.mark.parametrize(("common_at", "is_learned"), [(0, False), (1, False), (5, True)])
def test_a_case_gets_no_risk_if_open_updates_have_masked_its_rare_value(common_at, is_learned):
    table = rare_finding(common_at)
    fed = lf.simulate_risk(table, privacy="open")
    found = fed.predict(table[["age", "shock"]])
    in_shock = found[table.shock == 1]
    assert found.risk[table.shock == 0].notna().all()
    if is_learned:
        assert in_shock.risk.mean() == pytest.approx(0.69, abs=0.1)
    else:
        assert in_shock[["risk", "risk-lo-95", "risk-hi-95"]].isna().all(axis=None)
        assert in_shock.doubts.str.startswith("no risk: its value of shock is too rare").all()
    on_nodes = Ledger(fed, 13).published()
    assert [fed.basis.columns[position].feature for position in on_nodes.unlearned] == ["shock"][is_learned:]
    assert not replace(on_nodes, config=replace(on_nodes.config, rules=12)).unlearned


def test_hidden_updates_learn_a_finding_that_is_rare_at_every_site():
    table = rare_finding(0)
    assert lf.simulate_risk(table).predict(table[["age", "shock"]][:48]).risk.mean() == pytest.approx(
        0.69, abs=0.1
    )
