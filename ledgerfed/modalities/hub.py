"""Downloads the files of pretrained models from the Hugging Face Hub, or from the mirror in HF_ENDPOINT."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, shown_url

_AT_ONCE: Final = 1 << 20


def user_cache() -> Path:
    """Return the folder in which this user's pretrained models are kept."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "ledgerfed"


def download(
    model: str, revision: str, name: str, part: Path, on_progress: Callable[[int], None], remedy: str
) -> None:
    """Download a model's file `name` to `part`, going on after the bytes that are there.

    `on_progress` is called with the number of bytes received.

    Raises:
        ConfigurationError: the message ends with the `remedy`.
    """
    import httpx

    from ledgerfed.ledger.endpoint import discreet

    host = os.environ.get("HF_ENDPOINT", "https://huggingface.co").rstrip("/")
    with discreet(host):
        try:
            part.parent.mkdir(parents=True, exist_ok=True)
            _append(f"{host}/{model}/resolve/{revision}/{name}", part, on_progress)
        except (OSError, httpx.HTTPError, httpx.InvalidURL) as error:
            reason = str(error).partition("\n")[0]
            raise ConfigurationError(
                f"cannot get {name} of {model}, revision {revision}, from {shown_url(host)}: {reason}. "
                f"{remedy}"
            ) from error


def _append(url: str, part: Path, on_progress: Callable[[int], None]) -> None:
    import httpx

    with part.open("ab") as out:
        there = {"Range": f"bytes={out.tell()}-"} if out.tell() else {}
        with httpx.stream("GET", url, headers=there, follow_redirects=True, timeout=60) as answer:
            if answer.status_code != httpx.codes.REQUESTED_RANGE_NOT_SATISFIABLE:  # all of it is there
                answer.raise_for_status()
                if answer.status_code != httpx.codes.PARTIAL_CONTENT:
                    out.truncate(0)
                for data in answer.iter_bytes(_AT_ONCE):
                    out.write(data)
                    on_progress(out.tell())
