"""The record of finished fits: a file for each, named by a hash of its inputs, so that a run can go on."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pandas as pd

from benchmarks.risk.machine_data import MachineSet


@dataclass(frozen=True, slots=True)
class Record:
    """The folders of the references' results and of the federations'."""

    references: Path
    federations: Path


def recorded(folder: Path, data: MachineSet, settings: object, fit: Callable[[], Any]) -> Any:
    """Return what `fit` returns, as JSON values; it runs only if the folder has nothing for these inputs."""
    digest = hashlib.sha256(repr((settings, [*data.modalities])).encode())
    for table in (data.train, data.test, *data.modalities.values()):
        digest.update(pd.util.hash_pandas_object(table, index=False).to_numpy().tobytes())
    path = folder / f"{digest.hexdigest()[:16]}.json"
    if not path.exists():
        folder.mkdir(parents=True, exist_ok=True)
        part = path.with_suffix(f".{os.getpid()}")
        part.write_text(json.dumps(fit()))
        part.replace(path)
    return json.loads(path.read_text())


def source_hash(files: Iterable[Path]) -> str:
    """Return a name that changes with the code, so that no check passes on another version's results."""
    return hashlib.sha256(b"".join(file.read_bytes() for file in sorted(files))).hexdigest()[:12]
