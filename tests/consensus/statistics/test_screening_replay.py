"""Both verifiers replay a plan's screening alike: on honest totals, on invented ones, and on each cell."""

from __future__ import annotations

import json
from collections import Counter
from functools import cache
from random import Random

import numpy as np
import pytest
from support.federations.study_replies import COLUMNS, METHODS, METHODS_9, sites
from support.histories.second_verifier import second_verifier

from benchmarks.statistics.statistics_runs import configuration_of, run_plan
from ledgerfed.consensus.totals.plan import replay
from ledgerfed.consensus.totals.statistics.screening import MOST_PASSES, differences_of, screening_size
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.totals import Answered
from ledgerfed.tasks.statistics.plans.planning import make_plan

SIZES = [64, 64, 64]
CODEBOOK = COLUMNS | {
    "risk": {"range": [0, 1]},
    "old": {"expression": "age > 60", "levels": ["0", "1"]},
    "dose": {"range": [0, 1]},
}
ANALYSES = (METHODS | METHODS_9) | {
    "table": {"kind": "describe", "columns": ["age", "old", "years"]},
    "curve": {"kind": "kaplan_meier", "time": "days", "event": "dead"},
    "interactions": {"kind": "glm", "family": "binomial", "formula": "ill ~ dose * arm + age * C(grade)"},
    "two strata": METHODS["cox with a common baseline"] | {"strata": ["ill", "grade"]},
    "validation": {"kind": "validate", "outcome": "ill", "risk": "risk"},
    "subgroups": {"kind": "validate", "outcome": "ill", "risk": "risk", "by": "grade", "trained": "arm"},
}
MIXED = "table", "filters and exact quartiles", "curve", "interactions", "subgroups"


@cache
def plan_of(*names, keep_patients=False):
    analyses = [{"name": name, **ANALYSES[name]} for name in names]
    return make_plan(analyses, CODEBOOK, keep_patients=keep_patients)


def second_run(document, sizes=SIZES):
    roster = [{"size": size, "allows_restart": False} for size in sizes]
    return second_verifier().PlanRun({"basis": document, "roster": roster})


def replay_both(plan, counts_for, *, to_the_end=True):
    """Return the last progress and the screening's asks, once both verifiers have agreed on every sum.

    `counts_for` gives the totals of an ask `screen`. All later totals are 0.
    """
    config, theirs = configuration_of(plan, SIZES), second_run(plan.document())
    progress, asks = replay(config, ()), []
    while True:
        assert canonical_json(theirs.progress()) == progress.to_bytes()
        is_screening = any(ask.step == "screen" for ask in progress.asks)
        if not progress.asks or not (is_screening or to_the_end):
            return progress, asks
        total = [0] * sum(quantity.integers for quantity in progress.quantities)
        if is_screening:
            asks.append(progress.asks[0])
            total[: screening_size(plan) + 1] = counts_for(asks[-1])
        theirs.add(total, [[] for _ in SIZES])
        progress = replay(config, (*progress.sums, Answered(tuple(total), ((),) * len(SIZES))))


def invent_counts(plan, rng):
    """Return a function that draws a screening's totals; the chances of small ones differ by run."""
    size, differences = screening_size(plan), len(differences_of(plan))
    small, near = rng.choice([0, 0.1, 0.5, 2]) / (size - differences), rng.choice([0, 0.1, 0.3])

    def counts_for(ask):
        counts = [
            rng.choice([1, 2] if rng.random() < small else [0, 3, 70]) for _ in range(size - differences)
        ]
        for place in range(differences):
            is_near = rng.random() < (0.01 if place in ask.without else near / 4)
            counts.append(rng.choice([1, 2] if is_near else [0, 3]))
        counts.append(rng.randrange(9))
        if rng.random() < 0.02:
            counts[rng.choice([-1, rng.randrange(size)])] = -1
        return counts

    return counts_for


@pytest.mark.parametrize("seeds", [range(40), pytest.param(range(40, 1500), marks=pytest.mark.slow)])
def test_invented_totals_give_the_same_asks_and_tables(seeds):
    happened = Counter()
    for seed in seeds:
        plan = plan_of(*MIXED, keep_patients=seed % 10 == 9)
        progress, asks = replay_both(plan, invent_counts(plan, Random(seed)))
        assert len(asks) <= 2 * MOST_PASSES
        happened.update(key for table in progress.tables for key in table.keys() & {"is_screened", "without"})
        happened.update(table["status"] for table in progress.tables)
        happened["second sum"] += any("2" in ask.numbers for ask in asks)
    assert all(happened[key] for key in ("is_screened", "without", "inconsistent", "second sum")), happened


def test_both_end_a_plan_whose_patients_go_on_leaving():
    plan = plan_of(*MIXED)
    size, differences = screening_size(plan), len(differences_of(plan))

    def counts_for(ask):
        counts = [3] * (size + 1)
        counts[size - differences + len(ask.without)] = 1
        return counts

    progress, asks = replay_both(plan, counts_for)
    assert len(asks) == 2 * MOST_PASSES
    assert {table["about"] for table in progress.tables} == {"differences"}


@pytest.mark.parametrize("name", ANALYSES)
def test_both_name_each_cell_alike(name):
    plan = plan_of(name)
    size, names = screening_size(plan), []
    for place in range(size):
        counts = [1 if at == place else 0 for at in range(size + 1)]
        (table,) = replay_both(plan, lambda _, counts=counts: counts, to_the_end=False)[0].tables
        names.append(table.get("about"))
    assert names[0] == "rows"
    assert len({*names} - {None}) >= size // 3


def test_honest_totals_with_a_leaver_and_a_lone_level_give_the_same_tables():
    frame = sites(rows=120).assign(dose=0)
    frame = frame.assign(
        age=np.where(frame.index == 7, np.nan, frame.age.fillna(50)), rare=1 * (frame.index == 3)
    )
    names = "table", "linear with fixed sites", "linear with a separated propensity"
    history = run_plan(plan_of(*names), frame).history
    theirs = second_run(plan_of(*names).document(), history[0].sizes)
    for progress in history[1:]:
        theirs.add([*progress.sums[-1].total], [*map(list, progress.sums[-1].declared)])
        assert canonical_json(theirs.progress()) == progress.to_bytes()
    found = [(table["status"], table["rows"], table.get("left_study")) for table in theirs.tables]
    assert found == [("done", 119, 1), ("done", 119, 1), ("too-few", None, None)]


@pytest.mark.parametrize("plan", [("table", True), ("interactions", False)], ids=str)
def test_both_refuse_the_keys_of_a_screening_under_earlier_rules(plan):
    name, keep_patients = plan
    document = json.loads(plan_of(name, keep_patients=keep_patients).to_bytes()) | {"rules": 12}
    with pytest.raises(InvalidValueError, match="rules 13"):
        AnalysisPlan.from_document(document)
    with pytest.raises(ValueError, match="rules 13"):
        second_run(document)
