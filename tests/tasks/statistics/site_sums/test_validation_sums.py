"""The sums of a validation give the pooled rows' figures, also for the scores that bins fit worst."""

from functools import partial

import numpy as np
import pandas as pd
import pytest
import statsmodels.api as sm
from scipy.special import expit, logit
from scipy.stats import rankdata
from statsmodels.duration.survfunc import SurvfuncRight
from statsmodels.stats.meta_analysis import combine_effects

from ledgerfed.consensus.totals.quantities import scale_of
from ledgerfed.consensus.totals.statistics.analyses import steps_of
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import PATIENT, Rows
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

COLUMNS = {
    "y": {"levels": [0, 1]},
    "group": {"levels": [0, 1]},
    "risk": {"range": [0, 1]},
    "score": {"range": [-1000, 1000]},
    "days": {"range": [0, 10_000]},
}
SITES = 6


def plan_of(cluster_col=None, rules=12, **keys):
    analysis = {"kind": "validate", "outcome": "y", "risk": "risk"} | keys
    plan = make_plan([analysis], COLUMNS, rules=rules, cluster_col=cluster_col)
    return AnalysisPlan.from_bytes(plan.to_bytes())


def validate(rows, largest=0, **keys):
    """Return the table, from sums that are rounded as on nodes, and held to their bounds."""
    plan, frames = plan_of(**keys), [frame for _, frame in rows.groupby("site")]
    sites = [
        SiteAnswers(plan, Rows({name: frame[name].to_numpy(float) for name in frame}), b"")
        for frame in frames
    ]
    (steps,), largest = steps_of(plan), max(largest, *map(len, frames))

    def total(quantity, *answers):
        for answer, frame in zip(answers, frames, strict=True):
            assert len(answer) == quantity.size
            assert np.linalg.norm(answer) <= quantity.bound * len(frame)
        if quantity.kind == "count":
            return np.sum(answers, axis=0).tolist()
        scale = scale_of(quantity, largest)
        return [int(value) << 64 - scale for value in np.rint(np.ldexp(answers, scale)).sum(axis=0)]

    ask = next(steps)
    while True:
        try:
            ask = steps.send(Reply(tuple(map(total, ask.quantities, *(site.answer(ask) for site in sites)))))
        except StopIteration as end:
            return end.value


def generated(count=3000, mean=-1.0, spread=1.5, risk=expit):
    random = np.random.default_rng(count)
    site, log_odds = np.arange(count) % SITES, random.normal(mean, spread, count)
    return pd.DataFrame(
        {
            "site": site,
            "y": (random.random(count) < expit(log_odds + (site - 2) / 4)).astype(float),
            "risk": risk(log_odds),
            "score": np.round(log_odds + random.normal(0, 2, count)),
        }
    )


def placements(y, score):
    ranks = rankdata(score)
    return [(ranks[own] - rankdata(score[own])) / (~own).sum() for own in (y == 1, y == 0)]


def delong(of_events, of_others):
    return of_events.mean(), np.sqrt(sum(own.var(ddof=1) / len(own) for own in (of_events, of_others)))


def calibration(rows):
    risk = rows["risk"]
    if risk.equals(risk.round(2)):
        risk = risk.clip(0.005, 0.995)
    x, family = logit(risk.clip(1e-8, 1 - 1e-8).to_numpy()), sm.families.Binomial()
    y = rows["y"].to_numpy()
    intercept = sm.GLM(y, np.ones(len(x)), family, offset=x).fit(tol=1e-12)
    slope = sm.GLM(y, sm.add_constant(x), family).fit(tol=1e-12)
    return {"intercept": (intercept.params[0], intercept.bse[0]), "slope": (slope.params[1], slope.bse[1])}


def read(estimate):
    return float(estimate["value"]), float(estimate["variance"]) ** 0.5


