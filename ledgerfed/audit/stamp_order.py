"""Sorts the certificates in a time stamp as DER demands (X.690, 11.6), so that a strict parser reads it.

A time stamp (RFC 3161) is encoded in DER, where each element is a tag, a length and a content, and the
elements of a set ascend by their bytes. Authorities send their X.509 certificates in the order of their chain
instead. No signature covers that order (RFC 5652, 5.4), so sorting them leaves the stamp valid.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

_SEQUENCE: Final = 0x30
_FIELD_0: Final = 0xA0
"""The tag of a constructed field that is marked [0] in ASN.1."""
_PATH_TO_CERTIFICATES: Final = (
    (_SEQUENCE, 0),  # the response
    (_SEQUENCE, 1),  # its token, after its status
    (_FIELD_0, 0),  # the token's content
    (_SEQUENCE, 0),  # the signed data
    (_FIELD_0, 0),  # their certificates
)
"""For each level of nesting, a tag, and which of the elements with that tag to enter."""
_LONG_LENGTH: Final = 0x80
"""From this value on, a length byte only says, by its excess, in how many bytes the length follows."""


class _Element(NamedTuple):
    """The offsets of an element: of its tag, of its content, and of the first byte after it."""

    start: int
    content: int
    end: int


def in_der_order(response: bytes) -> bytes:
    """Return a time-stamp response with sorted certificates.

    One without certificates, or of another form, comes back unchanged and is left to the parser.
    """
    start, end = 0, len(response)
    for tag, position in _PATH_TO_CERTIFICATES:
        elements = _split_elements(response, start, end)
        with_tag = [element for element in elements if response[element.start] == tag]
        if len(with_tag) <= position:
            return response
        start, end = with_tag[position].content, with_tag[position].end

    certificates = [
        response[element.start : element.end] for element in _split_elements(response, start, end)
    ]
    in_order = b"".join(sorted(certificates))
    return response[:start] + in_order + response[start + len(in_order) :]


def _split_elements(data: bytes, start: int, end: int) -> Iterator[_Element]:
    """Yield the elements that follow each other from `start`, as long as they are whole before `end`."""
    while start + 2 <= end:
        content, length = start + 2, data[start + 1]
        if length >= _LONG_LENGTH:
            content += length - _LONG_LENGTH
            length = int.from_bytes(data[start + 2 : content])
        if content + length > end:
            return
        yield _Element(start, content, content + length)
        start = content + length
