"""A new kind of analysis needs its record, and a row in the table of each layer; no other code knows of it.

The kind here counts the rows above a limit. CONTRIBUTING.md has the recipe.
"""

import ast
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from support.statistics.method_studies import COLUMNS, TABLE, cohort, run_of, shown_of

import ledgerfed
from ledgerfed.consensus.totals.statistics.figures import DONE, INCONSISTENT
from ledgerfed.consensus.totals.statistics.figures import table_of as certified_table
from ledgerfed.consensus.totals.statistics.kinds import table as consensus
from ledgerfed.membership.disclosure import disclosure_for
from ledgerfed.protocol.document import Sparse
from ledgerfed.protocol.statistics import analysis_plan as protocol
from ledgerfed.protocol.totals import COUNT, Ask, Quantity
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.kinds import table as results
from ledgerfed.results.statistics.parts import flow_if_filtered
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.text import count_text
from ledgerfed.results.value import Grid
from ledgerfed.tasks.statistics.kinds import table as task
from ledgerfed.tasks.statistics.output_checks import reasons_to_check
from ledgerfed.tasks.statistics.plans import planning
from ledgerfed.tasks.statistics.plans.successor import as_written
from ledgerfed.tasks.statistics.row_sets import sources_of
from ledgerfed.tasks.statistics.settings import analysis_in_words
from ledgerfed.tasks.statistics.subsets import apply_filters

# 1. The protocol: a record, and a field of the plan.


@dataclass(frozen=True, slots=True)
class Above(Sparse):
    name: str
    column: str
    limit: int
    subset: tuple[str, ...] = ()

    @property
    def kind(self):
        return "above"


@dataclass(frozen=True, slots=True)
class PlanWithAbove(protocol.AnalysisPlan):
    above: tuple[Above, ...] = ()


OF_PROTOCOL = protocol.Kind(field="above", subject="a count", sums="the rows above its limit")

# 2. Consensus: the sums.


def steps(plan, analysis, index, consent):
    reply = yield Ask(index, "above", (Quantity(COUNT, 2),))
    ((above, rows),) = reply.values
    if not 0 <= above <= rows:
        return certified_table(analysis, INCONSISTENT)
    return certified_table(analysis, DONE, rows=rows, left_out=0) | {"above": above}


OF_CONSENSUS = consensus.Kind(
    steps=steps, widest_asks=lambda plan, analysis: (), cells=lambda plan, analysis: ()
)

# 3. The task: the plan, and a site's answers.


class Answers:
    def __init__(self, plan, analysis, rows):
        filtered, _ = apply_filters(rows, analysis.subset, plan)
        self.is_above = filtered.values[analysis.column] > analysis.limit

    def answer(self, ask):
        return [[int(self.is_above.sum()), len(self.is_above)]] if ask.step == "above" else None

    def compare_means(self, table):
        return ()

    def find_doubts(self, result, site):
        return ()


OF_TASK = task.Kind(
    keys={"above": ("column", "limit")},
    plan=lambda name, entry, subset, context: Above(name, entry["column"], entry["limit"], subset),
    written=lambda analysis: {"column": analysis.column, "limit": analysis.limit},
    require_derivable=None,
    columns=lambda analysis: [analysis.column],
    weights=lambda analysis: None,
    in_words=lambda analysis: f"count of {analysis.column} above {analysis.limit}",
    answers=Answers,
    select=lambda plan, analysis, rows: rows.has([analysis.column]),
    count_cells=lambda plan, analysis, rows: (),
    row_sets=lambda analysis, table, plan, whole: [
        replace(whole, columns=sources_of([analysis.column], plan))
    ],
)

# 4. Results: the rows, and their release.


def fill(empty, analysis, plan, names):
    return replace(empty, rows=((empty.table["above"],),), parts=flow_if_filtered(analysis, empty.table))


def release(bare, exact, analysis, plan, rule):
    rows = ((rule.count(exact.table["above"]),),)
    return replace(bare, rows=rows, table={"rows": rule.count(exact.table["rows"])})


