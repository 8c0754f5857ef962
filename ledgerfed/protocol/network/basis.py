"""What the members of a network federation agree on: the tensors of the model, and how they train it.

The tensors, each flattened in row-major order, follow one another in one vector of fixed-point integers. It
is cut into shards of `shard_size` values; the last one may be shorter.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, fields
from functools import lru_cache
from math import prod
from typing import Annotated, Any, ClassVar, Final, Self

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Document, Record, unset, without_unset
from ledgerfed.protocol.hashing import Hash
from ledgerfed.protocol.leaf import MAX_SAMPLES
from ledgerfed.protocol.network.optimizer import PROXIMAL_MU, ServerOptimizer, require_number
from ledgerfed.protocol.score import ONE

NETWORK: Final = "network"
MAX_VALUES: Final = 50_000_000
MAX_TENSORS: Final = 4096
MAX_SHARDS: Final = 1024
MAX_ROUNDS: Final = 1_000_000
SHARD_SIZE: Final = 1 << 18
SCALE: Final = 20
FLOATS: Final = ("float16", "float32", "float64")
DTYPES: Final = (*FLOATS, "int8", "int16", "int32", "int64", "uint8", "bool")
MEAN: Final = "mean"
VARIANCE: Final = "variance"
PLAIN: Final = "plain"
REFITTED: Final = "refitted"
SCORING_LOSSES: Final = (REFITTED, PLAIN)
_OPTIONAL: Final = ("public", "builtin", "pinned", "classes")
_FIRST_FIELDS: Final = ("top_k", "bits", "gossip_steps")


@dataclass(frozen=True, slots=True)
class Tensor(Record):
    """One array of a model; `dtype` is its type in the members' clients.

    `statistic` is MEAN or VARIANCE for a running statistic, which members measure and do not descend on.
    """

    name: str
    shape: tuple[Annotated[int, 0, MAX_VALUES], ...]
    dtype: str = "float32"
    statistic: str | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not 0 < len(self.name) <= 256 or len(self.shape) > 16:
            raise InvalidValueError(
                f"a tensor has a name of 1 to 256 characters and at most 16 dimensions, got "
                f"{self.name!r:.80} with {len(self.shape)}"
            )
        if self.dtype not in DTYPES:
            raise InvalidValueError(
                f"the tensor {self.name!r} has the type {self.dtype!r:.40}; use one of {', '.join(DTYPES)}"
            )
        if self.is_statistic and not (self.statistic in (MEAN, VARIANCE) and self.is_trained):
            raise InvalidValueError(
                f"a running statistic is a {MEAN} or a {VARIANCE} in floating point, and {self.name!r} is a "
                f"{self.statistic!r:.40} in {self.dtype}"
            )

    @property
    def size(self) -> int:
        """The number of its values."""
        return prod(self.shape)

    @property
    def is_trained(self) -> bool:
        """Whether rounds change it; counters and masks keep the founder's values."""
        return self.dtype in FLOATS

    @property
    def is_statistic(self) -> bool:
        """Whether it is a running statistic, such as batch norm keeps."""
        return self.statistic is not None

    def document(self) -> Any:
        """Return the JSON object; it has `statistic` only if that is set."""
        return without_unset(Record.document(self), ("statistic",))

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read what `document` wrote."""
        return cls.completed(document, **unset(document, ("statistic",)))


@dataclass(frozen=True, slots=True)
class NetworkBasis(Document):
    """The basis of a network federation; a value is `integer * 2^-scale`.

    `initial` are the hashes of the genesis model's shards. With `public`, the SHA-256 of a public data set,
    members distil: the one tensor holds predictions on that set. `builtin` describes the built-in
    Transformer and its inputs as JSON text, if members train that and no client of their own. `pinned`
    is the SHA-256 of the frozen weights that every member must have and that do not travel. No rule reads it,
    nor `classes`, the names of the model's outputs in their order.
    """

    CONSTANTS: ClassVar = {"task": NETWORK}
    tensors: tuple[Tensor, ...]
    initial: tuple[Hash, ...]
    shard_size: Annotated[int, 8, 1 << 20] = SHARD_SIZE
    scale: Annotated[int, 8, 30] = SCALE
    public: Hash | None = None
    builtin: str | None = None
    pinned: Hash | None = None
    classes: tuple[str, ...] | None = None

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        require_tensors(self.tensors)
        needed = -(-self.size // self.shard_size)
        if len(self.initial) != needed or needed > MAX_SHARDS:
            raise InvalidValueError(
                f"{self.size} values make {needed} shards of {self.shard_size}, at most {MAX_SHARDS} are "
                f"allowed, and the basis names {len(self.initial)}"
            )

    @property
    def size(self) -> int:
        """The number of values in the vector."""
        return sum(tensor.size for tensor in self.tensors)

    @property
    def spans(self) -> tuple[range, ...]:
        """The positions of each shard in the vector."""
        size, step = self.size, self.shard_size
        return tuple(range(start, min(size, start + step)) for start in range(0, size, step))

    @property
    def frozen(self) -> tuple[range, ...]:
        """The positions of the tensors that rounds do not change."""
        return self.positions(lambda tensor: not tensor.is_trained)

    @property
    def statistics(self) -> tuple[range, ...]:
        """The positions of the running statistics."""
        return self.positions(lambda tensor: tensor.is_statistic)

    @property
    def variances(self) -> tuple[range, ...]:
        """The positions of the running variances."""
        return self.positions(lambda tensor: tensor.statistic == VARIANCE)

    @property
    def later_features(self) -> tuple[str, ...]:
        """What it has that rules 6 do not know, in words."""
        found = {
            "a tensor that is marked as a running statistic": bool(self.statistics),
            "a pinned frozen part": self.pinned is not None,
            "a model with one floating-point value": sum(t.size for t in self.tensors if t.is_trained) == 1,
        }
        return tuple(what for what, is_there in found.items() if is_there)

    def positions(self, is_chosen: Callable[[Tensor], bool]) -> tuple[range, ...]:
        """Return the positions of each chosen tensor in the vector."""
        found, start = [], 0
        for tensor in self.tensors:
            if is_chosen(tensor):
                found.append(range(start, start + tensor.size))
            start += tensor.size
        return tuple(found)

    def document(self) -> Any:
        """Return the JSON object; it has `public`, `builtin`, `pinned` and `classes` only if they are set."""
        return without_unset(Document.document(self), _OPTIONAL)

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read what `document` wrote."""
        return cls.completed(document, **unset(document, _OPTIONAL))


