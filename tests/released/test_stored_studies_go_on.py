"""A federation of a release goes on with today's nodes: from its directories, or from backups."""

from __future__ import annotations

import shutil

import pandas as pd
import pytest
import statsmodels.api as sm
from released.agreement import require_same, require_same_statistics, run
from released.clinics import FOUNDER, NAMES, PARTNERS, ROUND_SECONDS, TODAY, released, running
from released.old_contracts import move_to_contract_3
from released.plans import FORECAST, PLANS, RISK, STATISTICS
from released.stored_clinics import (
    BACKED_UP,
    CONSORTIA,
    FIRST,
    FURTHER_STUDIES,
    LATER_TASKS,
    PASSPHRASE,
    TASKS,
    TASKS_OF_4D1742FF,
    TASKS_OF_177D5A9E,
    TASKS_OF_13704274,
    TASKS_OF_D8BC4538,
    WITH_COPIES,
    answers,
    relocate,
    spendings,
    unpack,
)
from released.stored_consortium import FINISHED, RUNNING, WAITING, hear
from released.stored_studies import (
    HOSPITALS,
    LINKED_WAITING,
    SERVICE,
    SHORT,
    await_linked_results,
    final_bundle,
)
from support.harness.node_processes import called
from support.harness.waiting import until
from support.histories.second_verifier import refusal
from support.network.flower_apps import calls, flower_python

import ledgerfed as lf
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.node.runtime.studies.ending.final_bundle import read_final_note
from ledgerfed.version import VERSION

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(1800)]

BEFORE_RULES_10 = ("55f9e6c", "2e47c226", "13704274", "d8bc4538")
"""A node does not train the risk and statistics studies of these releases."""


def is_trained(stored):
    has_floor = stored.plan.inputs in (RISK, STATISTICS) and not stored.plan.is_transformer
    return not has_floor or stored.release not in BEFORE_RULES_10


def start_all(clinics):
    for name in NAMES:
        clinics.start(name, TODAY)


def round_of_all(clinics, after):
    """Let days pass until a round has admitted an update of each node that runs now; return its number.

    A node misses the round in which it is restarted, and a restored founder the first after that.
    """
    clinics.await_started()
    for _ in range(4):
        clinics.pass_days(1)
        after = clinics.await_round(after)
        admitted = lf.open(clinics.folder / FOUNDER).rounds().set_index("round")["admitted"]
        steps = [{(line["event"], line.get("round")) for line in n.said} for n in clinics.nodes.values()]
        if admitted[after] == len(NAMES) and all(("commit", after) in taken for taken in steps):
            return after
    raise AssertionError(f"no round admitted all: {admitted.to_dict()}")


def audited(clinics):
    """Return the rounds of the founder's bundle by number, as today's program verifies them."""
    bundle = clinics.folder / "bundle.zip"
    TODAY("audit", "export", "--dir", clinics.folder / FOUNDER, "-o", bundle)
    report = TODAY("audit", "verify", bundle)
    assert report["passed"]
    return {entry["number"]: entry for entry in report["rounds"]}


def certified(report):
    return [one["model_hash"] for one in report["rounds"] if one["phase"] == "certified"]


def require_stored_rounds(rounds, stored):
    for before in answers(stored)["verify"]["rounds"]:
        require_same(rounds[before["number"]], before)


def next_round(clinics, stored):
    """Let the nodes of a stored federation certify a further round; return its number."""
    if stored.plan == PLANS["forecast"]:
        return round_of_all(clinics, 2)
    if stored.plan.inputs == FORECAST and stored.plan.is_secure:
        for _ in range(8):  # a batch has 60 rows or more
            clinics.pass_days(14)
    return max(
        node.expect(lambda line: line["event"] == "certified" and line["round"] > 2, ROUND_SECONDS)["round"]
        for node in clinics.nodes.values()
    )


