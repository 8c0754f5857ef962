"""A federation of a release goes on with today's program: all at once, from backups, or node by node."""

from __future__ import annotations

import shutil

import pandas as pd
import pytest
import statsmodels.api as sm
from released.agreement import require_same, require_same_statistics, run
from released.clinics import FOUNDER, NAMES, ROUND_SECONDS, TODAY, released, running
from released.plans import FORECAST, PLANS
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
from ledgerfed.node.runtime.studies.final_bundle import read_final_note
from ledgerfed.protocol.versions import RULES_10
from ledgerfed.store.directory_version import MARKER
from ledgerfed.version import VERSION

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(1800)]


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


def require_stored_rounds(rounds, stored=FIRST):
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


def test_the_stored_federation_goes_on(tmp_path):
    unpack(tmp_path)
    with running(tmp_path) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        number = round_of_all(clinics, 2)
        rounds = audited(clinics)
    require_stored_rounds(rounds)
    assert rounds[number]["admitted"] == [0, 1, 2, 3]


def test_the_stored_federation_goes_on_from_its_backups(tmp_path):
    port = unpack(tmp_path)
    (tmp_path / "federation.toml").unlink()
    for name in BACKED_UP:
        shutil.rmtree(tmp_path / name)
        TODAY("restore", tmp_path / f"{name}.backup", "--dir", tmp_path / name)
    relocate(tmp_path, port)
    with running(tmp_path) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        number = round_of_all(clinics, 2)
        rounds = audited(clinics)
    require_stored_rounds(rounds)
    assert rounds[number]["admitted"] == [0, 1, 2, 3]


IN_CI = {"risk": [pytest.mark.ci]}
EVERY_TASK = [
    pytest.param(
        stored, id=name, marks=[pytest.mark.torch] * stored.plan.is_transformer + IN_CI.get(name, [])
    )
    for name, stored in (
        TASKS | TASKS_OF_13704274 | TASKS_OF_D8BC4538 | TASKS_OF_177D5A9E | TASKS_OF_4D1742FF
    ).items()
    if stored.name in (*PLANS, "risk-rules", "network-sizes")  # the others have finished
]


@pytest.mark.parametrize("stored", EVERY_TASK)
def test_every_task_of_a_release_goes_on_beside_nodes_of_that_release(tmp_path, stored):
    """With two nodes of either program, no quorum signs unless both decide alike."""
    folder, program = tmp_path / "clinics", released(stored.release, tmp_path / "program")
    unpack(folder, stored)
    with running(folder) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY if name in NAMES[:2] else program)
        number = next_round(clinics, stored)
        rounds = audited(clinics)
    require_stored_rounds(rounds, stored)
    assert len(rounds[number]["admitted"]) >= 3
    assert program("audit", "verify", folder / "bundle.zip")["passed"]
    for name in NAMES if stored.plan.is_secure else ():
        require_nothing_spent_twice(folder / name, answers(stored)[name]["spent"])


def test_a_site_declines_to_state_its_family_beside_nodes_of_the_last_release(tmp_path):
    folder, program = tmp_path / "clinics", released("4d1742ff", tmp_path / "program")
    unpack(folder, TASKS["forecast"])
    (folder / NAMES[1] / "policy.toml").write_text("state_family = false")
    with running(folder) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY if name in NAMES[:2] else program)
        number = round_of_all(clinics, 2)
        assert audited(clinics)[number]["admitted"] == [0, 1, 2, 3]
    report = TODAY("audit", "verify", folder / "bundle.zip")
    assert [model["family"] is None for model in report["models"]] == [False, True, False, False]
    assert report["disputes"] == []
    assert program("audit", "verify", folder / "bundle.zip")["passed"]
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


@pytest.mark.parametrize(
    "stored",
    [
        pytest.param(TASKS_OF_D8BC4538["d8bc4538-statistics-curves"], marks=pytest.mark.ci),
        TASKS_OF_D8BC4538["d8bc4538-statistics-clusters"],
        TASKS_OF_177D5A9E["177d5a9e-statistics-named"],
    ],
    ids=str,
)
def test_statistics_that_were_stopped_midway_end_as_their_release_ended_them(tmp_path, stored):
    folder, program = tmp_path / "clinics", released(stored.release, tmp_path / "program")
    unpack(folder, stored, midway=True)
    assert run("results", "--dir", folder / "south")["state"] != "finished"
    with running(folder) as clinics:
        for member in NAMES:
            clinics.start(member, TODAY if member in NAMES[:2] else program)
        for node in clinics.nodes.values():
            node.expect(lambda line: line["event"] == "converged", ROUND_SECONDS)
        audited(clinics)
    found, said = run("results", "--dir", folder / "south"), answers(stored)["south"]["results"]
    # A site computes its own sums in floats, whose last digit can differ from the machine that stored them.
    if found["model"] != said["model"]:
        said = said | {"model": model_of_the_release_alone(tmp_path / "alone", stored, program)}
    require_same_statistics(found, said)
    assert program("audit", "verify", folder / "bundle.zip")["passed"]
    assert refusal(folder / "bundle.zip", TrustInputs()) is None


