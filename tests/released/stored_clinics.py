"""The federations that releases stored, and the questions whose answers are kept beside them."""

from __future__ import annotations

import hashlib
import json
import re
import sqlite3
import tarfile
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import httpx
from released.archives import STORED
from released.clinics import ROUND_SECONDS, founder_port
from released.plans import (
    FORECAST,
    NAMES,
    PLANS,
    PLANS_OF_2E47C226,
    PLANS_OF_4D1742FF,
    PLANS_OF_177D5A9E,
    PLANS_OF_13704274,
    PLANS_OF_D8BC4538,
    RISK,
    STATISTICS,
    Plan,
)
from support.harness.waiting import PATIENCE, until

MADE_IN = Path("/tmp/clinics")
"""Nodes note their tables by absolute path, so the files are made at one that says nothing."""
BACKED_UP = ("north", "south")
PASSPHRASE = "the passphrase of a test"
"""From 55f9e6c on, south's backup is encrypted with it."""
MIDWAY_ROUNDS = 3
"""From d8bc4538 on, statistics are also stored after so many sums, in the middle of their fits."""
RESOURCES = (
    *("", "/rounds", "/rounds/2/updates", "/rounds/2/scores", "/rounds/2/certificate"),
    *("/nodes", "/nodes/1/reputation", "/nodes/1/statement", "/epochs", "/models"),
)


@dataclass(frozen=True)
class Stored:
    """The folder of four clinics as a release left it, and what the release said of it."""

    release: str
    name: str

    def __str__(self):
        return f"{self.release}-{self.name}"

    @property
    def plan(self):
        plans = PLANS | PLANS_OF_2E47C226 | PLANS_OF_13704274 | PLANS_OF_D8BC4538 | PLANS_OF_177D5A9E
        return (plans | PLANS_OF_4D1742FF).get(self.name, Plan())

    @property
    def made_in(self):
        return MADE_IN if self == FIRST else MADE_IN.with_name(f"clinics-{self.name}")

    @property
    def archive(self):
        return STORED / self.release / f"{self.name}.tar.xz"

    @property
    def midway_archive(self):
        return STORED / self.release / f"{self.name}-midway.tar.xz"

    @property
    def answers(self):
        return STORED / self.release / f"{self.name}-answers.json"


FIRST = Stored("f92c6ee", "clinics")
TASKS = {name: Stored("55f9e6c", name) for name in PLANS}
LATER_TASKS = {name: Stored("2e47c226", name) for name in PLANS_OF_2E47C226}
CONSORTIUM = Stored("2e47c226", "consortium")
TASKS_OF_13704274 = {f"13704274-{name}": Stored("13704274", name) for name in PLANS_OF_13704274}
TASKS_OF_D8BC4538 = {f"d8bc4538-{name}": Stored("d8bc4538", name) for name in PLANS_OF_D8BC4538}
TASKS_OF_177D5A9E = {f"177d5a9e-{name}": Stored("177d5a9e", name) for name in PLANS_OF_177D5A9E}
TASKS_OF_4D1742FF = {f"4d1742ff-{name}": Stored("4d1742ff", name) for name in PLANS_OF_4D1742FF}
WITH_SITE = Stored("d8bc4538", "consortium")
WITH_CODEBOOK = Stored("177d5a9e", "consortium")
WITH_COPIES = Stored("4d1742ff", "consortium")
"""Its partners have checked copies of the embedded chain in `founders-chain`."""
CONSORTIUM_OF_326CF49C = Stored("326cf49c", "consortium")
CONSORTIA = (
    CONSORTIUM,
    Stored("13704274", "consortium"),
    WITH_SITE,
    WITH_CODEBOOK,
    WITH_COPIES,
    CONSORTIUM_OF_326CF49C,
)
FURTHER_STUDIES = Stored("177d5a9e", "studies")
"""The consortium that `stored_studies` describes."""
WITH_HORIZON = Stored("4d1742ff", "horizon")
"""The consortium that `stored_horizon` describes."""
HORIZON_OF_326CF49C = Stored("326cf49c", "horizon")
"""Its validation is under rules 12. It also has the closed network `short` of `stored_studies`."""
MIDWAY, MIDWAY_TRANSFORMER = Stored("326cf49c", "midway"), Stored("326cf49c", "midway-transformer")
MIDWAY_DESCENT = Stored("326cf49c", "midway-descent")
"""The consortia that `stored_midway` describes."""
ARCHIVE, ANSWERS = FIRST.archive, FIRST.answers


def answers(stored=FIRST):
    """Return what the release said about the stored files."""
    return json.loads(stored.answers.read_text("utf-8"))


