"""Downloads the files of pretrained models from the Hugging Face Hub, or from the mirror in HF_ENDPOINT.

Rules:
- huggingface_hub does the work, so its token, its offline mode and a filled cache of it count;
- its requests go through `web_client`, with ledgerfed's certificate authorities and proxies;
- a file gets its name only after it has matched the hash that the Hub states, and the caller's check. Nothing
  is written to huggingface_hub's cache, which would keep it before that;
- a mirror may be a plain file server, which states neither commit nor hash.

huggingface_hub is imported when first needed.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from threading import RLock
from typing import Any, Final, Self

from ledgerfed.errors import ConfigurationError, LedgerFedError, shown_url
from ledgerfed.files import replace_file, sync_file

Check = Callable[[Path], object]
"""Raises a LedgerFedError for a file that is not the expected one."""

_HUB: Final = "https://huggingface.co"
_NOT_THE_HUB: Final = "the answer is not the Hub's, but perhaps the page of a proxy that blocks it"
_WITHOUT_HEAD: Final = (405, 501)
_LONGEST_WAIT: Final = 86_400
"""Seconds. HF_HUB_ETAG_TIMEOUT may ask for more than a socket can wait."""
_SWITCHED_OFF: Final = ("HF_HUB_DISABLE_XET", "HF_HUB_DISABLE_TELEMETRY")
"""Xet has a client of its own, with other rules for trust and proxies; telemetry makes further requests."""
_turn: Final = RLock()


class NotOnHubError(ConfigurationError):
    """The host answers that it has no such model, revision or file."""


@dataclass(frozen=True, slots=True)
class _Source:
    """What a host states of a file, if anything; `cached` is a copy in huggingface_hub's cache."""

    commit: str = ""
    etag: str = ""
    cached: Path | None = None
    is_online: bool = True


def user_cache() -> Path:
    """Return the folder in which this user's pretrained models are kept."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "ledgerfed"


def commit_of(model: str, revision: str, name: str, remedy: str) -> str:
    """Return the commit for which a revision of a model with the file `name` stands; empty at a plain mirror.

    It raises as `download` does.
    """
    with _asking(model, revision, name, remedy):
        return _source(model, revision, name).commit


def download(
    model: str,
    revision: str,
    name: str,
    part: Path,
    on_progress: Callable[[int], None],
    remedy: str,
    check: Check | None = None,
) -> None:
    """Download a model's file `name` to the path `part`, which is left as it is unless all goes well.

    A file at that path that passes the `check` is not downloaded again. `on_progress` is called with the
    number of bytes received. A broken connection is resumed, an ended process is not.

    Raises:
        ConfigurationError: the message ends with the `remedy`; a NotOnHubError if there is no such file.
    """
    from filelock import FileLock

    scratch = part.with_name(f".{part.name}.download")
    with _asking(model, revision, name, remedy):
        part.parent.mkdir(parents=True, exist_ok=True)
        with FileLock(part.with_name(f".{part.name}.lock")):  # the nodes of one machine share the folder
            if check is not None and passes(check, part):
                return
            source = _source(model, revision, name)
            verify = partial(_verify, source.etag, check)
            try:
                draft = scratch / name
                draft.parent.mkdir(parents=True, exist_ok=True)
                if source.cached is not None and (not source.is_online or passes(verify, source.cached)):
                    shutil.copyfile(source.cached, draft)
                elif source.commit:
                    _from_hub(model, source.commit, name, scratch, on_progress)
                else:
                    _from_plain_mirror(model, revision, name, draft, on_progress)
                verify(draft)
                with draft.open("r+b") as file:
                    sync_file(file)
                replace_file(draft, part)
            finally:
                shutil.rmtree(scratch, ignore_errors=True)


def passes(check: Check, file: Path) -> bool:
    """Return whether a file is there and passes a check."""
    if not file.is_file():
        return False
    try:
        check(file)
    except LedgerFedError:
        return False
    return True


def sha256_of(file: Path) -> str:
    """Return the SHA-256 of a file, in hexadecimal."""
    return _digest(file, hashlib.sha256())


def _digest(file: Path, begun: Any) -> str:
    with file.open("rb") as data:
        return str(hashlib.file_digest(data, lambda: begun).hexdigest())


def _verify(etag: str, check: Check | None, file: Path) -> None:
    """The Hub's ETag is the SHA-256 of a large file, and git's id of a small one; a mirror's may be SHA-1."""
    found = [etag]
    if re.fullmatch("[0-9a-f]{64}", etag):
        found = [sha256_of(file)]
    elif re.fullmatch("[0-9a-f]{40}", etag):
        found = [_digest(file, hashlib.sha1(head)) for head in (b"blob %d\0" % file.stat().st_size, b"")]
    if etag not in found:
        raise ConfigurationError(f"what came has the hash {found[0]}, and the host states {etag}")
    if check is not None:
        check(file)


def _host() -> str:
    return (os.environ.get("HF_ENDPOINT") or _HUB).rstrip("/")


