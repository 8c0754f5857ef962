"""Encodes and decodes the ABI, the binary format of a smart contract's arguments, results and events.

The work is done by eth-abi, which is imported when first used. Types are named as in Solidity, such as
`uint256` or `bytes32[]`. Values have the form that the rest of ledgerfed uses, and that the offline
verifier's own codec (`protocol.abi`) gives too: an address is 20 bytes, `bytes32` is exactly 32, and an array
or a struct is a tuple.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import TYPE_CHECKING, Any

from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    from eth_abi.codec import ABICodec


def encode(types: Sequence[str], values: Sequence[Any]) -> bytes:
    """Return the encoding of arguments; InvalidValueError: they do not fit their types."""
    from eth_abi.exceptions import EncodingError

    try:
        return _build_codec().encode(types, values)
    except EncodingError as error:
        raise InvalidValueError(str(error)) from error


def decode(types: Sequence[str], data: bytes) -> tuple[Any, ...]:
    """Return the values that `data` encodes; InvalidValueError: it is no encoding of these types."""
    from eth_abi.exceptions import DecodingError

    try:
        return _build_codec().decode(types, data, strict=False)
    except (DecodingError, OverflowError, UnicodeDecodeError) as error:
        raise InvalidValueError(f"{len(data)} bytes are no encoding of {', '.join(types)}") from error


@cache
def _build_codec() -> ABICodec:
    """Return eth-abi's codec, changed to decode addresses to bytes and to refuse short hashes."""
    from eth_abi.codec import ABICodec
    from eth_abi.decoding import AddressDecoder, BytesDecoder
    from eth_abi.encoding import AddressEncoder, BytesEncoder
    from eth_abi.registry import BaseEquals, registry

    class RawAddress(AddressDecoder):
        """eth-abi would return a hexadecimal text."""

        decoder_fn: Any = staticmethod(bytes)

    class ExactBytes(BytesEncoder):
        """eth-abi would pad a hash that is too short."""

        def validate_value(self, value: Any) -> None:
            super().validate_value(value)  # type: ignore[no-untyped-call]  # eth-abi has no types here
            if len(value) * 8 != self.value_bit_size:
                self.invalidate_value(value, msg="it is too short")

    adapted_registry = registry.copy()  # the original is shared with every other user of eth-abi
    for label in ("address", "bytes<M>"):
        adapted_registry.unregister(label)
    adapted_registry.register(BaseEquals("address"), AddressEncoder, RawAddress)
    adapted_registry.register(BaseEquals("bytes", with_sub=True), ExactBytes, BytesDecoder)
    return ABICodec(adapted_registry)
