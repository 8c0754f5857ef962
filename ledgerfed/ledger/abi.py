"""Encodes and decodes Solidity's ABI with eth-abi, which is imported when first used.

The values are those of `protocol.abi`, which the offline verifier uses without any Ethereum library: an
address is 20 bytes, `bytes32` is exactly 32, an array or a struct is a tuple.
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
        return _codec().encode(types, values)
    except EncodingError as error:
        raise InvalidValueError(str(error)) from error


def decode(types: Sequence[str], data: bytes) -> tuple[Any, ...]:
    """Return the values that `data` encodes; InvalidValueError: it is no encoding of these types."""
    from eth_abi.exceptions import DecodingError

    try:
        return _codec().decode(types, data, strict=False)
    except (DecodingError, OverflowError, UnicodeDecodeError) as error:
        raise InvalidValueError(f"{len(data)} bytes are no encoding of {', '.join(types)}") from error


@cache
def _codec() -> ABICodec:
    from eth_abi.codec import ABICodec
    from eth_abi.decoding import AddressDecoder, BytesDecoder
    from eth_abi.encoding import AddressEncoder, BytesEncoder
    from eth_abi.registry import BaseEquals, registry

    class RawAddress(AddressDecoder):
        decoder_fn: Any = staticmethod(bytes)

    class ExactBytes(BytesEncoder):
        """eth-abi would pad a hash that is too short."""

        def validate_value(self, value: Any) -> None:
            super().validate_value(value)  # type: ignore[no-untyped-call]  # eth-abi has no types here
            if len(value) * 8 != self.value_bit_size:
                self.invalidate_value(value, msg="it is too short")

    own = registry.copy()
    for label in ("address", "bytes<M>"):
        own.unregister(label)
    own.register(BaseEquals("address"), AddressEncoder, RawAddress)
    own.register(BaseEquals("bytes", with_sub=True), ExactBytes, BytesDecoder)
    return ABICodec(own)