HARD = {
    "plain": {},
    "sixty patients": {"count": 60},
    "rare events in the far tail": {"count": 30_000, "mean": -16, "spread": 5},
    "nearly separated": {"spread": 12},
    "risks within a thousandth": {"risk": lambda x: expit(x / 1000 - 2)},
    "overconfident, to exactly 1": {"risk": lambda x: expit(20 * x)},
    "far too low": {"risk": lambda x: expit(x - 10)},
    "reversed": {"risk": lambda x: expit(-x)},
    "two values": {"risk": lambda x: np.where(x > 0, 0.7, 0.2)},
    "whole percentages": {"risk": lambda x: expit(x).round(2)},
    "half are tied": {"risk": lambda x: expit(np.maximum(x, -1))},
}


@pytest.mark.parametrize("case", HARD)
def test_figures_equal_those_of_the_pooled_rows(case):
    rows = generated(**HARD[case])
    (stratum,) = validate(rows, against="score")["strata"]
    of_risk, of_score = (placements(rows["y"], rows[name]) for name in ("risk", "score"))
    for key, own in {
        "auroc": of_risk,
        "against": of_score,
        "gain": [*map(np.subtract, of_risk, of_score)],
    }.items():
        value, error = delong(*own)
        assert read(stratum[key])[0] == pytest.approx(value, abs=0.002 if len(rows) >= 2000 else 0.01)
        assert read(stratum[key])[1] == pytest.approx(error, rel=0.05, abs=1e-4)
    for key, estimate in calibration(rows).items():
        assert read(stratum[key]) == pytest.approx(estimate, rel=1e-5)
    errors = (rows["y"] - rows["risk"]) ** 2
    assert read(stratum["brier"]) == pytest.approx((errors.mean(), errors.sem()))
    assert min(cell["rows"] for cell in stratum["bins"]) >= 10


def test_a_subgroup_within_one_bin_of_everybody_keeps_its_auroc():
    rows = generated(60_000, mean=-6, spread=3)
    rows["group"] = rows["risk"] > rows["risk"].quantile(0.965)
    own = rows[rows["group"]]
    auroc = read(validate(rows, by="group")["strata"][2]["auroc"])
    assert auroc == pytest.approx(delong(*placements(own["y"], own["risk"])), abs=5e-4)


@pytest.mark.parametrize(("count", "risk", "largest"), [(201, 0.013, 1 << 20), (202, 0.002, 1 << 24)])
def test_a_small_group_of_a_large_site_has_its_intercept(count, risk, largest):
    rows = generated(count).assign(risk=risk)
    (stratum,) = validate(rows, largest)["strata"]
    assert read(stratum["intercept"])[0] == pytest.approx(logit(rows["y"].mean()) - logit(risk))


def test_the_robust_error_of_rare_events_keeps_its_digits_at_a_large_site():
    rows = generated(100_000, mean=-7.5, spread=0.6).assign(days=100)
    (stratum,) = validate(rows, 1 << 24, time="days", horizon=100)["strata"]
    fit = sm.Logit(rows["y"], sm.add_constant(logit(rows["risk"]))).fit(cov_type="HC0", disp=False)
    assert read(stratum["slope"]) == pytest.approx((fit.params["risk"], fit.bse["risk"]), rel=1e-4)


def test_a_risk_at_the_threshold_is_flagged():
    rows = generated(**HARD["two values"])
    ((below, flagged),) = validate(rows, thresholds=0.7)["strata"][0]["bands"]
    assert [below["events"], flagged["events"]] == rows.groupby("risk")["y"].sum().tolist()


def test_a_constant_or_separating_risk_has_an_auroc_and_no_slope():
    rows = generated()
    for changed, auroc in ((rows.assign(risk=0.3), 0.5), (rows.assign(y=rows["risk"] > 0.4), 1)):
        (stratum,) = validate(changed)["strata"]
        assert read(stratum["auroc"])[0] == pytest.approx(auroc, abs=1e-3)
        assert stratum["slope"] is None


