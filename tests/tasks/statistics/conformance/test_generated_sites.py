"""On generated sites, however unequal, a study gives what statsmodels gives on the pooled rows.

The limits are those against R. Where statsmodels differs from R, the references here do without it:
- its GLM gives HC0 for HC1, and another small-sample factor by cluster, so the factors are applied here;
- frequency weights are repeated rows;
- PHReg counts a row as at risk at its entry, so no entry is at the time of an event;
- MixedLM's standard errors allow for the estimated variances, and lmer's do not.

Only test_against_r.py has what statsmodels lacks or gets wrong: Cox models with weights or robust errors,
tests of proportional hazards, and random intercepts of logistic and Poisson models.
"""

import numpy as np
import pandas as pd
import patsy
import pytest
import statsmodels.api as sm
import statsmodels.formula.api as smf
from scipy.optimize import minimize_scalar
from scipy.special import expit
from statsmodels.duration.survfunc import survdiff
from statsmodels.regression.mixed_linear_model import MixedLMParams
from support.statistics.conformance_cases import YEAR, common, cox, curves, describe, glm
from support.statistics.conformance_release import misses
from support.statistics.pooled_answers import pooled_curve, pooled_table

from benchmarks.statistics.statistics_reference import FAMILIES, conditional_fit, generated

SITES = (5, 2, 40, 12, 3, 25, 8, 33)
"""The number of sites, by seed."""
SEEDS = range(len(SITES))
WITH_FIVE_SITES = [seed for seed in SEEDS if SITES[seed] >= 5]
OUTCOMES = {"gaussian": "pressure", "binomial": "relapse", "poisson": "visits"}
TERMS = ("age + arm + np.log(crp)", "arm * sex + C(stage) + cost", "age + I(age**2) + arm + dose")
TIMES = {"time": [30, 180, 365], "years": [0.1, 0.5, 0.75], "months": [1, 6, 12]}
PROPENSITY = "exposed ~ age + sex + np.log(crp)"

pytestmark = [
    pytest.mark.slow_after_first,
    pytest.mark.filterwarnings("ignore:cov_type not fully supported with var_weights"),  # they equal R's
]


def sites(seed):
    """Return sites of 1 to 400 rows, with missing values, ties, and columns of very different sizes."""
    rng = np.random.default_rng([seed, 1])
    sizes = np.rint(400 ** rng.random(SITES[seed])).astype(int)
    sizes[0], sizes[-1] = rng.integers(300, 401), 1 if SITES[seed] > 5 else rng.integers(30, 100)
    rows = generated(sizes, seed, missing=0.15 * (seed % 3 != 1)).rename(columns={"hospital": "site"})
    n, site = len(rows), rows.site.factorize()[0]
    return rows.assign(
        pressure=rows.pressure + rng.normal(0, 5 * (seed % 4 != 3), len(sizes))[site],
        cost=np.round(rng.lognormal(11, 1, n)),
        dose=np.where(rng.random(n) < 0.05, np.nan, rng.gamma(4, 1e-3, n)),
        score=rng.binomial(10, 0.8, n),
        years=rows.time / YEAR,
        months=np.ceil(rows.time / 30.5),
        entry=np.floor(rows.time * rng.random(n) ** 3) + 0.5,
        followed=rng.uniform(0.5, 3, n),
        weight=rng.lognormal(0, 0.7, n),
        copies=rng.integers(1, 6, n),
        exposed=(rng.random(n) < expit((rows.age - 62) / 15 + 0.5 * (rows.sex == "male") - 0.7)).astype(int),
    )


def formula_of(outcome, seed):
    return f"{outcome} ~ {TERMS[seed % len(TERMS)]}"


def complete(rows, *formulas):
    for formula in formulas:
        rows = rows.loc[patsy.dmatrices(formula, rows, return_type="dataframe")[0].index]
    return rows


def require_agreement(case, rows, answer):
    if not case.arguments.get("entry"):  # otherwise the table is refused for its delayed entry
        rows = rows.drop(columns="entry", errors="ignore")
    for twin in case.twins():
        missed = misses(twin, rows, answer)
        assert not missed, "\n".join([twin.label, *missed[:20]])


# Table 1


