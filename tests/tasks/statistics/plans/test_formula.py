"""A formula is data: what the grammar takes, what it refuses, and that nothing in it runs."""

import ast
import builtins
import random
import re
from pathlib import Path

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.protocol.totals import Ask, Quantity
from ledgerfed.tasks.statistics.plans import formula as formula_module
from ledgerfed.tasks.statistics.plans.formula import parse
from ledgerfed.tasks.statistics.plans.planning import make_plan, require_derivable
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

CODEBOOK = {
    "y": {"range": [0, 1]},
    "x": {"range": [1, 9]},
    "w": {"range": [-3, 4]},
    "a": {"levels": ["p", "q", "r"]},
    "b c": {"levels": [0, 1]},
}


def spelled(text):
    return [":".join(factor.name for factor in term) for term in parse(text).terms]


@pytest.mark.parametrize(
    ("text", "terms"),
    [
        ("y~a*b*c", ["a", "b", "a:b", "c", "a:c", "b:c", "a:b:c"]),
        ("y ~ a + b + b:a + a:b + a + a:a", ["a", "b", "b:a"]),
        ("y ~\n I( x**2 )+\tnp.log( x ) + log(x) + sqrt(x)", ["I(x ** 2)", "np.log(x)", "sqrt(x)"]),
        ("y ~ C + I + Q + log + class + Größe + आयु", ["C", "I", "Q", "log", "class", "Größe", "आयु"]),
        ("y ~ C(Q('a + b')) + Q(\"it's ~\")", ["C(Q('a + b'))", 'Q("it\'s ~")']),
        ("y ~ C(a,Treatment( reference = -1 ))", ["C(a, Treatment(reference=-1))"]),
    ],
)
def test_a_formula_expands_into_its_terms(text, terms):
    assert spelled(text) == terms


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("", "ends too early"),
        ("y ~ x +", "ends too early"),
        ("y x", "'x' at character 3; begin with one outcome and ~"),
        ("y ~ x - 1", "none can be taken away"),
        ("y ~ 0 + x", "always has an intercept"),
        ("y ~ (a + b)*x", "multiply it out"),
        ("y ~ x^2", "I(x**2)"),
        ("y ~ I(x**4)", "'4' at character 10; I takes only x**2 and x**3"),
        ("y ~ np.exp(x)", "'np.exp' at character 5; a formula has names"),
        ("y ~ np.log(x + 1)", "np.log takes one column"),
        ("y ~ .pressure", 'Q("the name")'),
        ("y ~ blood pressure", 'Q("the name")'),
        ("y ~ C(a, Sum)", 'C(arm, Treatment("b")), or put it first among the levels'),
        ("y ~ x + x:a", "has x:a without a; write x*a"),
        ("y ~ x + np.log(y)", "has 'y' on both sides"),
        ('y ~ Q("\x1b[2J")', "\\x1b[2J"),
        ("y ~ " + "*".join(f"x{n}" for n in range(200)), "more than 100 terms"),
        ("y ~ " + "x + " * 300 + "x", "1,205 characters, and the limit is 1,000"),
        (None, "a formula is text"),
    ],
    ids=lambda value: repr(value)[:30],
)
def test_what_is_outside_the_grammar_gets_one_line_with_a_remedy(text, said):
    with pytest.raises(InvalidValueError, match=re.escape(said)) as refusal:
        parse(text)
    assert str(refusal.value).isprintable()


@pytest.mark.parametrize(
    "place",
    [
        "y ~ {}",
        "{} ~ x",
        "y ~ x + I({})",
        "y ~ C({})",
        "y ~ Q({})",
        "y ~ np.log({})",
        "y ~ x; {}",
        "y ~ C(a, Treatment({}))",
        "y ~ I(x ** {})",
        "y ~ x\n{}",
        "y ~ Q(f'{{{}}}')",
        'y ~ Q("x" + {})',
    ],
)
def test_python_in_a_formula_is_refused_and_does_not_run(place, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(InvalidValueError, match="cannot have"):
        make_plan([{"kind": "glm", "formula": place.format('open("ran", "w")')}], CODEBOOK)
    assert not list(tmp_path.iterdir())


def test_names_and_levels_that_look_like_code_stay_text(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    code, level = "open('ran', 'w')", "{0.__class__} %s =1+1 <b>"
    columns = {"y": {"range": [0, 9]}, code: {"levels": [level, code]}}
    text = f'y ~ C(Q("{code}"), Treatment("{code}"))'

    def answered():
        plan = read_plan(make_plan([{"kind": "glm", "formula": text}], columns).to_bytes())
        rows = rows_of({"y": [1, 2, 4], code: [code, level, level]}, plan, place="site")
        ask = Ask(0, "guards", (Quantity("count", 2),))
        return plan.regressions[0].terms[0].name, SiteAnswers(plan, rows, bytes(32)).answer(ask)[1]

    answered()  # imports and type hints use eval and exec themselves
    with monkeypatch.context() as patch:
        for name in ("eval", "exec", "compile"):
            patch.delattr(builtins, name)
        found = answered()
    assert found == (f"{text[4:]}[T.{level}]", [3, 0])
    assert not list(tmp_path.iterdir())


def test_the_task_has_no_way_to_evaluate_text():
    banned = {"eval", "exec", "query", "__import__", "ast", "patsy", "formulaic", "formula_api", "pickle"}
    task = Path(formula_module.__file__).parents[1]
    of_plans = [f"plans/{name}" for name in ("formula", "terms", "design", "planning", "variables")]
    of_kinds = [f"kinds/{path.stem}" for path in (task / "kinds").glob("*.py")]
    for name in (*of_plans, *of_kinds, "guards", "../../data/tables/conditions/levels", "site_sums/answers"):
        tree = ast.parse((task / f"{name}.py").read_text(encoding="utf-8"))
        for node in ast.walk(tree):
            used = (getattr(node, field, None) for field in ("id", "attr", "module", "name"))
            assert banned.isdisjoint(str(one).partition(".")[0] for one in used), name


@pytest.mark.ci
def test_fuzzed_formulas_are_refused_in_one_line_or_give_a_plan_that_members_derive():
    rng = random.Random(45)
    factors = ["x", "w", "a", "C(a)", 'Q("b c")', "np.log(x)", "I(w**2)", "sqrt(x)", "C(a, Treatment('q'))"]
    pieces = [*factors, *"~+*:(),='\"\\.-012 \n\0\x1b\u202e\ud800é{}[]#", "**", "C(", "I(", "Q(", "np.", "y"]
    accepted = 0
    for _ in range(2500):
        text = "y ~ " + rng.choice(factors)
        text += "".join(rng.choice("+++**:") + rng.choice(factors) for _ in range(rng.randrange(4)))
        for _ in range(rng.choice([0, 1, 1, 1, 2, 2, 3, 5, 30])):
            at = rng.randrange(len(text) + 1)
            text = text[:at] + rng.choice([*pieces, ""]) + text[at + rng.randrange(3) :]
        try:
            plan = make_plan([{"kind": "glm", "formula": text}], CODEBOOK)
        except InvalidValueError as error:
            line = str(error)
        else:
            accepted, line = accepted + 1, "; "
            again = f"{parse(text).outcome.name} ~ {' + '.join(spelled(text)) or 1}"
            assert parse(again) == parse(text), text
            require_derivable(read_plan(plan.to_bytes()))
        assert line.isprintable(), text
        assert "; " in line, text
        assert len(line) < 500, text
    assert 150 < accepted < 1500
