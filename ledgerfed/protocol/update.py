"""Updates of every kind: what a federation exchanges, by the kind that its configuration names."""

from __future__ import annotations

from enum import StrEnum

from ledgerfed.protocol.entry import Entry, encode_entry
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.newton import NewtonUpdate, decode_newton, encode_newton
from ledgerfed.protocol.payload import Update, decode_update, encode_update
from ledgerfed.protocol.predictions import PredictionsUpdate, decode_predictions
from ledgerfed.protocol.vector import VectorUpdate, decode_vector, encode_vector

AnyUpdate = Update | PredictionsUpdate | VectorUpdate


class Exchange(StrEnum):
    """What nodes exchange: information on a basis, predictions on a probe, Newton steps, or differences."""

    INFORMATION = "information"
    PREDICTIONS = "predictions"
    NEWTON = "newton"
    VECTOR = "vector"


def write_payload(update: Update | Entry | VectorUpdate) -> bytes:
    """Return the payload of an update of any task, open or hidden."""
    if isinstance(update, VectorUpdate):
        return encode_vector(update)
    if isinstance(update, Entry):
        return encode_entry(update)
    return encode_newton(update) if isinstance(update, NewtonUpdate) else encode_update(update)


def read_payload(payload: bytes, opening: Opening, exchange: Exchange) -> AnyUpdate:
    """Read a payload of the one kind that a federation exchanges.

    Raises:
        InvalidValueError: another kind, or not canonical bytes of this one.
    """
    if exchange is Exchange.INFORMATION:
        return decode_update(payload, opening)
    if exchange is Exchange.NEWTON:
        return decode_newton(payload, opening)
    if exchange is Exchange.VECTOR:
        return decode_vector(payload, opening)
    return decode_predictions(payload, opening)
