"""The first line of a simulated risk result, its local baseline, and the verdict on several splits."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.risk_report import print_report
from ledgerfed.data.gain import Losses, gain_over_splits, gain_over_units
from ledgerfed.data.metrics import expit
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.versions import RULES_9
from ledgerfed.results.risk.heading import certified_heading
from ledgerfed.tasks.risk.model.personalisation.local import GRID, own_model
from ledgerfed.tasks.risk.simulation import splits
from ledgerfed.tasks.risk.simulation.comparison import HeldOut
from ledgerfed.tasks.risk.simulation.defences import defences_of
from ledgerfed.tasks.risk.simulation.random_members import reassigned

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def patients(count, columns=2, intercept=-0.5, seed=0):
    rng = np.random.default_rng(seed)
    table = pd.DataFrame(rng.normal(size=(count, columns))).add_prefix("x")
    table["sex"] = rng.choice(["f", "m"], count)
    return table.assign(y=(rng.random(count) < expit(intercept + table.x0)).astype(int))


@pytest.fixture(scope="module")
def fed():
    return lf.simulate_risk(patients(160), n_members=2)


@pytest.fixture(scope="module")
def visits():
    table = patients(240).assign(unique_id=np.arange(240) // 3, ds=np.arange(240) % 3)
    return lf.simulate_risk(table, n_members=3, privacy="open")


def test_a_result_begins_with_the_event_the_patients_and_the_predictors(fed):
    events = patients(160).y.sum()
    line = f"Predicting y = 1 ({events} events) in 160 subjects from 3 predictors: x0, x1, sex."
    assert repr(fed).splitlines()[0] == fed.heading == line


@pytest.mark.parametrize(
    ("words", "event", "named"), [(["no", "yes"], None, "yes"), (["alive", "dead"], "alive", "alive")]
)
def test_the_heading_names_the_event_as_the_table_has_it(words, event, named):
    table = patients(120, columns=14)
    table = table.assign(state=np.array(words)[table.pop("y")])
    heading = lf.simulate_risk(table, outcome="state", event=event, n_members=2).heading
    assert heading.startswith(f"Predicting state = {named} ({(table.state == named).sum()} events) in 120 ")
    assert heading.endswith("x12, x13, sex.")


def test_the_heading_tells_cases_from_patients(visits):
    outcomes = patients(240).y.to_numpy().reshape(80, 3)
    assert f" in 80 subjects ({outcomes.any(axis=1).sum()} with the event) from " in visits.heading
    events = outcomes.sum()
    assert visits.heading.endswith(
        f"give 240 cases, one for each time of prediction; {events} have the event."
    )


def test_a_certified_heading_has_the_declared_counts_and_the_signed_event(fed):
    manifests = fed.trained.rounds.decided
    proposal = object.__new__(StudyProposal)
    object.__setattr__(proposal, "settings", '{"outcome_event":"Status=dead"}')
    counts = f"({patients(160).y.sum()} events) in 160 subjects, as the members declare,"
    assert certified_heading(fed.basis, manifests, proposal).startswith(f"Predicting Status = dead {counts}")
    uncounted = replace(manifests[-1], fit=replace(manifests[-1].fit, cases=0, events=0))
    basis = replace(fed.basis, horizon="120")
    assert certified_heading(basis, [uncounted]).startswith("Predicting y = 1 within 120 time units from 3 ")


def test_with_few_events_the_local_model_beats_that_of_the_best_penalty():
    whole = lf.simulate_risk(patients(2400, columns=8, intercept=-2), n_members=2)
    train, test = whole.trained.cohorts.values()

    def loss(cohort):
        model = own_model(cohort, whole.basis)
        rows = test.rows(whole.basis, model.columns(test.design))
        return rows.losses(rows.log_odds(model.theta)).mean()

    members = [train[np.arange(len(train)) % 24 == k] for k in range(24)]
    earlier = [replace(member, rules=RULES_9) for member in members]
    assert np.mean([*map(loss, members)]) < 0.99 * np.mean([*map(loss, earlier)])
    assert own_model(earlier[0], whole.basis).ridge in GRID


def test_another_split_keeps_each_patient_in_one_member_and_one_fold(visits):
    before, rng = visits.trained.cohorts, np.random.default_rng(1)

    def rows(cohorts):
        return pd.concat(
            pd.DataFrame(own.design.X).assign(
                id=own.cases.units,
                ds=own.cases.times,
                y=own.y,
                member=name,
                fold=own.folds_by(rng.permutation(own.clusters)),
            )
            for name, own in cohorts.items()
        ).set_index(["id", "ds"])

    first, other = rows(before).sort_index(), rows(reassigned(before, visits.basis, rng)).sort_index()
    assert (other.groupby("id")[["member", "fold"]].nunique() == 1).all(axis=None)
    assert other.drop(columns=["member", "fold"]).equals(first.drop(columns=["member", "fold"]))
    assert 0.5 < (other.member != first.member).mean() < 0.85


def test_a_patient_counts_once_and_unlike_splits_widen_the_interval():
    rng = np.random.default_rng(0)
    y, local = rng.integers(0, 2, 200).astype(float), rng.uniform(0.3, 0.7, 200)

    def split(lead):
        return [Losses.of_risks(np.arange(200), y, {"ours": 0.5 + lead * (y - 0.5), "local": local})]

    single = gain_over_units(split(0.1), "ours", "local")
    assert gain_over_splits([split(0.1)] * 5, "ours", "local").std_error == pytest.approx(single.std_error)
    assert (
        gain_over_splits([split(0), split(0.1), split(0.2)], "ours", "local").std_error > 3 * single.std_error
    )


@pytest.mark.parametrize(
    ("lead", "answer"), [(0, "It is not clear whether joining pays"), (0.2, "Joining pays")]
)
def test_joining_does_not_pay_by_fitting_less_noise(fed, lead, answer, capsys):
    cohorts, rng = fed.trained.cohorts, np.random.default_rng(0)
    risks = {
        name: np.array([rng.uniform(0.05, 0.95, len(own)), *[own.y.mean() + lead * (own.y - 0.5)] * 3])
        for name, own in cohorts.items()
    }
    made_up, held_out = replace(fed), HeldOut(cohorts, risks)
    vars(made_up).update(_cross_validated=held_out, splits=splits.Splits((held_out,)))
    assert held_out.gain().shown() == 1
    print_report(made_up, Line(()), [])
    heading, _mode, _, verdict, *_ = capsys.readouterr().out.splitlines()
    assert (heading, verdict.partition(":")[0]) == (fed.heading, answer)
    assert any("event rate alone" in line for line in made_up.summary()) == (not lead)


def test_the_verdict_is_the_mean_of_splits_with_other_members(fed, monkeypatch):
    monkeypatch.setattr(splits, "SPLITS", 2)
    first, second = fed.splits.each
    assert first is fed.held_out()
    assert {*first.tests["member 1"].cases.units} != {*second.tests["member 1"].cases.units}
    assert fed.splits.gain().log_ratio == pytest.approx(
        (first.gain().log_ratio + second.gain().log_ratio) / 2
    )
    assert fed.summary()[0].endswith(
        f"({fed.splits.gain().interval()}), as the geometric mean of 2 members and 2 random splits"
    )


def test_random_members_are_not_called_unlike_the_others():
    table = patients(600).assign(member=np.arange(600) % 6)
    many = lf.simulate_risk(
        table.assign(x0=table.x0.mask(table.member == 0, table.x1 + table.x0)), privacy="open"
    )
    reasons = {reason for member in defences_of(many.trained).members for reason in member.reasons}
    assert "unlike the others" in reasons
    alike = defences_of(many.trained, many.members).members
    assert {reason for member in alike for reason in member.reasons} & {"differs by chance"}
    assert not any("unlike" in reason for member in alike for reason in member.reasons)


def test_a_tiny_member_is_compared_with_no_less_than_its_event_rate():
    table = patients(124).assign(member=["a", "b"] * 60 + ["tiny"] * 4)
    table.loc[120:, "y"] = [1, 0, 0, 0]
    losses = lf.simulate_risk(table, privacy="open").held_out().losses()["tiny"].errors()
    assert losses["local"] == pytest.approx(-(np.log(1 / 5) + 3 * np.log(3 / 5)) / 4)
