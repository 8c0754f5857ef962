"""The scenarios for what came with 177d5a9e: linked outcomes, validations, and the checks of a site.

The rules of `scenarios` hold here too.
"""

from __future__ import annotations

import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from released import stored_horizon
from released.lister.session import Session
from released.lister.site_scenarios import require_success
from released.lister.task_scenarios import NORTH, SOUTH
from released.stored_clinics import FURTHER_STUDIES, WITH_CODEBOOK, WITH_HORIZON, answers, unpack
from released.stored_site import CODEBOOK_ENTRIES, CODEBOOK_PATH, DRAFT, bearer
from released.stored_studies import DRIFTED, LAX, LINKED, LINKED_WAITING, SHORT, VALIDATION, final_bundle
from support.linked import linked_data
from support.network import labelled_sites

import ledgerfed

NEW_USERS = "linked/new.csv", "--modality", "vitals=linked/new_vitals.csv"


def linking(session: Session) -> None:
    """The service and a hospital of a study with linked outcomes, and its auditor."""
    unpack(session.folder, FURTHER_STUDIES)
    study = "--study", LINKED
    session.run("results", *study, *NORTH)
    session.run("results --csv", "tables", *study, *SOUTH)
    session.run("predict", *NEW_USERS, *study, *NORTH)
    session.run("models --export", "model.json", *study, *NORTH)
    session.run("audit verify", f"{LINKED}.zip")
    outcomes = "linked/outcomes-south.csv"
    session.run("study show", LINKED_WAITING, "--data", outcomes, *SOUTH)
    session.run("study approve", LINKED_WAITING, outcomes, "--yes", *SOUTH)
    files = "linked/users.csv", "--modality", "vitals=linked/vitals.csv"
    session.run("study propose", "again", *files, "--task", "linked", "--purpose", "A test", *NORTH)
    hospital = ledgerfed.open(session.folder / "south", study=LINKED)
    session.note_table("open().scores", hospital.scores)

    key = session.run("key reader", "ward", "--all-studies", *NORTH)["key"]
    path = f"/studies/{LINKED}/v1/linked-risks"
    with _client(session, "north", key) as client:
        vitals = [{"unique_id": "007", "ds": 36, "pulse": 104, "breaths": 24}]
        asked = {"cases": [{"unique_id": "007", "ds": 48}], "modalities": {"vitals": vitals}}
        require_success(session, client.post(path, json=asked))
        session.note_status("empty", client.post(path, json={}))
        session.note_status("of another task", client.post(f"/studies/{DRIFTED}/v1/linked-risks", json=asked))


def simulated_linking(session: Session) -> None:
    """The tables of `simulate_linked`."""
    data = linked_data()
    with warnings.catch_warnings(action="ignore", category=UserWarning):  # of unused rows and extreme values
        study = ledgerfed.simulate_linked(data.outcomes, users=data.users, modalities={"vitals": data.vitals})
        session.note_table("simulate_linked().predict()", study.predict(data.new.drop(columns="y")))
    session.note_table("simulate_linked().scores", study.scores["north"])


def validating(session: Session) -> None:
    """A risk model is validated alone and across sites, and its drift is measured."""
    unpack(session.folder, FURTHER_STUDIES)
    export, outcomes = f"{DRIFTED}-model.json", "outcomes-south.csv"
    session.run("validate", export, outcomes, "--against", "score")
    session.run("results", "--study", VALIDATION, *SOUTH)
    session.run("study validate", DRIFTED, "--name", "again", "--yes", *NORTH)
    session.run("status", *SOUTH)
    session.run("model", "--study", DRIFTED, *SOUTH)
    session.note_table("open().drift()", ledgerfed.open(session.folder / "south", study=DRIFTED).drift())
    session.run("model --reset-drift", "--study", DRIFTED, *SOUTH)
    validation = ledgerfed.validate_model(session.folder / export, session.folder / outcomes)
    for name in ("table", "calibration", "net_benefit"):
        session.note_table(f"validate_model().{name}", getattr(validation, name))