def require_nothing_spent_twice(home, before):
    """The journal has its earlier records, and those of a further sum, which share no value with them."""
    records = spendings(home)
    assert records[: len(before)] == before
    assert len(records) > len(before)
    earlier, later = (
        [span for one in part for span in zip(one["subjects"], one["firsts"], one["lasts"], strict=True)]
        for part in (before, records[len(before) :])
    )
    for subject, first, last in later:
        same = (span for span in earlier if span[0].casefold() == subject.casefold())
        assert all(last < begun or ended < first for _, begun, ended in same), subject


IN_CI = {"4d1742ff-risk": [pytest.mark.ci]}
EVERY_TASK = [
    pytest.param(
        stored, id=name, marks=[pytest.mark.torch] * stored.plan.is_transformer + IN_CI.get(name, [])
    )
    for name, stored in (
        TASKS | TASKS_OF_13704274 | TASKS_OF_D8BC4538 | TASKS_OF_177D5A9E | TASKS_OF_4D1742FF
    ).items()
    if stored.name in (*PLANS, "risk-rules", "network-sizes")  # the others have finished
    and is_trained(stored)
]


@pytest.mark.parametrize("stored", EVERY_TASK)
def test_every_task_of_a_release_goes_on(tmp_path, stored):
    folder = tmp_path / "clinics"
    unpack(folder, stored)
    with running(folder) as clinics:
        start_all(clinics)
        number = next_round(clinics, stored)
        rounds = audited(clinics)
    require_stored_rounds(rounds, stored)
    assert len(rounds[number]["admitted"]) >= 3
    for name in NAMES if stored.plan.is_secure else ():
        require_nothing_spent_twice(folder / name, answers(stored)[name]["spent"])


def test_a_site_declines_to_state_its_family_in_a_stored_federation(tmp_path):
    folder = tmp_path / "clinics"
    unpack(folder, TASKS["forecast"])
    (folder / NAMES[1] / "policy.toml").write_text("state_family = false")
    with running(folder) as clinics:
        start_all(clinics)
        number = round_of_all(clinics, 2)
        assert audited(clinics)[number]["admitted"] == [0, 1, 2, 3]
    report = TODAY("audit", "verify", folder / "bundle.zip")
    assert [model["family"] is None for model in report["models"]] == [False, True, False, False]
    assert report["disputes"] == []
    assert refusal(folder / "bundle.zip", TrustInputs()) is None


def model_of_the_release_alone(folder, stored, program):
    """Return the hash of the model with which the release's own nodes end a study on this machine."""
    unpack(folder, stored, midway=True)
    with running(folder) as clinics:
        for member in NAMES:
            clinics.start(member, program)
        for node in clinics.nodes.values():
            node.expect(lambda line: line["event"] == "converged", ROUND_SECONDS)
    return program("results", "--dir", folder / "south")["model"]


@pytest.mark.ci
def test_statistics_that_were_stopped_midway_end_as_their_release_ended_them(tmp_path):
    folder, stored = tmp_path / "clinics", TASKS_OF_177D5A9E["177d5a9e-statistics-named"]
    unpack(folder, stored, midway=True)
    assert run("results", "--dir", folder / "south")["state"] != "finished"
    with running(folder) as clinics:
        start_all(clinics)
        for node in clinics.nodes.values():
            node.expect(lambda line: line["event"] == "converged", ROUND_SECONDS)
        audited(clinics)
    found, said = run("results", "--dir", folder / "south"), answers(stored)["south"]["results"]
    # A site computes its own sums in floats, whose last digit can differ from the machine that stored them.
    if found["model"] != said["model"]:
        program = released(stored.release, tmp_path / "program")
        said = said | {"model": model_of_the_release_alone(tmp_path / "alone", stored, program)}
    require_same_statistics(found, said)
    assert refusal(folder / "bundle.zip", TrustInputs()) is None


