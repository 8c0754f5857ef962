"""Encodes and decodes updates of every kind, by passing each to the functions for its kind.

A federation's scheme (`consensus.scheme`) fixes its kind of update, and its configuration names that as
`exchange`. An update travels, and is hashed, as canonical bytes: its *payload*. The member reveals them
together with its opening (`protocol.leaf`). That holds the hashes of the features and of the base model, and
the number of samples; the payload does not repeat them, so decoding needs both.

An update that is only added up is an `Entry`: under secure aggregation, the public commitments to a hidden
update; otherwise, in the scheme `sum`, the member's numbers or message.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from enum import StrEnum
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.entry import Entry, encode_entry
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.network.vector import VectorUpdate, decode_vector, encode_vector
from ledgerfed.protocol.payload import Update, decode_update, encode_update
from ledgerfed.protocol.predictions import PredictionsUpdate, decode_predictions
from ledgerfed.protocol.risk.newton import NewtonUpdate, decode_newton, encode_newton

AnyUpdate = Update | PredictionsUpdate | VectorUpdate
"""An update that validators judge by itself. A `NewtonUpdate` is an `Update`, too."""


class Exchange(StrEnum):
    """The schemes: what members send in a round.

    Attributes:
        INFORMATION: for forecasts, the sufficient statistics of a regression.
        PREDICTIONS: retired; a model's predictions on agreed inputs. Audits still read them.
        NEWTON: for risk models, the gradient and information of a log likelihood.
        VECTOR: for neural networks, a difference of weights.
        SUM: for statistics and linked outcomes, entries that are only added up or recorded.
    """

    INFORMATION = "information"
    PREDICTIONS = "predictions"
    NEWTON = "newton"
    VECTOR = "vector"
    SUM = "sum"


def _refuse_entry(payload: bytes, opening: Opening) -> AnyUpdate:
    """Raise InvalidValueError; it stands in the table of decoders for the scheme that has only entries."""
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
    """Return the payload of an update or an entry of any scheme but the retired one."""
    if isinstance(update, VectorUpdate):
        return encode_vector(update)
    if isinstance(update, Entry):
        return encode_entry(update)
    if isinstance(update, NewtonUpdate):
        return encode_newton(update)
    return encode_update(update)


def read_payload(payload: bytes, opening: Opening, exchange: Exchange) -> AnyUpdate:
    """Return the update in a payload, which must be of the federation's scheme, `exchange`.

    Raises:
        InvalidValueError: another kind, or not canonical bytes of this one. The scheme `sum` has entries
            only, which this does not read.
    """
    return _DECODERS[exchange](payload, opening)
