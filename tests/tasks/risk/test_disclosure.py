from dataclasses import replace

import numpy as np
import pytest
from support.risk.risk_sites import cohorts, sites

from ledgerfed.tasks.risk.model.privacy.disclosure import Behind, sendable, shortage
from ledgerfed.tasks.risk.model.privacy.masking import masked


@pytest.fixture(scope="module")
def member():
    basis, found = cohorts(*sites(4))
    return basis, found[0]


def without(cohort, events, others):
    kept = np.ones(len(cohort), bool)
    kept[np.flatnonzero(cohort.y == 1)[:events]] = kept[np.flatnonzero(cohort.y == 0)[:others]] = False
    return cohort[kept]


def test_four_events_or_four_non_events_are_too_few(member):
    basis, cohort = member
    assert shortage(without(cohort, cohort.events - 5, 0), basis) is None
    assert shortage(without(cohort, cohort.events - 4, 0), basis).startswith("4 events from 4 units")
    said = shortage(without(cohort, 0, len(cohort) - cohort.events - 4), basis)
    assert said.startswith("4 non-events")
    assert "receives the model but sends nothing" in said


def test_many_events_of_one_patient_are_too_few(member):
    basis, cohort = member
    units = np.where(cohort.y == 1, "the one", cohort.cases.units).astype(object)
    assert "from 1 unit," in shortage(replace(cohort, cases=replace(cohort.cases, units=units)), basis)


@pytest.mark.parametrize(("events", "others", "waits"), [(1, 50, True), (20, 4, True), (5, 5, False)])
def test_new_cases_wait_until_both_classes_have_enough(member, events, others, waits):
    basis, cohort = member
    old = without(cohort, events, others)
    chosen, note = sendable(cohort, basis, [Behind.from_bytes(Behind.of(old).to_bytes())])
    assert Behind.of(chosen) == Behind.of(old if waits else cohort)
    assert (f"{events + others} new cases wait" in note) if waits else note is None


def test_nothing_is_sent_if_too_few_events_are_left_to_hide_a_removed_or_corrected_case(member):
    basis, cohort = member
    cohort = without(cohort, cohort.events - 7, 0)
    corrected = replace(cohort, y=np.r_[1 - cohort.y[:1], cohort.y[1:]])
    for changed in (without(cohort, 1, 0), corrected):
        chosen, note = sendable(changed, basis, [Behind.of(cohort)])
        assert chosen is None
        assert note.startswith("1 case of the last update")


def test_an_update_differs_enough_from_older_ones_too(member):
    basis, cohort = member
    before = [Behind.of(without(cohort, 1, 0)), Behind.of(without(cohort, 10, 10))]
    assert Behind.of(sendable(cohort, basis, before)[0]) == before[-1]


def test_a_value_or_modality_that_few_patients_have_is_not_sent(member):
    basis, cohort = member
    X, present = cohort.design.X.copy(), cohort.design.present.copy()
    X[:, 0], X[:4, 0] = -0.5, 3
    present[4:, 1] = False
    sent = masked(replace(cohort.design, X=X, present=present), basis)
    assert (sent.X[:, 0] == -0.5).all()
    assert (sent.X[:, 1] == X[:, 1]).all()
    assert not sent.present[:, 1].any()
    assert not sent.X[:, [c.modality == "labs" for c in basis.columns]].any()
