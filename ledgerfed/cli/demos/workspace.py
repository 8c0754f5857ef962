"""Guards the *workspace*, the directory of `ledgerfed demo`: starting over deletes nobody else's files.

Rules:
- a workspace is marked by a file with the demo's seed and scenario, and a later run must have the same;
- a directory with other content and no mark is never used;
- a workspace is deleted only if the demo could have left every name in it. The lists below have these names.
"""

from __future__ import annotations

import re
import shutil
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.gitignore import GITIGNORE
from ledgerfed.node.runtime.storage.directory import ENCODINGS, SEED_FILE
from ledgerfed.node.runtime.storage.own_names import hide_directory
from ledgerfed.node.runtime.storage.places import MEMBER_TABLES
from ledgerfed.node.runtime.storage.showcase import SHOWCASE, WORKSPACES
from ledgerfed.node.runtime.storage.upgrades import FIRST_RECORD

PICTURE: Final = "forecasts.png"
ALTERED: Final = "altered.zip"
"""The copy of the bundle that an audit refuses."""
RISK: Final = WORKSPACES["risk"].name
"""The workspace of the risk federation, inside that of the forecasts."""
RISK_REPORT: Final = "risk-report.html"
STATISTICS, COX = WORKSPACES["statistics"].parts
"""The folder of the study, and in it the workspace of its one analysis."""
OWN: Final = {
    *("blobs", "bundles", "chain.url", "cursor.key", "devnet", "founded.json", "locks", "nodes"),
    *(PICTURE, RISK, RISK_REPORT, SEED_FILE, SHOWCASE, STATISTICS, COX, "shares"),
    *(ALTERED, f"{RISK_REPORT}.zip", GITIGNORE),
    *("member.json", "places.json", "models.json", "extent.json", ENCODINGS),  # of its first member
    *("page.port", "readers.json"),  # of its dashboard
    *(FIRST_RECORD, "names.json"),  # of earlier versions
}
"""What a demonstration leaves in its workspace, besides the files of the database."""
_OWN_BEGINNINGS: Final = (
    *("ledgerfed.sqlite", ".founded.json", "founded-", "member.lock", f".{SHOWCASE}"),
    *(f".{ALTERED}", f".{RISK_REPORT}", ".member.json", ".places.json", ".models.json", ".extent.json"),
    ".sign-in.",  # of its dashboard
)
"""How its other names begin, such as those of the database, of locks, and of drafts of files."""
_MEMBERS_FOLDER: Final = re.compile(rf"{MEMBER_TABLES}|forecasts(-[0-9a-f]{{8}})?")
_MEMBERS_FILE: Final = re.compile(r"(\.)?(series|outcomes|labs|signs|patients|round-\d+)\.csv(?(1).*)")
"""A table or stored forecasts, or the draft of one; a user may well keep other files beside them."""


def claim(directory: Path, seed: str, *, fresh: bool) -> None:
    """Make the workspace, or make sure that it belongs to a demonstration with this seed and scenario."""
    from ledgerfed.store.directory_version import require_known

    require_known(directory)  # refuses the directory of a newer release
    mark = directory / SEED_FILE
    if directory.exists() and not mark.exists() and any(directory.iterdir()):
        raise ConfigurationError(f"{directory} holds something else; choose another directory with --dir")
    if fresh and mark.exists():
        discard(directory)
    directory.mkdir(parents=True, exist_ok=True)
    if not mark.exists():
        mark.write_text(f"{seed}\n", "ascii")
    hide_directory(directory, is_ours=True)
    marked_seed = mark.read_bytes().decode("ascii", "backslashreplace").strip()
    if marked_seed != seed:
        raise ConfigurationError(
            f"{directory} holds the demonstration with seed {marked_seed or 'unknown'}, not {seed}; "
            "give those, another --dir, or --fresh to start over"
        )


def discard(workspace: Path) -> None:
    """Delete a workspace; ConfigurationError: it holds something that no demonstration left there."""
    if foreign := _list_foreign_files(workspace):
        raise ConfigurationError(
            f"{foreign[0].parent} holds something else too: {foreign[0].name}; move it away, or choose "
            "another --dir"
        )
    if workspace.exists():
        shutil.rmtree(workspace)


def _list_foreign_files(workspace: Path) -> list[Path]:
    """Return what no demonstration has left in a workspace, or in the workspaces inside it."""
    from ledgerfed.store.directory_version import MARKER

    if not workspace.is_dir():
        return [workspace] if workspace.exists() else []
    foreign: list[Path] = []
    for entry in sorted(workspace.iterdir()):
        if entry.name in (RISK, STATISTICS, COX):
            foreign += _list_foreign_files(entry)
        elif _MEMBERS_FOLDER.fullmatch(entry.name) and entry.is_dir():
            foreign += (file for file in sorted(entry.iterdir()) if not _MEMBERS_FILE.fullmatch(file.name))
        elif entry.name not in {*OWN, MARKER} and not entry.name.startswith(_OWN_BEGINNINGS):
            foreign.append(entry)
    return foreign