def closed_bundle(folder, study):
    """Close a study, and return the models of its certified rounds; both verifiers pass its bundle."""
    bundle = folder / f"{study}.zip"
    TODAY("study", "close", study, "-o", bundle, "--dir", folder / FOUNDER)
    assert refusal(bundle, TrustInputs()) is None
    return certified(TODAY("audit", "verify", bundle))


def require_pooled_hazards(folder, study):
    rows = pd.concat(pd.read_csv(folder / f"patients-{name}.csv").assign(site=name) for name in NAMES)
    terms = pd.DataFrame({"treated": rows["arm"] == "treated", "age": rows["age"]}).astype(float)
    pooled = sm.PHReg(rows["days"], terms, rows["dead"] == "yes", strata=rows["site"], ties="efron").fit()
    for name in (FOUNDER, "south"):
        ours = lf.open(folder / name, study=study, exact=True).results["hazards"].params
        assert ours.to_numpy() == pytest.approx(pooled.params, abs=1e-5)


def approve(folder, study, names):
    for name in names:
        TODAY("study", "approve", study, folder / f"patients-{name}.csv", "--yes", "--dir", folder / name)


@pytest.mark.parametrize(
    "stored",
    [
        pytest.param(stored, marks=[pytest.mark.ci] if stored == WITH_COPIES else [])
        for stored in CONSORTIA
        if stored.release not in BEFORE_RULES_10
    ],
    ids=str,
)
def test_a_stored_consortium_ends_and_starts_its_studies(tmp_path, stored):
    folder = tmp_path / "clinics"
    unpack(folder, stored)
    with running(folder) as clinics:
        start_all(clinics)
        for name in NAMES:
            hear(clinics, name, "converged", RUNNING)
        approve(folder, WAITING, ("east", "west"))
        for name in NAMES:
            hear(clinics, name, "certified", WAITING, round=2)
        assert TODAY("status", "--dir", folder / "east")["versions"] == dict.fromkeys(NAMES, VERSION)
        for study in (FINISHED, RUNNING):
            before, now = certified(answers(stored)[f"verify {study}"]), closed_bundle(folder, study)
            assert (now[: len(before)], len(now) > len(before)) == (before, study == RUNNING)
    require_pooled_hazards(folder, RUNNING)


@pytest.mark.parametrize("stored", [one for one in CONSORTIA if one.release in BEFORE_RULES_10], ids=str)
def test_a_consortium_from_before_rules_10_closes_a_study_and_ends_a_successor(tmp_path, stored):
    folder = tmp_path / "clinics"
    unpack(folder, stored)
    with running(folder) as clinics:
        start_all(clinics)
        clinics.await_started()
        assert closed_bundle(folder, FINISHED) == certified(answers(stored)[f"verify {FINISHED}"])
        for name in NAMES:  # a new plan gives min_cell another meaning than the first releases did
            TODAY("policy", "accept", "--dir", folder / name)
        TODAY("study", "propose", "again", "--from", RUNNING, "--purpose", "Again", "--dir", folder / FOUNDER)
        for name in PARTNERS:
            until((folder / name / "studies" / "again").exists, seconds=ROUND_SECONDS)
        approve(folder, "again", PARTNERS)
        for name in NAMES:
            hear(clinics, name, "converged", "again")
    require_pooled_hazards(folder, "again")


