"""Generated sites, and how far a study's results are from statsmodels and pandas on the pooled rows."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import pandas as pd
import patsy
import statsmodels.api as sm
from scipy.special import expit
from statsmodels.duration.survfunc import SurvfuncRight

import ledgerfed as lf
from ledgerfed.data.series.arrays import Floats

FAMILIES = {
    "gaussian": sm.families.Gaussian,
    "binomial": sm.families.Binomial,
    "poisson": sm.families.Poisson,
}
QUARTILES = {"q25": 0.25, "median": 0.5, "q75": 0.75}


def generated(sizes: Sequence[int], seed: int = 0, *, missing: float = 0.0) -> pd.DataFrame:
    """Return a trial's rows; hospitals differ in their patients' ages and in their baseline risk.

    `time` is in whole days, so it has ties. `crp` is skewed, and lacks the share `missing` of its values.
    """
    rng = np.random.default_rng(seed)
    site = np.repeat(np.arange(len(sizes)), sizes)
    n = len(site)
    age = np.rint(rng.normal(62 + rng.normal(0, 3, len(sizes))[site], 11)).clip(18, 99)
    treated, stage = rng.random(n) < 0.5, rng.choice(3, n, p=[0.45, 0.35, 0.2])
    crp = np.round(np.exp(rng.normal(1.6, 1.0, n)), 1) + 0.1
    effects = rng.uniform(-0.5, 0.5, 4)
    score = np.column_stack([(age - 62) / 11, treated, stage - 1, np.log(crp) - 1.6]) @ effects
    death = rng.exponential(400 * np.exp(-score - rng.normal(0, 0.3, len(sizes))[site]))
    seen = np.minimum(rng.exponential(1500, n), 365)
    return pd.DataFrame(
        {
            "hospital": [f"hospital {k + 1:02}" for k in site],
            "age": age.astype(int),
            "sex": rng.choice(["female", "male"], n),
            "arm": np.where(treated, "treated", "control"),
            "stage": stage + 1,
            "crp": np.where(rng.random(n) < missing, np.nan, crp),
            "time": np.ceil(np.minimum(death, seen)),
            "dead": (death <= seen).astype(int),
            "relapse": (rng.random(n) < expit(score - 0.5)).astype(int),
            "visits": rng.poisson(np.exp(0.7 + score / 2)),
            "pressure": np.round(130 + 10 * score + rng.normal(0, 12, n), 1),
        }
    )


def pooled_glm(
    rows: pd.DataFrame, formula: str, family: str, site: str = "hospital"
) -> tuple[pd.Series, pd.Series]:
    """Return the slopes and standard errors of statsmodels' model with an intercept for each site.

    As by default, a Poisson model has HC1 errors, and a logistic one at small sites is conditional.
    """
    outcome, design = patsy.dmatrices(formula, rows, return_type="dataframe")
    y, design, sites = outcome.iloc[:, 0], design.drop(columns="Intercept"), rows.loc[design.index, site]
    n, members = len(y), sites.nunique()
    if family == "binomial" and n < 25 * members**2:
        return conditional_fit(y, design, sites)

    # A site whose own intercept is infinite adds nothing.
    mean = y.groupby(sites).transform("mean")
    informs = {"gaussian": mean.notna(), "binomial": (mean > 0) & (mean < 1), "poisson": mean > 0}[family]
    terms = pd.concat([design[informs], pd.get_dummies(sites[informs], dtype=float)], axis=1)
    is_robust = family == "poisson"
    model = sm.GLM(y[informs], terms, FAMILIES[family]())
    fit = model.fit(tol=1e-12, cov_type="HC0" if is_robust else "nonrobust")
    factor = np.sqrt(n / (n - design.shape[1] - members)) if is_robust else 1
    return fit.params[design.columns], factor * fit.bse[design.columns]


def conditional_fit(
    y: pd.Series, design: pd.DataFrame, sites: pd.Series, *, by_site: bool = False
) -> tuple[pd.Series, pd.Series]:
    """Return the conditional logistic fit, by the recursion of Gail, Lubin and Rubinstein (1981).

    statsmodels has it without an information matrix, and takes minutes. The errors are robust if `by_site`.
    """
    slopes = np.zeros(design.shape[1])
    for _ in range(30):
        scores, information = [], np.zeros((len(slopes),) * 2)
        for _, own in design.groupby(sites):
            x, is_event = (own - own.mean()).to_numpy(), y[own.index].to_numpy() == 1
            mean, covariance = _moments_given_events(x, slopes, int(is_event.sum()))
            scores.append(x[is_event].sum(0) - mean)
            information += covariance
        gradient = np.sum(scores, 0)
        step = np.linalg.solve(information, gradient)
        slopes += step
        if step @ gradient < 1e-12:
            break
    covariance = np.linalg.inv(information)
    if by_site:
        influences = np.array(scores) @ covariance
        covariance = influences.T @ influences * len(scores) / (len(scores) - 1)
    errors = np.sqrt(np.diag(covariance))
    return pd.Series(slopes, design.columns), pd.Series(errors, design.columns)


def _moments_given_events(x: Floats, slopes: Floats, events: int) -> tuple[Floats, Floats]:
    """Return the mean and covariance of the sum of so many rows of `x`, each set weighted by its odds."""
    total = np.r_[1.0, np.zeros(events)]  # by the number of events among the rows so far
    first, second = np.zeros((events + 1, len(slopes))), np.zeros((events + 1, len(slopes), len(slopes)))
    for row, odds in zip(x, np.exp(x @ slopes), strict=True):
        cross = first[:-1, :, None] * row
        with_row = (
            second[:-1] + cross + cross.transpose(0, 2, 1) + total[:-1, None, None] * np.outer(row, row)
        )
        second[1:] += odds * with_row
        first[1:] += odds * (first[:-1] + total[:-1, None] * row)
        total[1:] += odds * total[:-1]
    mean = first[-1] / total[-1]
    return mean, second[-1] / total[-1] - np.outer(mean, mean)


def pooled_cox(rows: pd.DataFrame, formula: str, event: str, strata: str) -> tuple[pd.Series, pd.Series]:
    """Return statsmodels' coefficients and standard errors, stratified and with Efron's ties."""
    time, design = patsy.dmatrices(formula, rows.dropna(subset=event), return_type="dataframe")
    design, used = design.drop(columns="Intercept"), rows.loc[design.index]
    model = sm.PHReg(
        time.to_numpy().ravel(),
        (design - design.mean()).to_numpy(),
        status=used[event].to_numpy(),
        strata=used[strata].factorize()[0],
        ties="efron",
    )
    fit = model.fit()
    return pd.Series(fit.params, design.columns), pd.Series(fit.bse, design.columns)


def fit_errors(fit: lf.RegressionResult, pooled: tuple[pd.Series, pd.Series]) -> tuple[float, float]:
    """Return the largest errors: of a coefficient, in SEs, and of an SE, as a share."""
    params, bse = pooled
    if sorted(fit.params.index) != sorted(params.index):
        raise AssertionError(f"the terms are {[*fit.params.index]}, and statsmodels has {[*params.index]}")
    return ((fit.params - params) / bse).abs().max(skipna=False), (fit.bse / bse - 1).abs().max(skipna=False)


def curve_error(
    curves: lf.SurvivalCurves,
    rows: pd.DataFrame,
    time: str,
    event: str,
    by: str | None,
    site: str | None = None,
) -> float:
    """Return the largest distance from the exact Kaplan-Meier estimate, at the ends of the bins.

    With a column `site`, the estimate is standardised: a row weighs 1 / its group's share at its site.
    """
    rows = rows.dropna(subset=[time, event]).assign(_weight=1.0)
    if site is not None:
        rows = rows.dropna(subset=by)
        rows = rows[rows.groupby(site)[by].transform("nunique") == rows[by].nunique()]
        rows["_weight"] = rows.groupby(site)[by].transform("size") / rows.groupby([site, by])[by].transform(
            "size"
        )
    errors = []
    for group, shown in curves.table.dropna(subset="survival").groupby("group"):
        own = rows if by is None else rows[rows[by].astype(str) == group]
        exact = SurvfuncRight(
            own[time].to_numpy(), own[event].to_numpy(), freq_weights=own["_weight"].to_numpy()
        )
        at_ends = np.r_[1.0, exact.surv_prob][np.searchsorted(exact.surv_times, shown["time"], side="right")]
        errors.append(np.abs(at_ends - shown["survival"]).max())
    return max(errors)


def table_errors(table: lf.Description, rows: pd.DataFrame, by: str) -> pd.DataFrame:
    """Return the errors of each row of Table 1: absolute ones of counts, and the others in SDs."""
    rows = rows.dropna(subset=by)
    groups = {str(name): own for name, own in rows.groupby(by)}
    errors = []
    for shown in table.table.to_dict("records"):
        values = groups.get(shown["group"], rows)[shown["column"]]
        known = values.dropna()
        found = {"column": shown["column"], "missing": abs(shown["missing"] - values.isna().sum())}
        if pd.isna(shown["level"]):
            quartile = max(abs(shown[name] - known.quantile(q)) for name, q in QUARTILES.items())
            found |= {"count": abs(shown["count"] - len(known)), "quartile_in_units": quartile}
            off = {
                "mean": shown["mean"] - known.mean(),
                "sd": shown["sd"] - known.std(),
                "quartile": quartile,
            }
            found |= {name: abs(error) / known.std() for name, error in off.items()}
        else:
            merged = shown["level"].split(" or ")
            found |= {"count": abs(shown["count"] - known.astype(str).isin(merged).sum())}
        errors.append(found)
    return pd.DataFrame(errors)
