"""What is released has no small count: not in a cell, not by subtraction, and not in a figure or a page."""

import json
import re
from collections import defaultdict
from dataclasses import replace
from itertools import accumulate, product

import numpy as np
import pandas as pd
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import generated
from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.protocol.totals import totals_model
from ledgerfed.report.result_sections import result_sections
from ledgerfed.results.statistics.disclosure.counts import Rule, release_group
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.text import NOT_FOR_PUBLICATION, RELEASED
from ledgerfed.results.study import Study
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.results import result_of

CODEBOOK = {
    "arm": {"levels": ["a", "b", "c"]},
    "stage": {"levels": ["I", "II", "III"]},
    "age": {"range": [18, 100]},
    "flag": {"range": [0, 1]},
    "days": {"range": [0, 400]},
    "dead": {"levels": ["0", "1"]},
}
ANALYSES = [
    {"name": "table", "kind": "describe", "columns": ["stage", "age", "flag", "dead"], "by": "arm"},
    {
        "name": "curves",
        "kind": "kaplan_meier",
        "time": "days",
        "event": "dead",
        "by": "arm",
        "times": [99, 199],
    },
    {"name": "fit", "kind": "glm", "formula": "age ~ stage"},
]
OUTCOMES = {
    "logistic": ("flag", {"family": "binomial"}),
    "linear": ("age", {}),
    "risk difference": ("flag", {}),
    "risk ratio": ("flag", {"family": "poisson"}),
    "cox": ("days", {"kind": "cox", "event": "flag"}),
}
COUNTS = ("count", "missing", "at_risk", "events", "censored")
RULES = st.sampled_from([(5, 5), (5, 5), (3, 3), (7, 5), (10, 5), (10, 10)])
ROWS = generated([300, 200, 100], missing=0.01)


def sparse(seed):
    """Return generated rows in which many groups, levels and numbers of missing values are small."""
    rng = np.random.default_rng(seed)
    n = int(rng.choice([4, 20, 60, 150]))
    columns = {
        name: rng.choice(CODEBOOK[name]["levels"], n, p=rng.dirichlet([0.7] * 3)) for name in ("arm", "stage")
    }
    columns |= {
        "age": np.where(rng.random(n) < 0.05, np.nan, rng.integers(20, 99, n)),
        "site": np.arange(n) % 2,
    }
    columns |= {name: (rng.random(n) < rng.random() ** 2) * 1 for name in ("flag", "dead")}
    return pd.DataFrame(columns | {"days": rng.integers(1, 401, n)})


def study_of(frame, analyses=ANALYSES, codebook=CODEBOOK, **rule):
    run = run_plan(make_plan(analyses, codebook, rows_per_column=0, **rule), frame)
    return Study(run.config, totals_model(run.config.schema, 2, run.history[-1]))


def possible(rule, shown):
    return (
        range(rule.min_cell) if shown is None else range(rule.between(shown)[0], rule.between(shown)[1] + 1)
    )


def _life_table(page):
    """Return the life table of a page, whose rows begin with a time."""
    return page.partition('aria-label="Life table of curves"')[2].partition("</table>")[0]


def require_open_to_doubt(shown, rule):
    """No redacted count but 0 follows from a group's size and the cells of all columns."""
    for group, size in zip("abc", shown.table["groups"], strict=False):
        rows = pd.DataFrame([row for row in shown.records() if row["group"] == group], dtype=object)
        columns = [[*own["count"], own["missing"].iloc[0]] for _, own in rows.groupby("column")]
        if size is None:
            assert {cell for cells in columns for cell in cells} == {None}
            continue
        sizes = {*possible(rule, size)}
        sizes = {n for n in sizes if all(n >= sum(possible(rule, c)[0] for c in cells) for cells in columns)}
        for cells in columns:
            ranges = [possible(rule, cell) for cell in cells]
            for at in (at for at, cell in enumerate(cells) if cell is None):
                others = {*map(sum, product(*ranges[:at], *ranges[at + 1 :]))}
                left = {n - rest for n in sizes for rest in others if n >= rest}
                assert len(left) > 1 or left == {0}
                assert min(left) < rule.min_cell - 1 or rule.min_cell == 1


