"""Parses the URLs of a chain's endpoints, and keeps the secrets in them from partners and from logs.

An *endpoint* is a JSON-RPC server of the chain, an Ethereum node: a URL of HTTP or WebSocket, or the path of
an IPC socket. A setting may list several, with commas. A hosted provider's URL often holds an API key, in its
path, query, password or host name. A URL may also end with a *pin*, `#sha256=…`: the hash of the server's TLS
key, which is no secret.

Rules:
1. A member's own URL reaches others only if it is no more than scheme, host, port and pin, and no label of
   the host looks like a key. `shown_url` returns just that much of any URL.
2. web3, urllib3, httpx2 and huggingface_hub log the URL of each request, and parts of each answer. Within
   `discreet`, these records and the project's errors lose the URL's secrets; other requests of the process
   are logged as ever.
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
"""Each logger is named by itself, since a filter on a parent does not see the records of its children."""
_REQUEST_LINE: Final = re.compile(r"(GET|HEAD|POST) /\S*")
"""Finds a path that is logged without its host."""
_url_in_use: Final = ContextVar("asked", default="")
"""The URL that this thread is asking within `discreet`; empty outside."""


def endpoints(text: str) -> tuple[str, ...]:
    """Return the endpoints that a text lists with commas, in order, each once."""
    return tuple(dict.fromkeys(listed_urls(text)))


def is_socket(endpoint: str) -> bool:
    """Return whether an endpoint is the path of an IPC socket."""
    return bool(re.fullmatch(SOCKET_PATH, endpoint))


def is_endpoint(url: str) -> bool:
    """Return whether a text is meant as one or more endpoints: URLs of HTTP or WebSocket, or IPC sockets."""
    listed_endpoints = endpoints(url)
    return bool(listed_endpoints) and all(
        endpoint.startswith(_SCHEMES) or is_socket(endpoint) for endpoint in listed_endpoints
    )


def require_endpoint(url: str) -> str:
    """Return the endpoints of a chain as given; ConfigurationError: one of them is malformed."""
    for endpoint in endpoints(url) or ("",):  # a text without any is refused as one empty URL
        if is_socket(endpoint):
            continue
        if not endpoint.startswith(_SCHEMES) or not _has_host(split_pin(endpoint)[0]):
            raise ConfigurationError(
                f"{shown_url(endpoint)!r} is no URL of a JSON-RPC server; it starts with http://, https://, "
                "ws:// or wss:// and a host, or is the absolute path of a socket (.ipc); commas separate "
                "several"
            )
    return url


def for_partners(own: str, public: str | None) -> str:
    """Return the URLs that the other members are told, with commas; empty if there are none (rule 1).

    They are the `public` ones if the member has named some, else those of its `own` that can hold no secret.
    """
    if public is not None:
        return public
    return ",".join(url for url in endpoints(own) if not is_socket(url) and not _may_hold_secret(url))


def _may_hold_secret(url: str) -> bool:
    """Return whether a URL has more than may be shown of it."""
    without_pin = PIN.sub("", url)
    return without_pin.removesuffix("/") != shown_url(without_pin)


def _has_host(url: str) -> bool:
    """Return whether a URL has a host name, and no port or a valid one."""
    try:
        parts = urlsplit(url)
        return bool(re.fullmatch(r"[^\s,]+", parts.hostname or "")) and parts.port != 0
    except ValueError:
        return False


@contextmanager
def discreet(url: str) -> Iterator[None]:
    """Keep the secrets of a URL out of what is logged and raised while it is asked (rule 2)."""
    token = _url_in_use.set(url)
    try:
        yield
    except LedgerFedError as error:
        error.args = (without_secrets(str(error), url),)
        raise error from None  # a traceback would show the library's exception, which quotes the URL
    finally:
        _url_in_use.reset(token)


def _hide_secrets(record: logging.LogRecord) -> bool:
    """Remove the secrets of the URL in use from a log record; as a filter it returns True, to keep it."""
    if url := _url_in_use.get():
        message = _REQUEST_LINE.sub(r"\1 /", record.getMessage())
        record.msg, record.args, record.exc_info = without_secrets(message, url), (), None
    return True


for _name in _LOGGERS:
    logging.getLogger(_name).addFilter(_hide_secrets)
