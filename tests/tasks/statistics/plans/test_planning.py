"""From analyses and a codebook to the plan, and a member's check of another organisation's plan."""

import random
import re
from dataclasses import replace

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import Variable, read_plan
from ledgerfed.tasks.statistics.plans.planning import make_plan, require_derivable

COLUMNS = {
    "age": {"range": [18, 110]},
    "change": {"range": [-2, 3]},
    "days": {"range": [0, 400]},
    "smokes": {"range": [0, 1]},
    "dead": {"levels": ["0", "1"]},
    "arm": {"levels": ["a", "b"]},
    "stage": {"levels": [1, 2, 3]},
}
TABLE = {"kind": "describe", "columns": ["age", "dead", "smokes"], "by": "arm"}
CURVES = {"kind": "kaplan_meier", "time": "days", "event": "dead"}
COX = {"kind": "cox", "formula": "days ~ age + arm", "event": "dead"}


def glm(formula, family="binomial"):
    return {"kind": "glm", "formula": formula, "family": family}


def test_a_plan_keeps_only_the_columns_that_it_uses_and_reads_back():
    plan = make_plan([COX, CURVES | {"by": None}], COLUMNS, min_cell=3)
    assert [variable.name for variable in plan.variables] == ["age", "days", "dead", "arm"]
    assert [analysis.name for analysis in plan.analyses] == ["kaplan_meier", "cox"]
    assert read_plan(plan.to_bytes()) == plan


def test_a_range_is_taken_as_typed_and_rounded_outwards():
    columns = {"a": {"range": [0.1, 0.3]}, "b": {"range": (-1e-9, 1e-9)}}
    plan = make_plan([{"kind": "describe", "columns": ["a", "b"]}], columns)
    assert plan.variables == (Variable("a", 100_000, 300_000), Variable("b", -1, 1))


def test_the_ranges_of_terms_follow_by_interval_arithmetic():
    formula = (
        "dead ~ age*arm + change*age + I(change**2) + I(change**3) + log(age) + log1p(days) + sqrt(days)"
    )
    terms = make_plan([glm(formula)], COLUMNS).regressions[0].terms
    assert {term.name: (term.low / 1e6, term.high / 1e6) for term in terms if not term.is_indicator} == {
        "age": (18, 110),
        "age:arm[T.b]": (0, 110),
        "change": (-2, 3),
        "change:age": (-220, 330),
        "I(change ** 2)": (0, 9),
        "I(change ** 3)": (-8, 27),
        "log(age)": (2.890371, 4.700481),
        "log1p(days)": (0, 5.993962),
        "sqrt(days)": (0, 20),
    }


def test_time_bins_run_from_zero_to_the_end_of_the_range():
    edges = make_plan([CURVES], COLUMNS, round_to=None).curves[0].edges
    assert (len(edges), edges[:3], edges[-2:]) == (65, (0, 97_700, 391_000), (388_000_000, 400_000_000))
    chosen = make_plan([CURVES | {"times": [90, 0.5, 90]}], COLUMNS, round_to=None).curves[0].edges
    assert chosen == (0, 500_000, 90_000_000, 400_000_000)