@pytest.mark.ci
@pytest.mark.threat("T6")
@given(seed=st.integers(0, 2**32), limits=RULES)
@example(seed=2560, limits=(7, 5))  # 6 ages of 128 are missing
@example(seed=39, limits=(5, 5))  # a test has two degrees of freedom, which are no count
def test_no_released_table_figure_or_page_has_a_small_count_or_gives_one_by_subtraction(seed, limits):
    rule = Rule(*limits)
    study = replace(study_of(sparse(seed), min_cell=rule.min_cell, round_to=rule.round_to), is_released=True)
    tables = study.tables(str)
    for shown in tables.values():
        counts = [row[name] for row in shown.records() for name in COUNTS if name in row]
        counts += [shown.rows_used, shown.left_out, shown.table.get("events"), *shown.table.get("groups", ())]
        least = 0 if shown.kind == "kaplan_meier" else -1  # a curve has steps without events
        assert not [count for count in counts if count is not None and least < count < rule.min_cell]
        assert not {"covariance", "influence", "cells", "cross", "columns"} & shown.table.keys()
    if tables["table"].rows:
        require_open_to_doubt(tables["table"], rule)
    page = str(result_sections(study.results(str))).partition('id="sizes"')[0]
    page = re.sub(r'aria-label="Tests between the groups.*?</table>', "", page, flags=re.DOTALL)
    untimed = re.sub(r"<td>\d+</td>(?=(<td>[^<]*</td>){3}<td>[^<]*</td></tr>)", "", _life_table(page))
    cells = re.findall(r"<td>(\d+)(?: \(\d+\.\d\))?</td>", page.replace(_life_table(page), untimed))
    assert not [cell for cell in cells if 0 < int(cell) < rule.min_cell]
    words = " ".join(line for shown in tables.values() for line in table_of(shown).lines())
    assert not [n for n in re.findall(r"(\d+) (?:rows|events|incomplete)", words) if int(n) < rule.min_cell]
    assert NOT_FOR_PUBLICATION not in page + words + json.dumps(study.results(str).document())


def test_margins_and_percentages_are_those_of_the_rounded_cells():
    stages = {"a": [23, 8, 3], "b": [41, 17, 12], "c": [3, 0, 0]}
    rows = [
        (arm, s)
        for arm, own in stages.items()
        for s, n in zip(("I", "II", "III"), own, strict=True)
        for _ in range(n)
    ]
    frame = pd.DataFrame(rows, columns=["arm", "stage"]).assign(site=lambda own: own.index % 2)
    exact = result_of(study_of(frame, [ANALYSES[0] | {"columns": ["stage"]}]).tables(str)["table"])
    assert exact.crosstab("stage")["a"].tolist() == [23, 8, 3]
    table = exact.release()
    assert table.crosstab("stage").fillna(-1).to_numpy().tolist() == [
        [25, 40, -1, 65],
        [10, 15, -1, 25],
        [-1, 10, -1, 10],
    ]
    assert table.table.query("group == 'all'").percent.tolist() == [65, 25, 10]
    assert (table.nobs, exact.nobs, table.is_released, exact.is_released) == (105, 107, True, False)
    assert (RELEASED in table.summary(), NOT_FOR_PUBLICATION in exact.summary()) == (True, True)


def test_a_size_is_rounded_down_where_plain_rounding_would_leave_one_value():
    frame = pd.DataFrame({"stage": ["I"] * 52 + ["II"] * 22 + [None] * 4, "site": np.arange(78) % 2})
    plan = make_plan(
        [
            {
                "name": "t",
                "kind": "describe",
                "columns": ["stage"],
                "subset": "missing(stage) or not missing(stage)",
            }
        ],
        {"stage": {"levels": ["I", "II"]}},
    )
    run = run_plan(plan, frame)
    shown = release_analysis(
        Study(run.config, totals_model(run.config.schema, 2, run.history[-1])).tables(str)["t"]
    )
    assert (shown.rows_used, [row["count"] for row in shown.records()]) == (75, [50, 20])
    assert [step["remaining"] for step in shown.part("flow").records()] == [75] * 3


