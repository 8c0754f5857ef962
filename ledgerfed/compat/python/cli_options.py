"""Released names of the command line's modules, which commands no longer need.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Annotated

from ledgerfed.cli.flags import flag
from ledgerfed.compat.python import network_options
from ledgerfed.sdk.keywords import ColumnKeywords, JoinKeywords, ReadingKeywords

__all__ = ["Country", "Family", "Query", "listed", "network_options", "partial", "replace"]

Country = Annotated[str | None, flag(ReadingKeywords, "country")]
Family = Annotated[str | None, flag(JoinKeywords, "family")]
Query = Annotated[str | None, flag(ColumnKeywords, "query")]


def listed(urls: Sequence[str] | str | None) -> str | None:
    """Return the endpoints of a repeated option as one text with commas; None if it was not given."""
    if urls is None or isinstance(urls, str):
        return urls
    return ",".join(urls) if urls else None
