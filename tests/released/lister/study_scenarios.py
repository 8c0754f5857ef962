"""The scenarios for what came from 2e47c226 on: statistics, the descent, consortia, terms and moved rounds.

They play in the federations that releases stored. The rules of `scenarios` hold here too.
"""

from __future__ import annotations

import json
from contextlib import ExitStack

import pandas as pd
from released.lister.session import WAIT_SECONDS, Session
from released.lister.task_scenarios import NORTH, SOUTH, asked, unpacked, within
from released.plans import NAMES
from released.stored_clinics import CONSORTIA, CONSORTIUM, TASKS_OF_13704274, unpack
from released.stored_consortium import FINISHED, RUNNING, WAITING
from support.harness.waiting import until

import ledgerfed

EAST, WEST = ("--dir", "east"), ("--dir", "west")
PAGES = ("/", "/overview", "/results", "/sums", "/peers", "/report.html", f"/studies/{FINISHED}/results")


def statistics(session: Session) -> None:
    """A member of a study with secure aggregation, and an auditor of it."""
    asked(session, "statistics-sums")
    session.run("results --bundle", "bundle.zip")
    for name, result in ledgerfed.open(session.folder / "south").results.items():
        session.note_table(f"open().results[{name}].table", result.table)


def descents(session: Session) -> None:
    """A member of a risk federation that fits by descent; it withdraws a patient."""
    asked(session, "risk-descent")
    patient = pd.read_csv(session.folder / "tables/south/outcomes.csv", dtype=str).iloc[0, 0]
    session.run("withdraw", patient, *SOUTH)


def consortia(session: Session) -> None:
    """What sites do with their studies; their nodes tell the others later."""
    unpack(session.folder, CONSORTIUM)
    for command in ("study list", "status", "policy"):
        session.run(command, *SOUTH)
    session.run("policy init", *WEST)
    session.run("study show", WAITING, "--data", "patients-east.csv", *EAST)
    session.run("study approve", WAITING, "patients-east.csv", "--yes", *EAST)
    session.run("study decline", WAITING, "--reason", "A test", *WEST)
    plan = "--task", "statistics", "--option", f"plan={FINISHED}.toml", "--purpose", "A test"
    session.run("study propose --dry-run", "again", "patients-north.csv", *plan, *NORTH)
    session.run("study propose", "again", "patients-north.csv", *plan, *NORTH)
    session.run("results --study", FINISHED, *SOUTH)
    session.run("terms --study", RUNNING, *SOUTH)
    session.run("withdraw", "south-7", *SOUTH)
    session.run("study leave", RUNNING, *WEST)
    session.run("study close", FINISHED, "-o", "final.zip", *NORTH)
    session.run("audit verify", "final.zip")
    session.note("answer", "consortium().show()", _shown(session))


def starting(session: Session) -> None:
    """A site serves its studies, and starts one of its own with those who have approved it."""
    unpack(session.folder, CONSORTIUM)
    with session.start("serve", *NORTH, "--port", 0) as server:
        session.note_served(server.hear(None)["url"], "/v1/studies", PAGES)
    plan = "--task", "statistics", "--option", f"plan={FINISHED}.toml", "--purpose", "A test"
    session.run(
        "study propose", "pair", "patients-north.csv", *plan, "--privacy", "open", "--least", 2, *NORTH
    )
    with session.start("up", *NORTH), session.start("up", *EAST) as partner:
        partner.hear("proposed")  # this may be of the study that was waiting
        east = ledgerfed.consortium(session.folder / "east")
        until(lambda: "pair" in east.studies, seconds=WAIT_SECONDS, pause=0.2)
        session.run("study approve", "pair", "patients-east.csv", "--yes", *EAST)
        study = ledgerfed.consortium(session.folder / "north").studies["pair"]
        until(lambda: len(study.status.members) == 2, seconds=WAIT_SECONDS, pause=0.2)
        session.run("study start", "pair", *NORTH)


def governing(session: Session) -> None:
    """Members of a network move old rounds away and accept laxer terms, and the owner gives up its powers."""
    unpacked(session, "network")
    with ExitStack() as stack:
        for name in NAMES:
            stack.enter_context(session.start("up", "--dir", name))
        south = ledgerfed.open(session.folder / "south")
        until(lambda: south.last_round() >= 6, seconds=WAIT_SECONDS, pause=0.5)
        session.run("audit move", "-o", "moved.zip", *SOUTH)
        session.run("models --history", *SOUTH)
        session.run("config propose", "--gossip-steps", 1, *NORTH)
        (change,) = until(lambda: session.run("terms", *SOUTH)["changes"], seconds=WAIT_SECONDS, pause=0.5)
        session.run("terms accept", change["id"], *SOUTH)
        session.run("owner renounce", *SOUTH)


def simulated_statistics(session: Session) -> None:
    """The tables of `simulate_statistics`."""
    unpacked(session, "statistics")
    rows = pd.concat(pd.read_csv(session.folder / f"patients-{name}.csv").assign(site=name) for name in NAMES)
    study = ledgerfed.simulate_statistics(rows, member_col="site")
    results = {
        "describe": study.describe(["age"], by="arm"),
        "kaplan_meier": study.kaplan_meier("days", "dead", by="arm"),
        "glm": study.glm("dead ~ age", "binomial"),
        "cox": study.cox("days ~ age", "dead"),
    }
    for method, result in results.items():
        session.note_table(f"simulate_statistics().{method}().table", result.table)


def inviting(session: Session) -> None:
    """What came with 13704274: a further member is invited, and results are released."""
    unpack(session.folder, CONSORTIA[1])
    session.run("policy accept", *SOUTH)
    plan = "--task", "statistics", "--option", f"plan={FINISHED}.toml", "--purpose", "A test"
    session.run("study propose", "three", "patients-north.csv", *plan, "--invite", "south,east", *NORTH)
    session.run("study invite", "three", "west", *NORTH)
    session.run("study show", "three", *NORTH)
    session.run("results --release", "--study", FINISHED, *SOUTH)
    session.run("key reader --exact", "statistician", "--all-studies", *SOUTH)
    session.run("audit report", "--study", FINISHED, "-o", "report.html", *NORTH)


def results(session: Session) -> None:
    """The results of every task, as 13704274 stored them."""
    for name, stored in TASKS_OF_13704274.items():
        inner = within(session, name)
        unpack(inner.folder, stored)
        inner.run("results", *SOUTH)
        inner.run("audit verify", "bundle.zip")


def _shown(session: Session) -> object:
    study = ledgerfed.consortium(session.folder / "north").studies[WAITING]
    return json.loads(json.dumps(study.show().document()))