@pytest.mark.ci
@pytest.mark.parametrize("limits", [(5, 5), (2, 2), (3, 3), (7, 5), (10, 5)])
@pytest.mark.parametrize("widths", [(3,), (4,), (2, 2), (2, 3)])
def test_a_reader_who_tries_the_rule_on_every_table_finds_two_values_for_each_redacted_count(limits, widths):
    rule, behind, sizes = Rule(*limits), defaultdict(set), {}
    for size in range(22):
        splits = (
            [
                (*cells, size - sum(cells))
                for cells in product(range(size + 1), repeat=width - 1)
                if sum(cells) <= size
            ]
            for width in widths
        )
        for columns in product(*splits):
            whole, cells = release_group(size, columns, rule)
            shown = whole, *(cell for own in cells for cell in own)
            # The places of the counts of missing values that are 0, which a reader may know.
            complete = tuple(end for end, own in zip(accumulate(widths), columns, strict=True) if not own[-1])
            knowledge = {(), complete[:1], complete[1:], complete}
            for known in knowledge:
                sizes.setdefault((shown, known), size)
            for at, exact in enumerate((size, *sum(columns, ()))):
                if shown[at] is None:
                    for known in (known for known in knowledge if at not in known):
                        behind[shown, at, known].add(exact)
                else:
                    assert exact >= rule.min_cell
                    assert abs(shown[at] - exact) < rule.round_to * (1 if limits == (5, 5) else 2)
    fixed = [key for key, values in behind.items() if len(values) == 1]
    assert not [(shown, at, known) for shown, at, known in fixed if sizes[shown, known] < 21]


def test_a_redacted_step_of_a_flow_is_not_the_difference_of_two_others():
    def flow(removed):
        frame = pd.DataFrame({"age": [20] * removed + [50] * 72}).assign(site=lambda own: own.index % 2)
        table = {"name": "t", "kind": "describe", "columns": ["age"], "subset": "age > 30"}
        return release_analysis(study_of(frame, [table], min_cell=7).tables(str)["t"]).part("flow")

    assert flow(6) == flow(0)


@pytest.mark.ci
@given(
    seed=st.integers(0, 2**32),
    outcome=st.sampled_from([*OUTCOMES]),
    terms=st.sampled_from(["{0}", "{0} + {1}", "{0} * {1}", "{0} * {1} + weight"]),
    spellings=st.tuples(*[st.sampled_from(["{}", "C({})", "is_{}", "coded_{}", "np.sqrt(coded_{})"])] * 2),
)
def test_a_model_is_released_whole_as_its_categories_are_and_then_has_no_small_cell(
    seed, outcome, terms, spellings
):
    rng, codebook, n = np.random.default_rng(seed), CODEBOOK | {"weight": {"range": [0, 200]}}, 120
    frame = pd.DataFrame({name: (rng.random(n) < rng.beta(2, 2)) * 1 for name in ("x", "z", "flag")})
    frame = frame.assign(
        **{name: rng.integers(20, 99, n) for name in ("age", "days", "weight")}, site=frame.index % 3
    )
    for name in "xz":
        codebook |= {name: {"range": [0, 1], "levels": [0, 1]}, f"is_{name}": f"{name} == 0"}
        codebook[f"coded_{name}"] = {"expression": f"{name} + 1", "range": [0, 9]}
    column, keys = OUTCOMES[outcome]
    analyses = [
        {"name": name, "kind": "glm", "formula": f"{column} ~ {terms.format(*own)}", **keys}
        for name, own in (("drawn", map(str.format, spellings, "xz")), ("categories", ["C(x)", "C(z)"]))
    ]
    drawn, categories = map(release_analysis, study_of(frame, analyses, codebook).tables(str).values())
    is_whole, also = (
        bool(one.rows) and all(row[1] is not None for row in one.rows) for one in (drawn, categories)
    )
    assert is_whole == also
    if is_whole:
        fates = [] if outcome == "linear" or "weight" in terms else [1] if outcome == "cox" else [0, 1]
        margins = [["x", "z"]] if "*" in terms else [["x"], ["z"]][: terms.count("{")]
        for rows, by in product([frame, *(frame[frame.flag == fate] for fate in fates)], margins):
            assert (rows.groupby(by).size() >= 5).sum() == 2 ** len(by)


@pytest.mark.parametrize(
    "values", [[0] * 97 + [1] * 3, [0] * 50 + [0.5] * 47 + [1] * 3], ids=["two", "three"]
)
def test_a_mean_that_gives_a_small_count_is_redacted(values):
    frame = pd.DataFrame({"flag": values, "site": np.arange(100) % 2})
    [shown] = study_of(frame, [{"name": "t", "kind": "describe", "columns": ["flag"]}]).tables(str).values()
    [exact], [row] = shown.records(), release_analysis(shown).records()
    assert (exact["mean"], row["count"], row["mean"], row["sd"]) == (
        pytest.approx(np.mean(values)),
        100,
        None,
        None,
    )


