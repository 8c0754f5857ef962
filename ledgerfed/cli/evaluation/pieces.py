"""Work in pieces, each in a process of its own and kept in a file, so that a run can stop and go on.

Rules:
- what an earlier run of the same program left is not computed again; a changed line of code makes another
  program;
- a piece names what else its result depends on, such as data and libraries. One that does not depend on the
  program is kept across its versions.
"""

from __future__ import annotations

import hashlib
import json
import os
import signal
import sys
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import BrokenExecutor, as_completed
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from ledgerfed.cli.jobs import MOST_WORKERS
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.worker_pool import WorkerPool


@dataclass(frozen=True, slots=True)
class Piece:
    """One piece: `do(part)` gives its document; both can be pickled.

    `name` begins the name of its file. `inputs` is a `fingerprint` of what the document depends on, and the
    program's code is added to it unless the piece is `independent`.
    """

    name: str
    part: Any
    do: Callable[[Any], dict[str, Any]]
    inputs: str = ""
    independent: bool = False


def compute(
    wanted: Sequence[Piece], directory: Path, workers: int, on_done: Callable[[Piece], None]
) -> dict[Piece, dict[str, Any]]:
    """Return the documents of the pieces, in their order, computing those that `directory` does not hold.

    Raises:
        ConfigurationError: a file of an earlier run cannot be read, or a worker process was killed.
    """
    directory.mkdir(parents=True, exist_ok=True)
    found = {piece: kept for piece in wanted if (kept := _read(directory, piece)) is not None}
    for piece in found:
        on_done(piece)
    missing = [piece for piece in wanted if piece not in found]
    for piece, document in _compute(missing, workers):
        write_whole(_file(directory, piece), json.dumps(document).encode())
        found[piece] = document
        on_done(piece)
    return {piece: found[piece] for piece in wanted}


def forget(directory: Path) -> None:
    """Delete the results that earlier runs kept in a directory."""
    for file in directory.glob("*.json"):
        file.unlink()


def _compute(missing: Sequence[Piece], workers: int) -> Iterator[tuple[Piece, dict[str, Any]]]:
    if not missing:
        return
    with WorkerPool(min(workers, MOST_WORKERS), prepare=begin) as pool:
        waiting = {pool.submit(piece.do, piece.part): piece for piece in missing}
        try:
            for done in as_completed(waiting):
                yield waiting[done], done.result()
        except BrokenExecutor as error:
            raise ConfigurationError(
                "a worker process was killed (too little memory?); run again with fewer --workers, "
                "what is done is kept"
            ) from error


def begin() -> None:
    """Let a worker compute on one core, show notes but no progress, and leave interrupts to the program.

    Linear algebra reads these variables when it is loaded: this module must not import it.
    """
    for name in ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "MKL_NUM_THREADS"):
        os.environ.setdefault(name, "1")
    os.environ["TTY_COMPATIBLE"] = "0"
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    from ledgerfed.cli.progress import show_warnings_as_notes

    show_warnings_as_notes()


def fingerprint(*parts: bytes | str) -> str:
    """Return eight hexadecimal digits that change with any of the parts."""
    digests = (hashlib.sha256(part.encode() if isinstance(part, str) else part).digest() for part in parts)
    return hashlib.sha256(b"".join(digests)).hexdigest()[:8]


@cache
def _program(package: str) -> str:
    """Return a name for the code of ledgerfed and `package`, so that no other code's results are taken."""
    digest = hashlib.sha256()
    for name in sorted({"ledgerfed", package}):
        for home in map(Path, getattr(sys.modules[name], "__path__", ())):
            for path in sorted(home.rglob("*.py")):
                digest.update(f"{path.relative_to(home)}\0".encode() + path.read_bytes())
    return digest.hexdigest()[:8]


def _file(directory: Path, piece: Piece) -> Path:
    program = "" if piece.independent else _program(piece.do.__module__.partition(".")[0])
    return directory / f"{piece.name}-{fingerprint(program, piece.inputs)}.json"


def _read(directory: Path, piece: Piece) -> dict[str, Any] | None:
    path = _file(directory, piece)
    try:
        return dict(json.loads(path.read_text("utf-8")))
    except FileNotFoundError:
        return None
    except (OSError, ValueError) as error:
        raise ConfigurationError(f"{path} cannot be read ({error}); delete it, or give --fresh") from error
