"""A regression's terms get readable labels from the codebook."""

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.results.statistics.labels import term_labels
from ledgerfed.tasks.statistics.plans.entries import written_column
from ledgerfed.tasks.statistics.plans.variables import variable_of

ENTRIES = {
    "arm": {"levels": ["placebo", "drug", "a:b"]},
    "age": {"range": [18, 110], "unit": "years"},
    "age group": {"levels": ["young", "old"]},
    "bili": {"range": [1, 50], "label": "bilirubin", "unit": "mg/dl"},
}
CODEBOOK = [variable_of(name, entry) for name, entry in ENTRIES.items()]
TIMES = "\N{MULTIPLICATION SIGN}"


def test_levels_stand_against_their_reference_and_numbers_have_their_units():
    labels = {
        "C(arm, Treatment('drug'))[T.placebo]": "arm: placebo against drug",
        "C(arm, Treatment('drug'))[T.a:b]": "arm: a:b against drug",
        'Q("age group")[T.old]': "age group: old against young",
        "age": "age (years)",
        "np.log(bili)": "log of bilirubin (mg/dl)",
        'age:Q("age group")[T.old]': f"age (years) {TIMES} age group: old against young",
    }
    assert term_labels(["Intercept", "I(age ** 2)", *labels], CODEBOOK) == labels


def test_two_terms_never_get_the_same_label():
    twins = [variable_of(name, {"range": [0, 1], "label": "dose"}) for name in "ab"]
    assert term_labels(["a", "b"], twins) == {}


def test_words_are_written_back_and_change_no_other_column():
    assert written_column(CODEBOOK[-1]) == ENTRIES["bili"]
    assert CODEBOOK[0].document().keys() == {"name", "low", "high", "levels", "skewed"}
    with pytest.raises(InvalidValueError, match="the unit of 'age' has 1 to 80 characters"):
        variable_of("age", {"range": [0, 1], "unit": "a\nb"})
