"""No opened sum of a study is over one or two patients, and no two analyses differ by so few.

Row i has the `tag` 2^i / 2^ROWS, so the binary digits of a total of tags name the rows in it. The test reads
these sets from the integers that the members have summed, and compares them with what pandas selects.
"""

from collections import Counter
from itertools import combinations, islice, permutations

import numpy as np
import pandas as pd
import pytest

from ledgerfed.consensus.totals.plan import replay
from ledgerfed.consensus.totals.quantities import UNIT_BITS, decode
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import DeclaredSize, progress_of
from ledgerfed.tasks.statistics.leavers import find_leavers
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

ROWS, SITES = 25, 4
BINARY = {"levels": ["0", "1"]}
COLUMNS = {
    "tag": {"range": [0, 1]},
    "x": {"range": [0, 100]},
    "code": {"range": [0, 9]},
    "copies": {"range": [0, 1]},
    "start": {"range": [0, 30]},
    "days": {"range": [0, 30]},
    "dead": BINARY,
    "arm": BINARY,
    "rare": BINARY,
}
FILTERS = "x < 93", "x < 85", "x > 8", "days > 1", "x > 90", "arm == 1", "arm == 0"


def draw_rows(rng, is_clustered):
    def few():
        return rng.permutation(ROWS) < rng.choice([0, 0, 1, 2, 3, 4])

    patient = rng.integers(0, 40, ROWS) if is_clustered else np.arange(ROWS)
    days = rng.integers(1, 31, ROWS)
    return pd.DataFrame(
        {
            "patient": patient,
            "site": rng.choice(SITES, 40, p=rng.dirichlet([2] * SITES))[patient],
            "tag": np.where(few() & (rng.random() < 0.3), np.nan, 2.0 ** (np.arange(ROWS) - ROWS)),
            "x": np.where(few(), np.nan, rng.integers(1, 100, ROWS)),
            "code": np.where(few(), rng.choice([2, 8]), 1),
            "copies": 1 - few(),
            "start": np.where(few(), days, 0),
            "days": days,
            "dead": rng.integers(0, 2, ROWS),
            "arm": np.where(few(), np.nan, rng.integers(0, 2, ROWS)),
            "rare": few() * 1,
        }
    )


def draw_analysis(rng):
    """Return an analysis, the columns that its rows need, and further conditions on them."""
    by = str(rng.choice(["arm", "rare"]))
    model = {"kind": "glm", "formula": f"tag ~ {by}"}
    choices = [
        ({"kind": "describe", "columns": ["tag", "dead"], "by": by}, [by], []),
        ({"kind": "describe", "columns": ["tag", "rare"]}, [], []),
        (model, ["tag", by], []),
        (model | {"var_weights": "copies"}, ["tag", by], ["copies > 0"]),
        ({"kind": "glm", "formula": "tag ~ x"}, ["tag", "x"], []),
        ({"kind": "glm", "formula": "tag ~ code"}, ["tag"], []),
        (
            {"kind": "cox", "formula": "days ~ tag", "event": "dead", "entry": "start"},
            ["tag"],
            ["start < days"],
        ),
        ({"kind": "validate", "outcome": "dead", "risk": "tag", "by": by}, ["tag", by], []),
    ]
    analysis, needed, conditions = choices[rng.integers(len(choices))]
    subset = [str(rng.choice(FILTERS))] if rng.random() < 0.3 else []
    if analysis["kind"] == "glm":  # then its first totals tell the rows
        analysis = analysis | {"site_effects": "none"}
    return analysis | {"subset": subset}, needed, [*conditions, *subset]


def open_first_totals(plan, sites):
    """Run a plan until each analysis has ended or summed its first values; return those, and the tables."""
    config = sum_configuration(
        name="study",
        basis=plan.to_bytes(),
        task=TaskId(STATISTICS, "1"),
        stakes=[DeclaredSize(32)] * SITES,
        hidden=False,
    )
    run = SumRun(
        config, [AnsweringTask(SiteAnswers(plan, rows, bytes([at]))) for at, rows in enumerate(sites)]
    )
    opened, progress = {}, replay(config, ())
    while any(ask.analysis not in opened or ask.step == "screen" for ask in progress.asks):
        run.play()
        assert not run.sat_out, run.sat_out
        before, progress = progress, progress_of(run.models[-1])
        totals = iter(decode(before.quantities, progress.sums[-1].total, largest=before.largest))
        for ask in before.asks:
            values = [*islice(totals, len(ask.quantities))]
            if ask.step not in ("screen", "salt", "filters"):
                opened.setdefault(ask.analysis, values)
    return opened, progress.tables


