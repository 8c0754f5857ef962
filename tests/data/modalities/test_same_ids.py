"""The spelling by which ids are linked."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from ledgerfed.data.modalities.patients.same_ids import compact, is_distinctive


@pytest.mark.parametrize(
    ("written", "linked"),
    [
        ("943 076 5919", "9430765919"),
        ("943\N{NO-BREAK SPACE}076\N{EN DASH}5919", "9430765919"),
        ("\N{ZERO WIDTH NO-BREAK SPACE}09430765919.0", "9430765919"),
        ("\N{FULLWIDTH LATIN CAPITAL LETTER P}-007", "p7"),
        ("ab_12/3", "ab123"),
        ("1-02", "102"),
        ("1.02", "1.02"),
        ("756.1234.5678.90", "7561234567890"),
        ("000", "0"),
        (" - ", ""),
    ],
)
def test_separators_case_and_padding_do_not_count(written, linked):
    assert compact(written) == linked


@settings(max_examples=200, derandomize=True)
@given(st.text("0017.,-_ pP\N{COMBINING CARON}\N{LATIN SMALL LETTER SHARP S}j", max_size=10))
def test_a_second_application_changes_nothing(name):
    assert compact(compact(name)) == compact(name)


def test_short_ids_that_are_grouped_differently_may_be_different_patients():
    assert all(map(is_distinctive, ["943 076 5919", "P-007", "123", "pump 1"]))
    assert not any(map(is_distinctive, ["1-23", "12-3", "-5", "ab-c"]))
