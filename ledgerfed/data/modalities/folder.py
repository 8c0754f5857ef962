"""A folder of recordings or images that are named by id, as a modality's table without times."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.data.modalities.imaging import image_files
from ledgerfed.data.modalities.signals import recording_files
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

_SUFFIXES: Final = (*recording_files.SUFFIXES, *image_files.SUFFIXES)


def has_files(folder: Path) -> bool:
    """Return whether a folder holds a recording or an image."""
    return any(entry.suffix.lower() in _SUFFIXES for entry in folder.iterdir())


def folder_table(folder: Path, id_col: str) -> tuple[pd.DataFrame, tuple[str, ...]]:
    """Return the columns `id_col` and `path`, relative to the folder, and a note on what else it holds.

    Raises:
        InvalidValueError: it holds no recording and no image.
    """
    import pandas as pd

    entries = sorted(entry for entry in folder.iterdir() if not entry.name.startswith("."))
    records = {entry.stem for entry in entries if entry.suffix == ".hea"}
    entries = [entry for entry in entries if entry.suffix == ".hea" or entry.stem not in records]
    files = [entry for entry in entries if entry.suffix.lower() in _SUFFIXES]
    if not files:
        raise InvalidValueError(
            f"{folder} holds no recordings or images, such as 17.wav; give a table instead"
        )
    frame = pd.DataFrame({id_col: [file.stem for file in files], "path": [file.name for file in files]})
    if others := sorted({*entries} - {*files}):
        left = counted(len(others), "other file")
        return frame, (
            f"{folder}: left out {left}, such as {others[0].name}; only recordings and images count",
        )
    return frame, ()
