"""Erases what a site holds of a study, but the signed documents.

Rules:
- all in the study's folder goes, whoever wrote it, so no task or later release can leave a file behind;
- a link is removed, and never followed;
- nothing is erased while the folder holds a file that a member has named as its input, for any study;
- the mark comes first and the federation file next, so a study that is half erased never runs again.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConflictError, StoreError
from ledgerfed.files import sync_directory
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.studies.book import SIGNED, StudyBook
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.storage.inputs import member_inputs
from ledgerfed.store.study_folders import LOCK, PROPOSAL, consortium_home, study_folders

_KEPT: Final = (PROPOSAL, SIGNED, LOCK)


def require_no_input_in(folder: Path) -> None:
    """Raise ConflictError if a study's folder has a table, modality or client of the member's own."""
    home, real = consortium_home(folder), Path(os.path.realpath(folder))
    for directory in (home, *study_folders(home)):
        for path in member_inputs(directory):
            places = Path(os.path.realpath(path)), Path(os.path.realpath(path.parent), path.name)
            if path.exists() and any(place.is_relative_to(real) for place in places):
                raise ConflictError(
                    f"your own file {path} lies in {folder}, so nothing is erased; move it out of there first"
                )


def erase_study(record: StudyRecord) -> tuple[str, ...]:
    """Empty the folder of a study whose lock the caller holds, and return the names of what was in it.

    Raises:
        StoreError: the disk refuses; the call can be repeated.
    """
    folder = record.folder
    if record.start is not None:  # before the start, a site that has declined may still approve
        StudyBook(folder).mark_erased(record)
    names = sorted(name for name in os.listdir(folder) if name not in _KEPT)
    try:
        for path in (folder / name for name in sorted(names, key=lambda name: name != FOUNDED)):
            if path.is_dir() and not path.is_symlink():
                shutil.rmtree(path)
            else:
                path.unlink(missing_ok=True)
        sync_directory(folder)
    except OSError as error:
        raise StoreError(
            f"{error.filename} cannot be erased: {error.strerror}; mend that, and close {record.name!r} with "
            "--erase again"
        ) from error
    return tuple(names)
