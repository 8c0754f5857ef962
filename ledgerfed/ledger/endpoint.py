"""The URL of an endpoint, which may hold a key: who is told it, and what libraries log of it.

Rules:
- a member's own URL reaches others only if it is no more than scheme, host and port, and no label of the host
  looks like a key (`errors.shown_url`);
- httpx logs the URL of each request, and httpcore the headers of each answer. Within `discreet`, these
  records and the project's errors lose the URL's secrets; other requests of the process are logged as ever.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from ledgerfed.errors import ConfigurationError, LedgerFedError, shown_url, without_secrets

_LOGGERS: Final = ("httpx", *(f"httpcore.{part}" for part in ("connection", "http11", "http2", "proxy")))
_asked: Final = ContextVar("asked", default="")


def is_endpoint(url: str) -> bool:
    """Return whether a text is meant as a URL of HTTP."""
    return url.startswith(("http://", "https://"))


def require_endpoint(url: str) -> str:
    """Return the URL of a chain; ConfigurationError: it is not one of HTTP."""
    if not is_endpoint(url):
        raise ConfigurationError(
            f"{shown_url(url)!r} is no URL of a JSON-RPC server; it starts with http:// or https://"
        )
    return url


def for_partners(own: str, public: str | None) -> str:
    """Return the URL that partners are told: the `public` one, else the own one if it can hold no secret.

    It is empty if they are told none.
    """
    if public is not None:
        return public
    return own if own.removesuffix("/") == shown_url(own) else ""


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
        record.msg, record.args = without_secrets(record.getMessage(), url), ()
    return True


for _name in _LOGGERS:
    logging.getLogger(_name).addFilter(_hide)
