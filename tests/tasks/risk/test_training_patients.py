"""A validation takes no training patient for an external one."""

from collections import Counter
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from support.risk.risk_sites import sites
from support.risk.trial_tables import BASELINE, trial

import ledgerfed as lf
from ledgerfed.membership.data_use import KnownBy
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.measures.certified_risks import certified_log_odds
from ledgerfed.tasks.risk.scoring.sent_patients import SentPatients, patient_hash
from ledgerfed.tasks.risk.scoring.training import risk_kinds

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
NEW, HELD_OUT, UNCERTAIN = "not in training", "held out", "perhaps in training"
ALL = trial(300, "AB").assign(WEIGHT=np.random.default_rng(0).normal(75, 10, 600), unique_id=range(600))
ALL["HEIGHT"] = np.random.default_rng(1).normal(170, 10, 600)
OLD, LATER = ALL[:300], ALL[300:]


def rows(frame):
    return frame.drop(columns="unique_id")


def coarse(frame):
    return frame.assign(WEIGHT=75.0, HEIGHT=170.0, AGE=frame.AGE // 10 * 10)


def renamed(frame):
    return frame.assign(unique_id=frame.unique_id + 1000)


@pytest.fixture(scope="module")
def count_kinds():
    predictors = [*BASELINE, "WEIGHT", "HEIGHT"]
    basis = lf.simulate_risk(
        ALL, member_col="SITE", outcome="DIED", predictors=predictors, privacy="open"
    ).basis

    def count(trained, brought, *, has_files=True, has_journal=True):
        training, cohort = (read_cohort(RiskData(frame, {}), basis) for frame in (trained, brought))
        names = frozenset(training.patients)
        hashes = frozenset(map(patient_hash, names))
        sent = SentPatients(used=hashes, fitted=hashes, names=names, weight=1.0, is_complete=True)
        known_by = KnownBy.IDS if "unique_id" in trained else KnownBy.ROWS
        record = SimpleNamespace(about=SimpleNamespace(known_by=(known_by,)), among=names.intersection)
        sent = sent if has_journal else SentPatients()
        return Counter(risk_kinds(cohort, sent, record, training if has_files else None))

    return count


CASES = {
    "extended": (OLD, ALL[::-1], {HELD_OUT: 300, NEW: 300}),
    "extended rows": (rows(coarse(OLD)), rows(coarse(ALL))[::-1], {UNCERTAIN: 300, NEW: 300}),
    "later": (OLD, LATER, {NEW: 300}),
    "later and alike": (coarse(OLD), coarse(LATER), {NEW: 300}),
    "later rows": (rows(OLD), rows(LATER), {NEW: 300}),
    "later rows that match by chance": (rows(coarse(OLD)), rows(coarse(LATER)), {UNCERTAIN: 300}),
    "one later row that matches": (rows(OLD), rows(ALL[299:]), {UNCERTAIN: 1, NEW: 300}),
    "later rows that match and do not repeat": (rows(OLD), rows(ALL[250:]), {UNCERTAIN: 350}),
    "pseudonyms": (OLD, renamed(ALL[200:]), {UNCERTAIN: 100, NEW: 300}),
    "pseudonyms of alike patients": (coarse(OLD), renamed(coarse(OLD)), {UNCERTAIN: 300}),
    "ids dropped": (OLD, rows(ALL), {UNCERTAIN: 300, NEW: 300}),
    "ids added": (rows(OLD), ALL, {UNCERTAIN: 300, NEW: 300}),
    "a predictor dropped": (rows(OLD), rows(ALL).drop(columns="SEX"), {UNCERTAIN: 300, NEW: 300}),
    "outcomes changed": (rows(OLD), rows(OLD).assign(DIED=1 - OLD.DIED), {UNCERTAIN: 300}),
    "cells corrected": (
        rows(OLD),
        rows(pd.concat([ALL[:3].assign(WEIGHT=80.0), ALL[3:]])),
        {UNCERTAIN: 300, NEW: 300},
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_training_patients_are_recognised(count_kinds, case):
    trained, brought, expected = CASES[case]
    assert count_kinds(trained, brought) == expected


def test_what_cannot_be_compared_is_not_external(count_kinds):
    assert count_kinds(OLD, rows(ALL), has_files=False) == {UNCERTAIN: 600}
    assert count_kinds(rows(OLD), rows(ALL), has_files=False) == {UNCERTAIN: 300, NEW: 300}
    assert count_kinds(OLD, ALL, has_journal=False) == {UNCERTAIN: 300, NEW: 300}
    assert count_kinds(rows(OLD), rows(ALL), has_journal=False) == {UNCERTAIN: 600}


def test_holding_out_keeps_the_mean_risk_of_a_site_with_another_event_rate():
    outcomes, modalities = sites(members=3, each=1000, shifts=[0.6, -0.3, -0.3])
    fed = lf.simulate_risk(outcomes, modalities, member_col="site", privacy="open")
    cohort, rounds = read_cohort(RiskData(outcomes[:1000], modalities), fed.basis), fed.trained.rounds
    apparent, held_out = (
        certified_log_odds(
            cohort, fed.basis, rounds.model, rounds.fit, weight=weight, trained=np.ones(1000, bool)
        )
        for weight in (0, 1)
    )
    assert np.std(held_out - apparent) > 0.01
    assert held_out.mean() == pytest.approx(apparent.mean(), abs=0.01)
