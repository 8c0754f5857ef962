"""A copied plan that takes the codebook's unit keeps the meaning of its numbers."""

import pytest

from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind, Entry
from ledgerfed.sdk.drafting.changes import apply_action
from ledgerfed.sdk.drafting.choices import (
    AnalysisChoices,
    Column,
    ColumnChoices,
    Condition,
    PlanChoices,
    Term,
)
from ledgerfed.sdk.drafts import FieldError


def take_unit(unit, condition):
    codebook = Codebook(entries=(Entry(column="FU", name="stay", kind=ColumnKind.NUMBER, unit=unit),), time=1)
    analysis = AnalysisChoices(
        time="stay", times=("14", "70"), predictors=(Term("stay", knots=("7", "21", "35")),)
    )
    defined = (Column(name="stay", kind=ColumnKind.NUMBER, unit="days"),)
    return apply_action(
        PlanChoices(
            columns={"stay": ColumnChoices(low="0", high="90")},
            defined=defined,
            analyses=(analysis,),
            subset=(condition,),
        ),
        "reset:stay",
        codebook,
    )


@pytest.mark.parametrize(
    ("unit", "numbers"), [("weeks", ("4", ("2", "10"), ("1", "3", "5"))), ("shifts", ("", (), ("", "", "")))]
)
def test_thresholds_times_and_knots_are_converted_or_asked_again(unit, numbers):
    plan = take_unit(unit, Condition("stay", ">=", "28"))
    assert (plan.subset[0].value, plan.analyses[0].times, plan.analyses[0].predictors[0].knots) == numbers
    assert "stay" not in plan.columns


def test_a_condition_that_the_lists_cannot_change_keeps_the_unit():
    with pytest.raises(FieldError, match="has numbers in days"):
        take_unit("weeks", Condition(expression="stay < 7 or stay > 70"))