@dataclass(frozen=True, slots=True)
class Training(Record):
    """The configuration's `training`: what honest members do in a round. No gate can check it.

    They send the largest share `top_k` (Q16) of their differences, in `bits` bits each. Before that they
    train and average with their neighbours `gossip_steps` times. `sizes` are the members' agreed numbers of
    examples by registry index, where 0 means none. A document has the fields after the first three only if
    they differ from their defaults.

    The training ends after so many certified `rounds`, or when most members' losses have not fallen for
    `patience` rounds; 0 turns either off. The share `fraction` (Q16) of the members trains in a round.

    The `optimizer` turns the rule's step into the model's move, which every validator computes.
    `proximal_mu`, as decimal text, is the weight of FedProx's term in the members' losses.

    Validators score updates by the `scoring_loss`, which also chooses the gates. The members at the `exempt`
    registry indices are trusted to be unlike the others (`consensus.vector.harm`).
    """

    top_k: Annotated[int, 1, ONE] = ONE
    bits: Annotated[int, 8, 16] = 8
    gossip_steps: Annotated[int, 0, 64] = 0
    sizes: tuple[Annotated[int, 0, MAX_SAMPLES], ...] = ()
    rounds: Annotated[int, 0, MAX_ROUNDS] = 0
    patience: Annotated[int, 0, MAX_ROUNDS] = 0
    fraction: Annotated[int, 1, ONE] = ONE
    optimizer: ServerOptimizer | None = None
    proximal_mu: str = "0"
    scoring_loss: str = PLAIN
    exempt: tuple[int, ...] = ()

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.bits not in (8, 16):
            raise InvalidValueError(f"a difference has 8 or 16 bits, got {self.bits}")
        require_number(PROXIMAL_MU, self.proximal_mu)
        require_scoring_loss(self.scoring_loss)
        if list(self.exempt) != sorted(set(self.exempt)):
            raise InvalidValueError(f"the exempt members' indices must ascend, got {list(self.exempt)}")

    def size_of(self, index: int) -> int:
        """Return a member's agreed size; 0 if it has none."""
        return self.sizes[index] if index < len(self.sizes) else 0

    @property
    def moments(self) -> int:
        """How many vectors of state the server optimiser keeps in the model."""
        return 0 if self.optimizer is None else self.optimizer.moments

    @property
    def later_fields(self) -> tuple[str, ...]:
        """The names of the fields that are set and that rules 6 do not know."""
        return tuple(name for name, usual in _later_defaults().items() if getattr(self, name) != usual)

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        written = (*_FIRST_FIELDS, *self.later_fields)
        return {name: value for name, value in Record.document(self).items() if name in written}

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read what `document` wrote; InvalidValueError: it is malformed, or names a default."""
        named, later = document if isinstance(document, dict) else {}, _later_defaults()
        read = cls.completed(document, **{name: later[name] for name in later if name not in named})
        for name in later.keys() & named.keys() - {*read.later_fields}:
            raise InvalidValueError(
                f"a configuration has one spelling: leave out {name} if it is the default"
            )
        return read


def _later_defaults() -> dict[str, Any]:
    return {field.name: field.default for field in fields(Training) if field.name not in _FIRST_FIELDS}


def require_scoring_loss(name: object) -> None:
    """Raise InvalidValueError unless validators can score by the loss of this name."""
    if name not in SCORING_LOSSES:
        raise InvalidValueError(f'scoring_loss is "{REFITTED}" or "{PLAIN}", got {name!r:.60}')


def require_tensors(tensors: tuple[Tensor, ...]) -> None:
    """Check that a federation can train a model of these tensors; InvalidValueError: it cannot."""
    size = sum(tensor.size for tensor in tensors)
    if size > MAX_VALUES or len(tensors) > MAX_TENSORS:
        raise InvalidValueError(
            f"the model has {size:,} values in {len(tensors):,} tensors, and the limits are {MAX_VALUES:,} "
            f"and {MAX_TENSORS:,}; return only the layers that you train"
        )
    if not any(tensor.size for tensor in tensors if tensor.is_trained):
        raise InvalidValueError("the model has no floating-point value; return its weights")
    if len({tensor.name for tensor in tensors}) < len(tensors):
        raise InvalidValueError("two tensors of the model have the same name; give each its own")


@lru_cache(maxsize=16)
def read_network_basis(document: bytes) -> NetworkBasis:
    """Return the basis of a network federation's configuration; InvalidValueError: it is none."""
    return NetworkBasis.from_bytes(document)