def _source(model: str, revision: str, name: str) -> _Source:
    """Ask the host about a file; if that fails, a copy in huggingface_hub's cache will do."""
    import huggingface_hub as hub

    from ledgerfed.transport.web_client import WEB_ERRORS

    def cached(at: str) -> Path | None:
        found = hub.try_to_load_from_cache(model, name, revision=at)
        return Path(found) if isinstance(found, str) else None

    try:
        if hub.is_offline_mode() or os.environ.get("HF_HUB_OFFLINE", "").upper() in (
            "1",
            "ON",
            "YES",
            "TRUE",
        ):
            raise ConnectionError("HF_HUB_OFFLINE forbids to ask, and the file is in no cache")
        url = hub.hf_hub_url(model, name, revision=revision, endpoint=_host())
        stated = hub.get_hf_file_metadata(url, endpoint=_host(), timeout=_wait())
        if not stated.commit_hash and _host() == _HUB:
            raise ConnectionError(_NOT_THE_HUB)
    except (OSError, ConfigurationError, *WEB_ERRORS) as error:
        if (copy := cached(revision)) is not None:
            return _Source(copy.parents[name.count("/")].name, cached=copy, is_online=False)
        if _status(error) in _WITHOUT_HEAD:
            return _Source()
        raise
    if not stated.commit_hash:
        return _Source()
    return _Source(stated.commit_hash, stated.etag or "", cached(stated.commit_hash))


def _from_hub(model: str, commit: str, name: str, folder: Path, on_progress: Callable[[int], None]) -> None:
    from huggingface_hub import hf_hub_download

    class Progress:
        """As much of a tqdm bar as huggingface_hub uses."""

        def __init__(self, initial: int = 0, **_: object) -> None:
            self.n = initial

        def __enter__(self) -> Self:
            return self

        def __exit__(self, *_: object) -> None:
            return None

        def update(self, more: int) -> None:
            self.n += more
            on_progress(self.n)

    bar: Any = Progress
    hf_hub_download(
        model, name, revision=commit, local_dir=folder, endpoint=_host(), force_download=True, tqdm_class=bar
    )


def _from_plain_mirror(
    model: str, revision: str, name: str, file: Path, on_progress: Callable[[int], None]
) -> None:
    from huggingface_hub import get_session, hf_hub_url
    from huggingface_hub.utils import build_hf_headers  # type: ignore[attr-defined]  # public, no __all__

    url = hf_hub_url(model, name, revision=revision, endpoint=_host())
    with get_session().stream("GET", url, headers=build_hf_headers()) as answer, file.open("wb") as out:
        for data in answer.raise_for_status().iter_bytes():
            if not out.tell() and re.match(rb"\s*<(!doctype|html)", data, re.IGNORECASE):
                raise ConnectionError(_NOT_THE_HUB)
            out.write(data)
            on_progress(out.tell())


@contextmanager
def _asking(model: str, revision: str, name: str, remedy: str) -> Iterator[None]:
    """Set huggingface_hub up, and turn whatever goes wrong into one line without the host's secrets."""
    from ledgerfed.ledger.endpoint import discreet
    from ledgerfed.transport.web_client import WEB_ERRORS

    with discreet(_host()), _our_client():
        try:
            yield
        except (OSError, ValueError, ConfigurationError, *WEB_ERRORS) as error:
            kind = NotOnHubError if _status(error) == 404 else ConfigurationError
            raise kind(
                f"cannot get {name} of {model}, revision {revision}, from {shown_url(_host())}: "
                f"{_reason(error)}. {remedy}"
            ) from error


@contextmanager
def _our_client() -> Iterator[None]:
    """huggingface_hub has one client and one set of switches for a process; both are put back afterwards."""
    from huggingface_hub import constants, set_client_factory

    from ledgerfed.transport.web_client import web_client

    with _turn:
        # There is no public way to read the factory. Should the name go, ours stays in place.
        before = getattr(sys.modules[set_client_factory.__module__], "_GLOBAL_CLIENT_FACTORY", web_client)
        ours = dict.fromkeys(_SWITCHED_OFF, True) | {"HF_HUB_ETAG_TIMEOUT": _wait()}
        switches = {name: getattr(constants, name) for name in ours}
        set_client_factory(web_client)
        vars(constants).update(ours)
        try:
            yield
        finally:
            vars(constants).update(switches)
            set_client_factory(before)


def _wait() -> int:
    from huggingface_hub import constants

    return min(constants.HF_HUB_ETAG_TIMEOUT, _LONGEST_WAIT)


def _status(error: BaseException) -> int | None:
    return getattr(getattr(error, "response", None), "status_code", None)


def _reason(error: BaseException) -> str:
    if (status := _status(error)) in (401, 403):
        return (
            f"it answers {status}; if the model is gated or private, or the host wants a login, set HF_TOKEN"
        )
    if status is not None:
        return f"it answers {status}"
    return str(error).strip().partition("\n")[0].rstrip(".") or type(error).__name__
