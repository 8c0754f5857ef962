"""Updates of every kind: what a federation exchanges, by the kind that its configuration names."""

from __future__ import annotations

from enum import StrEnum

from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.payload import Update, decode_update
from ledgerfed.protocol.predictions import PredictionsUpdate, decode_predictions

AnyUpdate = Update | PredictionsUpdate


class Exchange(StrEnum):
    """What nodes exchange: information on a shared basis, or predictions on a shared probe."""

    INFORMATION = "information"
    PREDICTIONS = "predictions"


def read_payload(payload: bytes, opening: Opening, exchange: Exchange) -> AnyUpdate:
    """Read a payload of the one kind that a federation exchanges.

    Raises:
        InvalidValueError: another kind, or not canonical bytes of this one.
    """
    if exchange is Exchange.INFORMATION:
        return decode_update(payload, opening)
    return decode_predictions(payload, opening)
