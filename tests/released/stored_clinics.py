"""The federation that f92c6ee stored, and the questions whose answers are kept beside it."""

from __future__ import annotations

import hashlib
import json
import re
import sqlite3
import tarfile
from contextlib import closing
from pathlib import Path

import httpx
from released.clinics import NAMES, founder_port
from support.waiting import until

STORED = Path(__file__).parent / "stored" / "f92c6ee"
ARCHIVE, ANSWERS = STORED / "clinics.tar.xz", STORED / "clinics-answers.json"
MADE_IN = Path("/tmp/clinics")
"""Nodes note their tables by absolute path, so the files are made at one that says nothing."""
BACKED_UP = ("north", "south")
RESOURCES = (
    *("", "/rounds", "/rounds/2/updates", "/rounds/2/scores", "/rounds/2/certificate"),
    *("/nodes", "/nodes/1/reputation", "/nodes/1/statement", "/epochs", "/models"),
)


def answers():
    """Return what f92c6ee said about the stored files."""
    return json.loads(ANSWERS.read_text("utf-8"))


def unpack(folder):
    """Unpack the federation as if it had been made in `folder`, on ports that are ours; return the first."""
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(folder, filter="tar")
    port = founder_port()
    relocate(folder, port)
    return port


def relocate(folder, port):
    """Replace the path and the founder's three ports in the text files that name them, and nothing else."""
    made_on = answers()["port"]
    ports = re.compile(rf"(?<=127\.0\.0\.1:)({made_on}|{made_on + 1}|{made_on + 2})\b")
    texts = (path for name in NAMES for kind in ("*.json", "*.url") for path in (folder / name).glob(kind))
    for path in (folder / "federation.toml", *texts):
        text = path.read_text("utf-8").replace(f'"{MADE_IN}/', f'"{folder.as_posix()}/')
        path.write_text(ports.sub(lambda found: str(int(found[1]) - made_on + port), text), "utf-8")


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


def served(program, home, reader_key):
    """Return what `serve` answers about the federation, and to a program elsewhere with a reader's key."""
    server = program.start("serve", "--dir", home, "--port", "0", "--finality", "0")
    try:
        url = server.expect(lambda line: "url" in line, 120)["url"]
        with httpx.Client(base_url=url, timeout=60, trust_env=False) as client:
            (federation,) = until(lambda: _got(client, "/v1/federations")["items"])
            rounds = f"/v1/federations/{federation['id']}/rounds"
            until(lambda: client.get(f"{rounds}/2/updates").is_success)  # it answers while it still indexes
            until(lambda: not _got(client, rounds)["meta"]["syncing"])
            found = {path: _got(client, f"/v1/federations/{federation['id']}{path}") for path in RESOURCES}
            elsewhere = {"X-Forwarded-For": "127.0.0.1"}
            assert client.get("/v1/forecasts", headers=elsewhere).status_code == 404
            reader = elsewhere | {"Authorization": f"Bearer {reader_key}"}
            return found | {"forecasts": _got(client, "/v1/forecasts", headers=reader)}
    finally:
        server.end()


def _got(client, path, **options):
    return client.get(path, **options).raise_for_status().json()