def test_heterogeneity_is_that_of_dersimonian_and_laird():
    rows = generated()
    values, errors = np.transpose([calibration(own)["intercept"] for _, own in rows.groupby("site")])
    pooled = combine_effects(values, errors**2, method_re="dl")
    intercept = validate(rows)["heterogeneity"][1]
    assert [float(intercept[key]) for key in ("q", "tau2", "coef", "variance")] == pytest.approx(
        [pooled.q, pooled.tau2, pooled.mean_effect_re, pooled.var_eff_w_re]
    )
    assert validate(rows[rows["site"] < 3])["heterogeneity"][1]["q"] is None


def test_under_rules_10_a_site_with_short_follow_up_is_counted_out():
    rows, random = generated(), np.random.default_rng(1)
    death = np.ceil(random.exponential(-100 / np.log1p(-rows["risk"])))
    loss = random.integers(1, np.where(rows["site"] == 0, 50, 250))
    rows = rows.assign(y=(death <= loss).astype(float), days=np.minimum(death, loss))
    (stratum,) = validate(rows, time="days", horizon=100, rules=10)["strata"]
    curves = [SurvfuncRight(own["days"], own["y"]) for site, own in rows.groupby("site") if site]
    survival = np.mean([curve.surv_prob[curve.surv_times <= 100][-1] for curve in curves])
    assert (stratum["unfollowed"], stratum["members"]) == (500, 5)
    assert read(stratum["observed"])[0] == pytest.approx(1 - survival)


def followed_unequally(seed):
    """Return sites of 1 to 400 patients, each with its own risk and its own longest follow-up."""
    random = np.random.default_rng(seed)
    sizes = [400, *random.choice([1, 3, 8, 50, 400], random.integers(2, 12))]
    site = np.repeat(range(len(sizes)), sizes)
    death = random.weibull(random.uniform(0.5, 2), len(site)) * random.uniform(60, 300, len(sizes))[site]
    longest = np.array([300, 70, *random.uniform(10, 250, len(sizes) - 2)])
    loss = random.uniform(0, longest[site])
    rows = pd.DataFrame({"site": site, "y": 1.0 * (death <= loss), "days": np.minimum(death, loss).round(2)})
    rows.loc[sizes[0], ["y", "days"]] = 0, 30  # so the second site is short
    return rows.assign(risk=random.uniform(0.1, 0.9, len(site)), group=random.integers(2, size=len(site)))


def kaplan_meier_risk(rows, horizon=100):
    curve = SurvfuncRight(rows["days"], rows["y"])
    return 1 - curve.surv_prob[curve.surv_times <= horizon][-1]


@pytest.mark.parametrize("seed", range(8))
def test_no_site_is_left_out_for_its_follow_up_and_the_observed_risk_is_the_pooled_one(seed):
    rows = followed_unequally(seed)
    whole, *groups = validate(rows, time="days", horizon=100, by="group")["strata"]
    assert (whole["rows"], whole["unfollowed"], whole["members"]) == (len(rows), 0, rows["site"].nunique())
    assert whole["short"] >= (rows["site"] == 1).sum()
    assert read(whole["observed"])[0] == pytest.approx(kaplan_meier_risk(rows), abs=0.005)
    assert sum(group["rows"] for group in groups) == len(rows)
    for group, (_, own) in zip(groups, rows.groupby("group"), strict=True):
        assert read(group["observed"])[0] == pytest.approx(kaplan_meier_risk(own), abs=0.02)


def test_a_tiny_site_can_stand_for_a_large_one_within_the_bounds_of_its_sums():
    random, site = np.random.default_rng(0), np.repeat([0, 1], [3000, 4])
    rows = pd.DataFrame({"site": site, "risk": random.uniform(size=len(site)), "days": 150.0, "y": 0.0})
    rows.loc[site == 0, ["days", "y"]] = np.c_[random.integers(1, 60, 3000), random.random(3000) < 0.1]
    (whole,) = validate(rows, time="days", horizon=100)["strata"]
    assert (whole["rows"], whole["heavy"] >= 4) == (3004, True)
    assert read(whole["observed"])[0] == pytest.approx(kaplan_meier_risk(rows))


