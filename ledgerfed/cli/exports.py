"""Notes in the site's record what commands print or write of results, predictions, models and evidence.

Rules:
- the entry is written before the command runs, so a backup holds its own. A failure adds a second entry;
- it has the names of written files without their folders, and no other argument, which may name a patient;
- a file with exact totals or patients' values is refused in the folder of a release;
- a node without a `site.toml` records only exact figures and bundles;
- if it cannot be written, the command warns and goes on. Its account can read the files anyway, and a full or
  read-only disk must not prevent a backup.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import wraps
from pathlib import Path
from typing import Any, Final

from ledgerfed.cli.options import DEFAULT_NODE
from ledgerfed.cli.output import say
from ledgerfed.errors import LedgerFedError, StoreError

EXPORTS: Final = {
    "results": "results",
    "predict": "predictions",
    "forecast": "forecasts",
    "accuracy": "accuracy of forecasts",
    "model": "model",
    "models": "models",
    "backup": "backup",
    "audit export": "audit bundle",
    "audit move": "audit bundle",
    "audit report": "audit report",
    "audit verify": "audit report",
    "study close": "audit bundle",
}
"""What each command gives away."""
_NEVER_RELEASED: Final = ("predictions", "forecasts", "backup", "audit bundle")
_ONLY_WITH_FILE: Final = ("audit verify", "study close")
_FILE_PARAMETERS: Final = ("output", "folder", "export", "report", "html")


def record_exports(name: str, command: Callable[..., None]) -> Callable[..., None]:
    """Return one of the EXPORTS as a command that follows the rules above."""

    @wraps(command)
    def run(**given: Any) -> None:
        from ledgerfed.results.release_folder import require_no_release
        from ledgerfed.store.site_record import EXPORT, EXPORT_FAILED

        paths = [Path(given[key]) for key in _FILE_PARAMETERS if given.get(key)]
        if EXPORTS[name] in _NEVER_RELEASED:
            for path in paths:
                require_no_release(path.parent)
        files = [path.absolute().name for path in paths]
        has_other_source = given.get("files") or (given.get("bundle") and not given["directory"])
        if has_other_source or (name in _ONLY_WITH_FILE and not files):
            return command(**given)
        content = f"{EXPORTS[name]} for publication" if given.get("release") else EXPORTS[name]
        if given.get("exact"):
            content = f"exact {content}"
        what = f"{content}, to {' and '.join(files) or 'the terminal'}"
        _note(EXPORT, name, given, what)
        try:
            return command(**given)
        except LedgerFedError, OSError:
            _note(EXPORT_FAILED, name, given, what)
            raise

    return run


def _note(action: str, name: str, given: Mapping[str, Any], what: str) -> None:
    from ledgerfed.store.directory_version import require_known
    from ledgerfed.store.study_folders import consortium_home, is_study, study_name

    directory = given["directory"] or (DEFAULT_NODE if DEFAULT_NODE.is_dir() else Path())
    require_known(consortium_home(directory))  # nothing is written into the directory of a later release
    study = study_name(directory) if is_study(directory) else ""
    if name.startswith("study "):
        study = given["name"]
    is_exact = bool(given.get("exact")) or EXPORTS[name] == "audit bundle"
    note_export(directory, action, study, what, is_exact=is_exact)


def note_export(directory: Path, action: str, study: str, what: str, *, is_exact: bool) -> None:
    """Write an entry, or warn that it cannot be written."""
    from ledgerfed.node.runtime.results import is_members
    from ledgerfed.store.site_record import note

    try:
        note(directory, action, study, what=what, always=is_exact and is_members(directory))
    except StoreError as error:
        say(f"warning: this export is not in the site's record, as {error}", "yellow")
