"""Keeps the pretrained networks that are named as on the Hugging Face Hub, each revision in a folder.

In the folder of networks:
- `NAME/` has files that a person or an earlier release has put there. Their revision is unknown;
- `NAME/revisions/COMMIT/` has what was downloaded, after it was checked;
- `NAME/refs/BRANCH` has the commit for which a branch or tag stood at its first download, so that the Hub is
  asked only once.
"""

from __future__ import annotations

import json
import logging
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import quote

from ledgerfed.data.modalities.hub import (
    Check,
    NotOnHubError,
    commit_of,
    download,
    passes,
    sha256_of,
    user_cache,
)
from ledgerfed.data.safetensors import TensorTypeError, read_stored
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import write_whole

VARIABLE: Final = "LEDGERFED_NETWORKS"
"""The environment variable with the folder that keeps networks by name; by default in the user's cache."""
CONFIG, WEIGHTS = "config.json", "model.safetensors"
DEFAULT_NETWORK: Final = "timm/resnet18.a1_in1k"
_IMPLIED: Final = {DEFAULT_NETWORK: "491b427b45c94c7fb0e78b5474cc919aff584bbf"}
"""The revision of a network whose settings name none. Federations rely on it, so it never changes.

Their settings leave it out: they are part of a basis, which every member must derive with the same hash."""
_MAIN: Final = "main"
_NAME: Final = re.compile(r"\w[\w.-]*/\w[\w.-]*", re.ASCII)
_REVISION: Final = re.compile(r"\w[\w./-]{0,99}", re.ASCII)
_COMMIT: Final = re.compile("[0-9a-f]{40}")
_log: Final = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class KeptNetwork:
    """The `folder` of a network's files. `revision` is what others must be told to get the same, if any."""

    folder: Path
    revision: str = ""


def keep(network: str, revision: str, names: tuple[str, ...]) -> KeptNetwork:
    """Return where the files `names` of a network are, which are downloaded if they are missing or damaged.

    `network` is a name or a folder. Without a `revision`, a last file that is at hand decides which it is.

    Raises:
        InvalidValueError: there is no such folder, or the name or the revision is malformed.
        ConfigurationError: a file cannot be had.
    """
    if (own := _own_folder(network, revision, names)) is not None:
        return KeptNetwork(own)
    home = _home(network)
    with _writing(network):
        if revision:
            commit = _downloaded(network, revision, names)
            return KeptNetwork(_folder(network, commit), commit)
        if passes(_CHECKS[names[-1]], home / names[-1]):
            for name in names[:-1]:
                _complete(network, _MAIN, home / name, _CHECKS[name])
            return KeptNetwork(home)
        with _healing(home / names[-1]):
            commit = _without_revision(network, names)
        return KeptNetwork(
            _folder(network, commit), "" if commit in (_MAIN, _IMPLIED.get(network)) else commit
        )


def folder_with(network: str, revision: str, weights: str) -> Path:
    """Return the folder whose weights have the SHA-256 `weights`, or the network itself if it is a folder.

    It raises as `keep` does.
    """
    if (own := _own_folder(network, revision, (WEIGHTS,))) is not None:
        return own
    home, check = _home(network), partial(_require_hash, weights)
    with _writing(network):
        there = [
            file for file in (*sorted(home.glob(f"revisions/*/{WEIGHTS}")), home / WEIGHTS) if file.is_file()
        ]
        for file in there:
            if passes(check, file):
                return file.parent
        try:
            # A mirror may have the same weights, but not the commit.
            with suppress(NotOnHubError):
                return _checked(network, revision or _IMPLIED.get(network, _MAIN), check)
            return _checked(network, _MAIN, check)
        except ConfigurationError as error:
            if not there:
                raise
            raise ConfigurationError(
                f"{there[-1]} has the SHA-256 {sha256_of(there[-1])}, but the federation pinned {weights}; "
                f"ledgerfed {error}"
            ) from error


def _checked(network: str, revision: str, check: Check) -> Path:
    remedy = f"Try again, or put the founder's file at {_home(network) / WEIGHTS}"
    folder = _folder(network, commit_of(network, revision, WEIGHTS, remedy) or revision)
    download(network, revision, WEIGHTS, folder / WEIGHTS, lambda _: None, remedy, check)
    return folder


