"""Ids that differ only in case, spaces or zeros are one patient in every privacy rule."""

from __future__ import annotations

import hashlib
import hmac
import math
import struct
from dataclasses import replace
from functools import cache

import numpy as np
import pandas as pd
import pytest
from support.risk.noisy_sites import finished, hospitals, start_of, task_of
from support.risk.risk_sites import sites

from ledgerfed.consensus.secure.rules import BatchStart
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.node.training.sum_task import checked
from ledgerfed.protocol.noise import SENSITIVITY
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.privacy.disclosure import Behind, sendable, shortage
from ledgerfed.tasks.risk.model.secure.sum_task import RiskSums
from ledgerfed.tasks.risk.model.secure.totals import totals_lacks, totals_summand

SECRET = bytes(32)


@pytest.fixture(scope="module")
def basis():
    return hospitals()[0]


@pytest.fixture(scope="module")
def cohort():
    return hospitals()[1][0]


@cache
def befores():
    return [before for before, _, _ in finished(*hospitals()).sums]


def named(cohort, names):
    """Return the cohort in which the first cases have these ids."""
    units = np.array([*names, *cohort.cases.units[len(names) :]], dtype=object)
    return replace(cohort, cases=replace(cohort.cases, units=units))


def padded(cohort):
    return named(cohort, [f"P00{unit}" for unit in cohort.cases.units])


def without(cohort, *ids):
    return cohort[~np.isin(cohort.cases.units, ids)]


def noisy_sums(cohort, basis, spent=None, first=0):
    task, spent, found = task_of(cohort, basis, SECRET), spent or Spent(), []
    for before in befores()[first:]:
        found.append(task.without_noise(start_of(before, spent)))
        spent = spent.plus(found[-1][1])
    return found


def assert_neighbours(one, other, basis):
    pairs = zip(noisy_sums(one, basis), noisy_sums(other, basis), strict=True)
    *unmoved, moved = sorted(math.dist(a, b) for (a, _), (b, _) in pairs)
    assert not any(unmoved)
    assert 0 < moved <= SENSITIVITY


def extreme(cohort, *signs):
    """Return the cohort whose first cases have an event, and values that are clipped."""
    X, y = cohort.design.X.copy(), cohort.y.copy()
    X[: len(signs)], y[: len(signs)] = 50.0 * np.array(signs)[:, None], 1
    return replace(cohort, design=replace(cohort.design, X=X), y=y)


@pytest.mark.ci
@pytest.mark.threat("H8")
@pytest.mark.parametrize("k", range(6))
def test_removing_one_of_two_patients_with_similar_ids_moves_one_sum_within_the_sensitivity(cohort, basis, k):
    both = named(extreme(cohort, 1, -1), [f"aB{k}", f"Ab{k}"])
    for removed in (f"aB{k}", f"Ab{k}"):
        assert_neighbours(both, without(both, removed), basis)


@pytest.mark.threat("H8")
@pytest.mark.parametrize("number", range(7004, 7008))
def test_a_patient_under_three_spellings_moves_one_sum_within_the_sensitivity(cohort, basis, number):
    ids = str(number), f"00{number}", f"{number},0"
    thrice = named(extreme(cohort, -1, -1, -1), ids)
    assert_neighbours(thrice, without(thrice, *ids), basis)


def test_patients_removed_in_turn_move_one_sum_within_the_sensitivity(cohort, basis):
    whole = padded(cohort)
    for unit in whole.cases.units[:5]:
        assert_neighbours(whole, without(whole, unit), basis)


def first_sum_of_release(cohort):
    """Return the ids that 55f9e6c put into the first of three noisy sums: it sliced them as written."""
    return [
        u for u in cohort.cases.units if hmac.digest(SECRET, b"slice " + u.encode(), "sha256")[0] % 16 < 8
    ]


@pytest.mark.threat("H2")
def test_a_member_that_upgrades_between_two_noisy_sums_sends_no_patient_again(cohort, basis):
    whole = padded(cohort)
    sent = first_sum_of_release(whole)
    journal = Spent().plus(
        [*(Span(f"slice {k}") for k in range(8)), *(Span(f"unit {unit}") for unit in sent)]
    )
    later = noisy_sums(whole, basis, journal, first=1)
    assert later == noisy_sums(without(whole, *sent), basis, journal, first=1)
    assert all(any(values) for values, _ in later)


@pytest.mark.threat("H2")
def test_a_sum_without_a_record_spends_whom_either_release_may_have_sent(cohort, basis):
    whole = padded(cohort)
    summand = task_of(whole, basis, SECRET).summand(start_of(befores()[0]))
    doubted = Spent().plus((*summand.spends, *summand.doubtful))
    assert all(doubted.touches(Span(f"unit {unit}")) for unit in first_sum_of_release(whole))
    assert not task_of(cohort, basis, SECRET).summand(start_of(befores()[0])).doubtful


