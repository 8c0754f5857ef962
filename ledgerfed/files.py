"""Files that a crash leaves whole, that no output replaces, and that people have edited, on any system."""

from __future__ import annotations

import os
import secrets
import stat
import tomllib
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

from ledgerfed.errors import ConfigurationError, NotFoundError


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


def write_whole(path: Path, data: bytes, *, private: bool = False) -> None:
    """Write a file in one step: whatever dies when, `path` holds its old bytes or all of `data`.

    `data` is on disk when this returns; after an error nothing has changed. Only its owner may read a
    `private` file, and nobody gains a right that the replaced file did not give.

    Raises:
        OSError: the disk refuses.
    """
    draft = path.with_name(f".{path.name}.{secrets.token_hex(8)}")
    mode = 0o600 if private else 0o666
    if path.exists():
        mode &= stat.S_IMODE(path.stat().st_mode) | 0o600
    try:
        with open(draft, "xb", opener=partial(os.open, mode=mode)) as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
    except BaseException:
        draft.unlink(missing_ok=True)
        raise
    sync_directory(path.parent)


def read_toml(path: Path, remedy: str, revised: Callable[[str], str] = str) -> dict[str, Any]:
    """Return what a person has written; on Windows it may be saved as UTF-16, or begin with a mark.

    The text is `revised` before it is parsed.
    Raises:
        NotFoundError: there is no such file; the message ends with the `remedy`.
        ConfigurationError: the file cannot be read, or is no TOML.
    """
    try:
        data = path.read_bytes()
        encoding = "utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig"
        return tomllib.loads(revised(data.decode(encoding)))
    except FileNotFoundError as error:
        raise NotFoundError(f"there is no {path}; {remedy}") from error
    except (OSError, ValueError) as error:
        raise ConfigurationError(f"{path} cannot be read: {error}") from error


def sync_directory(directory: Path) -> None:
    """Bring new names to disk. Windows lets nobody open a directory; its file system logs names itself."""
    if os.name == "nt":
        return
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
