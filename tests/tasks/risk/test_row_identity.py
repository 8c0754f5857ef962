"""Patients of a generated table without ids stay the same when the table changes around them."""

from collections import Counter

import numpy as np
import pandas as pd
import pytest
from support.risk.trial_tables import BASELINE, trial

from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.tasks.risk.defaults import risk_configuration, risk_privacy
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.privacy.disclosure import Behind, sendable
from ledgerfed.tasks.risk.model.privacy.row_identity import with_corrections
from ledgerfed.tasks.risk.model.secure.sum_task import RiskSums

TABLE, LATER = trial(150, "A"), trial(120, "A", seed=1)
BASIS, _ = propose_basis(
    RiskData(TABLE, {}), RiskOptions("DIED", encoders=attributes_settings(None, BASELINE))
)


def cohort(table):
    return read_cohort(RiskData(table, {}), BASIS)


def names(table):
    return {*cohort(table).patients}


def unspent(table):
    present = names(table)
    spent = with_corrections(Spent().plus(map(Span, names(TABLE))), present)
    return [name for name in present if not spent.touches(Span(name))]


def test_identical_rows_are_different_patients():
    assert TABLE.duplicated([*BASELINE, "DIED"]).sum() > 20
    assert len(names(TABLE)) == cohort(TABLE).units == len(TABLE)
    assert len(names(pd.concat([TABLE, TABLE]))) == 2 * len(TABLE)


def test_order_spelling_and_unused_columns_change_no_patient(tmp_path):
    other = TABLE.sample(frac=1, random_state=0).iloc[:, ::-1].assign(CAUSE=1, DIED=lambda t: t["DIED"] == 1)
    other.astype({"AGE": int}).to_csv(tmp_path / "a.csv", sep=";", index=False)
    assert names(tmp_path / "a.csv") == names(TABLE)
    sent, line = sendable(cohort(other), BASIS, [Behind.of(cohort(TABLE))])
    assert (len(sent), line) == (len(TABLE), None)


def test_an_inserted_or_deleted_row_is_one_patient():
    assert len(names(TABLE.drop(index=0)) ^ names(TABLE)) == 1
    longer = pd.concat([TABLE.head(1), TABLE])
    assert len(names(longer) ^ names(TABLE)) == len(unspent(longer)) == 1
    sent, line = sendable(cohort(longer), BASIS, [Behind.of(cohort(TABLE))])
    assert len(sent) == len(TABLE)
    assert line.startswith("1 new case")


@pytest.mark.parametrize("each", [1, 3])
def test_a_corrected_row_does_not_count_as_two_patients_behind_a_difference(each):
    rows = TABLE.groupby("DIED").head(each).index
    now = cohort(TABLE.assign(AGE=TABLE["AGE"].mask(TABLE.index.isin(rows), TABLE["AGE"] + 0.5)))
    sent, _ = sendable(now, BASIS, [Behind.of(cohort(TABLE))], b"secret")
    held = Counter(now.y[~np.isin(now.patients, sent.patients)])
    assert min(held[0], held[1]) + each >= BASIS.min_events


def test_new_twins_of_summed_patients_are_unspent_with_their_own_outcomes():
    both = pd.concat([LATER, TABLE]).sort_values("DIED")
    found, fresh = cohort(both), {*unspent(both)}
    outcomes = Counter(y for name, y in zip(found.patients, found.y, strict=True) if name in fresh)
    assert outcomes == Counter(LATER["DIED"])


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "change",
    [
        lambda t: t.assign(DIED=1 - t["DIED"]),
        lambda t: t.assign(AGE=t["AGE"] + 0.5),
        lambda t: t.assign(AGE=t["AGE"].mask(t.index == 3, 101), DIED=t["DIED"].mask(t.index == 3, 1)),
        lambda t: t.assign(id=np.arange(len(t))),
    ],
    ids=["outcomes", "a column", "a row", "ids are added"],
)
def test_a_corrected_row_stays_spent(change):
    assert names(change(TABLE)) - names(TABLE)
    assert not unspent(change(TABLE))


def test_rows_stay_spent_when_their_ids_are_removed():
    spent = with_corrections(Spent().plus([Span("unit 1"), Span("slice 3")]), names(TABLE), "unit ")
    assert all(spent.touches(Span(f"unit {name}")) for name in names(TABLE))


def test_only_new_rows_make_a_further_secure_sum():
    now = [cohort(TABLE)]
    config = with_privacy(risk_configuration("x", BASIS, 5), risk_privacy(BASIS, 150))
    run = SumRun(config, [RiskSums(lambda: now[0], BASIS, bytes([k])) for k in range(5)])
    while run.is_due():
        run.play()
    for table, is_due in (
        (TABLE[::-1], False),
        (TABLE.assign(AGE=TABLE["AGE"] + 0.5), False),
        (pd.concat([LATER, TABLE]), True),
    ):
        now[0] = cohort(table)
        assert run.is_due() == is_due
