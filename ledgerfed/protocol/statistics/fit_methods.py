"""What a regression of a statistics plan does besides its formula (docs/protocol/statistics.md)."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import combinations
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record, Sparse

FIXED: Final = "fixed"
RANDOM: Final = "random"
NO_EFFECTS: Final = "none"
"""What a person writes for a model or curves without site effects; a plan's document has no key then."""
AUTO: Final = "auto"
NONROBUST: Final = "nonrobust"
HC0: Final = "HC0"
HC1: Final = "HC1"
CLUSTER: Final = "cluster"
BY_MEMBER: Final = "member"
COMMON: Final = "common"
KM: Final = "km"
IDENTITY: Final = "identity"
ATE: Final = "ATE"
ATT: Final = "ATT"
CHOICES: Final = {
    "site_effects": (None, FIXED, RANDOM),
    "cov_type": (NONROBUST, HC0, HC1, CLUSTER),
    "baseline": (BY_MEMBER, COMMON),
    "ph_test": (None, KM, IDENTITY),
    "estimand": (ATE, ATT),
}
"""The values of each choice, of which the first is that of a document without the key."""
LARGEST_PROPENSITY_WEIGHT: Final = 1 << 10
UNSTRUCTURED: Final = "unstructured"
EXCHANGEABLE: Final = "exchangeable"
MOST_VISITS: Final = {UNSTRUCTURED: 12, EXCHANGEABLE: 32}
"""The most visits under each covariance of a patient's rows."""


@dataclass(frozen=True, slots=True)
class Category(Record):
    """A categorical `column` of a formula, with its `levels`, the reference first.

    Each level has the position of its guard in `guards`, and each but the first those of its `terms`.
    """

    column: str
    levels: tuple[str, ...]
    guards: tuple[int, ...]
    terms: tuple[tuple[int, ...], ...]


@dataclass(frozen=True, slots=True)
class Spline(Record):
    """A restricted cubic spline of a `column`: its `knots` as written, and the positions of its `terms`."""

    column: str
    knots: tuple[str, ...]
    terms: tuple[int, ...]
    interacts: bool


@dataclass(frozen=True, slots=True)
class Shape(Record):
    """The position of a `guard` whose rows fix the shape of a curve, and those of that curve's `terms`."""

    guard: int
    terms: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Visits(Record):
    """The `column` of a model for repeated measures, its `levels`, and the `covariance` between them."""

    column: str
    levels: tuple[str, ...]
    covariance: str

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.covariance not in MOST_VISITS:
            raise InvalidValueError(
                f'covariance is "{UNSTRUCTURED}" or "{EXCHANGEABLE}", got {self.covariance!r:.80}'
            )
        most = MOST_VISITS[self.covariance]
        if not 2 <= len(self.levels) <= most:
            other = f', or use covariance = "{EXCHANGEABLE}"' if self.covariance == UNSTRUCTURED else ""
            raise InvalidValueError(
                f"an {self.covariance} covariance takes 2 to {most} visits, and {self.column!r} has "
                f"{len(self.levels)}; name the column of the planned visits, and not that of dates{other}"
            )

    @property
    def cells(self) -> list[tuple[int, int]]:
        """The visits, each as a pair with itself; and then any pairs that have a covariance of their own."""
        visits = range(len(self.levels))
        pairs = combinations(visits, 2) if self.covariance == UNSTRUCTURED else ()
        return [*zip(visits, visits, strict=True), *pairs]

    @property
    def cell_names(self) -> list[str]:
        """The sets of patients that are counted: those of the `cells`, and last those who came again."""
        names = []
        for first, second in self.cells:
            if first == second:
                names.append(f"rows with {self.column} = {self.levels[first]}")
            else:
                both = f"{self.column} = {self.levels[first]} and {self.column} = {self.levels[second]}"
                names.append(f"patients with both {both}")
        return [*names, "patients with several visits"]


@dataclass(frozen=True, slots=True)
class Contrasts(Sparse):
    """The groups of a `column` that a model compares, at each level of `by`."""

    column: str
    by: str | None = None


@dataclass(frozen=True, slots=True)
class Methods(Sparse):
    """The choices of a regression; `heterogeneity` has the positions of terms.

    `strata` and `entry` name columns of a Cox model, and a `competing` event makes it Fine and Gray's.
    Weights that are not `frequencies` scale variances. Robust errors `by_patient` add up a patient's rows.
    """

    site_effects: str | None = None
    cov_type: str = NONROBUST
    baseline: str = BY_MEMBER
    ph_test: str | None = None
    estimand: str = ATE
    heterogeneity: tuple[int, ...] = ()
    strata: tuple[str, ...] = ()
    entry: str | None = None
    frequencies: bool = False
    competing: str | None = None
    by_patient: bool = False

    def __post_init__(self) -> None:
        for name, choices in CHOICES.items():
            if (chosen := getattr(self, name)) not in choices:
                written = (*choices, NO_EFFECTS) if name == "site_effects" else choices
                named = " or ".join(f'"{choice}"' for choice in written if choice)
                raise InvalidValueError(f"{name} is {named}, got {chosen!r:.80}")
        Sparse.__post_init__(self)

    @property
    def needs_life_table(self) -> bool:
        """Whether a Cox model first opens the pooled life table."""
        return self.baseline == COMMON or self.ph_test == KM
