"""Tables of files, encoded as a member would: through the reader and the settled encoding."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pandas as pd

from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, ModalityTable, Work
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.protocol.encoding import Encoding


def listed(folder: Path, *rows: tuple) -> ModalityTable:
    """Return the rows (id, file) or (id, ds, file), read from a table in the files' folder."""
    columns = ["unique_id", "ds", "file"] if len(rows[0]) == 3 else ["unique_id", "file"]
    pd.DataFrame(rows, columns=columns).to_csv(folder / "files.csv", index=False)
    return read_modality("media", folder / "files.csv")


def cases(*asked: str | tuple[str, float]) -> Cases:
    """Return cases from ids, or from (id, time) on a clock of numbers."""
    if isinstance(asked[0], str):
        return Cases(np.array(asked, object), np.full(len(asked), np.inf), Clock.NONE)
    units, times = zip(*asked, strict=True)
    return Cases(np.array(units, object), np.array(times, float), Clock.NUMBERS)


def encoded(
    table: ModalityTable, asked: Cases, by: Encoding | None = None, work: Work | None = None, **chosen
) -> Encoded:
    """Return the features `by` a founder's encoding, or by that of this table with the `chosen` settings."""
    return encode(by or settle("media", table, chosen), table, asked, work or Work())


def named(found: Encoded) -> pd.DataFrame:
    """Return the features by name."""
    return pd.DataFrame(found.values, columns=[feature.name for feature in found.features])


def notes(found: Encoded) -> str:
    """Return all notes as one text."""
    return "\n".join(found.notes)
