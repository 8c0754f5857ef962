"""Which labelled values among unlabelled ones stand for a missing value."""

import pytest

from ledgerfed.data.tables.formats.value_labels import with_labels

WEIGHTS, AGES = range(45, 130), range(30, 88)


@pytest.mark.parametrize(
    ("others", "labels", "missing"),
    [
        (WEIGHTS, {888: "Not asked"}, {888}),
        (WEIGHTS, {888: "888. Unknown", 999: "999 nicht erhoben"}, {888, 999}),
        (WEIGHTS, {500: "Scale broken", -7: "Skipped at visit 2"}, {500}),
        (range(50, 1500, 9), {888: "Not applicable"}, {888}),
        (range(30, 99), {99: "Not asked"}, {99}),
        (range(20), {0: "None", -1: "Not asked", 888: "Not applicable"}, {-1, 888}),
        ([0, 1], {9: "Not asked"}, {9}),
        ([], {888: "Not asked", 999: "Too ill"}, {888, 999}),
        (range(1, 10), {0: "no pain", 10: "worst", 88: "Asleep"}, {88}),
        (range(45, 55), {0: "no pain", 100: "worst"}, set()),
        (range(2, 7), {1: "never", 9: "always"}, set()),
        (range(3), {-3: "much worse", 3: "much better"}, set()),
        (AGES, {90: "90 or older"}, set()),
        (AGES, {99: "99 years"}, set()),
        (range(10, 60), {999: "999 or more"}, set()),
        (range(200, 250), {0: "none"}, set()),
        ([4], {1: "a", 2: "b", 3: "c", 99: "Other"}, set()),
    ],
)
def test_a_labelled_value_is_missing_by_where_it_lies_and_each_is_named(others, labels, missing):
    values, said = with_labels([*labels, *others], labels, series=False, keeps=lambda *_: False)
    assert values == [*(None if code in missing else code for code in labels), *others]
    assert all(repr(text) in " ".join(said) for text in labels.values())
