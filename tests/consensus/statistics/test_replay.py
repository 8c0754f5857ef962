"""Both verifiers replay a plan alike: on the golden vectors, and on totals that no rows give."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import replace
from functools import partial
from itertools import cycle
from pathlib import Path
from random import Random

import pytest
from support.federations.study_replies import (
    UNIT,
    Forger,
    arbitrary,
    honest_totals,
    outline,
    played,
    show_and_release,
)
from support.histories.second_verifier import second_verifier

from benchmarks.statistics.statistics_runs import configuration_of
from ledgerfed.consensus.totals.plan import replay
from ledgerfed.consensus.totals.statistics.analyses import most_numbers, require_within_limits
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import document_hash
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.statistics.analysis_plan import (
    FAMILIES,
    LARGEST,
    MILLION,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
    Term,
    Variable,
)
from ledgerfed.protocol.totals import MAX_SUMS, Answered

VECTORS = json.loads(Path(__file__).with_name("recorded_sums.json").read_text("utf-8"))
"""Plans with the totals that generated sites once gave in floats, and what must follow from these.

`record_sums.py` writes those of the newest rules.
"""
METHODS = [name for name, vector in VECTORS.items() if "round_to" in vector["plan"]]
CODEBOOK = (
    Variable("x", -(10**20), 7, skewed=True),
    Variable("time", 0, 9 * MILLION),
    Variable("arm", levels=("a", "b", "c")),
    Variable("dead", levels=("0", "1")),
)
TERMS = (Term("Intercept", 0, MILLION, True), Term("b", 0, MILLION, True), Term("x", -3, 10**30, False))


def fit_of(family, terms=TERMS):
    is_cox, outcome = family == "cox", Term("y", 0, 10**9 * MILLION, False)
    return Regression(family, family, "", outcome, "dead" if is_cox else None, terms[is_cox:], ("events",))


PLAN = AnalysisPlan(
    CODEBOOK,
    describe=(Describe("table", ("x", "dead"), "arm"),),
    curves=(Curves("curves", "time", "dead", "arm", (0, 1, 5, MILLION, 4 * MILLION, 9 * MILLION)),),
    regressions=tuple(map(fit_of, FAMILIES)),
)


@pytest.mark.parametrize("name", VECTORS)
def test_the_golden_sums_give_the_golden_asks_and_tables(name):
    vector = VECTORS[name]
    config = configuration_of(AnalysisPlan.from_document(vector["plan"]), vector["sizes"])
    sums = tuple(map(Answered.from_document, vector["sums"]))
    history = [replay(config, sums[:k]) for k in range(len(sums) + 1)]
    assert [to_hex(progress.hash()) for progress in history] == vector["progress_hashes"]
    if name in METHODS:
        assert [*map(outline, history[-1].tables)] == vector["outlines"]
    else:
        assert [*history[-1].tables] == vector["tables"]


@pytest.mark.parametrize("name", VECTORS)
def test_the_second_verifier_finds_them_too(name):
    vector = VECTORS[name]
    roster = [{"size": size, "allows_restart": False} for size in vector["sizes"]]
    run = second_verifier().PlanRun({"basis": vector["plan"], "roster": roster})
    hashes = [to_hex(document_hash(run.progress()))]
    for answered in vector["sums"]:
        run.add(answered["total"], answered["declared"])
        hashes.append(to_hex(document_hash(run.progress())))
    assert hashes == vector["progress_hashes"]


@pytest.mark.ci
def test_the_golden_sums_have_every_step():
    steps = [[step for step, _ in honest_totals(VECTORS[name])] for name in METHODS]
    assert {step for own in steps for step in own} == {
        *("filters", "counts", "values", "life", "split", "hazard", "first", "start", "gradient", "matrix"),
        *("mixed", "closing", "between", "propensity-first", "propensity-gradient", "propensity-matrix"),
        *(
            "cross",
            "propensity-cross",
            "parts",
            "fates",
            "ranges",
            "propensity-ranges",
            "patients",
            "leverage",
        ),
        *("constant", "scores", "between-scores", "overlap", "standardised-fates"),
    }
    assert any(own.count("closing") > 1 for own in steps)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("index", range(len(PLAN.analyses)), ids=[one.name for one in PLAN.analyses])
@pytest.mark.parametrize("round_to", [5, None])
def test_any_bounded_totals_end_in_the_same_table_within_the_limit_of_sums(index, round_to):
    plan, rng, ends = replace(PLAN, round_to=round_to), Random(index), Counter()
    for turn in range(150):
        is_forged = round_to and turn % 5 == 0
        table, asks = played(plan, Forger(plan, (), rng) if is_forged else partial(arbitrary, rng=rng), index)
        assert len(asks) <= (MAX_SUMS - 1 if round_to else 10)
        show_and_release(plan, table, index)
        ends[table["status"]] += 1
    assert {"inconsistent", *["too-few"] * (index > 1 or not round_to)} <= ends.keys()
    assert index == 0 or ends["done"] + ends["no-convergence"]


def stretched(plan):
    """Return a plan with the widest and the narrowest ranges that a document can hold."""

    def wide(term, low=-LARGEST):
        return term and replace(term, low=low, high=LARGEST, is_indicator=False)

    fits = (
        replace(
            fit,
            outcome=fit.outcome if fit.family == "poisson" else wide(fit.outcome),
            terms=(*fit.terms[: fit.has_intercept], *map(wide, fit.slopes, cycle((LARGEST - 1, -LARGEST)))),
            offset=wide(fit.offset),
            weights=wide(fit.weights, 0),
        )
        for fit in plan.regressions
    )
    return replace(plan, regressions=tuple(fits))


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("name", sorted(METHODS, key=lambda name: "HC1" not in name))
def test_forged_totals_of_each_method_end_in_the_same_table_which_can_be_shown(name):
    plan, honest = AnalysisPlan.from_document(VECTORS[name]["plan"]), honest_totals(VECTORS[name])
    plans, ends, steps = (plan, stretched(plan)), Counter(), Counter()
    for seed in range(40):
        table, asks = played(plans[seed % 2], Forger(plan, honest, Random(seed)))
        show_and_release(plans[seed % 2], table)
        ends[table["status"]] += 1
        steps.update({ask.step for ask in asks})
    assert 5 <= ends["done"] < 40
    assert min(steps[step] for step, _ in honest) >= 5


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("name", METHODS)
def test_an_analysis_without_rows_ends_in_a_table_which_can_be_shown(name):
    plan = AnalysisPlan.from_document(VECTORS[name]["plan"])
    table, _ = played(plan, lambda ask: [[0] * quantity.size for quantity in ask.quantities])
    assert table.get("propensity", table)["rows"] == 0
    show_and_release(plan, table)


@pytest.mark.parametrize(
    ("name", "step", "quantity", "totals"),
    [
        ("filters and exact quartiles", "counts", -1, [-1] * 9),
        ("logistic of three members", "first", 2, [3, 0, 0, 4]),
        ("logistic of three members", "first", 2, [1025, 0, 0, 3]),
    ],
    ids=["negative rows off a grid", "more estimates than members", "more members than a registry holds"],
)
def test_counts_that_no_members_give_are_inconsistent(name, step, quantity, totals):
    honest = {own: [*values] for own, values in honest_totals(VECTORS[name])}
    honest[step][quantity] = totals
    table, _ = played(AnalysisPlan.from_document(VECTORS[name]["plan"]), lambda ask: honest[ask.step])
    assert (table["status"], table["rows"]) == ("inconsistent", None)


def test_table_one_bears_any_moments_beside_counts_that_add_up():
    rng = Random(0)

    def reply_to(ask):
        totals = arbitrary(ask, rng)
        if ask.step == "counts":
            sizes = totals[0] = [rng.choice([0, 1, 2, 900]) for _ in range(4)]
            for quantity, counts in zip(ask.quantities[1:], totals[1:], strict=True):
                if quantity.kind == "count":
                    cells = quantity.size // 3
                    drawn = [Counter(rng.choices(range(cells), k=size)) for size in sizes[:3]]
                    counts[:] = [group[cell] for group in drawn for cell in range(cells)]
        return totals

    assert {played(PLAN, reply_to)[0]["status"] for _ in range(40)} == {"done", "too-few"}


def constant_slope(gradient, *, held=0, round_to=None):
    """Return the replies of a Poisson likelihood whose gradient never falls."""
    replies = {
        "guards": [[1], [100, 0]],
        "products": [[UNIT * value for value in (100, 0, 1, 100, 0, 100)]],
        "gradient": [[0, gradient]],
        "matrix": [[0, gradient], [100 * UNIT, 0, 100 * UNIT], [held]],
        "pull": [[-UNIT // 2]],
    }
    replies["first"] = [*replies["products"], [100, 100, 0], [1, 0, 0], [100 * UNIT, UNIT]]
    replies["closing"] = [[98 * UNIT], [0]]
    fit = replace(fit_of("poisson", TERMS[:2]), outcome=Term("y", 0, 100 * MILLION, False))
    return played(AnalysisPlan((), regressions=(fit,), round_to=round_to), lambda ask: replies[ask.step])[0]


def test_a_fit_that_has_not_quite_converged_is_only_rough():
    table = constant_slope(5 * UNIT)
    assert (table["status"], table["about"], table["sums"]) == ("rough", "b", 10)
    assert (table["pulls"], float(table["unexplained"])) == ([1, 0, 3], 0.5)
    table = constant_slope(5 * UNIT, round_to=5)
    assert (table["status"], table["about"], table["sums"], float(table["dispersion"])) == (
        "rough",
        "b",
        21,
        1,
    )


@pytest.mark.parametrize("round_to", [5, None])
def test_a_matrix_in_which_a_mean_was_held_gives_no_result(round_to):
    ends = [constant_slope(0, held=held, round_to=round_to)["status"] for held in (0, 1)]
    assert ends == ["done", "no-convergence"]


def test_a_plan_that_does_not_fit_into_a_sum_is_refused_beforehand():
    terms = (TERMS[0], *(Term(f"x{j}", 0, 1, False) for j in range(39)))
    fits = [replace(fit_of("binomial", terms), name=f"fit{k}") for k in range(10)]
    assert most_numbers(AnalysisPlan((), regressions=(fits[0],))) == 41 * 42
    require_within_limits(AnalysisPlan((), regressions=tuple(fits[:9])))
    with pytest.raises(InvalidValueError, match=r"needs 17,220 numbers in one sum.*fewer analyses"):
        require_within_limits(AnalysisPlan((), regressions=tuple(fits)))
