"""A 95 % interval covers the truth, exact or released, or does so as often as on pooled rows."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

import numpy as np
import pandas as pd
from numpy.random import Generator
from scipy.special import expit
from scipy.stats import norm
from statsmodels.duration.survfunc import SurvfuncRight

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, share_at_least
from benchmarks.limits import Check, head, say
from ledgerfed.data.series.arrays import Floats

LEAST_COVERED: Final = 0.92
DRAWS_EACH: Final = 25
"""A coverage needs this many times the draws of a mean."""
EXACT, RELEASED, POOLED = "exact", "released", "pooled rows"
EFFECT, MEAN_LIFE, TIMES = 0.5, 20.0, (1, 3, 5)

Covered = dict[str, bool]
"""By estimate, whether its interval covers the truth; one that is not shown is left out."""


def regressions(rng: Generator) -> dict[str, Covered]:
    rows = 400
    x = rng.normal(size=rows).round(2)
    death, end = rng.exponential(np.exp(-EFFECT * x)), rng.uniform(0, 3, rows)
    study = _study(
        x=x,
        value=(EFFECT * x + rng.normal(size=rows)).round(2),
        ill=rng.binomial(1, expit(EFFECT * x - 2)),
        visits=rng.poisson(np.exp(EFFECT * x)),
        time=np.minimum(death, end).round(4) + 0.0001,
        dead=1 * (death < end),
    )
    exact = {
        "linear slope": study.glm("value ~ x"),
        "log odds ratio": study.glm("ill ~ x", family="binomial"),
        "log rate ratio": study.glm("visits ~ x", family="poisson"),
        "log hazard ratio": study.cox("time ~ x", event="dead"),
    }
    released = {name: fit.release() for name, fit in exact.items()}
    return {
        kind: _covers({name: (*fit.conf_int().loc["x"], EFFECT) for name, fit in fits.items()})
        for kind, fits in ((EXACT, exact), (RELEASED, released))
    }


def thin_tail(rng: Generator) -> dict[str, Covered]:
    """Follow-up ends soon after the time 2 for all but a few patients."""
    rows = 800
    death = rng.exponential(MEAN_LIFE, rows)
    end = np.where(rng.random(rows) < 0.95, rng.uniform(2, 2.5, rows), rng.uniform(2.5, 9, rows))
    time, dead = np.minimum(death, end).round(3), 1 * (death < end)
    curves = _study(time=time, dead=dead).kaplan_meier("time", "dead", times=TIMES)
    ends = {
        EXACT: curves.at_times[["time", "lower", "upper"]].to_numpy(),
        RELEASED: curves.release().at_times[["time", "lower", "upper"]].to_numpy(),
        POOLED: _pooled_intervals(time, dead),
    }
    return {
        kind: _covers({f"survival at {at:g}": (low, high, np.exp(-at / MEAN_LIFE)) for at, low, high in own})
        for kind, own in ends.items()
    }


def validation(rng: Generator, longest: Sequence[float] = (2, 3, 4, 5)) -> dict[str, Covered]:
    """Right risks of an event by the time 1; the sites follow their patients up to their `longest` times."""
    rows = 600
    risk = _risks(rng, rows)
    death = rng.exponential(-1 / np.log1p(-risk))
    end = rng.uniform(0, 1, rows) * np.resize(longest, rows)
    study = _study(risk=risk, time=np.minimum(death, end).round(4), dead=1 * (death < end))
    result, truths = study.validate("dead", "risk", time="time", horizon=1), _true_performance()
    return {
        kind: _covers({name: (row[f"{name}_lower"], row[f"{name}_upper"], truths[name]) for name in truths})
        for kind, row in ((EXACT, result.table.iloc[0]), (RELEASED, result.release().table.iloc[0]))
    }


def risk_model(rng: Generator, privacy: str = "open") -> dict[str, Covered]:
    """A default fit, with its ridge; nothing of a risk model is rounded for a release."""
    table = pd.DataFrame(rng.normal(size=(400, 2)).round(2), columns=["x", "noise"])
    table = table.assign(y=rng.binomial(1, expit(EFFECT * table.x - 1)), member=table.index % 4)
    fed = lf.simulate_risk(table, privacy=privacy)
    ratios = fed.coefficients().set_index("feature")
    patient = fed.predict(pd.DataFrame({"unique_id": ["new"], "x": [1.0], "noise": [0.0]})).iloc[0]
    intervals = {
        "odds ratio": (*ratios.loc["x", ["lower", "upper"]], np.exp(EFFECT * ratios.per["x"])),
        "odds ratio of noise": (*ratios.loc["noise", ["lower", "upper"]], 1.0),
        "a patient's risk": (patient["risk-lo-95"], patient["risk-hi-95"], expit(EFFECT - 1)),
    }
    return {EXACT: _covers(intervals)}


DESIGNS: Final[dict[str, Callable[[Generator], dict[str, Covered]]]] = {
    "regressions": regressions,
    "thin tail": thin_tail,
    "validation": validation,
    "validation, short follow-up": partial(validation, longest=(0.5, 0.9, 2, 3)),
    "risk model": risk_model,
    "risk model, secure": partial(risk_model, privacy="secure-sum"),
}


def draw(design: str, seed: int) -> dict[str, Covered]:
    """Return which intervals of one generated study cover the truth, by their kind."""
    return DESIGNS[design](np.random.default_rng([seed, [*DESIGNS].index(design)]))


def checks(draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print the coverage of each estimate's intervals, and yield the checks."""
    kinds = EXACT, RELEASED, POOLED
    head("design", "estimate", *kinds)
    for design in DESIGNS:
        studies = [*mapper(partial(draw, design), range(DRAWS_EACH * draws))]
        for estimate in studies[0][EXACT]:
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


def _study(**columns: Any) -> lf.Study:
    table = pd.DataFrame(columns)
    return lf.simulate_statistics(table.assign(site=table.index % 4), "site")


def _covers(intervals: dict[str, tuple[Any, Any, float]]) -> Covered:
    return {
        name: bool(lower <= truth <= upper)
        for name, (lower, upper, truth) in intervals.items()
        if not (pd.isna(lower) or pd.isna(upper))
    }


def _risks(rng: Generator, rows: int) -> Floats:
    return np.asarray(expit(rng.normal(-1, 1, rows)).clip(0.001, 0.999).round(4))


def _true_performance() -> dict[str, float]:
    """Return the measures of right risks in a large population."""
    risk = np.sort(_risks(np.random.default_rng(0), 200_000))
    lower_without_event = np.cumsum(1 - risk) - (1 - risk) / 2
    auroc = risk @ lower_without_event / (risk.sum() * (1 - risk).sum())
    return {"observed": float(risk.mean()), "auroc": float(auroc), "intercept": 0.0, "slope": 1.0}