def test_released_curves_follow_from_rounded_cumulative_counts_and_stay_close():
    exact = lf.simulate_statistics(ROWS, "hospital").kaplan_meier("time", "dead", "arm")
    curves = exact.release()
    both = curves.table.merge(exact.table, on=["group", "time"], suffixes=("", "_exact"))
    assert len(both) == len(exact.table)
    for _, own in both.groupby("group"):
        died = own.events_exact.cumsum()
        assert own.events.fillna(3).cumsum().tolist() == (np.ceil(died / 6) * 6 - 3).clip(lower=0).tolist()
        assert own.survival.tolist()[:-1] == pytest.approx(
            (1 - own.events.fillna(3) / own.at_risk).cumprod()[:-1],
            abs=0.01,  # this product has a bin's censored rows at risk to its end
        )
    assert (both.survival - both.survival_exact).abs().max() < 0.02
    assert curves.logrank.statistic == round(exact.logrank.statistic, 2)


@pytest.mark.slow
def test_a_released_figure_has_the_released_numbers_at_risk():
    exact = lf.simulate_statistics(ROWS, "hospital").kaplan_meier("time", "dead", "arm")
    figure = exact.release().plot()
    assert {int(text.get_text()) for text in figure.axes[1].texts} <= {*exact.release().table.at_risk}
    assert (RELEASED in figure.get_supxlabel(), NOT_FOR_PUBLICATION in exact.plot().get_supxlabel()) == (
        True,
        True,
    )


@pytest.mark.threat("T6")
def test_a_released_model_has_no_covariance_matrix_and_no_pull():
    fit = lf.simulate_statistics(ROWS, "hospital").glm("pressure ~ C(arm) * age + C(sex)")
    public = fit.release()
    assert (fit.cov_params().shape, len(fit.pulls), len(public.pulls)) == ((4, 4), 3, 0)
    assert public.table.equals(fit.table)
    with pytest.raises(lf.NotFoundError, match="no covariance matrix"):
        public.cov_params()


def test_ten_exposed_patients_give_a_model_which_is_released_unless_it_is_their_cross_table():
    exposed = [*ROWS.index[ROWS.relapse == 1][::40][:2], *ROWS.index[ROWS.relapse == 0][::40][:8]]
    study = lf.simulate_statistics(ROWS.assign(ecmo=ROWS.index.isin(exposed)), "hospital")
    assert study.glm("relapse ~ ecmo + age", "binomial").release().nobs == 600
    alone = study.glm("relapse ~ ecmo", "binomial")
    assert any("each term has a cell with fewer rows or events" in one for one in alone.notes)
    with pytest.raises(lf.FitError, match="it is not released"):
        alone.release()


@pytest.mark.threat("T6")
def test_a_group_of_one_centres_rows_and_one_more_is_released_without_the_digits_that_give_that_patient():
    rows = ROWS.assign(ecmo=(ROWS.index < 40) | (ROWS.index == 500))
    exact = lf.simulate_statistics(rows, "hospital").describe(["pressure"], by="ecmo")
    own, other = rows.pressure[:40].sum(), rows.pressure[500]
    read = [one.table["mean"][1] * one.table["count"][1] - own for one in (exact, exact.release())]
    assert (read[0], abs(read[1] - other) > 50) == (pytest.approx(other), True)


def test_analyses_whose_rows_differ_by_a_few_name_each_other():
    frame = ROWS.assign(
        site=ROWS.hospital, days=ROWS.time, flag=np.where(ROWS.index < 7, np.nan, ROWS.relapse)
    )
    frame["stage"] = np.where(ROWS.index < 15, None, np.array(["I", "II", "III"])[ROWS.stage - 1])
    formulas = {"all": "age ~ days", "seven fewer": "age ~ flag", "far": "age ~ stage"}
    tables = study_of(frame, [{"name": n, "kind": "glm", "formula": f} for n, f in formulas.items()]).tables(
        str
    )
    assert [one.neighbours for one in tables.values()] == [("seven fewer",), ("all",), ()]
    assert "1 to 7 more or fewer" in tables["all"].notes[-1]
    assert not any("more or fewer" in note for note in release_analysis(tables["all"]).notes)
    study = lf.simulate_statistics(frame, "hospital")
    study.glm("age ~ days")
    assert any("age ~ days" in note for note in study.glm("age ~ flag").notes)
