"""One member's removed or corrected patient starts a refit, and no member can ask for rounds without end."""

from __future__ import annotations

from dataclasses import fields, replace
from functools import cache

import numpy as np
import pytest
from node.rounds.test_risk import WINDOWS, basis, cohort, rest, said

from ledgerfed.node.rounds.messages import REFIT
from ledgerfed.tasks.risk import refit_calls
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.learner import NodeRisk


@cache
def without_one_event(site: int, cases: int):
    whole = cohort(site, cases)
    return whole[np.arange(cases) != whole.y.argmax()]


@pytest.fixture
def held() -> dict:
    """The cases that each site has now."""
    return {site: cohort(site, 120) for site in range(4)}


@pytest.fixture
def sites(new_world, held):
    config = replace(risk_configuration("sites", basis(), 4), windows=WINDOWS, depth=3)
    tasks = {site: lambda node, site=site: NodeRisk(node, basis(), lambda: held[site]) for site in held}
    settings = {field.name: getattr(config, field.name) for field in fields(config) if field.init}
    return new_world(config=settings, tasks=tasks)


@pytest.mark.threat("D7")
@pytest.mark.slow
def test_one_removal_brings_a_refit_with_all_members_and_then_rest(sites, held) -> None:
    sites.start()
    first = rest(sites)
    held[1] = without_one_event(1, 120)
    later = rest(sites)[len(first) :]
    assert 2 <= len(later) <= 5
    assert [(one.fit.cases, one.fit.events) for one in later] == [(470, first[-1].fit.events - 5)] * len(
        later
    )
    assert later[-1].fit.converged
    assert sites.reasons(later[-1].round) == ["admitted"] * 4
    assert any(line.startswith("9 of 119 cases") for line in said(sites, 1, "note"))
    assert all(agent.is_finished() for agent in sites.agents.values())


@pytest.mark.slow
def test_a_member_that_cannot_send_any_more_gets_a_model_without_its_update(sites, held) -> None:
    few = int(np.flatnonzero(cohort(3, 120).y)[6]) + 1
    held[3] = cohort(3, few)
    sites.start()
    assert rest(sites)[-1].fit.cases == 360 + few
    held[3] = without_one_event(3, few)
    sites.start()
    last = rest(sites)[-1]
    assert (last.fit.cases, last.fit.converged) == (360, True)
    assert "the model is fitted without this member" in said(sites, 3, "no update")[-1]


@pytest.mark.slow
@pytest.mark.threat("N18")
def test_n18_a_member_that_calls_for_every_round_gets_a_bounded_number(sites, monkeypatch) -> None:
    monkeypatch.setattr(refit_calls, "MOST_ROUNDS", 2)
    sites.start()
    first = len(rest(sites))
    for _ in range(4):
        sites.transport.publish(REFIT, 3, sites.view().opened_at)
        rounds = len(rest(sites))
    assert rounds == first + 2
    assert "its next refit waits" in said(sites, 0, "refit")[-1]