def _without_revision(network: str, names: tuple[str, ...]) -> str:
    """Return the commit that is used if the settings name none, once its files are there."""
    implied, main = _IMPLIED.get(network, _MAIN), _ref(network, _MAIN)
    if implied != _MAIN and (not main.is_file() or (_folder(network, implied) / names[-1]).is_file()):
        with suppress(NotOnHubError):  # a mirror may have only the branch
            return _downloaded(network, implied, names)
    return _downloaded(network, _MAIN, names)


def _downloaded(network: str, revision: str, names: tuple[str, ...]) -> str:
    """Return the commit of a revision once its files are there; at a plain mirror, the revision itself."""
    ref = _ref(network, revision)
    if _COMMIT.fullmatch(revision):
        commit = revision
    elif ref.is_file():
        commit = ref.read_text("ascii", "replace")
    else:
        commit = commit_of(network, revision, names[0], _remedy(network, revision, names[0])) or revision
    for name in names:
        _complete(
            network, commit, _folder(network, commit) / name, _CHECKS[name], _remedy(network, revision, name)
        )
    if not _COMMIT.fullmatch(revision) and not ref.is_file():
        ref.parent.mkdir(exist_ok=True)
        write_whole(ref, commit.encode())
    return commit


def _complete(network: str, revision: str, file: Path, check: Check, remedy: str = "") -> None:
    if not passes(check, file):
        with _healing(file):
            remedy = remedy or _remedy(network, revision, file.name)
            download(network, revision, file.name, file, lambda _: None, remedy, check)


def _remedy(network: str, revision: str, name: str) -> str:
    is_named = revision not in (_MAIN, _IMPLIED.get(network))
    folder = _folder(network, revision) if is_named else _home(network)
    return f"Check the name and try again, or download the file elsewhere to {folder / name}"


@contextmanager
def _healing(file: Path) -> Iterator[None]:
    """Tell of a damaged file in whose place another is fetched, whether that succeeds or not."""
    is_damaged = file.is_file()
    try:
        yield
    except ConfigurationError as error:
        if not is_damaged:
            raise
        what = "weights" if file.name == WEIGHTS else "description"
        raise ConfigurationError(
            f"{file} holds no {what} that ledgerfed can read; delete it, or let it be replaced: "
            f"ledgerfed {error}"
        ) from error
    if is_damaged:
        _log.warning("%s was damaged, so a download is used in its place", file)


@contextmanager
def _writing(network: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise ConfigurationError(
            f"cannot keep {network} in {_home(network)}: {error.strerror}; set {VARIABLE} to another folder"
        ) from error


def _own_folder(network: str, revision: str, names: tuple[str, ...]) -> Path | None:
    """Return the folder that `network` is; None if it is a name."""
    folder = Path(os.path.expanduser(network))
    missing = [name for name in names if not os.path.isfile(folder / name)]
    if missing and (names[-1] not in missing or not _NAME.fullmatch(network)):
        raise InvalidValueError(
            f"the network {network!r} is no folder with a {missing[0]}; give one, or a name such as "
            f"{DEFAULT_NETWORK}"
        )
    if revision and not missing:
        raise InvalidValueError(
            f"the network {network!r} is a folder here, which has no revision; leave that out"
        )
    if revision and (".." in revision or not _REVISION.fullmatch(revision)):
        raise InvalidValueError(f"the revision {revision!r} is malformed; give a commit, a tag or a branch")
    return None if missing else folder


def _home(network: str) -> Path:
    return Path(os.environ.get(VARIABLE) or user_cache() / "networks", network)


def _folder(network: str, commit: str) -> Path:
    return _home(network) / "revisions" / quote(commit, safe="")


def _ref(network: str, revision: str) -> Path:
    return _home(network) / "refs" / quote(revision, safe="")


def _require_hash(weights: str, file: Path) -> None:
    if (found := sha256_of(file)) != weights:
        raise ConfigurationError(f"its SHA-256 is {found}, but the federation pinned {weights}")


def _require_json(file: Path) -> None:
    try:
        json.loads(file.read_bytes())
    except ValueError as error:
        raise ConfigurationError("what came is no JSON") from error


def _require_tensors(file: Path) -> None:
    try:
        with suppress(TensorTypeError):  # another download would be no better
            read_stored(file)
    except InvalidValueError as error:
        raise ConfigurationError(f"what came is no whole safetensors file ({error})") from error


_CHECKS: Final[dict[str, Check]] = {CONFIG: _require_json, WEIGHTS: _require_tensors}
