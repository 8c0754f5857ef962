"""`ledgerfed demo --consortium`: four real nodes on loopback, each with its share of the liver trial.

A *consortium* is a federation whose members run studies. The demo starts none: the user drafts and approves
one in a browser, signed in as each clinic's custodian.

1. `prepare` writes each clinic's data sets: `patients`, a table for statistics, and `visits`, a folder for
   risks. It confirms their codebooks (`sdk.codebook`). The last clinic keeps its patients in a database,
   under other names and codes, and has yet to confirm their codebook.
2. `running` starts a process for each node. On the first run, the first clinic founds the consortium, and
   invites and approves the others, by the commands that people would type.
3. `run_consortium` prints a sign-in link for each clinic's dashboard, and waits.
"""

from __future__ import annotations

import json
import shlex
import signal
import socket
import sqlite3
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.cli.output import emit, say
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.node.runtime.storage.directory import JOINED
from ledgerfed.node.runtime.storage.member_record import FILE as MEMBER_RECORD
from ledgerfed.node.runtime.storage.places import note_places
from ledgerfed.sdk import functions
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store import site_setup
from ledgerfed.store.study_folders import study_folders

SITES: Final = ("north", "east", "south", "west")
OTHER_NAMES: Final = {"age": "AGE_YEARS", "sex": "GENDER", "days": "FOLLOW_UP", "died": "OUTCOME"}
"""What the last clinic's database calls the columns."""
PLAN: Final = {
    "columns": {
        "age": {"range": [18, 100], "unit": "years"},
        "sex": {"levels": ["female", "male"]},
        "days": {"range": [0, 6000]},
        "died": {"levels": ["no", "yes"], "label": "death or transplant"},
    },
    "analysis": [
        {"name": "baseline", "kind": "describe", "columns": ["age", "sex"], "by": "died"},
        {"name": "survival", "kind": "kaplan_meier", "time": "days", "event": "died", "by": "sex"},
    ],
}
"""A study's plan that suits the data; it is left in the workspace as `plan.toml`."""
_DESCRIBED: Final = {
    "unique_id": ("Patient", ""),
    "age": ("Age", "years"),
    "sex": ("Sex", ""),
    "days": ("Follow-up", "days"),
    "died": ("Death or transplant", ""),
    "treatment": ("Treatment", ""),
    "ds": ("Day of the visit", "days"),
    "y": ("Death or transplant within two years", ""),
    "albumin": ("Albumin", "g/dL"),
    "alkaline_phosphatase": ("Alkaline phosphatase", "U/L"),
    "ast": ("AST", "U/L"),
    "bilirubin": ("Serum bilirubin", "mg/dL"),
    "cholesterol": ("Cholesterol", "mg/dL"),
    "platelets": ("Platelets", "1/nL"),
    "prothrombin_time": ("Prothrombin time", "seconds"),
    "ascites": ("Ascites", ""),
    "hepatomegaly": ("Hepatomegaly", ""),
    "spiders": ("Spider angiomas", ""),
    "edema": ("Oedema score", ""),
    "stage": ("Histologic stage", ""),
}
"""The label and the unit of each column."""
Nodes = dict[str, subprocess.Popen[bytes]]
"""Each site's process."""
FOUNDING_SECONDS, ENDING_SECONDS = 600, 60
"""How long all nodes may take to start, and how long each may take to stop before it is killed."""
_DATABASE_URL: Final = "sqlite:///../registry.db"
_PROGRAM: Final = (sys.executable, "-m", "ledgerfed")


def run_consortium(workspace: Path, *, as_json: bool) -> None:
    """Found the consortium, or start it again; print a link for each site, and run until interrupted."""
    from ledgerfed_api.site.sign_ins import LINK_SECONDS, PATH, issue_link

    if not all((workspace / site / "node" / FOUNDED).exists() for site in SITES):
        prepare(workspace)
    make_movable(workspace)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # stop the nodes as on Ctrl-C
    with suppress(KeyboardInterrupt), running(workspace, say) as nodes:
        links = {}
        for site in SITES:
            setup = site_setup.read_setup(home := workspace / site / "node")
            assert setup is not None
            links[site] = f"{setup.link(PATH)}#{issue_link(home, time.time())}"
        lines = [
            f"Each link signs you in as a clinic's custodian, once, within {LINK_SECONDS // 60} minutes:",
            *(f"  {site:5}  {link}" for site, link in links.items()),
            "At north, draft a study. Then approve it at the others; west first confirms its codebook.",
            "Ctrl-C stops the nodes; the same command starts them again, with new links.",
        ]
        emit({"links": links}, as_json=as_json, lines=lines)
        sys.stdout.flush()
        while True:
            _require_running(workspace, nodes)
            time.sleep(1)


