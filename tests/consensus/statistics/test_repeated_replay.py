"""Both verifiers ask the same for repeated measures and for adjusted means, whatever the totals."""

from random import Random

import numpy as np
import pytest
from support.federations.study_replies import COLUMNS, METHODS, UNIT, Forger, played, show_and_release, sites
from support.statistics.repeated_trials import FORMULA, trial

from ledgerfed.consensus.totals.statistics import repeated
from ledgerfed.protocol.totals import REAL
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

OF_A_TRIAL = {
    "change": {"range": [-60, 60]},
    "base": {"range": [0, 50]},
    "arm": {"levels": ["control", "drug"]},
    "visit": {"levels": [f"week {2 * number}" for number in range(4)]},  # nobody has the first
}
MODELS = [
    {"site_effects": effects, "covariance": covariance}
    for effects in ("fixed", "none", "random")
    for covariance in ("unstructured", "exchangeable")
]


def honestly_played(plan, table):
    """Return the certified table, and each step with its totals."""
    answers, recorded = [], []
    for _, own in table.groupby("site"):
        rows = rows_of(own, plan, place="a site")
        answers.append(
            SiteAnswers(plan, rows.of_patients(own.patient, "") if plan.cluster_col else rows, b"")
        )

    def reply_to(ask):
        totals = []
        for quantity, *parts in zip(ask.quantities, *(site.answer(ask) for site in answers), strict=True):
            unit = UNIT if quantity.kind == REAL else 1
            totals.append([int(total * unit) for total in np.sum(parts, axis=0).tolist()])
        recorded.append((ask.step, totals))
        return totals

    return played(plan, reply_to)[0], recorded


def plan_of(keys, columns=OF_A_TRIAL):
    analysis = {"kind": "mmrm", "formula": FORMULA, "visit": "visit", **keys}
    return make_plan([analysis], columns, cluster_col="patient")


@pytest.mark.parametrize("keys", MODELS, ids=lambda keys: "-".join(keys.values()))
def test_both_verifiers_find_the_same_from_true_and_from_forged_totals(keys):
    plan = plan_of(keys)
    table, recorded = honestly_played(plan, trial(1, visits=3, skipping=0.1))
    assert table["status"] == "done"
    assert table["visits"][0] == 0
    for seed in range(4):
        forged, _ = played(plan, Forger(plan, recorded, Random(seed)))
        show_and_release(plan, forged)


@pytest.mark.ci
def test_an_answer_that_is_too_long_for_one_sum_comes_in_pieces():
    columns = OF_A_TRIAL | {"visit": {"levels": [f"week {2 * number + 2}" for number in range(9)]}}
    rows = trial(2, patients=400, visits=9)
    table, recorded = honestly_played(plan_of({}, columns), rows)
    sizes = [len(totals[0]) for step, totals in recorded if step == "repeated"]
    assert table["status"] == "done"
    assert sizes[0] == repeated.PIECE > sizes[1]


@pytest.mark.parametrize(
    "name",
    [
        "linear with filters and HC1",
        "linear with frequencies",
        "linear with random sites",
        "logistic with an offset and errors by site",
        "logistic with a propensity",
        "poisson with fixed sites",
        "cox with strata and entry",
    ],
)
def test_both_verifiers_find_the_same_adjusted_means(name):
    plan = make_plan([METHODS[name] | {"contrasts": "arm"}], COLUMNS)
    table, recorded = honestly_played(plan, sites(members=4, rows=500))
    assert ("level" in table["grid"]) == (plan.regressions[0].methods.site_effects == "fixed")
    for seed in range(3):
        show_and_release(plan, played(plan, Forger(plan, recorded, Random(seed)))[0])