def test_without_flags_the_asked_times_or_round_ones_join_the_usual_bins():
    usual = [
        -(-edge // 10**6) * 10**6 for edge in make_plan([CURVES], COLUMNS, round_to=None).curves[0].edges
    ]
    (plain,) = make_plan([CURVES], COLUMNS).curves
    assert (plain.times, {*plain.edges}) == ((), {*usual, *range(0, 400_000_000, 20_000_000)})
    (asked,) = make_plan([CURVES | {"times": [90, 0.5, 90]}], COLUMNS).curves
    assert (asked.times, {*asked.edges}) == ((500_000, 90_000_000), {*usual, *asked.times})


def test_guards_cover_what_a_matrix_would_open():
    plan = make_plan([glm("dead ~ smokes + arm"), TABLE], COLUMNS, round_to=None)
    assert [guard.removeprefix("rows with ") for guard in plan.regressions[0].guards] == [
        *("events", "rows without an event", "arm = a", "arm = b", "smokes above 0", "smokes below 1"),
        *(f"dead = {dead} and arm = {arm}" for dead in "01" for arm in "ab"),
        *(f"smokes {end} and arm = {arm}" for end in ("above 0", "below 1") for arm in "ab"),
    ]
    guards = make_plan([glm("days ~ arm*stage", "poisson")], COLUMNS).regressions[0].guards
    assert (guards[0], guards[-1], len(guards)) == (
        "rows with days above 0",
        "rows with arm = b and stage = 3",
        12,
    )


@pytest.mark.parametrize(
    ("analysis", "said"),
    [
        (
            {"kind": "anova"},
            "the kind 'anova'; set kind to one of describe, kaplan_meier, cumulative_incidence, glm",
        ),
        (TABLE | {"group": "arm"}, "no setting 'group'; it takes name, kind, columns, by"),
        (TABLE | {"columns": ["Age"]}, "write 'age' if that is meant, or add under [columns]: Age = {range"),
        (TABLE | {"by": "dead"}, "'dead' makes the groups, whose sizes are shown; leave it out of columns"),
        (TABLE | {"by": "age"}, "by needs the levels of 'age'"),
        (CURVES | {"event": None}, 'event is missing; write one text, such as event = "dead"'),
        (CURVES | {"event": "stage"}, "has two values, and 'stage' has the levels '1', '2', '3'"),
        (CURVES | {"event": "age"}, "has two values, and 'age' has the range [18, 110]"),
        (CURVES | {"time": "change"}, "cannot be negative, and the range of 'change' begins at -2"),
        (CURVES | {"times": [30, 500]}, "times has 500, and 'days' runs from 0 to 400"),
        (COX | {"formula": "days ~ dead"}, "the event 'dead' also stands in the formula"),
        (glm("dead ~ age", "logit"), "got 'logit'"),
        (glm("dead ~ C(age)"), "C(age) needs the levels of 'age'"),
        (glm("dead ~ log(arm)"), "log(arm) needs numbers"),
        (glm("dead ~ log(days)"), "begins at 0; raise that, or use np.log1p"),
        (glm("dead ~ sqrt(change)"), "needs values from 0 on"),
        (glm("dead ~ arm + C(arm)"), "spells the category 'arm' in two ways"),
        (glm("dead ~ C(arm, Treatment('z'))"), "no level 'z'; choose the reference among 'a', 'b'"),
        (
            glm("dead ~ stage*arm*age*days*change*smokes + log(age)*sqrt(days)*log1p(days)"),
            "makes 103 terms, and the limit is 100",
        ),
        (glm("log(age) ~ arm", "poisson"), "cannot be log(age)"),
        (glm("arm ~ age", "gaussian"), "arm needs numbers"),
    ],
)
def test_a_wrong_analysis_gets_one_line(analysis, said):
    with pytest.raises(InvalidValueError, match=re.escape(said)):
        make_plan([analysis], COLUMNS)


@pytest.mark.parametrize(
    ("entry", "said"),
    [
        ([0, 1], "takes {range = [LOW, HIGH]} or"),
        ({"range": [1, 1]}, "the lowest value and a higher one"),
        ({"range": ["0", "1"]}, "numbers without quotes, got '0'"),
        ({"range": [0, float("inf")]}, "finite numbers"),
        ({"levels": [0, 1], "skewed": True}, "write true beside a range"),
        ({"levels": "NY"}, "is a list such as"),
        ({"levels": [1, "1.0"]}, "the levels '1' and '1.0' of 'dead' are the same"),
        ({"levels": ["a", ""]}, "a missing value needs none"),
        ({"levels": ["yes", "no"]}, "the second level is the event, and 'dead' has the levels 'yes', 'no'"),
        ({"levels": [1, 0]}, "put '0' first"),
        ({"levels": ["N", "Y"], "range": [0, 1]}, "the level 'N' of 'dead' is no number in its range [0, 1]"),
    ],
)
def test_a_wrong_entry_of_the_codebook_gets_one_line(entry, said):
    with pytest.raises(InvalidValueError, match=re.escape(said)):
        make_plan([CURVES], COLUMNS | {"dead": entry})


def test_a_plan_beyond_one_sum_is_refused():
    columns = {f"x{n}": {"range": [0, 9]} for n in range(60)}
    table = {"kind": "describe", "columns": [*columns], "by": "site"}
    with pytest.raises(InvalidValueError, match="numbers in one sum, and at most 16,384 fit"):
        make_plan([table], columns | {"site": {"levels": range(8)}})


@pytest.mark.ci
def test_any_value_anywhere_in_a_plan_gives_a_plan_or_one_line():
    rng = random.Random(4)
    values = [None, True, -1, 2.5, 10**400, float("nan"), "", "age", "a\nb", [], [[]], [0, 1], ["a", 1], {}]
    values += [{"a": 1}, [{}], [float("nan"), 1], [0, 1e30], "\ud800", ["\ud800", "b"]]
    for _ in range(800):
        analyses = [dict(one) for one in (TABLE, CURVES, COX, glm("dead ~ I(age**3)"))]
        given = {"analyses": analyses, "columns": {name: dict(one) for name, one in COLUMNS.items()}}
        target = rng.choice([*analyses, *given["columns"].values(), given["columns"], given])
        keys = ["min_cell", "rows_per_column"] if target is given else ["name", "times", "range", "levels"]
        target[rng.choice([*target, *keys])] = rng.choice(values)
        try:
            plan, line = make_plan(**given), ""
            require_derivable(read_plan(plan.to_bytes()))
        except InvalidValueError as error:
            line = str(error)
        assert line.isprintable()


def test_a_member_refuses_a_plan_that_its_formula_does_not_give():
    plan = make_plan([TABLE, CURVES, COX], COLUMNS)
    require_derivable(plan)
    (fit,), (curves,) = plan.regressions, plan.curves
    narrow = (fit.terms[0], replace(fit.terms[1], high=20_000_000))
    for change in ({"guards": fit.guards[:-1]}, {"terms": narrow}, {"formula": "days ~ smokes + arm"}):
        with pytest.raises(InvalidValueError, match="analysis 'cox': its terms or guards do not follow"):
            require_derivable(replace(plan, regressions=(replace(fit, **change),)))
    with pytest.raises(InvalidValueError, match="its bins do not end with the range, at 400"):
        require_derivable(replace(plan, curves=(replace(curves, edges=curves.edges[:-1]),)))
