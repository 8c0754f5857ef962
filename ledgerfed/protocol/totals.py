"""The documents of the scheme `sum`: members' sizes, what a sum asks for, and the totals so far.

Rules:
- the basis is a plan, and the configuration has each member's `DeclaredSize`. Both are fixed before any
  result;
- a model holds the plan's `Progress`, so its certified hash covers the totals, the next question and the
  tables (`consensus.totals.plan`).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Annotated, Any, ClassVar, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Document, Record, Sparse
from ledgerfed.protocol.hashing import Hash, require_range
from ledgerfed.protocol.leaf import MAX_SAMPLES
from ledgerfed.protocol.model import TOTALS, GlobalModel, document_model
from ledgerfed.protocol.sums import Signed

COUNT: Final = "count"
FLAG: Final = "flag"
REAL: Final = "real"
PULL: Final = "pull"
KINDS: Final = (COUNT, FLAG, REAL, PULL)
MAX_SIZE, MAX_SIZE_7 = 1 << 24, 1 << 20
"""The largest size of a member, and that under rules 7."""
MAX_THRESHOLD: Final = 1 << 10
"""The largest threshold of a flag: the least weight of a member that meets it alone."""
MAX_NUMBERS: Final = 1 << 14
"""The most integers in one sum; a real number takes two."""
MAX_BLOCKS: Final = 1 << 10
"""The most blocks in one sum; the proof takes nine more numbers for each."""
MAX_PULLS: Final = 16
"""The most quantities of the kind `pull` in one sum, and so the most votes of an entry."""
MAX_SUMS: Final = 64
MAX_NUMBERS_IN_ALL: Final = 1 << 17
MAX_ENTRY_BYTES: Final = 1 << 20
"""No entry within the limits above is longer, hidden or open."""

Size = Annotated[int, 0, MAX_SIZE]


@dataclass(frozen=True, slots=True)
class DeclaredSize(Sparse):
    """A member has at most `size` rows; with 0 it is in no sum. In a network, it has so many examples.

    With `allows_restart`, the others may begin the plan again if it leaves, which can show its own figures.
    One that `is_named` consents that a statistics plan opens its own estimates.
    """

    ALWAYS: ClassVar = ("allows_restart",)
    size: Annotated[int, 0, MAX_SAMPLES]
    allows_restart: bool = False
    is_named: bool = False


@dataclass(frozen=True, slots=True)
class Quantity(Sparse):
    """So many numbers of one `kind`; `consensus.totals.quantities` has their encoding.

    For a count or a real, `bound` limits the norm of one row's contribution. For a flag it is the threshold
    that the total must reach. A pull ignores it.

    A real with an `owner` is a *slot*: the member of that registry index has the `bound` whatever its size,
    and every other member has the bound 0.
    """

    ALWAYS: ClassVar = ("bound",)
    kind: str
    size: Annotated[int, 1, MAX_NUMBERS]
    bound: int = 1
    owner: int | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.kind not in KINDS:
            raise InvalidValueError(f"the kind of a quantity is one of {list(KINDS)}, got {self.kind!r:.80}")
        if self.kind == FLAG:
            require_range("the threshold of a flag", self.bound, 0, MAX_THRESHOLD)
        elif self.bound < 1:
            raise InvalidValueError(f"the bound of a {self.kind} is at least 1, got {self.bound}")

    @property
    def integers(self) -> int:
        """How many integers a member sends for it."""
        return 2 * self.size if self.kind == REAL else self.size

    @property
    def blocks(self) -> int:
        """How many bounds a member proves for it."""
        return {REAL: 2, PULL: self.size}.get(self.kind, 1)


@dataclass(frozen=True, slots=True)
class Ask(Sparse):
    """What the plan's `analysis` needs from the next sum; `numbers` are decimal integers of any length.

    Members answer `without` the patients of these differences (`consensus.totals.statistics.screening`).
    """

    ALWAYS: ClassVar = ("numbers",)
    analysis: int
    step: str
    quantities: tuple[Quantity, ...]
    numbers: tuple[str, ...] = ()
    without: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Answered(Sparse):
    """The `total` of one sum, as it was opened, and the votes that members `declared`, by registry index.

    A step of a plan of messages has neither, but the hashes of the `entries`; None for who has left.
    """

    total: tuple[Signed, ...]
    declared: tuple[tuple[int, ...], ...]
    entries: tuple[Hash | None, ...] = ()


@dataclass(frozen=True, slots=True)
class Progress(Document):
    """How far a plan has come: its `sums`, the `asks` of the next one, and a table for each analysis.

    `sizes` are those of the members behind the sums, by registry index, without trailing zeros.
    """

    sizes: tuple[Size, ...] = ()
    sums: tuple[Answered, ...] = ()
    asks: tuple[Ask, ...] = ()
    tables: tuple[Mapping[str, Any], ...] = field(default=(), hash=False)

    @property
    def largest(self) -> int:
        """The largest size, from which the scale of real numbers follows."""
        return max(self.sizes, default=0)

    @property
    def quantities(self) -> tuple[Quantity, ...]:
        """The quantities of the next sum, in the order of an update."""
        return tuple(quantity for ask in self.asks for quantity in ask.quantities)


@dataclass(frozen=True, slots=True)
class FixedPlan(Document):
    """The basis of a task that knows the quantities of all its `sums` beforehand; `note` is its own."""

    CONSTANTS: ClassVar = {"plan": "totals"}
    sums: tuple[tuple[Quantity, ...], ...]
    note: str = ""

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        require_range("the number of sums in a plan", len(self.sums), 1, MAX_SUMS)
        for quantities in self.sums:
            require_one_sum(quantities)
            if any(quantity.owner is not None for quantity in quantities):
                raise InvalidValueError("a fixed plan opens no member's own figures; leave out `owner`")
        in_all = sum(quantity.integers for quantities in self.sums for quantity in quantities)
        require_range("the number of integers in all sums of a plan", in_all, 1, MAX_NUMBERS_IN_ALL)

    def require_countable(self, largest: int) -> None:
        """Raise InvalidValueError if the counts of a member of that size can exceed what a proof bounds."""
        bounds = [one.bound for quantities in self.sums for one in quantities if one.kind == COUNT]
        if (bound := max(bounds, default=1)) * largest >> 31:
            raise InvalidValueError(
                f"a count with the bound {bound} reaches 2^31 in {largest} rows; make it a real"
            )


def require_one_sum(quantities: Sequence[Quantity]) -> None:
    """Raise InvalidValueError unless the quantities fit into one sum."""
    require_range("the number of integers in a sum", sum(one.integers for one in quantities), 1, MAX_NUMBERS)
    require_range("the number of blocks in a sum", sum(one.blocks for one in quantities), 1, MAX_BLOCKS)
    require_range("the number of pulls in a sum", sum(one.kind == PULL for one in quantities), 0, MAX_PULLS)


def sizes_of(roster: Sequence[DeclaredSize]) -> tuple[int, ...]:
    """Return a roster's sizes as `Progress` has them: members that join later leave them the same."""
    sizes = [stake.size for stake in roster]
    while sizes and not sizes[-1]:
        sizes.pop()
    return tuple(sizes)


