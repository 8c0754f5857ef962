"""A site's derivatives under the methods of a plan: right for a Cox model, and sendable at any point."""

from dataclasses import replace

import numpy as np
import pytest
from support.statistics.method_studies import (
    COLUMNS,
    COX,
    LINEAR,
    LOGISTIC,
    POISSON,
    WEIGHTED,
    cohort,
    run_of,
)

from ledgerfed.consensus.totals.statistics.closing import PARTS
from ledgerfed.consensus.totals.statistics.fits import starts_at_zero
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.protocol.totals import Ask, Quantity
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

ROWS = cohort(3, 24)
FIXED, RANDOM, COMMON = {"site_effects": "fixed"}, {"site_effects": "random"}, {"baseline": "common"}
CLOSED = {"cov_type": "HC0", "heterogeneity": True}
EXPOSED = POISSON | {"exposure": "years"}


def site_of(plan, rows):
    return SiteAnswers(plan, rows_of(rows, plan, place="site"), bytes(32))


def texts(numbers):
    return tuple(str(round(number * 2**64)) for number in numbers)


def by_plain_loop(rows, z, theta):
    """Return gradient and information as Therneau and Grambsch have them."""
    stage, start, days, dead, weights = (rows[c].to_numpy() for c in ("stage", "start", "days", "dead", "w"))
    gradient, information = np.zeros(2), np.zeros((2, 2))
    for stratum, time in {*zip(stage[dead == 1], days[dead == 1], strict=True)}:
        at_risk = (stage == stratum) & (start < time) & (time <= days)
        own, w, died = z[at_risk], weights[at_risk], ((days == time) & (dead == 1))[at_risk]
        risks = w * np.exp(own @ theta - (own @ theta).max())
        gradient += w[died] @ own[died]
        for share in np.arange(died.sum()) / died.sum():
            left = risks * (1 - share * died)
            mean = left @ own / left.sum()
            gradient -= w[died].mean() * mean
            information += w[died].mean() * ((own - mean).T * left) @ (own - mean) / left.sum()
    return gradient, information


@pytest.mark.parametrize("theta", [(0, 0), (-0.7, 1.3), (40, -60), (300, 2000)], ids=str)
def test_cox_derivatives_with_entry_strata_weights_and_ties_are_those_of_a_plain_loop(theta):
    plan = make_plan([COX | {"strata": "stage", "entry": "start", "weights_col": "w"}], COLUMNS)
    rows = ROWS.assign(start=ROWS.start * 3, w=ROWS.w.where(ROWS.index > 2, 0))
    kept = rows.query("start < days and w > 0")
    assert kept.query("dead == 1").duplicated(["stage", "days"]).any()
    z = np.column_stack([kept.arm == "treated", (2 * kept.age - 118) / 82])
    gradient, information = by_plain_loop(kept.assign(w=kept.w / 3), z, np.array(theta))
    found = site_of(plan, rows).answer(Ask(0, "matrix", (Quantity("count", 1),), texts(theta)))
    np.testing.assert_allclose(found[0], gradient, atol=1e-9)
    np.testing.assert_allclose(found[1], information[np.triu_indices(2)], atol=1e-9)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "analyses",
    [
        [
            LINEAR | FIXED | CLOSED | {"var_weights": "w"},
            LOGISTIC | FIXED | CLOSED,
            EXPOSED | FIXED | CLOSED,
            COX | CLOSED | {"strata": "stage", "entry": "start", "weights_col": "w", "ph_test": "identity"},
            COX | COMMON | {"ph_test": "km"},
            LOGISTIC | RANDOM,
        ],
        [
            LINEAR | WEIGHTED | CLOSED,
            LINEAR | RANDOM,
            LOGISTIC | CLOSED | {"offset": "y"},
            LOGISTIC | {"freq_weights": "w", "cov_type": "cluster"},
            EXPOSED | CLOSED,
            EXPOSED | RANDOM,
            COX | WEIGHTED | {"estimand": "ATT", "offset": "y", "ph_test": "km"},
            COX | COMMON | CLOSED | {"strata": "stage", "entry": "start", "weights_col": "w"},
        ],
    ],
    ids=["some models", "the other models"],
)
def test_at_extreme_coefficients_every_site_has_a_finite_answer_within_its_bounds(analyses):
    run, rng = run_of(analyses, ROWS, min_sites=2), np.random.default_rng(0)
    plan = read_plan(run.config.basis)
    tables = (ROWS[:24], ROWS[:1], ROWS[:9].assign(dead=0, visits=0), ROWS[:4].assign(arm=None))
    sites = [(len(rows), site_of(plan, rows)) for rows in tables]
    for at, (fit, table) in enumerate(zip(plan.regressions, run.tables, strict=True)):
        assert table["status"] == "done"
        asks = {one.ask.step: one.ask for one in run.opened(at)}
        first, weighting = asks["first"], len(fit.propensity.terms) if fit.propensity else 0
        context = len(first.numbers) - first.quantities[0].size * starts_at_zero(fit)
        size = (len(table["influence"]) - context) // (1 + len(fit.slopes))
        for step in sorted(asks.keys() & {"gradient", "matrix", "mixed", "closing", "between"}):
            start = context + {"closing": len(PARTS), "between": 1}.get(step, 0)
            for largest in (30.0, 4e9):
                numbers = [*asks[step].numbers]
                numbers[start : start + size] = texts(rng.choice([-largest, largest], size))
                numbers[:weighting] = texts(rng.choice([-largest, largest], weighting))
                for rows, site in sites:
                    sums = site.answer(replace(asks[step], numbers=tuple(numbers)))
                    for quantity, found in zip(asks[step].quantities, sums, strict=True):
                        where = fit.name, step, largest, rows
                        assert (len(found), np.isfinite(found).all()) == (quantity.size, True), where
                        assert quantity.kind == "flag" or np.linalg.norm(found) <= rows * quantity.bound, (
                            where
                        )
