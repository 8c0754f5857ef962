"""In statistics, a predictor that is inert within sites gets no unqualified claim, exact or released.

A claim is a 95 % interval that excludes no effect, or a p-value below .05. It is qualified if the result says
that sites may explain it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

import numpy as np
import pandas as pd
from numpy.random import Generator
from scipy.special import expit

import ledgerfed as lf
from benchmarks.controls.draws import Mapper, share_at_most
from benchmarks.controls.sites import Sites
from benchmarks.limits import Check, head, say

LEVEL: Final = 0.05
DRAWS_EACH: Final = 15
"""A share of claims needs this many times the draws of a mean."""
CLAIMED, EXACT, RELEASED = "claimed", "unqualified, exact", "unqualified, released"
_QUALIFIERS: Final = ("within sites", "not adjusted for site")

Claim = tuple[bool, bool]
"""Whether a result claims an effect, and whether it qualifies that."""


def draw_table(rng: Generator) -> pd.DataFrame:
    """Return the patients of two to eight sites; all outcomes depend on the site alone."""
    sites = Sites.draw(rng)
    table = sites.patients(rng, (120,) * int(rng.integers(2, 9))).drop(columns="unique_id")
    risk = sites.risk[table.index]
    death, end = rng.exponential(np.exp(-risk)), rng.uniform(0, 3, len(table))
    return table.assign(
        arm=np.where(table.a + rng.normal(size=len(table)) > 0, "new", "usual"),
        score=expit(table.a - 1).round(4),
        value=(risk + rng.normal(size=len(table))).round(2),
        ill=rng.binomial(1, expit(risk - 0.7)),
        visits=rng.poisson(np.exp(risk)),
        time=np.minimum(death, end).round(4) + 0.0001,
        dead=1 * (death < end),
    ).reset_index(drop=True)


def is_qualified(texts: Sequence[str]) -> bool:
    """Return whether any of the texts says that sites may explain a figure."""
    return any(words in text.lower() for text in texts for words in _QUALIFIERS)


def _of_regression(fit: Any) -> Claim:
    lower, upper = fit.conf_int().loc["a"]
    on_others = [note for note in fit.notes if "differs materially for b" in note]
    return bool(lower > 0 or upper < 0), is_qualified([note for note in fit.notes if note not in on_others])


def _of_curves(curves: Any) -> Claim:
    return curves.logrank is not None and curves.logrank.pvalue < LEVEL, is_qualified(curves.notes)


def _of_table_one(table: Any) -> Claim:
    tests = getattr(table, "tests", None)  # the controls also run on releases without tests
    return tests is not None and bool(tests.p.iloc[0] < LEVEL), is_qualified([table.summary()])


def _of_validation(validation: Any) -> Claim:
    """An AUROC within sites qualifies the pooled one only if it is itself at chance."""
    row = validation.table.iloc[0]
    is_within_shown = is_qualified([line for line in validation.headline if line.startswith("The AUROC is")])
    return bool(row["auroc_lower"] > 0.5), is_within_shown and not row["auroc_within_lower"] > 0.5


def draw(seed: int) -> dict[str, tuple[Claim, Claim]]:
    """Return each analysis' claim on one generated table, exact and released."""
    study = lf.simulate_statistics(draw_table(np.random.default_rng([seed, 12])), "member")
    results = {
        "linear model": (_of_regression, study.glm("value ~ a + b")),
        "logistic model": (_of_regression, study.glm("ill ~ a + b", family="binomial")),
        "Poisson model": (_of_regression, study.glm("visits ~ a + b", family="poisson")),
        "Cox model": (_of_regression, study.cox("time ~ a + b", event="dead")),
        "Cox model, common baseline": (
            _of_regression,
            study.cox("time ~ a + b", event="dead", baseline="common"),
        ),
        "log-rank test": (_of_curves, study.kaplan_meier("time", "dead", by="arm")),
        "Table 1's t test": (_of_table_one, study.describe("value", by="arm")),
        "validation's AUROC": (_of_validation, study.validate("ill", "score")),
    }
    return {name: (read(result), read(result.release())) for name, (read, result) in results.items()}


def checks(draws: int, mapper: Mapper) -> Iterator[Check]:
    """Print how often each analysis claims an effect, and yield the checks."""
    studies = [*mapper(draw, range(DRAWS_EACH * draws))]
    head("analysis", CLAIMED, EXACT, RELEASED)
    for name in studies[0]:
        claimed = [study[name][0][0] for study in studies]
        unqualified = {
            kind: [study[name][place] == (True, False) for study in studies]
            for place, kind in enumerate((EXACT, RELEASED))
        }
        say(name, *(f"{np.mean(hits):.1%}" for hits in (claimed, *unqualified.values())))
        for kind, hits in unqualified.items():
            yield share_at_most(f"{name}: the share of claims, {kind}", hits, LEVEL)
