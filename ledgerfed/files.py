"""Files that a crash leaves whole, that no output replaces, and that people have edited, on any system."""

from __future__ import annotations

import errno
import os
import secrets
import stat
import sys
import tempfile
import time
import tomllib
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from glob import escape
from pathlib import Path
from typing import IO, Any, Final

from ledgerfed.errors import ConfigurationError, NotFoundError, StoreError
from ledgerfed.saved_text import decode_text

DRAFT_DIGITS: Final = 16
_NO_ROOM: Final = {
    errno.ENOSPC: "the disk is full",
    errno.EDQUOT: "the disk is full for this account (quota)",
    errno.EFBIG: "the disk is full for this process (file size limit)",
}
_SQLITE_FULL, _SQLITE_IOERR, _SQLITE_CANTOPEN = 13, 10, 14
_SQLITE_CORRUPT, _SQLITE_NOTADB = 11, 26
_PROBE_BYTES: Final = 1 << 16
_TOML_HINTS: Final = {
    "Invalid value": 'a text needs straight quotes, as in "control"',
    "Cannot overwrite": "a name stands twice: keep one, or begin each of several tables with [[NAME]]",
    "Cannot declare": "a table begins twice: join its lines, or begin each of several with [[NAME]]",
}
"""What usually mends a file, by the first words of the parser's complaint."""
_REPLACE_PAUSES: Final = (0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0)
_NO_FULL_SYNC: Final = (errno.ENOTSUP, errno.EINVAL, errno.ENOTTY)


class DiskFullError(StoreError, OSError):
    """There is no room to write. What was stored before is whole; `strerror` is the message, too."""

    def __init__(self, message: str, number: int = errno.ENOSPC) -> None:
        super().__init__(message)
        self.errno, self.strerror = number, message

    def __str__(self) -> str:
        return str(self.args[0])


def disk_full(error: BaseException, path: Path | None = None) -> DiskFullError | None:
    """Return the error to raise if a write to `path` failed for lack of room; None for any other `error`.

    `error` is the system's or SQLite's. SQLite calls some of these I/O errors, so then a write is tried.
    """
    if isinstance(error, DiskFullError):
        return error
    number = error.errno if isinstance(error, OSError) else None
    code = getattr(error, "sqlite_errorcode", 0) & 0xFF
    if code == _SQLITE_FULL:
        number = errno.ENOSPC
    elif code in (_SQLITE_IOERR, _SQLITE_CANTOPEN) and path is not None:
        number = _why_no_growth(path)
    if number is None or number not in _NO_ROOM:
        return None
    what = path or getattr(error, "filename", None) or "a file"
    return DiskFullError(
        f"{_NO_ROOM[number]}, so {what} cannot be written. What was stored before is whole and still needed: "
        "keep all of ledgerfed's files, make room or enlarge the disk, and run the same command again",
        number,
    )


def is_damage(error: BaseException | None) -> bool:
    """Return whether an error is SQLite's finding that a file is damaged, or no database at all."""
    return getattr(error, "sqlite_errorcode", 0) & 0xFF in (_SQLITE_CORRUPT, _SQLITE_NOTADB)


def _why_no_growth(database: Path) -> int | None:
    """Return the error number with which a database or its log cannot grow; None if they can."""
    try:
        size = max(
            (file.stat().st_size for file in database.parent.glob(f"{escape(database.name)}*")), default=0
        )
        with tempfile.TemporaryFile(dir=database.parent) as probe:
            probe.seek(size if os.name == "posix" else 0)  # a hole takes no room, but counts for a size limit
            probe.write(os.urandom(_PROBE_BYTES))
            probe.flush()
            os.fsync(probe.fileno())
    except OSError as refusal:
        return refusal.errno
    return None


def require_spared(
    inputs: Iterable[Path | None], outputs: Iterable[Path | None], remedy: str = "choose another file"
) -> None:
    """Refuse outputs that would replace an input or each other, by whatever path or link; call it first.

    An input may be a folder, which stands for all in it, and need not exist yet. None is skipped.

    Raises:
        ConfigurationError: the message names both paths, and ends with the `remedy`.
    """
    read = [path for path in inputs if path is not None]
    written = [path for path in outputs if path is not None]
    for at, output in enumerate(written):
        for path in read:
            if is_same_file(output, path):
                what = "an input" if output == path else f"the same file as the input {path}"
                raise ConfigurationError(f"{output} is {what}, which is never written over; {remedy}")
            if _is_within(output, path):
                raise ConfigurationError(f"{output} belongs to {path}, which is never written over; {remedy}")
        for path in written[:at]:
            if is_same_file(output, path):
                raise ConfigurationError(f"the outputs {path} and {output} are the same file; {remedy}")


