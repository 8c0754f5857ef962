"""Sentences that lead the members of a study into its successor."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from ledgerfed.membership.studies.record import Stage
from ledgerfed.node.runtime.studies.proposals.new_modality import study_command
from ledgerfed.sdk.own_files import OwnFiles, inherited_files, lineage


def way_in(name: str, predecessor: str | None) -> Iterator[str]:
    """Yield what the proposer of a successor tells the other members."""
    if predecessor is not None:
        yield f"a member of {predecessor!r} brings the same files with `ledgerfed study approve {name}`"


def approval_in_words(home: Path, name: str) -> str:
    """Return the command by which this site approves a study; it needs no table that it has named before."""
    if inherited_files(home, name) == OwnFiles():
        return f"`ledgerfed study approve {name} TABLE`"
    return f"`{study_command(home, 'approve', name)}` with your earlier files"


def superseded(home: Path, name: str) -> Iterator[str]:
    """Yield how this site withdraws its own proposals that a study succeeds, and that may still start."""
    for study in lineage(home, name):
        is_own = study.own is not None and study.own.member == study.proposer
        if is_own and study.name != name and study.state == Stage.PROPOSED:
            command = study_command(home, "close", study.name)
            yield f"your proposal {study.name!r} may still start; `{command}` withdraws it"
