"""The terms under which a federation hides its members' updates, and opens only their sum."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Any, ClassVar, Final, Self

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record, unset, without_unset
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, faults_among
from ledgerfed.protocol.sums import Signed

OPEN: Final = "open"
SECURE_SUM: Final = "secure-sum"
MODES: Final = (OPEN, SECURE_SUM)
"""The values of the founder's setting `privacy`."""
FEWEST_HOLDERS: Final = 2
MOST_HOLDERS: Final = 13
"""The roster is chosen among all sets of 2f + 1 holders; of 13 there are 715."""
_OPTIONAL: Final = ("noise", "steps")


def sharing_threshold(holders: int) -> int:
    """Return how many holders' shares open a secret: f + 1, but all of two or three, where f is 0."""
    return holders if holders < FEWEST_TOLERANT else faults_among(holders) + 1


def readers_among(holders: int, summands: int) -> int:
    """Return the fewest others who can together read a hidden update, in a sum of so many members.

    They pool their shares, or subtract their own updates from the sum.
    """
    return min(sharing_threshold(holders), summands - 1)


@dataclass(frozen=True, slots=True)
class SecureSum(Record):
    """The configuration's `privacy`.

    A member cuts its data into so many `batches`, and the bounds of an update are made for one of `rows`
    cases. Behind each update stand at least `min_cases`. With `shared_units`, the first sum is that of the
    counts, means and spreads from which the columns get their units. A patient or machine has about
    `repeats` cases. `start` is the public first model of a forecasting federation: its coefficients, and
    then the upper triangle of its metric, both Q16. `noise` asks for differential privacy. With
    `steps`, a risk model is fitted by so many steps of descent on all patients, and not from batches.
    """

    CONSTANTS: ClassVar = {"mode": SECURE_SUM}
    batches: Annotated[int, 1, 64] = 8
    rows: Annotated[int, 1, 1 << 30] = 16
    min_cases: Annotated[int, 1, 1 << 30] = 3
    shared_units: bool = False
    repeats: Annotated[int, 1, 1024] = 1
    start: tuple[Signed, ...] = ()
    noise: Noise | None = None
    steps: Annotated[int, 1, 32] | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.noise is not None and self.shared_units:
            raise InvalidValueError("the totals for standardisation have no noise; with epsilon, open none")
        if self.noise is not None and self.steps is not None:
            raise InvalidValueError("epsilon is spent on batches; with it, a fit has no steps of descent")

    def document(self) -> Any:
        """Return the JSON object, without `noise` and `steps` if they are not set."""
        return without_unset(Record.document(self), _OPTIONAL)

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read what `document` wrote."""
        return cls.completed(document, **unset(document, _OPTIONAL))