@pytest.mark.parametrize("seed", SEEDS)
def test_table_one_equals_the_pooled_one(seed):
    rows, by, columns = sites(seed), ("arm", "stage")[seed % 2], "age crp cost dose score sex"
    case = describe("table", columns, by=by, scores=("score",), spans=("age", "dose"))
    require_agreement(case, rows, pooled_table(rows, columns.split(), by))


# Curves


def pooled_curves(rows, time, by):
    def log_rank(strata):
        statistic, _ = survdiff(rows[time], rows.dead, rows[by].factorize()[0], strata=strata)
        return {"statistic": statistic, "df": rows[by].nunique() - 1}

    groups = {
        str(level): pooled_curve(own[time].to_numpy(), own.dead.to_numpy(), TIMES[time])
        for level, own in rows.groupby(by)
    }
    tests = {"logrank": log_rank(None), "stratified_logrank": log_rank(rows.site.factorize()[0])}
    return {"nobs": len(rows), "groups": groups} | tests


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("time", TIMES)
def test_curves_medians_and_log_rank_tests_equal_the_pooled_ones(time, seed):
    rows, by = sites(seed), ("arm", "stage")[seed % 2]
    case = curves("curves", time, "dead", by=by, times=TIMES[time])
    require_agreement(case, rows, pooled_curves(rows, time, by))


@pytest.mark.parametrize("seed", SEEDS)
def test_filters_and_derived_columns_equal_those_of_the_pooled_rows(seed):
    rows = sites(seed)
    own = rows.assign(
        band=pd.cut(rows.age, [0, 55, 70, 120]).astype(str), early=rows.dead * (rows.time <= 180)
    )
    adults = own[own.age >= 40]
    kept = adults[adults.crp < 30]
    formula = "early ~ band + dose"
    answer = pooled_fit(kept, formula, "binomial")
    case = glm(
        "filtered",
        formula,
        "binomial",
        subset="age >= 40 and crp < 30",
        derived={"band": "cut(age, [0, 55, 70, 120])", "early": "dead == 1 and time <= 180"},
    )
    require_agreement(case, rows, answer | {"flow": [len(rows), len(adults), len(kept), answer["nobs"]]})


# Generalised linear models


def informative(rows, outcome, family):
    """Return the rows of the sites whose own intercept is finite; the others add nothing to a fit."""
    mean = rows.groupby("site")[outcome].transform("mean")
    return rows[{"gaussian": mean.notna(), "binomial": (mean > 0) & (mean < 1), "poisson": mean > 0}[family]]


def pooled_fit(rows, formula, family, *, cov_type="nonrobust", site_effects=None, **columns):
    """Return statsmodels' GLM, or at small sites the conditional fit; `columns` name exposure or weights."""
    rows = complete(rows, formula)
    nobs, groups = len(rows), rows.site.nunique()
    if family == "binomial" and site_effects and nobs < 25 * groups**2:
        y, design = patsy.dmatrices(formula, rows, return_type="dataframe")
        params, bse = conditional_fit(
            y.iloc[:, 0], design.drop(columns="Intercept"), rows.site, by_site=cov_type == "cluster"
        )
        return {"nobs": nobs, "params": dict(params), "bse": dict(bse)}
    if "freq_weights" in columns:
        rows = rows.loc[rows.index.repeat(rows[columns.pop("freq_weights")])].reset_index(drop=True)
    n, terms = len(rows), patsy.dmatrices(formula, rows)[1].design_info.column_names
    df = n - len(terms)
    if site_effects:
        rows, terms, df = informative(rows, formula.split()[0], family), terms[1:], df - groups + 1
        formula += " + site"
    by_site = {
        "cov_type": "cluster",
        "cov_kwds": {"groups": rows.site.factorize()[0], "use_correction": False},
    }
    errors, factor = {
        "nonrobust": ({}, 1),
        "HC0": ({"cov_type": "HC0"}, 1),
        "HC1": ({"cov_type": "HC0"}, n / df),
        "cluster": (by_site, groups / (groups - 1)),
    }[cov_type]
    model = smf.glm(
        formula, rows, family=FAMILIES[family](), **{key: rows[name] for key, name in columns.items()}
    )
    fit = model.fit(tol=1e-12, **errors)
    answer = {"nobs": nobs, "params": dict(fit.params[terms]), "bse": dict(fit.bse[terms] * np.sqrt(factor))}
    has_dispersion = family == "poisson" and "var_weights" not in columns
    return answer | ({"dispersion": fit.pearson_chi2 / df} if has_dispersion else {})