def test_without_anybody_at_the_horizon_there_is_no_estimate():
    table = validate(followed_unequally(0), time="days", horizon=400)
    assert (table["status"], table["rows"]) == ("too-few", 0)


def test_sites_that_follow_enough_patients_keep_their_own_weights():
    rows = followed_unequally(0).query("site == 0").assign(site=lambda own: own.index % 2)
    before, now = (validate(rows, time="days", horizon=100, rules=rules) for rules in (10, 11))
    assert now == before


def test_where_cases_recur_a_short_site_counts_and_later_cases_keep_their_weights():
    rows = followed_unequally(1).query("site < 2").assign(score=0)
    later = rows.query("site == 0").assign(score=100, y=lambda own: own["y"] * (own.index % 2))
    keys = {"time": "days", "horizon": 100, "since_entry": "score"}
    (whole,) = validate(pd.concat([rows, later]), **keys)["strata"]
    risks = kaplan_meier_risk(rows), kaplan_meier_risk(later)
    assert whole["rows"] == len(rows) + len(later)
    assert read(whole["observed"])[0] == pytest.approx(
        np.average(risks, weights=[len(rows), len(later)]), abs=0.005
    )


def test_copies_of_a_patients_row_do_not_narrow_the_intervals():
    rows = generated()
    rows[PATIENT] = rows.index // SITES
    once, thrice = (validate(pd.concat([rows] * copies), cluster_col="id")["strata"][0] for copies in (1, 3))
    assert once["events"] == thrice["events"]
    for key in ("auroc", "brier", "intercept", "slope"):
        assert read(thrice[key]) == pytest.approx(read(once[key]), rel=0.01)


@pytest.mark.parametrize(
    ("keys", "line"),
    [
        ({"risk": "score"}, "a risk is a probability"),
        ({"thresholds": [10]}, "such as 0.1 for 10 %"),
        ({"time": "days"}, "time and horizon go together"),
        ({"time": "days", "horizon": 20_000}, "runs from 0 to 10000"),
        ({"by": "y"}, "both outcome and by"),
        ({"rules": 9}, "rules 10 or later"),
    ],
)
def test_a_mistake_in_the_plan_gets_its_remedy(keys, line):
    with pytest.raises(InvalidValueError, match=line):
        plan_of(**keys)


def unlike_sites(seed, effect=1.0):
    """Return 2 to 8 sites whose scores read higher where events are common; some have no event."""
    random, frames = np.random.default_rng(seed), []
    for site in range(random.integers(2, 9)):
        count, offset = random.integers(60 if site < 2 else 3, 200), random.normal(-0.7, 0.7)
        signal = random.normal(size=count)
        has_events = site < 2 or random.random() < 0.8
        frame = {
            "site": site,
            "y": has_events * (random.random(count) < expit(offset + effect * signal)).astype(float),
            "risk": expit(offset + signal).round(random.choice([1, 4])),
            "score": np.round(signal + random.normal(offset, 2, count)),
            "days": np.append(random.integers(1, 400, count - 1), 400),
        }
        frames.append(pd.DataFrame(frame))
    return pd.concat(frames, ignore_index=True)


def weights_at(rows, horizon):
    """Return the inverse of a site's Kaplan-Meier chance to stay uncensored; events come first at ties."""
    days, weights = rows["days"].to_numpy(), np.ones(len(rows))
    is_lost = (rows["y"].to_numpy() == 0) & (days < horizon)
    for day in np.unique(days[is_lost]):
        weights[days > day] *= 1 + (is_lost & (days == day)).sum() / (days > day).sum()
    return np.where(is_lost, 0, weights)


