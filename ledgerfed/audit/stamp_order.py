"""Sorts the certificates in a time stamp as DER demands (X.690, 11.6), so that a strict parser reads it.

Authorities send them in the order of their chain. No signature covers that order (RFC 5652, 5.4).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

_SEQUENCE, _FIRST_FIELD = 0x30, 0xA0
_PATH: Final = ((_SEQUENCE, 0), (_SEQUENCE, 1), (_FIRST_FIELD, 0), (_SEQUENCE, 0), (_FIRST_FIELD, 0))
"""Each a tag, and which element with that tag: the response, its token, its content, the signed data, and its
certificates."""


def in_der_order(response: bytes) -> bytes:
    """Return a time-stamp response with sorted certificates; anything else is left to the parser."""
    start, end = 0, len(response)
    for tag, place in _PATH:
        found = [(body, stop) for at, body, stop in _elements(response, start, end) if response[at] == tag]
        if len(found) <= place:
            return response
        start, end = found[place]
    certificates = b"".join(sorted(response[at:stop] for at, _, stop in _elements(response, start, end)))
    return response[:start] + certificates + response[start + len(certificates) :]


def _elements(data: bytes, at: int, end: int) -> Iterator[tuple[int, int, int]]:
    """Yield where each whole element before `end` begins, where its content does, and where it ends."""
    while at + 2 <= end:
        body, size = at + 2, data[at + 1]
        if size >= 0x80:
            body += size - 0x80
            size = int.from_bytes(data[at + 2 : body])
        if body + size > end:
            return
        yield at, body, body + size
        at = body + size