def horizons(session: Session) -> None:
    """A risk model with a horizon, and its validation with censoring weights from all sites."""
    unpack(session.folder, WITH_HORIZON)
    session.run("model", "--study", stored_horizon.SURVIVAL, *SOUTH)
    session.run("results", "--study", stored_horizon.VALIDATION, *SOUTH)
    session.run("validate", "model.json", "outcomes-south.csv")


def checking(session: Session) -> None:
    """A site tests its set-up, its record and its keys, releases a result, and verifies a short bundle."""
    unpack(session.folder, FURTHER_STUDIES)
    key = session.run("key reader", "data-office", "--role", "custodian", *SOUTH)["key"]
    for command in ("site check", "site record", "key list", "key sessions", "study release"):
        session.run(command, *SOUTH)
    (output,) = session.run("study release", LAX, "survival", *SOUTH)["outputs"]
    session.run("study release --digest", output["digest"], LAX, "survival", "--refuse", *SOUTH)
    with _client(session, "south", key) as custodian:
        require_success(session, custodian.get("/v1/outputs"))
        release = {"study": LAX, "result": "survival", "digest": output["digest"]}
        session.note_status("changed", custodian.post("/v1/releases", json=release | {"digest": "0" * 64}))
        session.note_status("unknown", custodian.post("/v1/releases", json=release | {"result": "unknown"}))
        require_success(session, custodian.post("/v1/releases", json=release))
    session.run("audit verify", final_bundle(session.folder, "west"))
    session.run("models", "--study", SHORT, "--dir", "west")


def codebooks(session: Session) -> None:
    """Programs of a site's people confirm a codebook, and preview, return and edit a draft."""
    unpack(session.folder, WITH_CODEBOOK)
    keys, draft = answers(WITH_CODEBOOK)["keys"], f"/v1/drafts/{DRAFT['name']}"
    note, accept = session.note_status, partial(require_success, session)
    as_researcher = bearer(keys["researcher"])
    with _client(session, "south", keys["custodian"]) as client:
        accept(client.get(CODEBOOK_PATH))
        accept(client.post(CODEBOOK_PATH, json={"entries": CODEBOOK_ENTRIES}))
        unknown_column = {"column": "unknown", "name": "unknown", "kind": "number"}
        note("unknown column", client.post(CODEBOOK_PATH, json={"entries": [unknown_column]}))
        note("researcher", client.get(CODEBOOK_PATH, headers=as_researcher))
        note("researcher", client.get("/v1/outputs", headers=as_researcher))
        note("unknown", client.get("/v1/datasets/unknown/codebook"))
        accept(client.get(f"{draft}/preview", headers=as_researcher))
        comment = {"comment": "A test"}
        note("researcher", client.post(f"{draft}/return", json=comment, headers=as_researcher))
        digest = accept(client.post(f"{draft}/return", json=comment))["digest"]
        note("another draft", client.put(draft, json=DRAFT | {"digest": "0" * 64}, headers=as_researcher))
        accept(client.put(draft, json=DRAFT | {"digest": digest}, headers=as_researcher))
        note("unlike values", client.get("/v1/studies?limit=1&limit=2"))


def cross_site(session: Session) -> None:
    """The proposer of a network begins the check of labels across sites."""
    unpack(session.folder, FURTHER_STUDIES)
    client = "--client", f"{labelled_sites.__file__}:Site", "--option", "seed=0"
    session.run("study propose", "net", *client, "--rounds", 2, "--purpose", "A test", *NORTH)
    session.run("study cross-site", "net", "exchange", "--yes", *NORTH)


@contextmanager
def _client(session: Session, member: str, key: str) -> Iterator[TestClient]:
    app = create_app(Settings(workspace=session.folder / member))
    with TestClient(app, "http://127.0.0.1", headers=bearer(key)) as client:
        yield client
