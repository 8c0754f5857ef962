"""A member goes on sending after removals and corrections, and no combination of its updates shows one."""

from dataclasses import replace
from functools import cache
from itertools import combinations

import numpy as np
import pytest
from support.risk.risk_sites import cohorts, sites

from ledgerfed.data.modalities.encoder import Cases, Clock
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design
from ledgerfed.tasks.risk.model.privacy.case_hashes import Behind, PresentCases
from ledgerfed.tasks.risk.model.privacy.disclosure import sendable

SECRET = b"the member's secret"


@cache
def basis(min_events=5, min_units=2):
    return replace(cohorts(*sites(1, 60))[0], min_events=min_events, min_units=min_units)


def cohort_of(rows, followed=None):
    """Return the cohort of rows {(unit, time): (value, outcome)}."""
    (units, times), (values, y) = zip(*rows, strict=True), zip(*rows.values(), strict=True)
    cases = Cases(np.array(units, object), np.array(times, float), Clock.NUMBERS)
    design = Design(np.array(values, float)[:, None], np.ones((len(rows), 1), bool))
    shares = np.array([(followed or {}).get(key, 1.0) for key in rows])
    return Cohort(cases, design, np.array(y, float), shares)


def rows_of(cohort):
    keys = zip(cohort.cases.units, cohort.cases.times.astype(int).tolist(), strict=True)
    return dict(zip(keys, zip(cohort.design.X[:, 0].tolist(), cohort.y.astype(int).tolist())))  # noqa: B905


def patients(count, first=0, every=3):
    return {(f"p{k}", 0): (k + 0.5, int(k % every == 0)) for k in range(first, first + count)}


def less(rows, *units):
    return {key: row for key, row in rows.items() if key[0] not in units}


class Member:
    """Sends what the rule allows, and keeps it as a journal does."""

    def __init__(self, terms=None, secret=SECRET):
        self.terms, self.secret, self.sent, self.note = terms or basis(), secret, [], None

    def offer(self, rows):
        before = [Behind.from_bytes(Behind.of(cohort_of(one)).to_bytes()) for one in self.sent]
        chosen, self.note = sendable(cohort_of(rows), self.terms, before, self.secret)
        return None if chosen is None else rows_of(chosen)

    def send(self, rows):
        if (chosen := self.offer(rows)) is not None:
            self.sent = [*(one for one in self.sent if one != chosen), chosen]
        return chosen


def having_sent(rows, **options):
    member = Member(**options)
    assert member.send(rows) == rows
    return member


@pytest.mark.parametrize("unit", ["p0", "p1"])
def test_a_removed_patient_leaves_with_five_events_and_five_non_events_in_all(unit):
    rows = patients(90)
    member = having_sent(rows)
    sent = member.send(less(rows, unit))
    assert (unit, 0) not in sent
    assert sorted(rows[key][1] for key in rows.keys() - sent.keys()) == [0] * 5 + [1] * 5
    assert member.note.startswith("9 of 89 cases, from 9 units, are held back until 5 events")


@pytest.mark.parametrize("row", [(1.5, 1), (7.25, 0)])
def test_a_corrected_patient_is_sent_with_the_right_value(row):
    rows = patients(90)
    member = having_sent(rows)
    assert member.send(rows | {("p1", 0): row})["p1", 0] == row
    assert "are held back" in member.note


def test_the_draw_outlasts_a_restart_and_a_restore_and_follows_the_secret():
    rows, fewer = patients(300), less(patients(300), "p0")
    member = having_sent(rows)
    first = member.send(fewer)
    assert member.offer(fewer) == first
    assert having_sent(rows).offer(dict(reversed(fewer.items()))) == first
    assert having_sent(rows, secret=b"another").offer(fewer) != first


def test_a_restored_member_that_has_lost_an_update_draws_anew_for_the_next_removal():
    rows = patients(300)
    lost, after = (having_sent(rows).send(less(rows, *units)) for units in (["p0"], ["p0", "p3"]))
    assert len(lost.keys() ^ after.keys()) >= 10


@pytest.mark.threat("D6")
def test_held_back_cases_return_with_enough_new_ones_and_not_before():
    rows = less(patients(90), "p0")
    member = having_sent(patients(90))
    first = member.send(rows)
    assert member.send(rows | patients(12, 90)) == first
    assert member.note.startswith("21 of 101 cases")
    assert (member.send(rows | patients(15, 90)), member.note) == (rows | patients(15, 90), None)


