"""The warning of drift finds a change, and takes neither a poor model nor late records for one."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest

from ledgerfed.data.modalities.encoder import Cases, Clock
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.storage.withdrawal_record import add_to_record
from ledgerfed.store.drift_note import DriftNote, read_drift_note, write_drift_note
from ledgerfed.tasks.risk.drift import arrivals
from ledgerfed.tasks.risk.drift.arrivals import Arrivals
from ledgerfed.tasks.risk.drift.evidence import Change
from ledgerfed.tasks.risk.drift.measurement import Drift
from ledgerfed.tasks.risk.drift.watch import DriftWatch
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design


def cohort_of(units, y=None):
    count = len(units)
    cases = Cases(np.array([*map(str, units)], object), np.zeros(count), Clock.NONE)
    design = Design(np.zeros((count, 1)), np.ones((count, 1), bool))
    return Cohort(cases, design, np.zeros(count) if y is None else y, np.ones(count))


def drift_of(*periods):
    """Each period is its number of patients, and the model's true calibration intercept and slope."""
    rng = np.random.default_rng(0)
    sizes, intercepts, slopes = map(np.array, zip(*periods, strict=True))
    arrival = np.repeat(np.arange(len(sizes)), sizes)
    score = rng.normal(0, 1.2, len(arrival))
    y = rng.logistic(size=len(score)) < intercepts[arrival] + slopes[arrival] * score - 1
    return Drift(cohort_of(range(len(y)), y.astype(float)), score[:, None] - 1, arrival)


@pytest.mark.parametrize(
    ("intercept", "slope", "change"),
    [(0.8, 1, Change.MORE_EVENTS), (-0.9, 1, Change.FEWER_EVENTS), (0, 0, Change.FLATTER)],
)
@pytest.mark.parametrize("stable_weeks", [0, 50])
def test_a_change_is_named_also_after_a_stable_year(intercept, slope, change, stable_weeks):
    drift = drift_of((1000, 0, 1), *[(50, 0, 1)] * stable_weeks, (400, intercept, slope))
    assert drift.warns
    assert change in drift.verdict()
    assert drift.rows()[-1]["cases"] == pytest.approx(400, abs=150)


@pytest.mark.parametrize("baseline", [40, 2000])
def test_a_model_that_was_always_miscalibrated_shows_it_and_has_not_drifted(baseline):
    drift = drift_of((baseline, 1.2, 0.6), (2000, 1.2, 0.6))
    assert not drift.warns
    assert drift.rows()[1]["calibration_intercept"] == pytest.approx(1.2, abs=0.2)


def test_a_large_site_is_not_warned_of_a_trifle():
    assert drift_of((30_000, 0, 1), (30_000, 0.15, 0.9)).evidence < 1


def test_events_that_are_recorded_before_the_non_events_raise_no_warning():
    whole = drift_of((1000, 0, 1), (400, 0, 1))
    arrival = whole.arrival * np.where(whole.cohort.y == 1, 1, 2)
    first = Drift(whole.cohort[arrival < 2], whole.log_odds[arrival < 2], arrival[arrival < 2])
    assert "untested" in first.verdict()
    assert not replace(whole, arrival=arrival).warns


def test_ten_cases_of_one_patient_are_no_more_evidence_than_one():
    once = drift_of((1000, 0, 1), (200, 0.5, 1))
    places = np.repeat(np.arange(1200), 10)
    repeated = Drift(once.cohort[places], once.log_odds[places], once.arrival[places])
    assert repeated.evidence == pytest.approx(once.evidence, rel=0.1)


def test_cases_that_came_while_the_node_was_stopped_are_later_and_stay_so_after_a_refit():
    record = Arrivals().update(cohort_of("ab"), "", 1).update(cohort_of("cba"), "first", 2)
    assert [case[2:] for case in record.cases] == [(1, False), (0, True), (0, True)]
    record = record.update(cohort_of("acd"), "second", 3)
    assert [case[2:] for case in record.cases] == [(0, True), (1, True), (2, False)]


def test_a_row_without_an_id_keeps_its_arrival_when_its_follow_up_grows():
    short, longer, twin = (f"row{('-' + 'a' * 12) * 4}-{outcome * 12}-1" for outcome in "bcd")
    record = Arrivals().update(cohort_of([short]), "model", 1).update(cohort_of([longer]), "model", 2)
    assert record.update(cohort_of([twin, longer]), "model", 3).numbers.tolist() == [1, 0]


def test_hourly_exports_make_one_arrival_a_week():
    record = Arrivals()
    for hour in range(1, 200):
        record = record.update(cohort_of(range(hour)), "model", 3600 * hour)
    assert record.numbers.max() == arrivals.FREE_ARRIVALS + 1


def test_a_withdrawn_patient_is_erased_and_not_written_again(tmp_path):
    record = Arrivals().update(cohort_of(["P1", "P2"]), "model", 1)
    arrivals.write_arrivals(tmp_path, record)
    add_to_record(tmp_path, {"P1": ()})
    arrivals.erase_withdrawn(tmp_path)
    assert arrivals.read_arrivals(tmp_path).cases == record.cases[1:]
    arrivals.write_arrivals(tmp_path, record)
    assert not arrivals.has_arrived(tmp_path, "P1")


def test_a_damaged_record_is_reported_and_stops_no_round(tmp_path):
    cohort, told = cohort_of("ab"), []
    member = SimpleNamespace(directory=tmp_path, has_model=lambda: False)
    watch = DriftWatch(member, lambda: cohort, SimpleNamespace(once=lambda _, text: told.append(text)))
    (tmp_path / arrivals.FILE).write_text("[")
    assert watch() is cohort
    assert "cannot be read" in told[0]
    assert [concern.kind for concern in concerns_in(tmp_path)] == ["drift-unmeasured"]
    (tmp_path / arrivals.FILE).unlink()
    watch()
    assert read_drift_note(tmp_path) == DriftNote()


def test_only_the_sites_own_people_learn_what_has_changed(tmp_path):
    write_drift_note(tmp_path, DriftNote("More events.", 5))
    (own,), (public,) = concerns_in(tmp_path), concerns_in(tmp_path, at_home=False)
    assert (own.what, own.stops) == ("More events.", False)
    assert "More events" not in public.what
