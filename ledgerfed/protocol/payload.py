"""A forecast's update, and the canonical bytes of its payload (`protocol.update`).

A member regresses its series on d agreed columns, and sends the sufficient statistics in square-root
information form: an upper triangular R and a vector z with R'R = X'X / s2 and R'z = X'y / s2, where s2 is its
noise variance. So R'R is the precision of its coefficients theta, and they solve R theta = z.

Rules:
- all numbers are integers, and the decoder accepts exactly the bytes that the encoder writes. So an update
  has one hash, and cannot hold a NaN or an infinity;
- row i of R and z_i are short *mantissas* that share one power of two: value = mantissa * 2^-exponents[i];
- the diagonal of R is positive, so R is the Cholesky factor of a positive definite matrix;
- a member reveals the payload together with its opening (`protocol.leaf`). The payload does not repeat what
  that holds: the schema, the base model and the number of samples.

The payload is a header, and then bit fields: the exponents, R by rows, z, and zeros up to a whole byte.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, field

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.bitfields import (
    Fields,
    joined,
    pack,
    pack_float,
    require_small_float,
    unpack_float,
)
from ledgerfed.protocol.hashing import keccak, require_hash, require_range, require_ranges
from ledgerfed.protocol.leaf import MAX_SAMPLES, Opening

INFORMATION = 1
"""The number by which headers name the kind of these updates, and of the models that are made of them."""
MAX_WIDTH = 1024
"""The most columns of a regression."""
EXPONENT_MIN, EXPONENT_MAX = -24, 40
"""The range of a row's exponent; its 65 values take _EXPONENT_BITS."""
BITS_MIN, BITS_MAX = 12, 16
"""The range of the bits of a mantissa of R."""
Z_BITS = 16
"""The bits of a mantissa of z."""
S2_SCALE = 32
"""The fractional bits of the noise variance."""
RESIDUAL_SCALE = 16
"""The fractional bits of the residual."""
FAMILY_BYTES = 4
NO_FAMILY = bytes(FAMILY_BYTES)
"""The tag of a member that does not state its family."""
MIXED_FAMILIES = "mixed"
"""The name whose tag a member states if its series have different families."""
_HEADER = struct.Struct("<4sBBBH4sII")
"""MAGIC, kind, flags, the bits of a mantissa of R, d, the family's tag, s2 and the residual."""
MAGIC = b"LFU2"
DRIFT_FLAG = 1
"""The only flag of the header."""
_EXPONENT_BITS = 7


@dataclass(frozen=True, slots=True)
class Update:
    """The sufficient statistics of one member's regression, in integers.

    Attributes:
        schema: the hash of the agreed columns.
        base_model: the hash of the global model with which the member began.
        family: the `family_tag` of the kind of model that the member has fitted to its own rows.
        n_samples: the number of rows that it claims.
        s2: the noise variance, with S2_SCALE fractional bits and at most 24 significant ones.
        residual: the residual sum of squares in units of s2, with RESIDUAL_SCALE fractional bits and at most
            24 significant ones.
        exponents: one for each of the d rows.
        upper: the d(d+1)/2 mantissas of R, by rows from the diagonal to the right.
        z: the d mantissas of z.
        bits: the size of a signed mantissa of R.
        drift: whether the member has detected a change in its data.
    """

    schema: bytes
    base_model: bytes
    family: bytes
    n_samples: int
    s2: int
    residual: int
    exponents: tuple[int, ...]
    upper: tuple[int, ...] = field(hash=False)  # long, and z tells updates apart
    z: tuple[int, ...]
    bits: int = BITS_MIN
    drift: bool = False

    def __post_init__(self) -> None:
        require_labels(self.schema, self.base_model, self.family, self.n_samples, self.drift)
        require_small_float("s2 of an update", self.s2, lowest=1)
        require_small_float("the residual of an update", self.residual, lowest=0)
        self._check_matrix()

    def _check_matrix(self) -> None:
        """Check that R and z have d rows, that their numbers fit their bits, and R's diagonal is positive."""
        d = require_range("the width of an update", len(self.exponents), 1, MAX_WIDTH)
        if len(self.z) != d or len(self.upper) != d * (d + 1) // 2:
            raise InvalidValueError(
                f"an update of width {d} needs {d} values of z and {d * (d + 1) // 2} of R, "
                f"got {len(self.z)} and {len(self.upper)}"
            )
        bits = require_range("the bits of a mantissa", self.bits, BITS_MIN, BITS_MAX)
        limit = 1 << (bits - 1)  # one bit is the sign
        require_ranges("exponent {} of an update", self.exponents, EXPONENT_MIN, EXPONENT_MAX)
        require_ranges("z[{}] of an update", self.z, -(1 << Z_BITS - 1), (1 << Z_BITS - 1) - 1)
        require_ranges("mantissa {} of R", self.upper, -limit, limit - 1)
        diagonal = [self.upper[row_start(i, d)] for i in range(d)]
        require_ranges("R[{0},{0}] of an update", diagonal, 1, limit - 1)

    @property
    def width(self) -> int:
        """The number d of the regression's columns."""
        return len(self.exponents)

    def row(self, i: int) -> tuple[int, ...]:
        """Return the mantissas R[i, i:], from the diagonal to the right."""
        start = row_start(i, self.width)
        return self.upper[start : start + self.width - i]