def share_in_order(rows, score, horizon):
    """Return the weighted share of all pairs within sites that the score orders rightly."""
    in_order = pairs = 0
    for _, own in rows.groupby("site"):
        weights = weights_at(own, horizon) if horizon else np.ones(len(own))
        y = own["y"].to_numpy() * (own["days"].to_numpy() <= (horizon or np.inf))
        of_pairs, values = np.outer(weights * y, weights * (1 - y)), own[score].to_numpy()
        in_order += (of_pairs * (1 + np.sign(np.subtract.outer(values, values))) / 2).sum()
        pairs += of_pairs.sum()
    return in_order / pairs


@pytest.mark.parametrize("horizon", [None, 200])
@pytest.mark.parametrize("seed", range(8))
def test_the_auroc_within_sites_is_the_share_of_their_pairs_in_order(seed, horizon):
    rows, keys = unlike_sites(seed), {"time": "days", "horizon": horizon} if horizon else {}
    within = validate(rows, largest=1 << 20, against="score", **keys)["strata"][0]["within"]
    of_risk, of_score = (share_in_order(rows, score, horizon) for score in ("risk", "score"))
    values = [read(within[key])[0] for key in ("auroc", "against", "gain")]
    assert values == pytest.approx([of_risk, of_score, of_risk - of_score], abs=1e-8)


def test_the_variance_within_sites_is_delongs_with_the_squared_shares_of_pairs():
    rows = generated().iloc[:2000].query("site > 1 or index < 500")
    within = validate(rows, against="score")["strata"][0]["within"]
    sites = [own for _, own in rows.groupby("site")]
    pairs = np.array([own["y"].sum() * (1 - own["y"]).sum() for own in sites])
    of_risk, of_score = ([placements(own["y"], own[name]) for own in sites] for name in ("risk", "score"))
    of_gain = [[*map(np.subtract, *both)] for both in zip(of_risk, of_score, strict=True)]
    for key, by_site in {"auroc": of_risk, "against": of_score, "gain": of_gain}.items():
        errors = np.array([delong(*own)[1] for own in by_site])
        assert read(within[key])[1] == pytest.approx(np.linalg.norm(pairs * errors) / pairs.sum())
    assert float(within["share"]) == pytest.approx(pairs.sum() / rows["y"].sum() / (1 - rows["y"]).sum())


def sites_of_one_event(seed):
    rows = pd.DataFrame({"site": np.arange(150) // 6, "y": (np.arange(150) % 6 == 0).astype(float)})
    return rows.assign(risk=np.random.default_rng(seed).random(150))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("draw", "keys"),
    [
        (partial(unlike_sites, effect=0), {}),
        (partial(unlike_sites, effect=0), {"time": "days", "horizon": 200}),
        (sites_of_one_event, {}),
    ],
    ids=["unlike sites", "censored", "one event a site"],
)
def test_the_interval_within_sites_covers_one_half_for_an_inert_score(draw, keys):
    estimates = [read(validate(draw(seed), **keys)["strata"][0]["within"]["auroc"]) for seed in range(200)]
    assert 0.91 <= np.mean([abs(value - 0.5) <= 1.96 * error for value, error in estimates]) <= 0.99


def test_copies_of_a_patients_row_do_not_narrow_the_interval_within_sites():
    rows = generated(600)
    rows[PATIENT] = rows.index // SITES
    once, thrice = (validate(pd.concat([rows] * copies), cluster_col="id")["strata"][0] for copies in (1, 3))
    assert read(thrice["within"]["auroc"]) == pytest.approx(read(once["within"]["auroc"]))


def test_no_pairs_are_opened_if_only_one_site_has_both_outcomes():
    rows = generated(600)
    assert "within" not in validate(rows.assign(y=rows["y"] * (rows["site"] == 0)))["strata"][0]
    assert "within" in validate(rows.assign(y=rows["y"] * (rows["site"] < 2)))["strata"][0]