VERSION_AND_RULES = {
    "2e47c226": ("0.1.0", 7),
    "13704274": ("0.1.0", 8),
    "d8bc4538": ("0.2.0", 9),
    "177d5a9e": ("0.3.0", 10),
    "4d1742ff": ("0.4.0", 11),
}


def require_upgrades_named(folder, behind, release):
    their_version, their_rules = VERSION_AND_RULES[release]
    east = "--dir", folder / "east"
    versions = {name: their_version if name in behind else VERSION for name in NAMES}
    assert TODAY("status", *east)["versions"] == versions
    proposed = TODAY("study", "propose", "again", "--from", FINISHED, "--purpose", "Once more", *east)
    if their_rules >= RULES_10.version:  # a new plan names later rules only if it needs them
        assert "must upgrade" not in proposed["detail"]
    elif their_version != VERSION:  # members tell each other apart only by their versions
        assert proposed["detail"].startswith(f"{', '.join(behind)} must upgrade to ledgerfed ")


@pytest.mark.parametrize("host", ["today", "released"])
@pytest.mark.parametrize(
    "stored", [*CONSORTIA[:-1], pytest.param(CONSORTIA[-1], marks=pytest.mark.ci)], ids=str
)
def test_a_stored_consortium_ends_and_starts_its_studies_beside_nodes_of_its_release(tmp_path, stored, host):
    folder, program = tmp_path / "clinics", released(stored.release, tmp_path / "program")
    first_two = (TODAY, program) if host == "today" else (program, TODAY)
    unpack(folder, stored)
    with running(folder) as clinics:
        for name, version in zip(NAMES, (*first_two, TODAY, program), strict=True):
            clinics.start(name, version)
        for name in NAMES:
            hear(clinics, name, "converged", RUNNING)
        for name, version in (("east", TODAY), ("west", program)):
            table = folder / f"patients-{name}.csv"
            version("study", "approve", WAITING, table, "--yes", "--dir", folder / name)
        for name in NAMES:
            hear(clinics, name, "certified", WAITING, round=2)
        require_upgrades_named(folder, [NAMES[host == "today"], "west"], stored.release)
        for study in (FINISHED, RUNNING):
            first_two[0]("study", "close", study, "-o", tmp_path / f"{study}.zip", "--dir", folder / FOUNDER)
    for study in (FINISHED, RUNNING):
        bundle = tmp_path / f"{study}.zip"
        before, now = map(certified, (answers(stored)[f"verify {study}"], TODAY("audit", "verify", bundle)))
        assert (now[: len(before)], len(now) > len(before)) == (before, study == RUNNING)
        assert program("audit", "verify", bundle)["passed"]
        assert refusal(bundle, TrustInputs()) is None
    rows = pd.concat(pd.read_csv(folder / f"patients-{name}.csv").assign(site=name) for name in NAMES)
    terms = pd.DataFrame({"treated": rows["arm"] == "treated", "age": rows["age"]}).astype(float)
    pooled = sm.PHReg(rows["days"], terms, rows["dead"] == "yes", strata=rows["site"], ties="efron").fit()
    for name in (FOUNDER, "south"):
        ours = lf.open(folder / name, study=RUNNING).results["hazards"].params
        assert ours.to_numpy() == pytest.approx(pooled.params, abs=1e-5)


