"""Writes the snapshot of the ledgerfed that this Python has: `python -P -m released.lister COMMIT`."""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
from pathlib import Path

from released.lister import facts
from released.lister.declared import declared_facts
from released.lister.imports import all_paths, home_paths, import_facts
from released.lister.scenarios import SCENARIOS
from released.lister.session import Session

import ledgerfed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("release", help="the commit that this Python's ledgerfed is of")
    parser.add_argument("--homes-only", action="store_true", help="import paths of the exported names only")
    asked = parser.parse_args()
    path = facts.snapshot(asked.release)
    if path.exists():
        parser.error(f"{path} exists, and a release's snapshot never changes; name the new release")
    os.environ["LEDGERFED_PRETRAINED"] = ""
    sys.stderr.write(f"listing {ledgerfed.__path__[0]}\n")
    with tempfile.TemporaryDirectory() as scratch:
        found = declared_facts(Path(scratch))
        for scenario in (scenario for scenario in SCENARIOS if scenario.needs in found):
            sys.stderr.write(f"playing {scenario.name}\n")
            session = Session(scenario.name, Path(tempfile.mkdtemp(dir=scratch)))
            scenario.play(session)
            found |= session.facts
    paths = home_paths() if asked.homes_only else all_paths()
    facts.write(facts.import_paths(asked.release), import_facts(paths))
    facts.write(path, found)


if __name__ == "__main__":
    main()
