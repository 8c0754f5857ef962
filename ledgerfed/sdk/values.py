"""Turns the keywords of a command into the values that the layers below take."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.sdk.keywords import ClientKeywords, Place, TableKeywords


def source_of(place: Place, given: Mapping[str, Any]) -> Source:
    """Return a table's source, with those of the `TableKeywords` that a command has."""
    keywords = _among(given, TableKeywords)
    ignored = keywords.pop("ignore", None) or ()
    ignore = ignored if isinstance(ignored, str) else ",".join(ignored)
    return Source(os.fspath(place), ignore=ignore or None, **keywords)


def client_of(given: Mapping[str, Any]) -> OwnClient:
    """Return the member's client; InvalidValueError: a keyword is malformed."""
    return OwnClient.named(**_among(given, ClientKeywords))


@contextmanager
def file_errors() -> Iterator[None]:
    """Turn an OSError into the ConfigurationError that the command line would print."""
    try:
        yield
    except OSError as error:
        what = f"cannot use {error.filename}: {error.strerror}; make it accessible, or choose another place"
        raise ConfigurationError(str(error) if error.filename is None else what) from error


def _among(given: Mapping[str, Any], group: type) -> dict[str, Any]:
    return {keyword: value for keyword, value in given.items() if keyword in group.__annotations__}