def prepare(workspace: Path) -> None:
    """Write each clinic's data and `site.toml`; ConfigurationError: the directory holds something else."""
    if workspace.exists() and any(workspace.iterdir()):
        raise ConfigurationError(f"{workspace} holds no founded consortium; delete it, or give another --dir")
    for number, site in enumerate(SITES, start=1):
        (workspace / site / "node").mkdir(parents=True, mode=0o700)
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        setup = {"url": f"http://{address}", "listen": address}
        data = _write_data(workspace / site, f"clinic-{number}", in_database=site == SITES[-1])
        (workspace / site / "node" / site_setup.FILE).write_text(toml_text(setup | {"data": data}), "utf-8")
        confirm_codebooks(workspace / site / "node", but="patients" if site == SITES[-1] else "")
    (workspace / "plan.toml").write_text(toml_text(PLAN), "utf-8")


def make_movable(workspace: Path) -> None:
    """Let a consortium of release 0.2.0 find its files after a move; its database's URL says where it was."""
    setup_file = workspace / SITES[-1] / "node" / site_setup.FILE
    setup = site_setup.read_setup(setup_file.parent)
    url = setup.data["patients"].url if setup and "patients" in setup.data else ""
    database = Path(url.removeprefix("sqlite:///"))
    if not database.is_absolute() or database.parts[-2:] != (SITES[-1], "registry.db"):
        return
    former_workspace = database.parents[1].resolve()
    for site in SITES:
        for folder in study_folders(workspace / site / "node"):
            for record in (folder / JOINED, folder / MEMBER_RECORD):
                if record.exists():
                    note_places(folder, _read_raw_record(record), former_workspace / site / "node")
    text = setup_file.read_text("utf-8")
    text = text.replace(json.dumps(url, ensure_ascii=False), json.dumps(_DATABASE_URL))
    write_whole(setup_file, text.encode())


def _read_raw_record(record: Path) -> dict[str, Any]:
    """Return a record with its paths as they were written; ConfigurationError: it is damaged."""
    try:
        return {**json.loads(record.read_bytes())}
    except (ValueError, TypeError) as error:
        raise ConfigurationError(
            f"{record} is damaged ({error}); delete it, or give another --dir"
        ) from error


def confirm_codebooks(home: Path, *, but: str) -> None:
    """Confirm the suggested codebooks of a clinic, `but` one, with the trial's labels and units."""
    from ledgerfed.sdk.codebook.entries import ColumnKind
    from ledgerfed.sdk.datasets import SiteData

    for name, data in SiteData.all(home).items():
        if name == but:
            continue
        entries = []
        for entry in data.suggest_codebook().entries:
            label, unit = _DESCRIBED.get(entry.column, ("", ""))
            codes = {"0": "no", "1": "yes"} if {*entry.codes} == {"0", "1"} else entry.codes
            is_number = entry.kind is ColumnKind.NUMBER
            entries.append(replace(entry, label=label, unit=unit if is_number else "", codes=codes))
        data.confirm(entries, "the demo")


