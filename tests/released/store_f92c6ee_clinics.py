"""Makes stored/f92c6ee/clinics*, with that commit's own program and the tutorial's generated tables.

    PYTHONPATH=tests python -m released.store_f92c6ee_clinics

It says how the files came about, and is a pattern for the next release; the files themselves never change.
The keys in them are made on the spot, and own nothing outside their development chain.
"""

from __future__ import annotations

import json
import shutil
import tarfile
import tempfile
import tomllib
from pathlib import Path

from released.clinics import FOUNDER, NAMES, released, running
from released.stored_clinics import ANSWERS, ARCHIVE, BACKED_UP, MADE_IN, served, signed
from support.harness.tar_files import without_owner

STATEMENT = """
organisation = "South, a generated clinic"
responsible = "Nobody: this is a test"
purpose = "Planning of shifts"
data = "The generated table of the tutorial"
people = "No row is about a person"
limits = "For tests only"
oversight = "None"
"""


def play(program, scratch):
    """Found, and run two rounds a week apart; west's node ends as in a crash. Return the reader's key."""
    with running(MADE_IN) as clinics:
        clinics.found(program)
        assert clinics.await_round(0) == 1
        (scratch / "statement.toml").write_text(STATEMENT)
        program("statement", "sign", scratch / "statement.toml", "--dir", MADE_IN / "south")
        key = program("key", "reader", "dashboard", "--dir", MADE_IN / FOUNDER)["key"]
        clinics.pass_days(7)
        assert clinics.await_round(1) == 2
        for name in BACKED_UP:
            program(
                "backup", MADE_IN / f"{name}.backup", "--dir", MADE_IN / name, "--file", clinics.decisions
            )
        clinics.nodes.pop("west").kill()
        clinics.stop()
    return key


def ask(program, key, scratch):
    """Return what the program says about what it has stored."""
    founder, bundle = MADE_IN / FOUNDER, scratch / "bundle.zip"
    address = tomllib.loads((MADE_IN / "federation.toml").read_text())["own"]["address"]
    found = {"port": int(address.rpartition(":")[2]), "reader_key": key}
    for name in NAMES:
        home = ("--dir", MADE_IN / name)
        found[name] = {
            "key": program("key", "show", *home),
            "forecast": program("forecast", "--horizon", "3", *home),
            "accuracy": program("accuracy", *home),
            "signed": signed(MADE_IN / name),
        }
    for name in BACKED_UP:
        restored = program("restore", MADE_IN / f"{name}.backup", "--dir", scratch / name)
        found[name]["backup"] = {"files": restored["files"], "signed": signed(scratch / name)}
    program("audit", "export", "--dir", founder, "-o", bundle)
    found["verify"] = program("audit", "verify", bundle)
    found["statements"] = program("statement", "show", "--dir", founder)
    found["served"] = served(program, founder, key)
    return found


def main():
    MADE_IN.mkdir()
    with tempfile.TemporaryDirectory() as place:
        scratch = Path(place)
        program = released("f92c6ee", scratch / "program")
        key = play(program, scratch)
        with tarfile.open(ARCHIVE, "w:xz") as archive:
            for path in sorted(MADE_IN.iterdir()):
                archive.add(path, path.name, filter=lambda entry: without_owner(entry).replace(mtime=0))
        ANSWERS.write_text(json.dumps(ask(program, key, scratch), indent=1) + "\n")
    shutil.rmtree(MADE_IN)


if __name__ == "__main__":
    main()
