"""The URL of an endpoint, which may hold a key: who is told it, and what libraries log of it.

Rules:
- a member's own URL reaches others only if it is no more than scheme, host, port and pin, and no label of the
  host looks like a key (`errors.shown_url`);
- web3, urllib3, httpx2 and huggingface_hub log the URL of each request, and parts of each answer. Within
  `discreet`, these records and the project's errors lose the URL's secrets; other requests of the process are
  logged as ever.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final
from urllib.parse import urlsplit

from ledgerfed.errors import (
    PIN,
    SOCKET_PATH,
    ConfigurationError,
    LedgerFedError,
    listed_urls,
    shown_url,
    without_secrets,
)
from ledgerfed.transport.pins import split_pin

_SCHEMES: Final = ("http://", "https://", "ws://", "wss://")
_LOGGERS: Final = (
    "httpx2",
    *(f"httpcore2.{part}" for part in ("connection", "http11", "http2", "proxy", "socks")),
    *(f"huggingface_hub.{part}" for part in ("file_download", "utils._http")),
    *(
        f"urllib3.{part}"
        for part in ("connection", "connectionpool", "poolmanager", "response", "util.retry")
    ),
    *(f"web3.providers.{kind}Provider" for kind in ("HTTP", "IPC", "WebSocket")),
)
_REQUEST_LINE: Final = re.compile(r"(GET|HEAD|POST) /\S*")
_asked: Final = ContextVar("asked", default="")


def endpoints(text: str) -> tuple[str, ...]:
    """Return the endpoints that a text lists with commas, in order, each once."""
    return tuple(dict.fromkeys(listed_urls(text)))


def is_socket(endpoint: str) -> bool:
    """Return whether an endpoint is the path of an IPC socket."""
    return bool(re.fullmatch(SOCKET_PATH, endpoint))


def is_endpoint(url: str) -> bool:
    """Return whether a text is meant as one or more endpoints: URLs of HTTP or WebSocket, or IPC sockets."""
    listed = endpoints(url)
    return bool(listed) and all(one.startswith(_SCHEMES) or is_socket(one) for one in listed)


def require_endpoint(url: str) -> str:
    """Return the endpoints of a chain as given; ConfigurationError: one of them is malformed."""
    for one in endpoints(url) or ("",):
        if not is_socket(one) and not (one.startswith(_SCHEMES) and _has_host(split_pin(one)[0])):
            raise ConfigurationError(
                f"{shown_url(one)!r} is no URL of a JSON-RPC server; it starts with http://, https://, ws:// "
                "or wss:// and a host, or is the absolute path of a socket (.ipc); commas separate several"
            )
    return url


def for_partners(own: str, public: str | None) -> str:
    """Return the URLs that partners are told: the `public` ones, else the own ones that can hold no secret.

    It is empty if they are told none.
    """
    if public is not None:
        return public
    return ",".join(one for one in endpoints(own) if not is_socket(one) and not _may_hold_secret(one))


def _may_hold_secret(url: str) -> bool:
    bare = PIN.sub("", url)
    return bare.removesuffix("/") != shown_url(bare)


def _has_host(url: str) -> bool:
    try:
        parts = urlsplit(url)
        return bool(re.fullmatch(r"[^\s,]+", parts.hostname or "")) and parts.port != 0
    except ValueError:
        return False


@contextmanager
def discreet(url: str) -> Iterator[None]:
    """Keep the secrets of a URL out of what is logged and raised while it is asked."""
    before = _asked.set(url)
    try:
        yield
    except LedgerFedError as error:
        error.args = (without_secrets(str(error), url),)
        raise error from None  # a traceback would show the library's exception, which quotes the URL
    finally:
        _asked.reset(before)


def _hide(record: logging.LogRecord) -> bool:
    if url := _asked.get():
        said = _REQUEST_LINE.sub(r"\1 /", record.getMessage())
        record.msg, record.args, record.exc_info = without_secrets(said, url), (), None
    return True


for _name in _LOGGERS:
    logging.getLogger(_name).addFilter(_hide)
