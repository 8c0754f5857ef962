"""Among unlike sites, a 95 % interval covers the truth, exact or released, or as often as on pooled rows."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np
import numpy.typing as npt
import pandas as pd
from numpy.random import Generator
from scipy.special import expit
from scipy.stats import norm
from statsmodels.duration.survfunc import SurvfuncRight

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, share_at_least
from benchmarks.controls.sites import Sites
from benchmarks.limits import Check, head, say
from ledgerfed.data.series.arrays import Floats

LEAST_COVERED: Final = 0.92
DRAWS_EACH: Final = 25
"""A coverage needs this many times the draws of a mean."""
EXACT, RELEASED, POOLED = "exact", "released", "pooled rows"
EFFECT, MEAN_LIFE, TIMES = 0.5, 20.0, (1, 3, 5)

Covered = dict[str, bool]
"""By estimate, whether its interval covers the truth; one that is not shown is left out."""


def regressions(rng: Generator, sites: Sites) -> dict[str, Covered]:
    """Fits with the defaults, on the complete rows."""
    table = sites.patients(rng, (100,) * 4)
    linear = EFFECT * table.a.to_numpy() + sites.risk[table.index]
    death, end = rng.exponential(np.exp(-linear)), rng.uniform(0, 3, len(table))
    study = _study(
        table,
        value=(linear + rng.normal(size=len(table))).round(2),
        ill=rng.binomial(1, expit(linear - 1.5)),
        visits=rng.poisson(np.exp(linear)),
        time=np.minimum(death, end).round(4) + 0.0001,
        dead=1 * (death < end),
    )
    exact = {
        "linear slope": study.glm("value ~ a + b"),
        "log odds ratio": study.glm("ill ~ a + b", family="binomial"),
        "log rate ratio": study.glm("visits ~ a + b", family="poisson"),
        "log hazard ratio": study.cox("time ~ a + b", event="dead"),
    }
    released = {name: fit.release() for name, fit in exact.items()}
    return {
        kind: _covers({name: (*fit.conf_int().loc["a"], EFFECT) for name, fit in fits.items()})
        for kind, fits in ((EXACT, exact), (RELEASED, released))
    }


def thin_tail(rng: Generator, sites: Sites) -> dict[str, Covered]:
    """Follow-up ends soon after the time 2 for all but a few patients."""
    table = sites.patients(rng, (200,) * 4)
    rows, mean_life = len(table), MEAN_LIFE * np.exp(-sites.risk[table.index])
    death = rng.exponential(mean_life)
    end = np.where(rng.random(rows) < 0.95, rng.uniform(2, 2.5, rows), rng.uniform(2.5, 9, rows))
    time, dead = np.minimum(death, end).round(3), 1 * (death < end)
    curves = _study(table, time=time, dead=dead).kaplan_meier("time", "dead", times=TIMES)
    ends = {
        EXACT: curves.at_times[["time", "lower", "upper"]].to_numpy(),
        RELEASED: curves.release().at_times[["time", "lower", "upper"]].to_numpy(),
        POOLED: _pooled_intervals(time, dead),
    }
    truths = {at: float(np.exp(-at / mean_life).mean()) for at in TIMES}
    return {
        kind: _covers({f"survival at {at:g}": (low, high, truths[at]) for at, low, high in own})
        for kind, own in ends.items()
    }


def validation(rng: Generator, sites: Sites, longest: Sequence[float] = (2, 3, 4, 5)) -> dict[str, Covered]:
    """Right risks of an event by the time 1; the sites follow their patients up to their `longest` times."""
    table = sites.patients(rng, (150,) * 4)
    site = table.index.to_numpy()
    risk = _risks(rng, sites.risk[site])
    death = rng.exponential(-1 / np.log1p(-risk))
    end = rng.uniform(0, 1, len(table)) * np.array(longest)[site]
    study = _study(table, risk=risk, time=np.minimum(death, end).round(4), dead=1 * (death < end))
    result, truths = study.validate("dead", "risk", time="time", horizon=1), _true_performance(sites, site)
    return {
        kind: _covers(
            {name: (row.get(f"{name}_lower"), row.get(f"{name}_upper"), truths[name]) for name in truths}
        )
        for kind, row in ((EXACT, result.table.iloc[0]), (RELEASED, result.release().table.iloc[0]))
    }


def short_follow_up(rng: Generator, sites: Sites) -> dict[str, Covered]:
    """Two sites follow nobody to the horizon. Others stand for them, which needs alike event rates."""
    return validation(rng, replace(sites, risk=0 * sites.risk), longest=(0.5, 0.9, 2, 3))


def risk_model(rng: Generator, sites: Sites, privacy: str) -> dict[str, Covered]:
    """A fit with the defaults; nothing of a risk model is rounded for a release."""
    table = sites.patients(rng, (100,) * 4)
    table = table.assign(y=rng.binomial(1, expit(EFFECT * table.a + sites.risk[table.index] - 0.5)))
    senders = (pd.crosstab(table.member.to_numpy(), table.y.to_numpy()).min(axis=1) >= 5).sum()
    if privacy == "open" and senders < 3:  # refused, so it shows no interval
        return {EXACT: {}}
    fed = lf.simulate_risk(table.reset_index(drop=True), privacy=privacy)
    ratios = fed.coefficients().set_index("feature")
    a, b = sites.offsets[0] + (1, 0)
    new = pd.DataFrame({"unique_id": ["new"], "member": ["site-0"], "a": [a], "b": [b]})
    patient, true_risk = fed.predict(new).iloc[0], expit(EFFECT * a + sites.risk[0] - 0.5)
    intervals = {
        "odds ratio": (*ratios.loc["a", ["lower", "upper"]], np.exp(EFFECT * ratios.per["a"])),
        "odds ratio of noise": (*ratios.loc["b", ["lower", "upper"]], 1.0),
        "a patient's risk": (patient["risk-lo-95"], patient["risk-hi-95"], true_risk),
    }
    return {EXACT: _covers(intervals)}


DESIGNS: Final[dict[str, Callable[[Generator, Sites], dict[str, Covered]]]] = {
    "regressions": regressions,
    "thin tail": thin_tail,
    "validation": validation,
    "validation, short follow-up": short_follow_up,
    "risk model, open": partial(risk_model, privacy="open"),
    "risk model, secure": partial(risk_model, privacy="secure-sum"),
}
"""A design's place seeds its draws."""