def unpack(folder, stored=FIRST, *, midway=False):
    """Unpack the federation as if it had been made in `folder`, on ports that are ours; return the first."""
    with tarfile.open(stored.midway_archive if midway else stored.archive) as archive:
        archive.extractall(folder, filter="tar")
    port = founder_port()
    relocate(folder, port, stored)
    return port


def relocate(folder, port, stored=FIRST):
    """Replace the path and the founder's three ports in the text files that name them, and nothing else."""
    made_on = answers(stored)["port"]
    ports = re.compile(rf"(?<=127\.0\.0\.1:)({made_on}|{made_on + 1}|{made_on + 2})\b")
    kinds = ("*.json", "*.url", "*.toml")
    places = (folder, folder / "app", *(folder / name for name in NAMES), *folder.glob("*/studies/*"))
    texts = (path for place in places for kind in kinds for path in place.glob(kind))
    for path in texts:
        text = re.sub(f'(?<="){stored.made_in}(?=[/"])', folder.as_posix(), path.read_text("utf-8"))
        path.write_text(ports.sub(lambda found: str(int(found[1]) - made_on + port), text), "utf-8")


def questions(plan, name, folder):
    """Return the command lines, by a short name, with which a member asks for its results."""
    if plan.inputs == RISK:
        asked = {"predict": ("predict", folder / "tables" / name / "cases.csv"), "model": ("model",)}
    elif plan.inputs == FORECAST:
        asked = {"forecast": ("forecast", "--horizon", "3"), "accuracy": ("accuracy",)}
    elif plan.inputs == STATISTICS:
        asked = {"results": ("results",)}
    else:
        asked = {}
    if plan.is_network:
        asked["models"] = ("models",)
    asked |= {"key": ("key", "show"), "status": ("status",)}
    return {key: (*words, "--dir", folder / name) for key, words in asked.items()}


def results_of(plan):
    """Return the resource under which a member serves its own results; None if it has none."""
    return {FORECAST: "forecasts", RISK: None if plan.is_transformer else "risks"}.get(plan.inputs)


def exported(run, home, number):
    """Return the SHA-256 of the weights of a network's round, as `models --export` writes them."""
    file = home.with_suffix(".safetensors")
    run("models", "--export", file, "--round", number, "--dir", home)
    digest = hashlib.sha256(file.read_bytes()).hexdigest()
    file.unlink()
    return digest


def spendings(home):
    """Return the journal's records of the values that have been in a secure sum, read without ledgerfed."""
    with closing(sqlite3.connect(home / "ledgerfed.sqlite")) as database:
        rows = database.execute("SELECT data FROM journal WHERE step LIKE 'spent%' ORDER BY round")
        return [json.loads(data) for (data,) in rows]


def signed(home):
    """Return a hash of each journal entry and of each sent transaction, read without ledgerfed."""
    asked = {
        "journal": "SELECT chain_id, contract, node, round, step, data FROM journal",
        "outbox": "SELECT chain_id, contract, round_number, kind, sender, attempt, data, state FROM outbox",
    }
    with closing(sqlite3.connect(home / "ledgerfed.sqlite")) as database:
        return {
            table: sorted(
                hashlib.sha256(repr(row).encode()).hexdigest()[:12] for row in database.execute(query)
            )
            for table, query in asked.items()
        }


def served(program, home, reader_key, results="forecasts"):
    """Return what `serve` answers about the federation, and of its `results` to a reader elsewhere."""
    server = program.start("serve", "--dir", home, "--port", "0", "--finality", "0")
    try:
        url = server.expect(lambda line: "url" in line, ROUND_SECONDS)["url"]
        with httpx.Client(base_url=url, timeout=PATIENCE, trust_env=False) as client:
            (federation,) = until(lambda: _got(client, "/v1/federations")["items"])
            rounds = f"/v1/federations/{federation['id']}/rounds"
            until(lambda: client.get(f"{rounds}/2/updates").is_success)  # it answers while it still indexes
            until(lambda: not _got(client, rounds)["meta"]["syncing"])
            found = {path: _got(client, f"/v1/federations/{federation['id']}{path}") for path in RESOURCES}
            if results is None:
                return found
            elsewhere, refusal = {"X-Forwarded-For": "127.0.0.1"}, 401 if (home / "private").exists() else 404
            assert client.get(f"/v1/{results}", headers=elsewhere).status_code == refusal
            reader = elsewhere | {"Authorization": f"Bearer {reader_key}"}
            return found | {results: _got(client, f"/v1/{results}", headers=reader)}
    finally:
        server.end()


def _got(client, path, **options):
    return client.get(path, **options).raise_for_status().json()
