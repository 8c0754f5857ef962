"""What the scripts share that store a release's files: backups, the release's answers, and the archive."""

from __future__ import annotations

import json
import shutil
import sys
import tarfile
import tempfile
import tomllib
from contextlib import chdir
from pathlib import Path

from released.clinics import released
from released.plans import FOUNDER, NAMES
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
from support.harness.tar_files import without_owner


def leave_copies(program, folder, scratch):
    """Leave the bundle and two backups beside the directories of stopped nodes; return a reader's key."""
    key = program("key", "reader", "dashboard", "--dir", folder / FOUNDER)["key"]
    program("audit", "export", "--dir", folder / FOUNDER, "-o", folder / "bundle.zip")
    back_up(program, folder, scratch)
    return key


def back_up(program, folder, scratch, passphrase=PASSPHRASE):
    (scratch / "passphrase").write_text(passphrase, "utf-8")
    locks = ("--no-passphrase",), ("--passphrase-file", scratch / "passphrase")
    for name, lock in zip(BACKED_UP, locks, strict=True):
        home = ("--dir", folder / name, "--file", folder / "federation.toml")
        program("backup", folder / f"{name}.backup", *home, *lock)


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
    assert [entry["admitted"] for entry in found["verify"]["rounds"]][:2] == [[0, 1, 2, 3]] * 2
    found["statements"] = program("statement", "show", "--dir", founder)
    found["served"] = served(program, founder, key, results_of(plan))
    return found


def pack(folder, path):
    def kept(entry):
        return None if entry.name.endswith("__pycache__") else without_owner(entry)

    path.parent.mkdir(exist_ok=True)
    with tarfile.open(path, "w:xz", preset=9) as archive:
        for entry in sorted(folder.iterdir()):
            archive.add(entry, entry.name, filter=kept)


def write_answers(stored, said):
    lines = (f"{json.dumps(key)}: {json.dumps(value)}" for key, value in said.items())
    stored.answers.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def store_each(release, names, store):
    """Store the demonstration, and call `store` for each name; the command line may choose among them."""
    with tempfile.TemporaryDirectory() as place:
        program = released(release, Path(place, "program"))
        for stored in (Stored(release, name) for name in sys.argv[1:] or ("demo", *names)):
            stored.made_in.mkdir()
            try:
                with chdir(stored.made_in):  # a partner's client runs where it was named
                    if stored.name == "demo":
                        program("demo", "--dir", stored.made_in / "ledgerfed-demo")
                        pack(stored.made_in, stored.archive)
                    else:
                        store(program, stored, Path(tempfile.mkdtemp(dir=place)))
            finally:
                shutil.rmtree(stored.made_in)