def options_and_seeds(options):
    """Return each choice of `options` with the seeds whose sites are enough for it."""
    return [
        pytest.param(one, seed, id="-".join([*one.values(), str(seed)]))
        for one in options
        for seed in (WITH_FIVE_SITES if "cluster" in one.values() else SEEDS)
    ]


GLM_OPTIONS = (
    {"family": "poisson", "exposure": "followed", "site_effects": "fixed", "cov_type": "HC0"},
    {"family": "poisson", "exposure": "followed", "cov_type": "cluster"},
    {"family": "poisson", "freq_weights": "copies"},
    {"family": "binomial", "cov_type": "HC1"},
    {"family": "binomial", "site_effects": "fixed"},
    {"family": "binomial", "site_effects": "fixed", "cov_type": "cluster"},
    {"family": "binomial", "var_weights": "weight", "cov_type": "HC0"},
    {"family": "gaussian", "var_weights": "weight"},
    {"family": "gaussian", "site_effects": "fixed", "cov_type": "HC1"},
    {"family": "gaussian", "site_effects": "fixed", "freq_weights": "copies"},
    {"family": "gaussian", "var_weights": "weight", "cov_type": "cluster"},
)


@pytest.mark.parametrize(("options", "seed"), options_and_seeds(GLM_OPTIONS))
def test_a_glm_equals_the_pooled_one(options, seed):
    rows, formula = sites(seed), formula_of(OUTCOMES[options["family"]], seed)
    require_agreement(glm("glm", formula, **options), rows, pooled_fit(rows, formula, **options))


def pooled_mixed(rows, formula):
    """Return the maximum of MixedLM's restricted likelihood, searched over the ratio of the two SDs."""
    rows = complete(rows, formula)
    model = smf.mixedlm(formula, rows, groups=rows.site)
    model.reml, model.cov_pen, model.fe_pen = True, None, None

    def deviance(ratio):
        return -model.loglike(
            MixedLMParams.from_components(cov_re=np.array([[ratio**2]]), fe_params=np.zeros(model.k_fe))
        )

    ratio = minimize_scalar(deviance, bounds=(1e-5, 5), method="bounded", options={"xatol": 1e-7}).x
    same_site = rows.site.factorize()[0][:, None] == rows.site.factorize()[0]
    fit = smf.gls(formula, rows, sigma=np.eye(len(rows)) + ratio**2 * same_site).fit()
    site_sd = ratio * np.sqrt(fit.scale)
    return {"nobs": len(rows), "params": dict(fit.params), "bse": dict(fit.bse), "site_sd": site_sd}


@pytest.mark.parametrize("seed", WITH_FIVE_SITES)
def test_a_random_intercept_equals_the_pooled_one(seed):
    rows, formula = sites(seed), formula_of("pressure", seed)
    case = glm("random", formula, "gaussian", site_effects="random")
    require_agreement(case, rows, pooled_mixed(rows, formula))


def pooled_in_two_stages(rows, formula, term):
    """Return DerSimonian and Laird's analysis of the sites' own linear models, with one residual variance."""
    residuals = smf.ols(f"{formula} + site", rows).fit().resid
    figures = []
    for _, own in rows.groupby("site"):
        if len(own) > 2:
            fit = smf.ols(formula, own).fit()
            information = 1 / fit.normalized_cov_params.loc[term, term]
            figures.append((fit.params[term], information, residuals[own.index].var()))
    b, information, variances = np.array(figures).T
    w = information / np.average(variances, weights=information)
    Q, df = w @ (b - np.average(b, weights=w)) ** 2, len(b) - 1
    tau2 = max(0, (Q - df) / (w.sum() - w @ w / w.sum()))
    w = 1 / (1 / w + tau2)
    estimate = {"tau2": tau2, "coef": np.average(b, weights=w), "se": w.sum() ** -0.5}
    return {"sites": len(b), "df": df, "Q": Q, "I2": max(0, 1 - df / Q)} | estimate


