"""The scenarios for what came with d8bc4538: a site's people, hashes that confirm a report, and rules 9.

The rules of `scenarios` hold here too.
"""

from __future__ import annotations

from functools import partial
from typing import Any

import httpx
import pandas as pd
from released.lister.session import CommandFailedError, Session
from released.lister.study_scenarios import EAST
from released.lister.task_scenarios import NORTH, SOUTH
from released.plans import NAMES, add_follow_up, write_trial
from released.stored_clinics import CONSORTIA, unpack
from released.stored_consortium import FINISHED, WAITING
from released.stored_site import (
    DRAFT,
    KEY_OPTIONS,
    MAPPING,
    RESOURCES,
    bearer,
    page_client,
    proposal_hash,
    write_site,
)
from support.harness.ports import reserved_port

import ledgerfed


def confirming(session: Session) -> None:
    """A member confirms a report, and says who may sign on its dashboard."""
    unpack(session.folder, CONSORTIA[1])
    hashes = session.run("audit hashes", "--study", FINISHED, *SOUTH)
    known = "--genesis", hashes["genesis"], "--checkpoint", hashes["transcript"]
    session.run("audit verify", f"{FINISHED}.zip", *known)
    session.run("key reader --role", "custodian", "data-office", *SOUTH)
    session.run("key signing", "--no-keyless", *SOUTH)
    session.run("key link", "--url", "https://south.example", *SOUTH)
    session.run("key link --revoke", *SOUTH)


def people(session: Session) -> None:
    """Programs of a site's people draft, check, sign and decline over REST, at a running node."""
    unpack(session.folder, CONSORTIA[1])
    write_site(session.folder, "east")
    keys = {
        holder: session.run("key reader", holder, *options, *EAST)["key"]
        for holder, options in KEY_OPTIONS.items()
    }
    port = reserved_port()
    with session.start("up", *NORTH), session.start("up", *EAST, "--page-port", port) as node:
        node.hear("page", "started")
        with (
            page_client(port, keys["researcher"]) as researcher,
            page_client(port, keys["custodian"]) as custodian,
        ):
            _draft_and_propose(session, researcher, custodian)
            _approve_and_decline(session, researcher, custodian)
        with page_client(port) as client:
            for path in (*RESOURCES, "/v1/studies", "/data", "/propose", "/record"):
                session.note_status("stranger", client.get(path))
                for role in ("reader", "researcher", "custodian"):
                    session.note_status(role, client.get(path, headers=bearer(keys[role])))


def demo_consortium(session: Session) -> None:
    """The four nodes with which one tries the browser."""
    with session.start("demo --consortium", "--dir", "demo") as nodes:
        nodes.hear(None)


def later_methods(session: Session) -> None:
    """The tables of competing risks, weighted curves and splines."""
    write_trial(session.folder)
    add_follow_up(session.folder, visits=1)
    rows = pd.concat(pd.read_csv(session.folder / f"patients-{name}.csv").assign(site=name) for name in NAMES)
    study = ledgerfed.simulate_statistics(rows, member_col="site")
    incidence = study.cumulative_incidence("days", "dead", "moved", by="arm")
    session.note_table("cumulative_incidence().table", incidence.table)
    weighted = study.kaplan_meier("days", "dead", by="arm", propensity="arm ~ age")
    session.note_table("kaplan_meier(propensity).table", weighted.table)
    spline = study.cox("days ~ arm + rcs(age, [48, 65, 82])", "dead")
    session.note_table("cox().spline_tests", spline.spline_tests)
    session.note_table("cox().spline_curves", spline.spline_curves)


def _draft_and_propose(session: Session, researcher: httpx.Client, custodian: httpx.Client) -> None:
    note, accept = session.note_status, partial(require_success, session)
    note("malformed", researcher.post("/v1/drafts", json={}))
    note("unknown data set", researcher.post("/v1/drafts", json=DRAFT | {"data": "unknown"}))
    note("unknown", researcher.get("/v1/drafts/unknown"))
    note("unknown", researcher.get("/v1/datasets/unknown"))
    accept(researcher.post("/v1/drafts", json=DRAFT))
    accept(researcher.delete("/v1/drafts/odds"))
    accept(researcher.post("/v1/drafts", json=DRAFT | {"invite": ["north", "south"]}))
    digest = accept(custodian.get("/v1/drafts/odds"))["digest"]
    accept(custodian.post("/v1/drafts/odds/check", json={"mapping": MAPPING}))
    consent = {"draft": "odds", "digest": digest, "mapping": MAPPING, "ethics": "EC 1"}
    note("researcher", researcher.post("/v1/studies", json=consent))
    note("another draft", custodian.post("/v1/studies", json=consent | {"digest": "0" * 64}))
    accept(custodian.post("/v1/studies", json=consent))
    note("repeated", custodian.post("/v1/studies", json=consent))
    accept(custodian.post("/v1/studies/odds/invitations", json={"members": ["west"]}))
    note("too few", custodian.post("/v1/studies/odds/start"))
    note("not started", custodian.post("/v1/studies/odds/removals", json={"members": ["west"]}))
    accept(custodian.post("/v1/studies/odds/close", json={"reason": "A test"}))


def _approve_and_decline(session: Session, researcher: httpx.Client, custodian: httpx.Client) -> None:
    note, accept = session.note_status, partial(require_success, session)
    study = f"/v1/studies/{WAITING}"
    approval = {"proposal": proposal_hash(custodian, WAITING), "data": "trial", "ethics": "EC 2"}
    accept(custodian.post(f"{study}/check", json={"data": "trial"}))
    note("researcher", researcher.post(f"{study}/approval", json=approval))
    note("unknown", custodian.post("/v1/studies/unknown/approval", json=approval))
    note("another proposal", custodian.post(f"{study}/approval", json=approval | {"proposal": "0x00"}))
    note("unknown data set", custodian.post(f"{study}/approval", json=approval | {"data": "unknown"}))
    accept(custodian.post(f"{study}/approval", json=approval))
    accept(custodian.post(f"{study}/decline", json={"reason": "A test"}))


def require_success(session: Session, response: httpx.Response) -> Any:
    """Keep the status of a request on which later ones rest, and return its answer."""
    if not response.is_success:
        raise CommandFailedError(f"{response.request.method} {response.url.path} is refused: {response.text}")
    session.note_status("accepted", response)
    return response.json()