def is_same_file(one: Path, other: Path) -> bool:
    """Return whether two paths lead to one file, or will once it and its folders are made."""
    first, second = os.path.realpath(one), os.path.realpath(other)
    if os.path.exists(first) and os.path.exists(second):
        return os.path.samefile(first, second)
    return os.path.normcase(first) == os.path.normcase(second)


def _is_within(path: Path, folder: Path) -> bool:
    """Return whether a path leads into a folder, or is a hard link to a file in it."""
    if not os.path.isdir(folder):
        return False
    real = Path(os.path.realpath(path))
    if any(is_same_file(parent, folder) for parent in real.parents):
        return True
    is_linked = os.path.isfile(real) and real.stat().st_nlink > 1
    return is_linked and any(is_same_file(real, file) for file in folder.rglob("*"))


def write_whole(path: Path, data: bytes | Iterable[bytes], *, private: bool = False) -> None:
    """Write a file in one step: whatever dies when, `path` holds its old bytes or all of `data`.

    `data` is on disk when this returns; after an error nothing has changed. Only its owner may read a
    `private` file, and nobody gains a right that the replaced file did not give. `data` may come in pieces.

    Raises:
        OSError: the disk refuses; a DiskFullError if it has no room.
    """
    mode = 0o600 if private else 0o666
    if path.exists():
        mode &= stat.S_IMODE(path.stat().st_mode) | 0o600
    with drafted(path, mode) as file:
        file.writelines([data] if isinstance(data, bytes | bytearray | memoryview) else data)


@contextmanager
def drafted(path: Path, mode: int) -> Iterator[IO[bytes]]:
    """Yield a new file with this `mode`, which replaces `path` after the block; raises as `write_whole`."""
    draft = draft_beside(path)
    try:
        with open(draft, "xb", opener=partial(os.open, mode=mode)) as file:
            yield file
            sync_file(file)
        replace_file(draft, path)
    except BaseException as error:
        draft.unlink(missing_ok=True)
        if (full := disk_full(error, path)) is not None:
            raise full from error
        raise
    sync_directory(path.parent)


def draft_beside(path: Path) -> Path:
    """Return a hidden name for what will become `path`; it ends in DRAFT_DIGITS random hexadecimal ones."""
    return path.with_name(f".{path.name}.{secrets.token_hex(DRAFT_DIGITS // 2)}")


def read_toml(path: Path, remedy: str, revised: Callable[[str], str] = str) -> dict[str, Any]:
    """Return the settings in a file that `read_saved` reads.

    The text is `revised` before it is parsed.
    Raises:
        NotFoundError: there is no such file; the message ends with the `remedy`.
        ConfigurationError: the file cannot be read, or is no TOML.
    """
    try:
        return tomllib.loads(revised(read_saved(path)))
    except FileNotFoundError as error:
        raise NotFoundError(f"there is no {path}; {remedy}") from error
    except RecursionError:
        raise ConfigurationError(
            f"{path} cannot be read: its brackets are nested too deeply; correct it"
        ) from None
    except (OSError, ValueError) as error:
        hints = (f"; {hint}" for begin, hint in _TOML_HINTS.items() if str(error).startswith(begin))
        raise ConfigurationError(f"{path} cannot be read: {error}{next(hints, '')}") from error


def read_saved(path: Path) -> str:
    """Return the text of a file that a person has saved; it warns if that was read as Windows-1252.

    Raises:
        OSError: the file cannot be read.
        InvalidValueError: it is no text.
    """
    saved = decode_text(path, path.read_bytes())
    for note in saved.notes:
        warnings.warn(note, stacklevel=1)  # from one place, so that a file that is read again is noted once
    return saved.text


def replace_file(draft: Path, path: Path) -> None:
    """Rename `draft` to `path`. Windows refuses while either is open, so there it waits for short readers."""
    for pause in _REPLACE_PAUSES if sys.platform == "win32" else ():
        try:
            draft.replace(path)
        except PermissionError:
            time.sleep(pause)
        else:
            return
    draft.replace(path)


def sync_file(file: IO[Any]) -> None:
    """Bring what was written to an open file to disk."""
    file.flush()
    _sync(file.fileno())


def sync_directory(directory: Path) -> None:
    """Bring new names to disk. Windows lets nobody open a directory; its file system logs names itself."""
    if os.name == "nt":
        return
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        _sync(descriptor)
    finally:
        os.close(descriptor)


def _sync(descriptor: int) -> None:
    os.fsync(descriptor)
    if sys.platform == "darwin":  # its fsync leaves the data in the drive's cache
        import fcntl

        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        except OSError as error:
            if error.errno not in _NO_FULL_SYNC:  # some file systems can do no more than fsync
                raise