def rows_in(total):
    digits = total * 2**ROWS
    assert abs(digits - round(digits)) < 0.01
    return {row for row in range(ROWS) if round(digits) >> row & 1}


def read_sets(analysis, totals):
    """Return the sets of rows whose tags an analysis has summed: all, and then each group or level."""
    reals = [np.array(values, float) / 2**UNIT_BITS for values in totals]
    if analysis["kind"] == "describe":
        groups = [*map(rows_in, reals[2])]
        return [set().union(*groups), *groups]
    if analysis["kind"] == "validate":  # three quantities for each stratum
        return [rows_in(expected) for _, expected, _ in reals[1::3]]
    # A model scales the tag to [-1, 1], and ends with each numeric column's total.
    if analysis["kind"] == "cox":
        return [rows_in((reals[-1][0] + reals[-3][0]) / 2)]
    rows, in_level, total, _, total_in_level, _ = reals[0]
    whole = rows_in((total + rows) / 2)
    if analysis["formula"] in ("tag ~ x", "tag ~ code"):
        return [whole]
    level = rows_in((total_in_level + in_level) / 2)
    return [whole, level, whole - level]


def check_study(seed):
    """Check one drawn study, and return what has happened in it."""
    rng = np.random.default_rng(seed)
    is_clustered, keeps = rng.random() < 0.3, rng.random() < 0.15
    frame = draw_rows(rng, is_clustered)
    drawn = {f"a{number}": draw_analysis(rng) for number in range(rng.integers(2, 6))}

    def plan_of(names):
        analyses = [drawn[name][0] | {"name": name} for name in names]
        controls = {"cluster_col": "patient"} if is_clustered else {}
        return make_plan(analyses, COLUMNS, rows_per_column=1, keep_patients=keeps, **controls)

    def read_rows(plan):
        rows = rows_of(frame, plan, place="all")
        return rows.of_patients(frame["patient"], "all") if is_clustered else rows

    def patients(rows):
        return frame["patient"][[*rows]].nunique()

    plan = plan_of(drawn)
    positions = [np.flatnonzero(frame["site"] == site) for site in range(SITES)]
    pooled = read_rows(plan)
    opened, tables = open_first_totals(plan, [pooled[own] for own in positions])
    ended = {table["name"] for table in tables if table.get("is_screened")}
    assert {table["name"] for at, table in enumerate(tables) if at not in opened} == ended

    # Whoever leaves would also leave a plan without the analyses that end, and leaves with all rows.
    leavers = find_leavers(plan, pooled, positions)
    left = {*np.flatnonzero(leavers.rows).tolist()}
    assert (leavers.ended.keys(), leavers.patients) == (ended, patients(left))
    assert left == {*frame.index[frame["patient"].isin(frame["patient"][[*left]])]}
    others = [name for name in drawn if name not in ended]
    if keeps or len(others) < 2:
        assert not left
    else:
        rest = plan_of(others)
        assert (find_leavers(rest, read_rows(rest), positions).rows == leavers.rows).all()

    wholes, groups, filters = [], [], []
    for index, totals in opened.items():
        analysis, needed, conditions = drawn[tables[index]["name"]]
        sets = read_sets(analysis, totals)
        expected = frame.drop(index=[*left]).dropna(subset=["tag", *needed])
        for condition in conditions:
            expected = expected.query(condition)
        assert sets[0] == {*expected.index}
        if analysis.get("formula") == "tag ~ code":  # a number with two values is a category
            sets += expected.groupby("code").groups.values()
        assert not {1, 2} & {*map(patients, sets)}
        wholes.append(sets[0])
        groups.append(sets[1:] if analysis.get("by") else [])
        filters.append({*analysis["subset"]})
    pairs = [*combinations(wholes, 2)]
    for grouped, other in permutations(range(len(wholes)), 2):
        if filters[other] - filters[grouped]:
            pairs += ((group, wholes[other]) for group in groups[grouped])
    is_near = any(patients(first ^ second) in (1, 2) for first, second in pairs)
    assert keeps or not is_near
    return Counter(ended=len(ended), summed=len(opened), left=bool(left), kept=is_near)


@pytest.mark.parametrize("seeds", [range(40), pytest.param(range(40, 500), marks=pytest.mark.slow)])
def test_no_group_level_or_difference_has_one_or_two_patients(seeds):
    happened = sum(map(check_study, seeds), Counter())
    assert happened.keys() == {"ended", "summed", "left", "kept"}, happened
