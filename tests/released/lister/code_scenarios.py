"""The scenarios that pin exit codes and HTTP status codes, by which scripts tell one failure from another.

Add command lines and requests freely, but change none that a snapshot holds.
"""

from __future__ import annotations

import shutil

from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from released.archives import unpacked
from released.lister.session import Session
from released.stored_clinics import CONSORTIA, FURTHER_STUDIES, WITH_CODEBOOK, unpack

WITHOUT_A_NODE = (
    *("status", "peers", "forecast", "accuracy", "model", "results", "motions", "terms", "policy", "upgrade"),
    *("study list", "audit export", "audit report", "audit hashes", "statement show"),
    *("key reader guest", "key link", "key signing", "predict cases.csv", "withdraw 1"),
)
AT_A_MEMBER = (
    *(f"study {verb} unknown" for verb in ("show", "decline", "start", "close", "leave")),
    "study approve unknown patients-east.csv --yes",
    "study approve risk missing.csv --yes",
    "study start risk",
    "results",
    "results --study unknown",
    "forecast --study table1",
    "terms accept 1 --study cox",
    "audit hashes --study table1 --round 99",
    "key reader unknown --revoke",
    "key reader guest --role unknown",
    "key reader guest --study unknown",
    "statement check missing.json",
    "restore north.backup",
)
WITH_FILES = (
    *("--help", "--version", "unknown", "version --unknown", "audit verify"),
    *("simulate missing.csv", "compare missing.csv", "init missing.csv --file new.toml"),
    "simulate patients-north.csv",
    "simulate patients-north.csv --task unknown",
    "simulate patients-north.csv --task risk --target dead",
    "simulate patients-north.csv --task risk --target dead --member-col unknown",
    "simulate patients-north.csv --task risk --target unknown --members 4",
    "init patients-north.csv --task risk --target unknown --file new.toml",
    "init --consortium",
    "restore missing.backup --dir restored",
    "audit verify missing.zip",
    "audit verify patients-north.csv",
    f"audit verify table1.zip --genesis 0x{'11' * 32}",
    "audit verify table1.zip --genesis 0x11",
    "results --bundle missing.zip",
)
AMONG_FURTHER_STUDIES = (
    *(f"{command} --dir missing" for command in ("site check", "site record", "key list", "key sessions")),
    "study release --dir missing",
    "study release unknown --dir south",
    "study release lax unknown --dir south",
    f"study release lax survival --digest {'0' * 64} --dir south",
    "study validate unknown --yes --dir north",
    "study validate lax --yes --dir north",
    "study cross-site unknown exchange --yes --dir north",
    "study cross-site relapse exchange --yes --dir north",
    "study approve relapse linked/users.csv --yes --dir south",
    "predict linked/new.csv --study alarm --dir south",
    "models --export model.json --study alarm --dir south",
    "validate missing.json outcomes-south.csv",
    "validate risk-model.json missing.csv",
    "validate risk-model.json outcomes-south.csv --by unknown",
    "validate alarm-model.json outcomes-south.csv",
    "simulate outcomes-north.csv --task risk --members 2 --keep unknown=1",
    "audit verify west/studies/short/final-bundle.zip",
)
OF_A_FEDERATION = {
    "there": (
        *("", "/rounds", "/rounds/1", "/rounds/1/updates", "/rounds/1/updates/0", "/rounds/1/scores"),
        *("/rounds/1/certificate", "/rounds/1/model", "/nodes", "/nodes/0", "/nodes/0/reputation", "/epochs"),
        *("/models", "/updates", "/disputes", "/abi", "/audit/trail", "/proofs/inclusion?round=1&node=0"),
    ),
    "unknown": (
        *("/rounds/99", "/rounds/1/updates/99", "/nodes/99", "/nodes/x", "/epochs/9", "/results/x", "/x"),
        "/rounds?cursor=x",
    ),
    "malformed": ("/rounds/x", "/rounds/1/updates/x", "/rounds?limit=0", "/models/0x12", "/proofs/inclusion"),
    "of another task": ("/sums", "/network", "/rounds/1/coefficients", "/rounds/1/weights"),
}
OF_THE_SERVER = {
    "there": ("/healthz", "/metrics", "/v1/federations", "/problems/not-found"),
    "unknown": (f"/v1/federations/0x{'11' * 20}", "/v1/federations/x", "/v1/studies/x", "/problems/x", "/x"),
    "malformed": ("/v1/federations/0x12", "/v1/federations/0x12/rounds"),
    "without site.toml": ("/v1/datasets", "/v1/drafts", "/v1/record"),
}


def exit_codes(session: Session) -> None:
    """Command lines with the usual mistakes, in a stored consortium."""
    unpack(session.folder, CONSORTIA[1])
    for line in WITHOUT_A_NODE:
        session.note_exit_code(f"{line} --dir missing")
    for line in AT_A_MEMBER:
        session.note_exit_code(f"{line} --dir east")
    for line in WITH_FILES:
        session.note_exit_code(line)


def later_exit_codes(session: Session) -> None:
    """Mistakes with the commands that came with 177d5a9e, and a site whose files are damaged."""
    unpack(session.folder, FURTHER_STUDIES)
    for line in AMONG_FURTHER_STUDIES:
        session.note_exit_code(line)
    (session.folder / "coded-south.csv").unlink()
    session.note_exit_code("site check --dir south")
    record = session.folder / "south" / "record.jsonl"
    _, *later_lines = record.read_text().splitlines(keepends=True)
    record.write_text("".join(later_lines))
    session.note_exit_code("site record --dir south")


def refused_proposals(session: Session) -> None:
    """Proposals that 4d1742ff began to refuse: a column that the codebook does not list, a large delta."""
    unpack(session.folder / "coded", WITH_CODEBOOK)
    unlisted = "coded/coded-south.csv --task risk --target dead --predictors HALF_YEARS"
    session.note_exit_code(f"study propose again {unlisted} --purpose Again --dir coded/south")
    unpack(session.folder, FURTHER_STUDIES)
    large_delta = "linked/users.csv --task linked --modality vitals=linked/vitals.csv --delta 0.001"
    session.note_exit_code(f"study propose again {large_delta} --purpose Again --dir north")


def status_codes(session: Session) -> None:
    """Good and bad requests to the index of a stored demonstration."""
    workspace = unpacked("80fc69b", "demo", session.folder)
    (workspace / "chain.url").unlink(missing_ok=True)
    shutil.rmtree(workspace / "devnet")
    with TestClient(create_app(Settings(workspace=workspace))) as client:
        (federation,) = client.get("/v1/federations").json()["items"]
        base = f"/v1/federations/{federation['id']}"
        for prefix, cases in ((base, OF_A_FEDERATION), ("", OF_THE_SERVER)):
            for case, paths in cases.items():
                for path in paths:
                    session.note_status(case, client.get(prefix + path))
        session.note_status("another method", client.delete(base))
        cached = {"If-None-Match": client.get(f"{base}/rounds/1").headers["ETag"]}
        session.note_status("unchanged", client.get(f"{base}/rounds/1", headers=cached))
