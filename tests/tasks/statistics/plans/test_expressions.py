"""The grammar of filters and derived columns: what each form gives, and one line for all else."""

import random
from collections import UserDict
from contextlib import suppress

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from ledgerfed.data.tables.conditions.expressions import columns_in, evaluate_expression, evaluate_filter
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.plans.derived_columns import codebook_of
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.plans.variables import require_described

NA = np.nan
COLUMNS = {
    "x": {"range": [-10, 10]},
    "body mass": {"range": [0, 200]},
    "arm": {"levels": ["a", "b", "Ward #1"]},
    "smokes": {"levels": ["no", "yes"]},
    "grade": {"levels": [1, 2, 5]},
    "seen": {"date": True},
}
CODEBOOK = codebook_of(COLUMNS)
VALUES = {
    "x": np.array([-1, 1, 4, NA]),
    "body mass": np.array([50, 60, NA, 80]),
    "arm": np.array([0, 1, 2, NA]),
    "smokes": np.array([1, 0, NA, 1]),
    "grade": np.array([0, 1, 2, NA]),
    "seen": np.array([18261, 18262, 18263, NA]),  # the second is 1 January 2020
}


def plan_with(text):
    return make_plan([{"kind": "describe", "columns": ["x"], "subset": text}], COLUMNS)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("-x + 2 * x - 6 / 4", [-2.5, -0.5, 2.5, NA]),
        ('Q("body mass") / x', [-50, 60, NA, NA]),
        ("min(x, 2, 3) + max(x, 0)", [-1, 2, 6, NA]),
        ("abs(x)", [1, 1, 4, NA]),
        ("sqrt(x)", [NA, 1, 2, NA]),
        ("np.log(x)", [NA, 0, np.log(4), NA]),
        ("x < 1", [1, 0, 0, NA]),
        ("x <= 1", [1, 1, 0, NA]),
        ("x != 1", [1, 0, 1, NA]),
        ("0 < x < 4", [0, 1, 0, NA]),
        ("x in [-1, 4]", [1, 0, 1, NA]),
        ("(x > 0) + (x >= 4)", [0, 1, 2, NA]),
        ("arm == 'b'", [0, 1, 0, NA]),
        ("'b' != arm", [1, 0, 1, NA]),
        ("arm not in ('a', 'b')", [0, 0, 1, NA]),
        ("arm == 'Ward #1'", [0, 0, 1, NA]),
        ("not smokes", [0, 1, NA, 0]),
        ("smokes == True", [1, 0, NA, 1]),
        ("grade >= 2", [0, 1, 1, NA]),
        ("grade == 5.0", [0, 0, 1, NA]),
        ("missing(x) + missing(smokes)", [0, 0, 1, 1]),
        ("where(smokes, x, 0)", [-1, 0, NA, NA]),
        ("where(missing(x), 0, x)", [-1, 1, 4, 0]),
        ("seen >= '2020-01-01'", [0, 1, 1, NA]),
        ("seen == '2020-01-01'", [0, 1, 0, NA]),
        ("seen - '2019-12-01'", [30, 31, 32, NA]),
    ],
)
def test_each_form_gives_its_numbers(text, expected):
    np.testing.assert_array_equal(evaluate_expression(text, VALUES, CODEBOOK).numbers, expected)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("cut(x, [-1, 1, 4])", [None, "(-1, 1]", "(1, 4]", None]),
        ("cut(x, [-1, 1, 4], right=False)", ["[-1, 1)", "[1, 4)", None, None]),
        ("cut(x, [-5, 0, 5], labels=['low', 'high'])", ["low", "high", "high", None]),
        ("where(x > 1, 'other', arm)", ["a", "b", "other", None]),
    ],
)
def test_each_category_gives_its_levels(text, expected):
    found = evaluate_expression(text, VALUES, CODEBOOK)
    assert [None if np.isnan(at) else found.levels[int(at)] for at in found.numbers] == expected


@pytest.mark.parametrize(
    ("texts", "expected"),
    [
        (("x > 0 and smokes", "(x > 0) & smokes"), [0, 0, 0, 0, 1, NA, 0, NA, NA]),
        (("x > 0 or smokes", "(x > 0) | smokes"), [0, 1, NA, 1, 1, 1, NA, 1, NA]),
        (("not x > 0", "~(x > 0)"), [1, 1, 1, 0, 0, 0, NA, NA, NA]),
    ],
)
def test_logic_has_three_values_as_in_r(texts, expected):
    values = {"x": np.repeat([0, 1, NA], 3), "smokes": np.tile([0, 1, NA], 3)}
    for text in texts:
        np.testing.assert_array_equal(evaluate_filter(text, values, CODEBOOK), expected)


def test_the_columns_of_an_expression_are_neither_its_functions_nor_its_texts():
    assert {*columns_in("np.log(Q('body mass')) > max(x, 1) or arm == 'grade'")} == {"body mass", "x", "arm"}


