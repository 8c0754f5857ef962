"""A light member on real nodes behind slow lines: it challenges, and gets over broken lines."""

import time
from dataclasses import replace

import pytest
from support.lines.sites import Sites
from support.lines.studies import start_network_study, start_statistics_study

from ledgerfed.consensus import decide
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.rounds import validator
from ledgerfed.node.rounds.challenger import Challenger

pytestmark = [pytest.mark.slow, pytest.mark.integration]

STUDY = "trial"
PROMPTLY = 60
"""Seconds until the next certificate."""


def certify_wrong_medians():
    def raise_scores(given):
        outcome = decide(given)
        verdicts = (replace(verdict, score=(verdict.score or 0) + 1) for verdict in outcome.verdicts)
        return replace(outcome, verdicts=tuple(verdicts))

    validator.decide = raise_scores
    Challenger.send_due_proof = lambda _: None
    Challenger.is_content = lambda _: True  # the liars waive the challenge window


def config_of(site):
    return read_federation_file(site.directory / "studies" / STUDY / FOUNDED).config


def blocks_with(step, sites):
    """Return the blocks of the study's transactions of one kind."""
    details = [event["detail"] for site in sites for event in site.events(step, study=STUDY)]
    return [int(detail.split()[1]) for detail in details if detail.startswith("block ")]


def await_new_round(sites, light, after):
    """Wait until the light member has a round that nobody has seen certified yet."""
    began = time.monotonic()
    newest = max(event["round"] for site in sites for event in site.events("certified", study=STUDY))
    light.until(
        lambda: light.events("certified", study=STUDY)[-1]["round"] > newest,
        f"a round after {after}",
        PROMPTLY,
    )
    print(f"certified {time.monotonic() - began:.0f} s after {after}")  # noqa: T201


def assert_complete(sites, light):
    for site in sites:
        site.wait("converged", study=STUDY)
        assert not site.events("failed")
    light.audit(STUDY)


@pytest.fixture
def survival_study(tmp_path):
    """Eight sites after the first round of a Cox model; the last one is light."""
    with Sites(tmp_path, 8) as sites:
        sites.found(listening=[1])
        sites.relay.throttle(mbit=20, round_trip_ms=150)
        start_statistics_study(sites, STUDY)
        light = sites[7]
        light.wait("certified", study=STUDY)
        assert light.wait("started", study=STUDY)["node"] not in config_of(light).committee
        yield sites


def test_a_light_member_overturns_a_false_certificate_of_13_seats(tmp_path):
    with Sites(tmp_path, 14) as sites:
        *liars, light = sites
        for liar in liars:
            liar.patch = certify_wrong_medians
        sites.found()
        sites.relay.throttle(mbit=20, round_trip_ms=150)
        start_network_study(sites, STUDY, values=1000, rounds=2)
        index, config = light.wait("started", study=STUDY)["node"], config_of(light)
        assert len(config.committee) == 13
        assert index not in config.committee

        (certified_in,) = light.until(lambda: blocks_with("certify", liars), "the false certificate")
        light.wait("challenge wrong median", study=STUDY, seconds=PROMPTLY)
        (challenged_in,) = blocks_with("challenge wrong median", [light])
        print(f"challenged in block {challenged_in - certified_in} of {config.windows.challenge}")  # noqa: T201
        assert challenged_in - certified_in <= config.windows.challenge
        light.wait("commit", study=STUDY, round=2)
        assert not light.events("certified", study=STUDY)


def test_a_light_member_lives_through_a_silent_proxy_and_a_chain_move(survival_study):
    sites = survival_study
    founder, host, *_, light = sites
    light.line.forget_connections()
    await_new_round(sites, light, after="the proxy fell silent")
    assert not blocks_with("abort", sites)

    founder.stop()
    for site in sites:
        site.run("chain", "move", host.name)
    founder.start()
    host.wait("moved")
    await_new_round(sites, light, after="the move")
    assert_complete(sites, light)


@pytest.mark.parametrize("number", [0, 7], ids=["host", "light"])
def test_a_minutes_outage_ends_neither_a_node_nor_the_study(survival_study, number):
    sites = survival_study
    sites[number].line.is_down = True
    time.sleep(60)
    sites[number].line.is_down = False
    await_new_round(sites, sites[7], after="the outage")
    assert_complete(sites, sites[7])


def test_a_full_line_at_the_host_is_not_taken_for_a_lost_chain(tmp_path):
    with Sites(tmp_path, 4) as sites:
        sites.found()
        sites.relay.throttle(mbit=1, round_trip_ms=150)
        start_network_study(sites, STUDY, values=600_000, rounds=1)
        sites.wait("certified", study=STUDY, round=1, detail="4 admitted")
        for site in sites:
            assert not site.events("chain away")
            assert not site.events("failed")
