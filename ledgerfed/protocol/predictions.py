"""An update of the retired scheme `predictions`, and its canonical bytes, the payload; audits still read it.

The update holds what a member's own model predicts for m agreed public inputs, the *probe*.

Rules:
- the predictions share one power of two: value = mantissa * 2^-exponent, in standardised units;
- one precision stands for all of them: the inverse variance that the member claims for its predictions;
- every value has one spelling. The payload is revealed with the member's opening (`protocol.leaf`), and does
  not repeat what that holds: the schema, the base model and the number of samples.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.bitfields import Fields, pack, pack_float, require_small_float, unpack_float
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.payload import (
    BITS_MAX,
    BITS_MIN,
    DRIFT_FLAG,
    EXPONENT_MAX,
    EXPONENT_MIN,
    MAGIC,
    MAX_WIDTH,
    require_labels,
)

PREDICTIONS = 2
"""The number by which headers name the kind of these updates and of their models."""
PRECISION_SCALE = 16
"""The fractional bits of the precision."""
_HEADER = struct.Struct("<4sBBBH4sIb")
"""MAGIC, kind, flags, the bits of a mantissa, m, the family's tag, the precision and the exponent."""


@dataclass(frozen=True, slots=True)
class PredictionsUpdate:
    """One member's predictions on the probe, in integers.

    Attributes:
        schema: the hash of the probe.
        base_model: the hash of the global model with which the member began.
        family: four bytes that name the kind of the member's own model.
        n_samples: the number of rows that it claims.
        precision: with PRECISION_SCALE fractional bits, and at most 24 significant ones.
        exponent: that of all predictions.
        values: the m mantissas.
        bits: the size of a signed mantissa.
        drift: whether the member has detected a change in its data.
    """

    schema: bytes
    base_model: bytes
    family: bytes
    n_samples: int
    precision: int
    exponent: int
    values: tuple[int, ...]
    bits: int = BITS_MAX
    drift: bool = False

    def __post_init__(self) -> None:
        require_labels(self.schema, self.base_model, self.family, self.n_samples, self.drift)
        require_small_float("the precision of an update", self.precision, 1)
        require_range("the number of predictions", len(self.values), 1, MAX_WIDTH)
        require_range("the exponent of an update", self.exponent, EXPONENT_MIN, EXPONENT_MAX)
        half = 1 << require_range("the bits of a mantissa", self.bits, BITS_MIN, BITS_MAX) - 1
        for position, value in enumerate(self.values):
            require_range(f"prediction {position} of an update", value, -half, half - 1)

    @property
    def width(self) -> int:
        """The number of predictions m."""
        return len(self.values)


def encode_predictions(update: PredictionsUpdate) -> bytes:
    """Return the payload: the canonical bytes of an update, without what its opening says."""
    header = _HEADER.pack(
        MAGIC,
        PREDICTIONS,
        DRIFT_FLAG if update.drift else 0,
        update.bits,
        update.width,
        update.family,
        pack_float(update.precision),
        update.exponent,
    )
    return header + pack((value, update.bits) for value in update.values)


def decode_predictions(payload: bytes, opening: Opening) -> PredictionsUpdate:
    """Read a payload back, as the update that its opening makes of it.

    Raises:
        InvalidValueError: another kind, a wrong length, padding that is not zero, or a value out of range.
    """
    if len(payload) < _HEADER.size:
        raise InvalidValueError(f"a payload has at least {_HEADER.size} bytes, got {len(payload)}")
    magic, kind, flags, bits, m, family, precision, exponent = _HEADER.unpack_from(payload)
    if (magic, kind) != (MAGIC, PREDICTIONS) or flags & ~DRIFT_FLAG:
        raise InvalidValueError(f"not a predictions update: {payload[:6].hex()}")
    require_range("the bits of a mantissa", bits, BITS_MIN, BITS_MAX)
    size = _HEADER.size + (m * bits + 7) // 8
    if len(payload) != size:
        raise InvalidValueError(f"an update of {m} predictions has {size} bytes, got {len(payload)}")
    fields = Fields(payload[_HEADER.size :])
    values = tuple(fields.signed(m, bits))
    fields.end()
    return PredictionsUpdate(
        opening.schema,
        opening.base_model,
        family,
        opening.n_samples,
        unpack_float(precision),
        exponent,
        values,
        bits,
        flags == DRIFT_FLAG,
    )