OF_RESULTS = results.Kind(
    title=lambda analysis: f"Rows with {analysis.column} above {analysis.limit}",
    header=lambda analysis, plan: ("count",),
    fill=fill,
    propensity=lambda analysis: None,
    explain_too_few=lambda analysis, table, plan: "add rows",
    explain_failure=None,
    clusters_patients=False,
    why_withheld=None,
    release=release,
    ends_flow_with_own_total=False,
    compared_terms=None,
    has_events=lambda analysis: False,
    grid=lambda result, analysis: Grid(("count",), ((count_text(result.rows[0][0]),),)),
    figures=lambda result, analysis: (),
)

ROWS = {protocol: OF_PROTOCOL, consensus: OF_CONSENSUS, task: OF_TASK, results: OF_RESULTS}
OLD = {"kind": "above", "column": "age", "limit": 70}


@pytest.fixture
def with_new_kind(monkeypatch):
    for layer, row in ROWS.items():
        monkeypatch.setitem(layer.KINDS, Above, row)
    monkeypatch.setattr(protocol, "AnalysisPlan", PlanWithAbove)
    monkeypatch.setattr(planning, "AnalysisPlan", PlanWithAbove)
    protocol.read_plan.cache_clear()
    yield
    protocol.read_plan.cache_clear()


def test_a_new_kind_is_planned_summed_shown_and_released(with_new_kind):
    patients = cohort()
    treated = patients[patients.arm == "treated"]
    run = run_of([TABLE, OLD | {"subset": "arm == 'treated'"}, OLD | {"limit": 88}])
    _, old, oldest = shown_of(run).values()

    assert old.rows == (((treated.age > 70).sum(),),)
    assert [row[1:] for row in old.part("flow").rows] == [(0, 200), (100, 100), (0, 100)]
    assert table_of(old).title == "Rows with age above 70"
    assert release_analysis(old).rows == ((5 * round((treated.age > 70).sum() / 5),),)
    assert 0 < oldest.rows[0][0] < 5
    assert release_analysis(oldest).rows == ((None,),)

    plan = old.plan
    assert analysis_in_words(old.analysis) == "1: count of age above 70; only rows with arm == 'treated'"
    assert "for a count, shares of the rows above its limit" in disclosure_for(run.config).holds(run.config)
    assert as_written(plan).finished() == plan


def test_a_new_kind_is_checked_for_neighbours(with_new_kind):
    shown = shown_of(run_of([OLD, OLD | {"subset": "age < 89"}]))
    reasons = reasons_to_check(shown["0"].plan, list(shown.values()), {})
    assert "Subtracting the results can show the patients" in reasons["0"][0]


@pytest.mark.parametrize("layer", [consensus, results])
def test_a_kind_without_its_row_is_not_taken_for_another(with_new_kind, monkeypatch, layer):
    monkeypatch.delitem(layer.KINDS, Above)
    with pytest.raises(KeyError, match="Above"):
        shown_of(run_of([OLD]))


def test_every_layer_has_a_row_for_every_kind():
    assert list(protocol.KINDS) == list(protocol.Analysis.__args__)
    for layer in (consensus, task, results):
        assert list(layer.KINDS) == list(protocol.KINDS)
    with pytest.raises(ledgerfed.InvalidValueError, match="has the kind 'above'"):
        planning.make_plan([OLD], COLUMNS)


def test_few_files_ask_for_the_kind_of_an_analysis():
    kinds = {kind.__name__ for kind in protocol.KINDS}
    package = Path(ledgerfed.__file__).parent
    asking = set()
    for path in (*package.rglob("*.py"), *(package.parent / "api").rglob("*.py")):
        text = path.read_text(encoding="utf-8")
        if "protocol.statistics." not in text:
            continue
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.MatchClass):
                tested = node.cls
            elif isinstance(node, ast.Call) and getattr(node.func, "id", "") == "isinstance":
                tested = node.args[1]
            else:
                continue
            if any(getattr(name, "id", "") in kinds for name in ast.walk(tested)):
                asking.add(path.name)
    assert asking == {
        "analysis_plan.py",
        "cases.py",
        "headline.py",
        "model_validations.py",
        "result_sections.py",
    }
