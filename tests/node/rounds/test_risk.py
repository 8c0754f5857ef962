"""Nodes of a risk federation take Newton steps until the fit converges, and again with new outcomes."""

from __future__ import annotations

from dataclasses import fields, replace
from functools import cache

import pytest
from support.risk.risk_files import MODALITIES, tables

from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk import due as risk_rounds
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.learner import NodeRisk
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

OWNER, JOINER = demo_key(11, 5), demo_key(11, 4)
WINDOWS = Windows(commit=12, force=3, score=12, certify=12, challenge=0)


def data(site: int, cases: int) -> RiskData:
    own = tables(site)
    return RiskData(own["outcomes"].head(cases), {name: own[name] for name in MODALITIES})


@cache
def basis():
    options = RiskOptions(nonlinear=False, encoders={"labs": {"statistics": ["last"]}})
    return propose_basis(data(0, 120), options)[0]


@cache
def cohort(site: int, cases: int):
    return read_cohort(data(site, cases), basis())


@pytest.fixture
def cases() -> dict[int, int]:
    """How many outcomes each site knows now."""
    return dict.fromkeys(range(5), 120)


@pytest.fixture
def sites(new_world, cases):
    config = replace(risk_configuration("sites", basis(), 4), windows=WINDOWS, depth=3)
    tasks = {
        site: lambda node, site=site: NodeRisk(node, basis(), lambda: cohort(site, cases[site]))
        for site in cases
    }
    settings = {field.name: getattr(config, field.name) for field in fields(config) if field.init}
    return new_world(config=settings, tasks=tasks, owner=OWNER.address)


def rest(world) -> tuple:
    """Run until nothing has been certified for two commit windows; return the manifests."""
    ledger, seen = world.gateway(), [(-1, 0)]

    def is_quiet() -> bool:
        if seen[-1][0] != world.view().round:
            seen.append((world.view().round, ledger.block_number()))
        return ledger.block_number() > seen[-1][1] + 2 * WINDOWS.commit

    while not is_quiet():
        began = world.view().round
        world.run(99, until=lambda began=began: is_quiet() or world.view().round > began)
    return world.agents[0].manifests()


def said(world, index: int, step: str) -> list[str]:
    return [p.detail for p in world.seen if (p.index, p.step) == (index, step)]


@pytest.mark.ci
def test_rounds_end_with_convergence_and_a_member_with_too_few_events_only_scores(sites, cases) -> None:
    cases[3] = 6
    sites.start()
    manifests = rest(sites)
    assert [manifest.fit.converged for manifest in manifests] == [False] * (len(manifests) - 1) + [True]
    assert sites.reasons(manifests[-1].round)[:3] == ["admitted"] * 3
    assert manifests[-1].fit.cases == 360
    (told,) = said(sites, 3, "no update")
    assert "receives the model but sends nothing" in told
    assert "commit" not in sites.steps(3)
    assert "score" in sites.steps(3)
    sites.assert_one_history()
    assert all(agent.is_finished() for agent in sites.agents.values())


@pytest.mark.slow
def test_new_outcomes_start_rounds_again_and_a_few_wait_also_after_a_restart(sites, cases) -> None:
    sites.start()
    first = rest(sites)
    cases.update({0: 123, 1: 123, 2: 123})
    sites.start()
    assert rest(sites) == first
    assert "3 new cases wait" in said(sites, 0, "note")[-1]
    cases[1] = 200
    assert rest(sites) == first
    assert "a round begins once 2 members have new outcomes" in said(sites, 1, "note")[-1]
    cases[2] = 200
    last = rest(sites)[-1]
    assert last.round > first[-1].round
    assert (last.fit.converged, last.fit.cases) == (True, 120 + 200 + 200 + 120)


@pytest.mark.slow
def test_a_member_that_reaches_the_limit_gets_a_round_by_itself(sites, cases) -> None:
    cases[3] = 6
    sites.start()
    assert rest(sites)[-1].fit.cases == 360
    cases[3] = 120
    assert rest(sites)[-1].fit.cases == 480


@pytest.mark.slow
def test_rounds_go_on_until_a_late_joiner_has_its_full_weight_and_again_when_it_has_left(sites) -> None:
    sites.start()
    rest(sites)
    sites.announce(sites.config, {4: JOINER.address})
    rest(sites)
    sites.start(4)
    last = rest(sites)[-1]
    assert last.fit.converged
    assert last.fit.cases == 600
    assert last.verdicts[4].weight > 0.9 * ONE
    sites.stop(4)
    sites.announce(sites.config, {4: VACANT})
    assert rest(sites)[-1].fit.cases == 480


@pytest.mark.ci
def test_a_fit_that_does_not_converge_in_time_is_left_and_members_are_told(sites, monkeypatch) -> None:
    monkeypatch.setattr(risk_rounds, "MOST_ROUNDS", 1)
    sites.start()
    (only,) = rest(sites)
    assert not only.fit.converged
    assert "has not settled" in said(sites, 0, "stall")[0]


@pytest.mark.slow
def test_without_a_ridge_a_node_leaves_out_its_cases_with_a_rare_value(new_world) -> None:
    def flagged(site: int) -> RiskData:
        own = data(site, 120)
        rare = own.outcomes["unique_id"].head(3 if site else 40)
        patients = own.modalities["patients"].assign(coma=lambda table: table["unique_id"].isin(rare) * 1)
        return replace(own, modalities={"patients": patients})

    plain = propose_basis(flagged(0), RiskOptions(ridge=0))[0]
    cohorts = [read_cohort(flagged(site), plain) for site in range(4)]
    config = replace(risk_configuration("sites", plain, 4), windows=WINDOWS, depth=3)
    tasks = {k: lambda node, own=own: NodeRisk(node, plain, lambda: own) for k, own in enumerate(cohorts)}
    world = new_world(config={f.name: getattr(config, f.name) for f in fields(config) if f.init}, tasks=tasks)
    world.start()
    last = rest(world)[-1]
    assert (last.fit.converged, last.fit.cases) == (True, 120 + 3 * 117)
    assert "3 of 120 cases are left out for a value too rare to send" in said(world, 1, "note")