REFUSED = [
    ("x.real > 0", "a name with a dot"),
    ("x.__class__ == 1", "a name with a dot"),
    ("x.sum() + x > 0", "is not allowed"),
    ("len(x) > 0", "is not allowed"),
    ("np.sin(x) > 0", "is not allowed"),
    ("max(*x) > 0", "is not allowed"),
    ("log(x, base=2) > 0", "is not allowed"),
    ("x[0] > 0", "is not allowed"),
    ("(lambda: x)", "is not allowed"),
    ("[x for x in arm]", "is not allowed"),
    ("f'{x}' == 'a'", "is not allowed"),
    ("x ** 2 > 1", "is not allowed"),
    ("x % 2 == 1", "is not allowed"),
    ("x is None", "write == or missing(x)"),
    ("x = 1", "write == to compare"),
    ("x > 0 # adults", "cannot be read"),
    ("x > 0\nx", "cannot be read"),
    ("x > 1e999", "no number up to 1e30"),
    ("x > " + "9" * 400, "no number up to 1e30"),
    ("x > 0 or " * 10_000 + "x > 0", "at most 500 characters"),
    ("(" * 240 + "x > 0" + ")" * 240, "cannot be read"),
    ("-" * 400 + "x > 0", "too many parts"),
    ("arm == 'c'", "is no level; choose among 'a', 'b'"),
    ("grade in [1, 3]", "is no level"),
    ("arm > 'a'", "compare it with == or in"),
    ("x > '1.5'", "write a number without quotes"),
    ("seen > '2020-02-30'", 'a date as "2020-01-31"'),
    ("x", "is no condition"),
    ("x & x < 5", "is no condition"),
    ("x > 1 && x < 5", "cannot be read"),
    ("x in 1", "is no list"),
    ("missing(cut(x, [1, 1]))", "are no edges"),
    ("missing(cut(x, [0, 1, 2], labels=['a']))", "give 2 different texts"),
    ("weight > 0", "'weight' has no range or levels"),
    ("1 < 2", "uses no column"),
    (" ", "an expression is a text"),
]


@pytest.mark.parametrize(("text", "words"), REFUSED, ids=[text[:30] for text, _ in REFUSED])
def test_anything_else_is_refused_in_one_short_line(text, words):
    with pytest.raises(InvalidValueError) as raised:
        plan_with(text)
    [line] = str(raised.value).splitlines()
    assert words in line
    assert len(line) < 450


@pytest.mark.parametrize("form", ["not {}", "({}) == 1", "({}) in [0, 1]", "where({}, True, False)"])
def test_a_deep_expression_reads_its_column_once(form):
    """Twice at each depth would never end for the 120 depths that an expression may have."""
    read, text = [], "x > 0"

    class Counted(UserDict):
        def __getitem__(self, name):
            read.append(name)
            return super().__getitem__(name)

    for _ in range(4):
        text = form.format(text)
    evaluate_filter(text, Counted(smokes=VALUES["smokes"], x=VALUES["x"]), CODEBOOK)
    assert read.count("x") == 1


LEAVES = [
    *("x", "arm", "smokes", "grade", "seen"),
    *("Q('body mass')", "Q('')", "Q(x)", "other", "0", "1", "-2.5", "1e30", "1e400", "9" * 320, "2j"),
    *("True", "None", "...", "b'a'", "''", "'a'", "'yes'", "'nan'", "'2020-01-01'", "[]", "()", "{}"),
]
SIGNS = ["+", "-", "*", "/", "**", "<", ">=", "==", "!=", "in", "is", "and", "or", "&", "|"]
FORMS = [
    *(f"({{}} {sign} {{}})" for sign in SIGNS),
    *("-{}", "(not {})", "~{}", "log({})", "missing({})", "min({}, {})", "where({}, {}, {})", "[{}, {}]"),
    *("({} in [{}, {}])", "cut({}, [{}, {}])", "cut({}, [0, 1], labels=[{}])", "cut({}, [0, 1], right={})"),
    *("{}.x", "{}[{}]", "({})({})", "where(x > 0, {}, {})"),
]


def expression(rng, depth):
    if not depth or rng.random() < 0.3:
        return rng.choice(LEAVES)
    return rng.choice(FORMS).format(*(expression(rng, depth - 1) for _ in range(3)))


def test_a_column_without_a_name_is_refused():
    with pytest.raises(InvalidValueError):
        require_described("Q('') > 1", CODEBOOK)


@settings(max_examples=15)
@given(seed=st.integers(0, 2**32), noise=st.binary(max_size=6))
def test_no_text_raises_anything_but_one_line_and_a_filter_that_a_plan_takes_has_a_value(seed, noise):
    rng = random.Random(seed)
    for text in ("x > " + noise.decode("latin-1"), *(expression(rng, 3) for _ in range(30))):
        with suppress(InvalidValueError):
            require_described(text, CODEBOOK)
            assert evaluate_expression(text, VALUES, CODEBOOK).numbers.shape == (4,)
        try:
            filters, lines = plan_with(text).describe[0].subset, [""]
        except InvalidValueError as error:
            filters, lines = (), str(error).splitlines()
        assert len(lines) == 1
        for one in filters:
            assert {*np.nan_to_num(evaluate_filter(one, VALUES, CODEBOOK))} <= {0, 1}
