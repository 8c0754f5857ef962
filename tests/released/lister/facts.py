"""A snapshot of an interface: one fact a line, `KIND SUBJECT` or `KIND SUBJECT = DETAIL`."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

SNAPSHOTS = Path(__file__).parents[1] / "interface"
LOST = SNAPSHOTS / "lost.list"
Facts = dict[str, str]
"""The detail of each fact, by kind and subject; empty where a fact has none."""


def releases() -> list[str]:
    """Return the commits that have a snapshot."""
    return sorted(path.stem for path in SNAPSHOTS.glob("*.txt"))


def snapshot(release: str) -> Path:
    return SNAPSHOTS / f"{release}.txt"


def import_paths(release: str) -> Path:
    return SNAPSHOTS / "imports" / f"{release}.txt"


def given_up(release: str) -> list[str]:
    """Return the facts of a release that cannot come back; LOST has the reason for each."""
    return subjects(read(LOST), release)


def promised(release: str) -> Facts:
    """Return a release's snapshot without the facts that were given up, and without their inner keys."""
    lost = given_up(release)
    inner = tuple(f"{fact}{mark}" for fact in lost for mark in (".", "["))
    return {
        f: detail
        for f, detail in read(snapshot(release)).items()
        if f not in lost and not f.startswith(inner)
    }


def read(path: Path) -> Facts:
    lines = (line for line in path.read_text("utf-8").splitlines() if line and not line.startswith("#"))
    return {fact: detail for fact, _, detail in (line.partition(" = ") for line in lines)}


def write(path: Path, facts: Facts) -> None:
    head = "# Written by `python -m released.lister` with this release's own code. Never edit it.\n"
    path.parent.mkdir(exist_ok=True)
    path.write_text(head + "".join(f"{line(fact, facts[fact])}\n" for fact in sorted(facts)), "utf-8")


def line(fact: str, detail: str) -> str:
    return f"{fact} = {detail}" if detail else fact


def of_kinds(facts: Facts, *kinds: str) -> Facts:
    return {fact: detail for fact, detail in facts.items() if fact.partition(" ")[0] in kinds}


def subjects(facts: Facts, kind: str) -> list[str]:
    return [fact.partition(" ")[2] for fact in of_kinds(facts, kind)]


def requires(names: Iterable[str]) -> str:
    """Return the detail that names what a caller must give."""
    listed = " ".join(sorted(names))
    return listed and f"requires {listed}"


def add(facts: Facts, fact: str, *words: str) -> None:
    """Add words to the detail of a fact that is met several times, such as the types of a field."""
    facts[fact] = " ".join(sorted({*facts.get(fact, "").split(), *words}))
