"""The file in which a member's directory keeps the metrics of its client, one JSON object a line.

Rules:
- the first line names the format; each further one is appended whole, and is on disk before the next;
- a line that a crash cut short is left out, and costs no other. So is a damaged one, which is counted;
- only its owner may read the file. Backups have it, and audit bundles do not.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import StoreError
from ledgerfed.files import sync_file, write_whole
from ledgerfed.protocol.hashing import from_hex, to_hex
from ledgerfed.protocol.versions import Format
from ledgerfed.store.round_metrics import STAGES, RoundMetrics, encodable, in_json

METRICS: Final = "metrics.jsonl"
FORMAT: Final = Format("metrics", 1)
_HEAD: Final = json.dumps({"format": FORMAT.name}).encode() + b"\n"
_LARGEST_COUNT: Final = 1 << 63


@dataclass(frozen=True, slots=True)
class StoredMetrics:
    """The `entries` of a file as they were written; `notes` say what could not be read."""

    entries: tuple[RoundMetrics, ...] = ()
    notes: tuple[str, ...] = ()


def read_metrics(directory: Path, *, last_bytes: int | None = None) -> StoredMetrics:
    """Return what a directory keeps, also while its node writes; nothing if it has no such file.

    With `last_bytes`, only the first line and the whole lines in so much of the file's end are read.
    Raises:
        NewerVersionError: a later release wrote the file.
        StoreError: it cannot be opened.
    """
    path = directory / METRICS
    try:
        with path.open("rb") as file:
            head = file.readline()
            start = 0 if last_bytes is None else os.fstat(file.fileno()).st_size - last_bytes
            if start > len(head):
                file.seek(start - 1)
                file.readline()
            *lines, _unfinished = (head + file.read()).split(b"\n")
    except FileNotFoundError:
        return StoredMetrics()
    except OSError as error:
        raise StoreError(f"{path} cannot be read: {error.strerror}; mend its rights, or move it") from error
    entries = []
    damaged = []
    for number, line in enumerate(lines, start=1):
        try:
            document = json.loads(line)
            if "format" in document:
                FORMAT.read(document["format"], path)
            else:
                entries.append(_entry(**document))
        except ValueError, TypeError, OverflowError, RecursionError:
            damaged.append(number)
    if not damaged:
        return StoredMetrics(tuple(entries))
    more = f" and {len(damaged) - 1} more" if damaged[1:] else ""
    return StoredMetrics(
        tuple(entries), (f"{METRICS} is damaged in line {damaged[0]}{more}; the rest is shown",)
    )


def append_metrics(directory: Path, entry: RoundMetrics) -> int:
    """Add an entry, and return the file's size in bytes; OSError: the disk refuses."""
    path = directory / METRICS
    if not path.exists():
        replace_metrics(directory, ())
    with path.open("rb+") as file:
        file.seek(max(0, file.seek(0, os.SEEK_END) - 1))
        if file.read(1) != b"\n":
            file.seek(0)
            file.seek(file.read().rfind(b"\n") + 1)
            file.truncate()
        if not file.tell():
            file.write(_HEAD)
        file.write(_line(entry))
        sync_file(file)
        return file.tell()


def replace_metrics(directory: Path, entries: Iterable[RoundMetrics]) -> None:
    """Write the file anew in one step; OSError: the disk refuses, and nothing has changed."""
    write_whole(directory / METRICS, [_HEAD, *map(_line, entries)], private=True)


def _line(entry: RoundMetrics) -> bytes:
    document = {
        "member": entry.member,
        "round": entry.round,
        "stage": entry.stage,
        "model": to_hex(entry.model),
        "examples": entry.examples,
        "values": {name: in_json(value) for name, value in entry.values.items()},
    }
    return json.dumps(document, separators=(",", ":"), allow_nan=False).encode() + b"\n"


def _entry(
    *,
    member: int,
    round: int,  # noqa: A002 (the file's key)
    stage: str,
    model: str,
    examples: int,
    values: dict[str, float | str],
) -> RoundMetrics:
    are_counts = all(
        type(count) is int and 0 <= count < _LARGEST_COUNT for count in (member, round, examples)
    )
    if not are_counts or stage not in STAGES or not isinstance(values, dict):
        raise ValueError("the line is no entry")
    return RoundMetrics(
        member=member,
        round=round,
        stage=stage,
        model=from_hex("a model", model, 32),
        examples=examples,
        values={encodable(name): float(value) for name, value in values.items()},
    )