def require_labels(schema: bytes, base_model: bytes, family: bytes, n_samples: int, drift: bool) -> None:
    """Check the values that updates of every kind have; InvalidValueError: one is malformed."""
    require_hash("schema of an update", schema)
    require_hash("base_model of an update", base_model)
    if not isinstance(family, bytes) or len(family) != FAMILY_BYTES:
        raise InvalidValueError(f"the family tag has {FAMILY_BYTES} bytes, got {family!r}")
    if not isinstance(drift, bool):
        raise InvalidValueError(f"drift must be true or false, got {drift!r}")
    require_range("the sample count of an update", n_samples, 0, MAX_SAMPLES)


def row_start(i: int, d: int) -> int:
    """Return where row i starts in the upper triangle of a d by d matrix stored by rows."""
    return i * d - i * (i - 1) // 2


def family_tag(name: str) -> bytes:
    """Return the first four bytes of keccak-256 of a family's name."""
    return keccak(name.encode())[:FAMILY_BYTES]


def payload_size(d: int, bits: int) -> int:
    """Return how many bytes the payload of an update of width d has."""
    return _HEADER.size + (_count_body_bits(d, bits) + 7) // 8


def encode_update(update: Update) -> bytes:
    """Return the payload: the canonical bytes of an update, without the values in its opening."""
    header = _HEADER.pack(
        MAGIC,
        INFORMATION,
        DRIFT_FLAG if update.drift else 0,
        update.bits,
        update.width,
        update.family,
        pack_float(update.s2),  # 32 bits: a shift, and the 24 significant bits
        pack_float(update.residual),
    )
    # A field is a value with its number of bits. `joined` makes one long field of many short ones.
    exponent_fields = [(exponent - EXPONENT_MIN, _EXPONENT_BITS) for exponent in update.exponents]
    return header + pack([*exponent_fields, joined(update.upper, update.bits), joined(update.z, Z_BITS)])


def decode_update(payload: bytes, opening: Opening) -> Update:
    """Decode a payload together with its opening.

    Raises:
        InvalidValueError: another kind, a wrong length, padding that is not zero, or a value out of range.
    """
    if len(payload) < _HEADER.size:
        raise InvalidValueError(f"a payload has at least {_HEADER.size} bytes, got {len(payload)}")
    magic, kind, flags, bits, d, family, s2, residual = _HEADER.unpack_from(payload)
    if (magic, kind) != (MAGIC, INFORMATION):
        raise InvalidValueError(
            f"a payload begins with {MAGIC!r} and kind {INFORMATION}, got {magic!r} and kind {kind}"
        )
    require_range("the flags of an update", flags, 0, DRIFT_FLAG)
    require_range("the width of an update", d, 1, MAX_WIDTH)
    require_range("the bits of a mantissa", bits, BITS_MIN, BITS_MAX)
    if len(payload) != payload_size(d, bits):
        raise InvalidValueError(
            f"an update of width {d} has {payload_size(d, bits)} bytes, got {len(payload)}"
        )

    fields = Fields(payload[_HEADER.size :])  # each call reads the next so many fields of so many bits
    exponents = tuple(value + EXPONENT_MIN for value in fields.unsigned(d, _EXPONENT_BITS))
    upper = tuple(fields.signed(d * (d + 1) // 2, bits))
    z = tuple(fields.signed(d, Z_BITS))
    fields.end()  # only zeros may follow
    return Update(
        schema=opening.schema,
        base_model=opening.base_model,
        family=family,
        n_samples=opening.n_samples,
        s2=unpack_float(s2),
        residual=unpack_float(residual),
        exponents=exponents,
        upper=upper,
        z=z,
        bits=bits,
        drift=flags == DRIFT_FLAG,
    )


def update_hash(payload: bytes) -> bytes:
    """Return the keccak-256 of a payload."""
    return keccak(payload)


def _count_body_bits(d: int, bits: int) -> int:
    """Return the bits after the header: an exponent and a value of z for each row, and the triangle of R."""
    return d * (_EXPONENT_BITS + Z_BITS) + d * (d + 1) // 2 * bits
