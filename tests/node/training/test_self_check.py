"""Simulated honest members try their updates at the gates; Byzantine ones do not."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

import numpy as np
import pytest
from node.rounds.conftest import configuration, panel
from support.forecast.spoiled_series import STRICT, exploding, prepared
from support.risk.risk_sites import cohorts, sites

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.training.self_check import unless_refused
from ledgerfed.node.training.task import RoundStart, SatOut
from ledgerfed.protocol.manifest import Reason
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.training.local import fit_local
from ledgerfed.tasks.forecast.model.training.task import ForecastTask
from ledgerfed.tasks.forecast.model.training.update import honest_update
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.task import RiskTask

CONFIG = configuration(gates=STRICT)
START = RoundStart(CONFIG, 1, 3, CONFIG.genesis_model())


@cache
def fit(which: int | str):
    """Return the sound series with this number, or an exploding one with this name, and its model."""
    series = prepared(panel(which)) if isinstance(which, int) else exploding(which)
    return series, fit_local(series, load_family("ar"))


def task(*series: int | str, **options) -> ForecastTask:
    return ForecastTask([fit(which) for which in series], **options)


def run_with(last: ForecastTask) -> TaskRun:
    return TaskRun(CONFIG, [task(0), task(1), task(2), last])


def test_an_honest_member_sits_out_with_a_reason_where_a_byzantine_one_is_refused():
    honest = run_with(task("runaway"))
    byzantine = run_with(task("runaway", make_update=lambda context: honest_update(context)))
    absent, refused = honest.play(), byzantine.play()
    assert (absent.verdicts[3].reason, refused.verdicts[3].reason) == (Reason.ABSENT, Reason.UNSTABLE)
    assert absent.reputations[3].trainer.b < CONFIG.genesis_reputation.trainer.b
    assert refused.reputations[3].trainer.b > CONFIG.genesis_reputation.trainer.b
    assert [len(verdict.heard) for verdict in absent.verdicts[:3]] == [3] * 3, "it scores the others"
    (out,) = honest.sat_out
    assert (out.round, out.index, byzantine.sat_out) == (1, 3, [])
    assert "at gate V5:unstable: its autoregression is explosive; check the newest rows" in out.why
    assert [*honest.payload_sizes[0]] == [0, 1, 2]


def test_the_reason_of_a_member_that_makes_no_update_is_kept():
    def failing(_context):
        raise FitError("no fit; give more rows")

    run = run_with(task(3, make_update=failing))
    assert run.play().verdicts[3].reason is Reason.ABSENT
    assert run.sat_out == [SatOut(1, 3, "no fit; give more rows")]


def test_a_member_foresees_a_copy_of_an_earlier_round_but_not_one_of_this_round():
    run = run_with(task(0))
    assert Reason.COPY in {verdict.reason for verdict in run.play().verdicts}
    assert run.sat_out == []
    run = run_with(task(3))
    run.play()
    run.tasks[3] = task(1)
    assert run.play().verdicts[3].reason is Reason.ABSENT
    assert "V6:copy" in run.sat_out[0].why
    assert "(node 1)" in run.sat_out[0].why


def test_an_update_larger_than_the_federation_allows_is_not_sent():
    update = task(3).update(START)
    assert unless_refused(START, update) is update
    small = replace(CONFIG, gates=replace(STRICT, max_payload_bytes=8))
    with pytest.raises(InvalidValueError, match="V4:undecodable: it is larger than the federation allows"):
        unless_refused(replace(START, config=small), update)


@pytest.mark.parametrize("series", [("a", 3, 4), (3, 4, "a"), ("a", 3, "b", 4)])
@pytest.mark.parametrize("min_series", [1, 2])
def test_only_the_series_that_spoil_a_sum_are_left_out_wherever_they_stand(series, min_series):
    start, member = replace(START, config=replace(CONFIG, min_series=min_series)), task(*series)
    assert unless_refused(start, member.update(start)) == task(3, 4).update(start)
    assert [(note.round, note.index, note.series) for note in member.left_out] == [
        (1, 3, name) for name in series if isinstance(name, str)
    ]
    assert "at gate V5" in member.left_out[0].why


def test_nothing_is_left_out_if_that_would_leave_nothing():
    member = task("a", "b")
    with pytest.raises(InvalidValueError, match="at gate V5"):
        unless_refused(START, member.update(START))
    assert member.left_out == []


def test_a_series_whose_update_cannot_be_computed_is_left_out_with_a_note():
    def singular(context):
        if context.prepared.name == "plant 4":
            raise np.linalg.LinAlgError("Singular matrix")
        return honest_update(context)

    member = task(3, 4, make_update=singular)
    assert member.update(START) == task(3).update(START)
    (note,) = member.left_out
    assert note.series == "plant 4"
    assert note.why.startswith("the update cannot be computed (Singular matrix); check the series")
    with pytest.raises(InvalidValueError, match="Singular matrix"):
        task(4, make_update=singular).update(START)


@pytest.mark.ci
@pytest.mark.parametrize(("is_honest", "reason"), [(True, Reason.ABSENT), (False, Reason.COPY)])
def test_a_site_with_another_sites_cases_sits_out_if_it_is_honest(is_honest, reason):
    basis, found = cohorts(*sites(4))
    tasks = [*(RiskTask(cohort, basis) for cohort in found[:3]), RiskTask(None, basis)]
    run = TaskRun(risk_configuration("test", basis, 4), tasks)
    assert any(run.play().fit.converged for _ in range(10))
    run.play()
    tasks[3] = RiskTask(found[0], basis, is_honest=is_honest)
    assert run.play().verdicts[3].reason is reason
    assert ("V6:copy" in run.sat_out[-1].why) is is_honest