@pytest.mark.parametrize("service", ["today", "released"])
def test_a_linked_study_of_177d5a9e_ends_and_a_short_bundle_is_completed(tmp_path, service):
    """The service hosts the chain, and builds its table from the stored file of users."""
    folder, program = tmp_path / "clinics", released(FURTHER_STUDIES.release, tmp_path / "program")
    first, second = (TODAY, program) if service == "today" else (program, TODAY)
    versions = dict(zip(NAMES, (first, second, first, second), strict=True))
    unpack(folder, FURTHER_STUDIES)
    outcomes = {name: folder / "linked" / f"outcomes-{name}.csv" for name in HOSPITALS}
    with running(folder) as clinics:
        for name, version in versions.items():
            clinics.start(name, version)
        clinics.await_started()
        for name in HOSPITALS:
            versions[name](
                "study", "approve", LINKED_WAITING, outcomes[name], "--yes", "--dir", folder / name
            )
        await_linked_results(clinics, LINKED_WAITING)
        first(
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
    for version in (TODAY, program):
        assert version("audit", "verify", folder / "new.zip")["passed"]
    completed = run("audit", "verify", final_bundle(folder, "west"))
    assert (len(certified(completed)), completed["lacking_rounds"]) == (2, [])


def test_the_flower_app_of_2e47c226_keeps_its_state_beside_nodes_of_that_release(tmp_path, monkeypatch):
    folder, program = tmp_path / "clinics", released("2e47c226", tmp_path / "program")
    unpack(folder, stored := LATER_TASKS["flower-app"])
    monkeypatch.setenv("FLOWER_PYTHON", str(flower_python()))
    with running(folder) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY if name in NAMES[:2] else program)
        for node in clinics.nodes.values():
            node.expect(lambda line: line["event"] == "finished", ROUND_SECONDS)
        rounds = audited(clinics)
    require_stored_rounds(rounds, stored)
    trainings = [one["trainings"] for one in calls(folder / "app", "train", member=1)]
    assert trainings == [*range(1, len(trainings) + 1)]
    assert len(trainings) >= 3


@pytest.mark.parametrize("stored", [TASKS[name] for name in ("forecast", "risk", "network")], ids=str)
def test_a_federation_of_55f9e6c_goes_on_from_its_backups(tmp_path, stored):
    port, passphrase = unpack(tmp_path, stored), tmp_path / "passphrase"
    (tmp_path / "federation.toml").unlink()
    passphrase.write_text(PASSPHRASE)
    for name in BACKED_UP:
        shutil.rmtree(tmp_path / name)
        home = ("--dir", tmp_path / name, "--passphrase-file", passphrase)
        TODAY("restore", tmp_path / f"{name}.backup", *home)
    relocate(tmp_path, port, stored)
    with running(tmp_path) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        number = next_round(clinics, stored)
        rounds = audited(clinics)
    require_stored_rounds(rounds, stored)
    assert len(rounds[number]["admitted"]) >= 3


def test_the_stored_federation_moves_to_todays_contract(tmp_path):
    unpack(tmp_path)
    stored = {path.name: path.read_bytes() for path in (tmp_path / FOUNDER / "forecasts").iterdir()}
    moved = TODAY("upgrade", "--dir", tmp_path / FOUNDER)
    with running(tmp_path) as clinics:
        clinics.start(FOUNDER, TODAY)
        clinics.await_started()
        partners = [name for name in NAMES if name != FOUNDER]
        refused = called("upgrade", "--dir", str(tmp_path / partners[0]))
        assert f"'{FOUNDER}' moves this federation" in refused.err
        for name in partners:
            followed = TODAY("upgrade", "--dir", tmp_path / name, "--federation", moved["federation"])
            assert followed["contract"] == moved["contract"]
            clinics.start(name, TODAY)
        round_of_all(clinics, 0)
        bundle = tmp_path / "bundle.zip"
        TODAY("audit", "export", "--dir", tmp_path / FOUNDER, "-o", bundle)
    report = TODAY("audit", "verify", bundle, "--predecessor", moved["bundle"])
    assert (report["passed"], report["contract"]) == (True, moved["contract"])
    (aside,) = (tmp_path / FOUNDER).glob("forecasts-*")
    assert {path.name: path.read_bytes() for path in aside.iterdir()} == stored
    assert "contract version 3" in str(report["steps"][2])


@pytest.mark.parametrize("release", ["f92c6ee", "55f9e6c"])
def test_nodes_are_upgraded_one_at_a_time(tmp_path, release):
    old, folder, upgraded = released(release, tmp_path / "program"), tmp_path / "clinics", set()
    folder.mkdir()
    with running(folder) as clinics:
        clinics.found(old)
        numbers = [clinics.await_round(0)]
        for name in ("south", FOUNDER, "east", "west"):
            if name == "east":  # today's program migrates a directory in which the old node still runs
                TODAY("audit", "export", "--dir", folder / "west", "-o", tmp_path / "west.zip")
                upgraded.add("west")
            clinics.start(name, TODAY)
            upgraded.add(name)
            numbers.append(round_of_all(clinics, numbers[-1]))
            marked = {name for name in NAMES if (folder / name / MARKER).exists()}
            assert marked == (upgraded if release == "f92c6ee" else set(NAMES))
        rounds = audited(clinics)
    assert [rounds[number]["admitted"] for number in numbers[1:]] == [[0, 1, 2, 3]] * 4