def draw(design: str, seed: int) -> dict[str, Covered]:
    """Return which intervals of one generated study cover the truth, by their kind."""
    rng = np.random.default_rng([seed, [*DESIGNS].index(design)])
    return DESIGNS[design](rng, Sites.draw(rng))


def checks(draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print the coverage of each estimate's intervals, and yield the checks."""
    kinds = EXACT, RELEASED, POOLED
    head("design", "estimate", *kinds)
    for design in DESIGNS:
        studies = [*mapper(partial(draw, design), range(DRAWS_EACH * draws))]
        for estimate in dict.fromkeys(name for study in studies for name in study[EXACT]):
            hits = {
                kind: [study[kind][estimate] for study in studies if estimate in study.get(kind, ())]
                for kind in kinds
            }
            say(design, estimate, *(f"{np.mean(own):.1%}" if own else "" for own in hits.values()))
            least = min(LEAST_COVERED, float(np.mean(hits[POOLED] or [1])))
            for kind in filter(hits.get, (EXACT, RELEASED)):
                yield share_at_least(f"{design}, {estimate}, {kind}: the coverage", hits[kind], least)


def _pooled_intervals(time: Floats, dead: Floats) -> list[tuple[float, float, float]]:
    """Return the TIMES with statsmodels' log-log intervals on the pooled rows."""
    curve, intervals = SurvfuncRight(time, dead), []
    for at in TIMES:
        place = np.searchsorted(curve.surv_times, at, side="right") - 1
        survival, error = curve.surv_prob[place], curve.surv_prob_se[place]
        factor = np.exp(norm.ppf(0.975) * error / (survival * -np.log(survival)))
        intervals.append((at, survival**factor, survival ** (1 / factor)))
    return intervals


def _study(patients: pd.DataFrame, **columns: Any) -> lf.Study:
    return lf.simulate_statistics(patients.assign(**columns).reset_index(drop=True), "member")


def _covers(intervals: dict[str, tuple[Any, Any, float]]) -> Covered:
    return {
        name: bool(lower <= truth <= upper)
        for name, (lower, upper, truth) in intervals.items()
        if not (pd.isna(lower) or pd.isna(upper))
    }


def _risks(rng: Generator, shifts: Floats) -> Floats:
    return np.asarray(expit(rng.normal(shifts - 1, 1)).clip(0.001, 0.999).round(4))


def _true_performance(sites: Sites, site: npt.NDArray[np.int64]) -> dict[str, float]:
    """Return the measures of right risks in a large population, whose sites have the shares of `site`."""
    site = np.repeat(site, 200)
    risk = _risks(np.random.default_rng(0), sites.risk[site])
    concordant, pairs = _count_pairs(risk)
    within = np.sum([_count_pairs(risk[site == number]) for number in np.unique(site)], axis=0)
    return {
        "observed": float(risk.mean()),
        "auroc": concordant / pairs,
        "auroc_within": float(within[0] / within[1]),
        "intercept": 0.0,
        "slope": 1.0,
    }


def _count_pairs(risk: Floats) -> tuple[float, float]:
    """Return the expected concordant pairs of an event and a non-event under right risks, and all pairs."""
    risk = np.sort(risk)
    lower_without_event = np.cumsum(1 - risk) - (1 - risk) / 2
    return float(risk @ lower_without_event), float(risk.sum() * (1 - risk).sum())
