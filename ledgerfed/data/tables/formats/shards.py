"""A table that is stored as a folder of Parquet files, as MEDS stores its data and labels."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.data.tables.formats.parquet import PARQUET


def shards_of(folder: Path) -> list[Path]:
    """Return the Parquet files in and below a folder; of a MEDS dataset, those in its folder `data`."""
    root = folder / "data" if (folder / "data").is_dir() else folder
    return sorted(
        file
        for file in root.rglob("*")
        if file.suffix.lower() in PARQUET
        and not any(part.startswith((".", "_")) for part in file.relative_to(root).parts)
        and file.is_file()
    )
