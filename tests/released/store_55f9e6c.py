"""Makes stored/55f9e6c, with that commit's own program: four clinics for each plan, and the demonstration.

    PYTHONPATH=tests python -m released.store_55f9e6c [demo] [PLAN ...]

The Transformer's plans need PyTorch. The script says how the files came about, and is a pattern for the next
release; the files themselves never change. The keys in them are made on the spot, and own nothing outside
their development chain. The tables are the tutorial's generated ones, and its liver patients
(ledgerfed/datasets/data/liver.md has their source and licence).
"""

from __future__ import annotations

import json
import shutil
import sys
import tarfile
import tempfile
import tomllib
from contextlib import chdir
from pathlib import Path

from released.clinics import released, running
from released.plans import FOUNDER, NAMES, PLANS
from released.store_f92c6ee_clinics import STATEMENT
from released.stored_clinics import (
    BACKED_UP,
    PASSPHRASE,
    Stored,
    exported,
    questions,
    results_of,
    served,
    signed,
    spendings,
)

RELEASE = "55f9e6c"


def play(program, plan, folder, scratch):
    """Found, and run two rounds. Leave the bundle and two backups beside the directories."""
    with running(folder) as clinics:
        clinics.found(program, plan, "--rounds", 2)
        clinics.await_started()
        (scratch / "statement.toml").write_text(STATEMENT)
        program("statement", "sign", scratch / "statement.toml", "--dir", folder / "south")
        if plan == PLANS["forecast"]:  # the others have a second round without new rows
            assert clinics.await_round(0) == 1
            clinics.pass_days(7)
        clinics.await_end()
    key = program("key", "reader", "dashboard", "--dir", folder / FOUNDER)["key"]
    program("audit", "export", "--dir", folder / FOUNDER, "-o", folder / "bundle.zip")
    (scratch / "passphrase").write_text(PASSPHRASE)
    locks = ("--no-passphrase",), ("--passphrase-file", scratch / "passphrase")
    for name, lock in zip(BACKED_UP, locks, strict=True):
        home = ("--dir", folder / name, "--file", clinics.decisions)
        program("backup", folder / f"{name}.backup", *home, *lock)
    return key


def ask(program, plan, folder, key, scratch):
    """Return what the program says about what it has stored."""
    founder, decisions = folder / FOUNDER, folder / "federation.toml"
    address = tomllib.loads(decisions.read_text())["own"]["address"]
    found = {"port": int(address.rpartition(":")[2]), "reader_key": key}
    for name in NAMES:
        home = folder / name
        found[name] = {"signed": signed(home), "spent": spendings(home)}
        if name in BACKED_UP:
            found[name] |= {what: program(*words) for what, words in questions(plan, name, folder).items()}
            found[name]["weights"] = [exported(program, home, n) for n in (1, 2) if plan.is_network]
    for name in BACKED_UP:
        lock = ("--passphrase-file", scratch / "passphrase")
        restored = program("restore", folder / f"{name}.backup", "--dir", scratch / name, *lock)
        found[name]["backup"] = {"files": restored["files"], "signed": signed(scratch / name)}
    found["config"] = program("config", "show", "--dir", founder, "--file", decisions)
    found["verify"] = program("audit", "verify", folder / "bundle.zip")
    assert [entry["admitted"] for entry in found["verify"]["rounds"]] == [[0, 1, 2, 3]] * 2
    found["statements"] = program("statement", "show", "--dir", founder)
    found["served"] = served(program, founder, key, results_of(plan))
    return found


def pack(folder, path):
    anonymous = {"uid": 0, "gid": 0, "uname": "", "gname": "", "deep": False}
    path.parent.mkdir(exist_ok=True)
    with tarfile.open(path, "w:xz", preset=9) as archive:
        for entry in sorted(folder.iterdir()):
            if entry.name != "__pycache__":
                archive.add(entry, entry.name, filter=lambda one: one.replace(**anonymous))


def store(program, stored, scratch):
    folder = stored.made_in
    if stored.name == "demo":
        program("demo", "--dir", folder / "ledgerfed-demo")
        pack(folder, stored.archive)
        return
    key = play(program, stored.plan, folder, scratch)
    pack(folder, stored.archive)
    said = ask(program, stored.plan, folder, key, scratch)
    lines = (f"{json.dumps(key)}: {json.dumps(value)}" for key, value in said.items())
    stored.answers.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def main():
    with tempfile.TemporaryDirectory() as place:
        program = released(RELEASE, Path(place, "program"))
        for stored in (Stored(RELEASE, name) for name in sys.argv[1:] or ("demo", *PLANS)):
            stored.made_in.mkdir()
            try:
                with chdir(stored.made_in):  # a partner's client runs where it was named
                    store(program, stored, Path(tempfile.mkdtemp(dir=place)))
            finally:
                shutil.rmtree(stored.made_in)


if __name__ == "__main__":
    main()