@pytest.mark.slow
def test_the_held_back_cases_do_not_add_up_over_removals():
    rows = patients(300)
    member = having_sent(rows)
    for k in range(12):
        rows = less(rows, f"p{k}")
        assert 0 < len(rows) - len(member.send(rows)) <= 10


@pytest.mark.threat("D6")
def test_small_corrections_of_others_do_not_hide_a_removed_patient():
    rows = patients(90)
    member = having_sent(rows)
    nudged = {key: (value + 0.001, y) for key, (value, y) in rows.items()}
    assert len(member.offer(less(nudged, "p0"))) == 80
    assert member.offer(nudged) == nudged


def test_a_machine_of_an_event_log_is_hidden_by_whole_machines():
    rows = {(f"m{m}", t): (100 * m + t, int(t >= 14)) for m in range(8) for t in range(20)}
    member = Member(
        replace(basis(), encodings=tuple(replace(one, encoder="window") for one in basis().encodings))
    )
    member.send(rows)
    sent = member.send(less(rows, "m0"))
    assert (len(sent), len({unit for unit, _ in sent})) == (120, 6)


def test_a_longer_follow_up_is_no_correction_but_another_outcome_is():
    rows, censored = patients(30), {("p1", 0): 0.4}
    before = Behind.of(cohort_of(rows, censored))

    def retracts(now, followed=None):
        return PresentCases.of(cohort_of(now, followed)).has_retracted(before, is_log=True)

    assert not retracts(rows)
    assert not retracts(rows | {("p1", 0): (1.5, 1)}, {("p1", 0): 0.7})
    assert retracts(rows | {("p1", 0): (1.5, 1)}, censored)
    assert retracts(rows | {("p0", 0): (0.5, 0)}, censored)
    assert retracts(less(rows, "p1"))


def history(seed, cases, values):
    """Return what a member has sent after random arrivals, removals and corrections, and how often."""
    random, member, rows = np.random.default_rng(seed), Member(basis(3, 2)), {}
    names, sends = (f"p{k}" for k in range(1000)), 0

    def arrive(count):
        for unit in (next(names) for _ in range(count)):
            times = range(random.integers(1, cases + 1))
            rows.update({(unit, t): (random.integers(values), int(random.random() < 0.45)) for t in times})

    arrive(60 if cases == 1 else 30)
    for _ in range(10):
        if (sent := member.send(rows)) is not None:
            assert sent.items() <= rows.items()
            sends += 1
        unit, time = key = [*rows][random.integers(len(rows))]
        match random.integers(5):
            case 0:
                arrive(random.integers(1, 9))
            case 1:
                rows[key] = rows[key][0], 1 - rows[key][1]
            case 2:
                rows[key] = random.integers(values), rows[unit, time][1]
            case _:
                rows = less(rows, unit)
    return member.sent, sends


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(12))
def test_any_two_updates_differ_by_no_or_enough_rows_also_where_many_rows_are_equal(seed):
    sent, sends = history(seed, cases=1, values=4)
    assert sends >= 6
    for pair in combinations(sent, 2):
        counts = [[[[*rows.values()].count((v, y)) for v in range(4)] for y in (0, 1)] for rows in pair]
        assert np.abs(np.subtract(*counts)).sum() not in range(1, 6)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("D6")
@pytest.mark.parametrize("cases", [1, 4])
@pytest.mark.parametrize("seed", range(12))
def test_no_combination_of_updates_has_few_cases_or_one_patient_of_a_class(seed, cases):
    sent, sends = history(seed, cases, values=10**9)
    assert sends >= 8
    for outcome in (0, 1):
        keys = sorted({key for rows in sent for key, (_, y) in rows.items() if y == outcome})
        has = np.array([[key in rows and rows[key][1] >= outcome for key in keys] for rows in sent], float)
        # A combination that vanishes beyond some cases would lower the rank of the rest.
        gram, units = has @ has.T, np.array([unit for unit, _ in keys])
        few = [has[:, [*pair]] for pair in combinations(range(len(keys)), 2)]
        few += [has[:, units == unit] for unit in {*units}]
        rests = np.array([gram - part @ part.T for part in few])
        assert np.linalg.matrix_rank(rests, tol=1e-8).min() == len(sent)
