"""A value stays spent however its subject is spelled."""

import pytest

from ledgerfed.node.training.spent import Span, Spent


@pytest.mark.threat("H2")
@pytest.mark.parametrize(
    ("sent", "now"),
    [("007", "7"), ("12", "12.0"), ("P-001", "p-1"), ("unit 007", "unit 7"), ("Müller ", "Mu\u0308ller")],
)
def test_an_id_that_a_spreadsheet_has_written_again_stays_spent(sent, now):
    assert Spent().plus([Span(sent)]).touches(Span(now))


@pytest.mark.parametrize(
    ("sent", "other"), [("10", "1"), ("101", "11"), ("0", ""), ("P1-1", "P10-1"), ("1.5", "15")]
)
def test_other_ids_are_not_spent(sent, other):
    assert not Spent().plus([Span(sent)]).touches(Span(other))


def test_spans_of_time_touch_at_their_ends_and_no_further():
    spent = Spent().plus([Span("", 10, 20)])
    assert [spent.touches(Span("", *ends)) for ends in ((0, 9), (0, 10), (20, 30), (21, 30))] == [
        False,
        True,
        True,
        False,
    ]