def require_later_roster(before: Sequence[DeclaredSize], after: Sequence[DeclaredSize]) -> None:
    """Raise InvalidValueError unless an epoch only sets sizes to 0, and appends sizes of 0."""
    if len(after) < len(before):
        raise InvalidValueError(
            f"an epoch cannot shorten the roster from {len(before)} to {len(after)}; set a size to 0 instead"
        )
    for index, new in enumerate(after):
        old = before[index] if index < len(before) else replace(new, size=0)
        if new.size not in (0, old.size):
            raise InvalidValueError(
                f"an epoch cannot change the size of member {index} from {old.size} to {new.size}: two sums "
                "would show the difference; found a new federation"
            )
        if new.allows_restart != old.allows_restart:
            raise InvalidValueError(f"an epoch cannot change whether member {index} allows a restart")
        if new.is_named != old.is_named:
            raise InvalidValueError(f"an epoch cannot change whether member {index} consents to be named")


def totals_model(schema: bytes, contributors: int, progress: Progress) -> GlobalModel:
    """Return the model that holds this progress."""
    return document_model(schema, contributors, progress.to_bytes())


def progress_of(model: GlobalModel) -> Progress:
    """Return what a model of the scheme `sum` holds; InvalidValueError: it is another, or malformed."""
    if model.kind != TOTALS:
        raise InvalidValueError(f"a model of kind {model.kind} holds no totals; they are of kind {TOTALS}")
    return _read_progress(model.document)


@lru_cache(maxsize=8)
def _read_progress(document: bytes) -> Progress:
    return Progress.from_bytes(document)
