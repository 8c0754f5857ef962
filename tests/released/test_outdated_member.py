"""A member that still runs 0.4.0 is told to upgrade, and does no harm until it has."""

from __future__ import annotations

import pytest
from released.clinics import FOUNDER, NAMES, ROUND_SECONDS, TODAY, released, running
from released.stored_clinics import WITH_COPIES, Stored, unpack
from released.stored_consortium import RUNNING, hear
from support.harness.node_processes import called
from support.harness.waiting import until
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.node.runtime.health.concerns import MEMBERS_OUTDATED, concerns_in

pytestmark = [pytest.mark.slow, pytest.mark.integration]
RELEASE, OUTDATED = "4d1742ff", "west"


def start_with_one_outdated(clinics, place):
    old_program = released(RELEASE, place)
    for name in NAMES:
        clinics.start(name, old_program if name == OUTDATED else TODAY)


def outdated_members(home):
    return [concern.members for concern in concerns_in(home) if concern.kind == MEMBERS_OUTDATED]


def require_named_until_it_upgrades(clinics):
    others = [clinics.folder / name for name in NAMES if name != OUTDATED]
    until(lambda: all(outdated_members(home) == [(OUTDATED,)] for home in others), pause=0.5)
    status = " ".join(called("status", "--dir", str(others[0])).out.split())
    assert f"{OUTDATED} (runs 0.4.0) must upgrade to ledgerfed 0.5.0 or later" in status

    clinics.start(OUTDATED, TODAY)
    clinics.await_started()
    until(lambda: not any(outdated_members(home) for home in others), pause=0.5)


def require_no_conviction(clinics, *study):
    bundle = clinics.folder / "bundle.zip"
    TODAY("audit", "export", "--dir", clinics.folder / FOUNDER, *study, "-o", bundle)
    report = TODAY("audit", "verify", bundle)
    assert (report["passed"], report["disputes"]) == (True, [])
    assert refusal(bundle) is None


def test_in_a_federation(tmp_path):
    folder = tmp_path / "clinics"
    unpack(folder, Stored(RELEASE, "risk"))
    with running(folder) as clinics:
        start_with_one_outdated(clinics, tmp_path / "program")
        for node in clinics.nodes.values():
            node.expect(lambda line: line["event"] == "certified" and line["round"] > 2, ROUND_SECONDS)
        require_named_until_it_upgrades(clinics)
        require_no_conviction(clinics)


@pytest.mark.ci
def test_in_a_consortium(tmp_path):
    folder = tmp_path / "clinics"
    unpack(folder, WITH_COPIES)
    with running(folder) as clinics:
        start_with_one_outdated(clinics, tmp_path / "program")
        for name in NAMES:
            hear(clinics, name, "converged", RUNNING)
        require_named_until_it_upgrades(clinics)
        require_no_conviction(clinics, "--study", RUNNING)
    assert (
        len({lf.open(folder / name, study=RUNNING).results["hazards"].params.to_json() for name in NAMES})
        == 1
    )