def first_batch(basis, **terms):
    config = with_privacy(risk_configuration("sums", basis, 7), SecureSum(min_cases=3, **terms))
    return start_of(BatchStart.of(config, config.genesis_model(), None))


@pytest.mark.threat("H3")
def test_three_spellings_of_one_patient_fill_no_batch_and_no_totals(cohort, basis):
    start, few = first_batch(basis), named(cohort[np.arange(len(cohort)) < 6], ["a7", "A7", "a007"] * 2)
    assert RiskSums(lambda: few, basis, SECRET).lacks(start).startswith("1 unit with outcomes")
    four = named(few, ["a7", "A7", "a007", "b", "c", "d"])
    assert totals_lacks(four, start).startswith("4 units with outcomes")


def test_all_spellings_of_a_patient_enter_the_same_batch_once(cohort, basis):
    twice = named(cohort[np.arange(len(cohort)) < 40], [f"{c}{k}" for k in range(20) for c in "pP"])
    start = first_batch(basis, batches=2)
    summand = checked(start, RiskSums(lambda: twice, basis, SECRET).summand(start))
    assert (summand.cases, len(summand.spends), len(Spent().plus(summand.spends).spans)) == (20, 10, 10)
    recorded = replace(twice, design=replace(twice.design, recorded=twice.design.X))
    start = first_batch(replace(basis, columns=tuple(replace(one, coarse=True) for one in basis.columns)))
    for secret in range(20):
        assert len(Spent().plus(totals_summand(recorded, start, bytes([secret])).spends).spans) == 3


def test_events_under_five_spellings_are_one_patients(cohort, basis):
    few = cohort[np.r_[np.flatnonzero(cohort.y == 1)[:5], np.flatnonzero(cohort.y == 0)]]
    assert shortage(few, basis) is None
    assert shortage(named(few, ["ab1", "AB1", "aB1", "Ab1", "ab01"]), basis).startswith("1 event from 1 unit")


def record_of_release(cohort):
    """Return the journal's record of the cases behind an open update, as 55f9e6c wrote it."""

    def short(data):
        return hashlib.blake2b(data, digest_size=8).digest()

    rows = np.column_stack([cohort.design.X, cohort.followed]).round(4) + 0.0
    cases = zip(cohort.cases.units, cohort.cases.times, rows, cohort.y, strict=True)
    hashed = (
        (short(u.encode()), short(t.tobytes() + u.encode()), short(x.tobytes()), y) for u, t, x, y in cases
    )
    return b"".join(sorted(struct.pack("<8s8s8s?", *case) for case in hashed))


@pytest.mark.parametrize("record", [record_of_release, lambda cases: Behind.of(cases).to_bytes()])
@pytest.mark.parametrize("spelling", ["P00{}", "p{}", "pseudonym of {}"])
def test_one_new_case_waits_however_the_others_ids_are_written_now(cohort, basis, record, spelling):
    older = np.arange(len(cohort)) > 0
    before = [Behind.from_bytes(record(padded(cohort)[older]))]
    now = named(cohort, [spelling.format(unit) for unit in cohort.cases.units])
    chosen, note = sendable(now, basis, before)
    assert [*chosen.cases.units] == [*now.cases.units[older]]
    assert note.startswith("1 new cases wait")
    assert sendable(chosen, basis, before) == (chosen, None)


def test_a_row_that_comes_again_under_another_spelling_waits(cohort, basis):
    again = named(cohort[np.r_[0, np.arange(len(cohort))]], [f"00{cohort.cases.units[0]}"])
    chosen, note = sendable(again, basis, [Behind.of(cohort)])
    assert (len(chosen), note[:16]) == (len(cohort), "1 new cases wait")


def test_corrections_count_once_against_a_record_of_the_release(cohort, basis):
    whole = padded(cohort)
    assert Behind.as_written(whole).to_bytes() == record_of_release(whole)
    X = whole.design.X.copy()
    X[np.r_[np.flatnonzero(whole.y == 1)[:3], np.flatnonzero(whole.y == 0)[:3]]] += 1
    corrected = replace(whole, design=replace(whole.design, X=X))
    chosen, note = sendable(corrected, basis, [Behind.from_bytes(record_of_release(whole))])
    assert (len(whole) - len(chosen), note[:6]) == (10, "10 of ")


def test_a_member_is_told_which_ids_of_its_files_count_as_one(basis):
    outcomes, tables = sites(1, 30)

    def twice(frame):
        once = frame.assign(unique_id=frame["unique_id"].astype(str))
        return pd.concat([once, once[once["unique_id"] == "7"].assign(unique_id="007")])

    assert not any("count as" in note for note in read_cohort(RiskData(outcomes, tables), basis).notes)
    read = read_cohort(RiskData(twice(outcomes), {name: twice(one) for name, one in tables.items()}), basis)
    (note,) = (note for note in read.notes if "count as" in note)
    assert "2 ids count as 1 in the privacy rules" in note
    assert "'007' and '7'" in note