@contextmanager
def running(workspace: Path, tell: Callable[[str], None], sites: Sequence[str] = SITES) -> Iterator[Nodes]:
    """Run the nodes of a prepared workspace; yield their processes."""
    founder, *partners = sites
    homes, nodes = {site: (workspace / site / "node").absolute() for site in sites}, Nodes()
    file, began = (workspace / founder / "federation.toml").absolute(), time.monotonic()

    def start(site: str, *command: str) -> None:
        log = stack.enter_context((workspace / site / "log").open("wb"))
        arguments = *_PROGRAM, *command, "--json", "--dir", str(homes[site])
        nodes[site] = subprocess.Popen(arguments, cwd=workspace / site, stdout=log, stderr=log)

    def run_as_founder(*command: str) -> str:
        arguments = *_PROGRAM, *command, "--dir", str(homes[founder])
        done = subprocess.run(arguments, cwd=file.parent, capture_output=True, check=False)
        if done.returncode:
            reason = done.stderr.decode(errors="replace").strip()
            raise ConfigurationError(f"`ledgerfed {command[0]}` has failed at {founder}: {reason}")
        return done.stdout.decode(errors="replace")

    def wait_for(site: str, event: str) -> None:
        """Wait until a node has logged an event."""
        while f'"event": {json.dumps(event)}'.encode() not in (workspace / site / "log").read_bytes():
            _require_running(workspace, nodes)
            if time.monotonic() - began > FOUNDING_SECONDS:
                raise ConfigurationError(f"{site} has not started in time; see {workspace / site / 'log'}")
            time.sleep(0.2)

    with ExitStack() as stack:
        stack.callback(_stop, nodes)
        tell(f"starting {len(sites)} nodes, which takes about a minute")
        if (homes[founder] / FOUNDED).exists():
            for site in sites:
                start(site, "up")
        else:
            functions.init(consortium=True, name="liver", members=len(sites), file=file)
            lines = file.read_text("utf-8").splitlines()
            named = (f'member = "{founder}"' if line.startswith("member =") else line for line in lines)
            file.write_text("\n".join([*named, ""]), "utf-8")
            start(founder, "up")
            wait_for(founder, "partners")  # it says how many it still needs
            # `invite` prints a `ledgerfed join …` command for each partner.
            for site, line in zip(partners, run_as_founder("invite", *partners).splitlines(), strict=True):
                start(site, *shlex.split(line)[1:])
            for site in partners:
                wait_for(site, "key")  # it has shown its key, and waits for approval
            tell("admitting the partners, and deploying the contract")
            run_as_founder("approve", *partners, "--yes")
        for site in sites:
            wait_for(site, "page")  # its dashboard is served
        yield nodes


def _require_running(workspace: Path, nodes: Nodes) -> None:
    for site, node in nodes.items():
        if node.poll() is not None:
            raise ConfigurationError(f"the node of {site} has ended; {workspace / site / 'log'} says why")


def _stop(nodes: Nodes) -> None:
    for node in nodes.values():
        node.terminate()
    for node in nodes.values():
        try:
            node.wait(ENDING_SECONDS)
        except subprocess.TimeoutExpired:
            node.kill()
            node.wait()


def _write_data(folder: Path, clinic: str, *, in_database: bool) -> dict[str, dict[str, str]]:
    """Write a clinic's files, and return its data sets as its `site.toml` lists them."""
    from ledgerfed.data.datasets.liver import load_liver

    # `outcomes` has a row a visit. The event log has one a patient: the days of follow-up, `ds`, and `y`.
    outcomes, modalities = load_liver(len(SITES))
    event_log, _ = load_liver(len(SITES), event_log=True)
    own = event_log[event_log["clinic"] == clinic]
    visits = folder / "visits"
    visits.mkdir()
    for name, table in {"outcomes": outcomes.drop(columns="clinic"), **modalities}.items():
        table[table["unique_id"].isin(own["unique_id"])].to_csv(visits / f"{name}.csv", index=False)
    joined = own.merge(modalities["patients"], on="unique_id")
    patients = joined[["unique_id", "age", "sex"]].assign(days=joined["ds"], died=joined["y"])
    sets = {
        "visits": {
            "folder": "../visits",
            "description": "Each visit's findings, and what followed in two years",
        }
    }
    about = {"description": "One row for each patient of the liver trial"}
    if not in_database:
        patients.assign(died=patients["died"].map({0: "no", 1: "yes"})).to_csv(
            folder / "patients.csv", index=False
        )
        return {"patients": {"path": "../patients.csv", **about}, **sets}
    coded = patients.assign(sex=patients["sex"].map({"female": 2, "male": 1})).rename(columns=OTHER_NAMES)
    with closing(sqlite3.connect(folder / "registry.db")) as database:
        coded.to_sql("patients", database, index=False)
    about["description"] += (
        ". GENDER is 1 for male and 2 for female, FOLLOW_UP is in days, and OUTCOME is 1 for the event"
    )
    return {"patients": {"url": _DATABASE_URL, "query": "SELECT * FROM patients", **about}, **sets}