@pytest.mark.parametrize("seed", WITH_FIVE_SITES)
def test_heterogeneity_equals_that_of_the_sites_own_fits(seed):
    rows, formula = sites(seed), "pressure ~ followed + weight"
    slopes = np.random.default_rng(seed).normal(0, 4, SITES[seed])[rows.site.factorize()[0]]
    rows = rows.assign(pressure=rows.pressure + slopes * rows.followed)
    answer = pooled_fit(rows, formula, "gaussian", site_effects="fixed")
    answer["heterogeneity"] = {"followed": pooled_in_two_stages(rows, formula, "followed")}
    case = glm("heterogeneity", formula, "gaussian", site_effects="fixed", heterogeneity="followed")
    require_agreement(case, rows, answer)


def pooled_balance(values, is_treated, weights):
    arms = is_treated, ~is_treated
    ddof = 0 if np.isin(values, (0, 1)).all() else 1
    sd = np.sqrt(np.mean([values[arm].var(ddof=ddof) for arm in arms]))
    means = {"smd_before": np.ones_like(weights), "smd_after": weights}
    return {
        name: np.subtract(*(np.average(values[arm], weights=w[arm]) for arm in arms)) / sd
        for name, w in means.items()
    }


def pooled_iptw(rows, formula, family, estimand):
    rows = complete(rows, formula, PROPENSITY)
    fit = smf.glm(PROPENSITY, rows, family=FAMILIES["binomial"]()).fit(tol=1e-12)
    p, is_treated = fit.fittedvalues.to_numpy(), rows.exposed.to_numpy() == 1
    weights = np.where(is_treated, 1 / p, 1 / (1 - p)) * (p if estimand == "ATT" else 1)
    terms = [*zip(fit.model.exog_names, fit.model.exog.T, strict=True)][1:]
    answer = pooled_fit(rows.assign(w=weights), formula, family, cov_type="HC0", var_weights="w")
    return answer | {"balance": {term: pooled_balance(values, is_treated, weights) for term, values in terms}}


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("estimand", ["ATE", "ATT"])
def test_a_glm_with_propensity_weights_equals_the_pooled_one(estimand, seed):
    rows, (family, outcome) = sites(seed), [*OUTCOMES.items()][seed % len(OUTCOMES)]
    formula = f"{outcome} ~ exposed + dose"
    case = glm("iptw", formula, family, propensity=PROPENSITY, estimand=estimand)
    require_agreement(case, rows, pooled_iptw(rows, formula, family, estimand))


# Cox models


def pooled_hazards(rows, formula, strata, **columns):
    """Return the answer of PHReg with Efron's ties; `columns` name its entry or offset."""
    rows = complete(rows, formula)
    time, design = patsy.dmatrices(formula, rows, return_type="dataframe")
    design = design.drop(columns="Intercept")
    fit = sm.PHReg(
        time.to_numpy().ravel(),
        ((design - design.mean()) / design.std()).to_numpy(),
        status=rows.dead.to_numpy(),
        strata=rows.groupby(strata).ngroup().to_numpy() if strata else None,
        ties="efron",
        **{key: rows[name].to_numpy() for key, name in columns.items()},
    ).fit()
    return {"nobs": len(rows), "params": dict(fit.params / design.std()), "bse": dict(fit.bse / design.std())}


def require_pooled_hazards(case_of, seed, time, **options):
    rows, formula = sites(seed), formula_of(time, seed)
    case = case_of("cox", formula, "dead", **options)
    strata = ["site"] * (case_of is cox) + ([options.pop("strata")] if "strata" in options else [])
    require_agreement(case, rows, pooled_hazards(rows, formula, strata, **options))


COX_OPTIONS = (
    {"time": "months", "strata": "relapse"},
    {"time": "time", "strata": "relapse", "entry": "entry"},
    {"time": "years", "offset": "followed"},
)


@pytest.mark.parametrize(("options", "seed"), options_and_seeds(COX_OPTIONS))
def test_a_cox_model_equals_the_pooled_one_with_a_stratum_for_each_site(options, seed):
    require_pooled_hazards(cox, seed, **options)


@pytest.mark.parametrize(("options", "seed"), options_and_seeds([{"time": "years"}, *COX_OPTIONS]))
def test_a_cox_model_with_a_common_baseline_equals_the_pooled_one(options, seed):
    require_pooled_hazards(common, seed, **options)
