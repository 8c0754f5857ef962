"""Updates of every kind: what a federation exchanges, by the kind that its configuration names."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from enum import StrEnum
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.entry import Entry, encode_entry
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.newton import NewtonUpdate, decode_newton, encode_newton
from ledgerfed.protocol.payload import Update, decode_update, encode_update
from ledgerfed.protocol.predictions import PredictionsUpdate, decode_predictions
from ledgerfed.protocol.vector import VectorUpdate, decode_vector, encode_vector

AnyUpdate = Update | PredictionsUpdate | VectorUpdate


class Exchange(StrEnum):
    """The schemes: nodes exchange information, predictions on a probe, Newton steps, differences or sums."""

    INFORMATION = "information"
    PREDICTIONS = "predictions"
    NEWTON = "newton"
    VECTOR = "vector"
    SUM = "sum"


def _refuse_entry(payload: bytes, opening: Opening) -> AnyUpdate:
    del payload
    raise InvalidValueError(f"node {opening.index} sends entries of a sum; read them with `decode_entry`")


_DECODERS: Final[Mapping[Exchange, Callable[[bytes, Opening], AnyUpdate]]] = {
    Exchange.INFORMATION: decode_update,
    Exchange.PREDICTIONS: decode_predictions,
    Exchange.NEWTON: decode_newton,
    Exchange.VECTOR: decode_vector,
    Exchange.SUM: _refuse_entry,
}


def write_payload(update: Update | Entry | VectorUpdate) -> bytes:
    """Return the payload of an update of any scheme, open or hidden."""
    if isinstance(update, VectorUpdate):
        return encode_vector(update)
    if isinstance(update, Entry):
        return encode_entry(update)
    return encode_newton(update) if isinstance(update, NewtonUpdate) else encode_update(update)


def read_payload(payload: bytes, opening: Opening, exchange: Exchange) -> AnyUpdate:
    """Read a payload of the one kind that a federation exchanges.

    Raises:
        InvalidValueError: another kind, or not canonical bytes of this one. The scheme `sum` has entries
            only, which this does not read.
    """
    return _DECODERS[exchange](payload, opening)