def test_a_linked_study_of_177d5a9e_ends_and_a_short_bundle_is_completed(tmp_path):
    """The service hosts the chain, and builds its table from the stored file of users."""
    folder = tmp_path / "clinics"
    unpack(folder, FURTHER_STUDIES)
    outcomes = {name: folder / "linked" / f"outcomes-{name}.csv" for name in HOSPITALS}
    with running(folder) as clinics:
        start_all(clinics)
        clinics.await_started()
        for name in HOSPITALS:
            TODAY("study", "approve", LINKED_WAITING, outcomes[name], "--yes", "--dir", folder / name)
        await_linked_results(clinics, LINKED_WAITING)
        TODAY(
            "audit", "export", "--study", LINKED_WAITING, "--dir", folder / SERVICE, "-o", folder / "new.zip"
        )
        until(
            lambda: read_final_note(folder / "west" / "studies" / SHORT).lacking is None,
            clinics.nodes["west"].last_words,
            seconds=ROUND_SECONDS,
        )
    users = set(pd.read_csv(folder / "linked" / "users.csv", dtype=str)["unique_id"])
    for name in HOSPITALS:
        patients = set(pd.read_csv(outcomes[name], dtype=str)["unique_id"])
        assert set(lf.open(folder / name, study=LINKED_WAITING).scores["unique_id"]) == users & patients
    assert TODAY("audit", "verify", folder / "new.zip")["passed"]
    completed = run("audit", "verify", final_bundle(folder, "west"))
    assert (len(certified(completed)), completed["lacking_rounds"]) == (2, [])


def test_the_flower_app_of_2e47c226_keeps_its_state(tmp_path, monkeypatch):
    folder = tmp_path / "clinics"
    unpack(folder, stored := LATER_TASKS["flower-app"])
    monkeypatch.setenv("FLOWER_PYTHON", str(flower_python()))
    with running(folder) as clinics:
        start_all(clinics)
        for node in clinics.nodes.values():
            node.expect(lambda line: line["event"] == "finished", ROUND_SECONDS)
        rounds = audited(clinics)
    require_stored_rounds(rounds, stored)
    trainings = [one["trainings"] for one in calls(folder / "app", "train", member=1)]
    assert trainings == [*range(1, len(trainings) + 1)]
    assert len(trainings) >= 3


@pytest.mark.parametrize(
    "stored", [TASKS["forecast"], TASKS["network"], TASKS_OF_177D5A9E["177d5a9e-risk"]], ids=str
)
def test_a_federation_goes_on_from_its_backups(tmp_path, stored):
    port, passphrase = unpack(tmp_path, stored), tmp_path / "passphrase"
    (tmp_path / "federation.toml").unlink()
    passphrase.write_text(PASSPHRASE)
    for name in BACKED_UP:
        shutil.rmtree(tmp_path / name)
        home = ("--dir", tmp_path / name, "--passphrase-file", passphrase)
        TODAY("restore", tmp_path / f"{name}.backup", *home)
    relocate(tmp_path, port, stored)
    with running(tmp_path) as clinics:
        start_all(clinics)
        number = next_round(clinics, stored)
        rounds = audited(clinics)
    require_stored_rounds(rounds, stored)
    assert len(rounds[number]["admitted"]) >= 3


@pytest.mark.parametrize("is_restored", [False, True], ids=["directories", "backups"])
def test_a_federation_of_contract_2_goes_on_once_0_5_0_has_moved_it(tmp_path, is_restored):
    """Today's nodes have tried first, as when members install this release before they read of the move."""
    folder = tmp_path / "clinics"
    port = unpack(folder)
    for name in NAMES:
        refused = called("up", "--dir", str(folder / name), "--file", str(folder / "federation.toml"))
        assert "`ledgerfed upgrade` of ledgerfed 0.5.0" in refused.err
    if is_restored:
        shutil.rmtree(folder / "south")
        TODAY("restore", folder / "south.backup", "--dir", folder / "south")
        relocate(folder, port)
    moved = move_to_contract_3(folder, tmp_path / "program")
    with running(folder) as clinics:
        start_all(clinics)
        round_of_all(clinics, 0)
        TODAY("audit", "export", "--dir", folder / FOUNDER, "-o", folder / "bundle.zip")
    report = TODAY("audit", "verify", folder / "bundle.zip", "--predecessor", moved["bundle"])
    assert (report["passed"], report["contract"]) == (True, moved["contract"])
    assert "contract version 3" in str(report["steps"][2])
    before = TODAY("audit", "verify", moved["bundle"])
    require_stored_rounds({entry["number"]: entry for entry in before["rounds"]}, FIRST)
