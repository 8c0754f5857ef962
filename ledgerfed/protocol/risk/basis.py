"""The basis of a risk federation: the outcome, the encoders, and every column in shared units.

Rules:
- the columns are the features in the order given here, and then the intercepts: one for each interval of the
  horizon after the first, one for each knot after the first, and the common one;
- a number with a fraction is a decimal text, since documents hold integers only.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import lru_cache
from itertools import pairwise
from typing import Annotated, Any, ClassVar, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Document, Record, unset, without_unset
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk.rule import MOST_RULES, Rule, union

AUTO: Final = "auto"
MAX_GROUPS: Final = 64
FLAG_SCALE: Final = "0.5"
USUAL_LIMIT: Final = 4
WIDEST_LIMIT: Final = 64
"""In scales from the centre."""
PARTS: Final = 4
"""The intervals of the horizon in a basis with knots."""
KNOTS_A_HORIZON: Final = 8
_DECIMAL: Final = re.compile(r"-?(0|[1-9][0-9]{0,20})(\.[0-9]{1,20})?(e[+-]?[0-9]{1,2})?")


class Shape(StrEnum):
    """What a column holds: a feature in shared units, or the size of its deviation from the centre.

    A PRODUCT is the feature times the weight of an operating point, and a POINT is that of a constant 1.
    A RULE is a flag that is set where its `rule` holds; its `feature` is the rule in words.
    """

    LINEAR = "linear"
    DEVIATION = "deviation"
    PRODUCT = "product"
    POINT = "point"
    RULE = "rule"


@dataclass(frozen=True, slots=True)
class Point(Record):
    """An operating point: a `value` of the regime `variable`, which is a number or the level of a category.

    A case's *weight* at the point follows from the sum of its `features` as they are recorded. It `rises`
    from 0 to 1 between two numbers and `falls` to 0 between two others, both linearly; the first and the last
    point lack one of these. It is 0 where a feature is unknown.
    """

    modality: str
    variable: str
    value: str
    features: tuple[str, ...]
    rises: tuple[str, ...] = ()
    falls: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not self.features or {len(self.rises), len(self.falls)} not in ({0, 2}, {2}):
            raise InvalidValueError(
                f"{self.label!r} needs a feature, and two numbers to rise or fall between"
            )
        for text in (*self.rises, *self.falls):
            require_decimal(f"a bound of {self.label!r}", text)

    @property
    def is_level(self) -> bool:
        """Whether the regime is a category."""
        return self.features[0].startswith(f"{self.variable}=")

    @property
    def label(self) -> str:
        """The point's name for people."""
        return f"{self.variable} {self.value}"


@dataclass(frozen=True, slots=True)
class Column(Record):
    """One feature of a modality in shared units: (value - centre) / scale.

    With a `log_shift`, log(value + log_shift) stands in place of the value. Columns of one `group` share a
    ridge penalty. A `flag` is 0 or 1, such as a level of a category. The centre and scale of a `coarse`
    column are only a public range: the scale is right within a factor of two, and the centre within half a
    scale. `consensus.newton.totals` refines them. Only the shapes PRODUCT and POINT have a `point`.
    """

    modality: str
    feature: str
    centre: str
    scale: str
    log_shift: str | None = None
    shape: Shape = Shape.LINEAR
    group: Annotated[int, 0, MAX_GROUPS - 1] = 0
    flag: bool = False
    coarse: bool = False
    point: Point | None = None
    rule: Rule | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        for what in ("centre", "scale", "log_shift"):
            if (text := getattr(self, what)) is not None:
                require_decimal(f"the {what} of {self.feature!r}", text)
        if not is_positive(self.scale):
            raise InvalidValueError(f"the scale of {self.feature!r} is above zero, got {self.scale}")
        if (self.point is None) == (self.shape in (Shape.PRODUCT, Shape.POINT)):
            raise InvalidValueError(f"{self.feature!r} has an operating point only as a product or a point")
        if (self.rule is None) == (self.shape is Shape.RULE):
            raise InvalidValueError(f"{self.feature!r} has a rule if, and only if, its shape is a rule")
        is_flag = self.flag and not self.coarse and self.log_shift is None
        if (rule := self.rule) and not (
            is_flag and (self.modality, self.feature) == (rule.modality, rule.label)
        ):
            raise InvalidValueError(f"the column of {rule.label!r} is a flag of that name in its modality")

    def document(self) -> Any:
        """Return the JSON object; it has the keys `coarse`, `point` and `rule` only if they are set."""
        return without_unset(
            Record.document(self) | {"coarse": self.coarse or None}, ("coarse", "point", "rule")
        )

    @classmethod
    def from_document(cls, document: object) -> Column:
        """Read the JSON object; InvalidValueError: it is malformed."""
        is_coarse = isinstance(document, dict) and document.get("coarse") is True
        absent = unset(document, ("point", "rule"))
        if not is_coarse:
            absent["coarse"] = False
        return cls.completed(document, **absent)

    @property
    def modalities(self) -> set[str]:
        """The modalities that the column is made from: a product also needs that of its regime."""
        return {self.modality} if self.point is None else {self.modality, self.point.modality}

    @property
    def label(self) -> str:
        """The column's name for people, without its modality."""
        name = self.feature if self.log_shift is None else f"log {self.feature}"
        if self.point is not None:
            return (
                f"{name} at {self.point.label}" if self.shape is Shape.PRODUCT else f"at {self.point.label}"
            )
        return f"deviation of {name}" if self.shape is Shape.DEVIATION else name


@dataclass(frozen=True, slots=True)
class RiskBasis(Document):
    """What the members of a risk federation predict, and from which columns.

    With a `horizon`, such as "30 days", outcomes are an event log: there is a case `every` so often, and the
    model is a discrete-time hazard over so many `intervals`. `limit` is the number of scales at which a
    column is cut, 0 for none. `ridge` is a penalty, or "auto" for the members' vote. Behind an update, and
    behind any change of it, stand at least `min_events` events and as many non-events, each from at least
    `min_units` patients or machines.

    With `knots`, in eighths of the horizon, the hazard depends on the time since entry
    (`risk.model.baseline`). `intervals` then counts all intercepts: one for each knot, and three more if the
    horizon's four intervals have their own.
    """

    CONSTANTS: ClassVar = {"task": "risk"}
    outcome: str
    encodings: tuple[Encoding, ...]
    columns: tuple[Column, ...]
    horizon: str = ""
    every: str = ""
    intervals: Annotated[int, 1, 64] = 1
    limit: Annotated[int, 0, 64] = 4
    ridge: str = AUTO
    site_intercepts: bool = False
    min_events: Annotated[int, 1, 1 << 20] = 5
    min_units: Annotated[int, 1, 1 << 20] = 2
    knots: tuple[Annotated[int, 1, 1 << 20], ...] = ()

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        if not self.columns or self.width > MAX_WIDTH:
            raise InvalidValueError(f"a risk model has 2 to {MAX_WIDTH} columns, got {self.width}")
        if len(set(self.modalities)) < len(self.modalities):
            raise InvalidValueError(f"a modality is named twice in {', '.join(self.modalities)}")
        if strangers := {column.modality for column in self.columns} - {*self.modalities}:
            raise InvalidValueError(f"no encoder is named for the modality {min(strangers)!r}")
        read = {feature for rule in self.rules for feature in rule.features}
        if unknown := read - {(c.modality, c.feature) for c in self.columns if c.shape is Shape.LINEAR}:
            raise InvalidValueError(f"a rule reads {min(unknown)[1]!r:.80}, which has no column of its own")
        points = self.points
        if lost := [c.label for c in self.columns if c.point is not None and c.point not in points]:
            raise InvalidValueError(f"the operating point of {lost[0]!r} has no column of its own")
        if any(c.point and c.shape is Shape.POINT and c.point.modality != c.modality for c in self.columns):
            raise InvalidValueError("the column of an operating point is in the modality of its regime")
        if self.ridge != AUTO and require_decimal("ridge", self.ridge).startswith("-"):
            raise InvalidValueError(f'ridge is "auto" or a number from 0 on, got {self.ridge}')
        if self.knots and not (self.horizon and all(a < b for a, b in pairwise(self.knots))):
            raise InvalidValueError(f"knots ascend and need a horizon, got {self.knots} and {self.horizon!r}")
        if self.knots and self.intervals - len(self.knots) not in (0, PARTS - 1):
            raise InvalidValueError(f"{len(self.knots)} knots do not go with {self.intervals} intervals")

    def document(self) -> Any:
        """Return the JSON object; it has the key `knots` only if there are any."""
        return {key: value for key, value in Document.document(self).items() if key != "knots" or value}

    @classmethod
    def from_document(cls, document: object) -> RiskBasis:
        """Read the JSON object; InvalidValueError: it is malformed."""
        has_knots = isinstance(document, dict) and bool(document.get("knots"))
        return cls.completed(document) if has_knots else cls.completed(document, knots=())

    def cut_at(self, limit: int | None) -> RiskBasis:
        """Return the basis with a limit that a member or a model declares; None keeps its own."""
        return self if limit in (None, self.limit) else replace(self, limit=limit or 0)

    def with_rules(self, proposals: Iterable[Sequence[Rule]]) -> RiskBasis:
        """Return the basis with the union of the proposals in place of its rules, in a group of their own.

        A rule on a feature without a column is left out, so that no member's rule can hold a study up.
        """
        bare = replace(self, columns=tuple(column for column in self.columns if column.rule is None))
        known = {(c.modality, c.feature) for c in bare.columns if c.shape is Shape.LINEAR}
        usable = ([rule for rule in own if rule.features <= known] for own in proposals)
        group = min(bare.groups, MAX_GROUPS - 1)
        columns = (
            Column(one.modality, one.label, "0", FLAG_SCALE, None, Shape.RULE, group, flag=True, rule=one)
            for one in union(usable, min(MOST_RULES, MAX_WIDTH - bare.width))
        )
        return replace(bare, columns=(*bare.columns, *columns))

    def with_further_rules(self, proposals: Iterable[Sequence[Rule]]) -> RiskBasis:
        """Return the basis of a study whose approvals propose these rules; one without rules gets none."""
        return self.with_rules([self.rules, *proposals]) if self.rules else self

    @property
    def parts(self) -> int:
        """The number of intervals into which the horizon is cut."""
        return PARTS if self.knots else self.intervals

    @property
    def intercept_names(self) -> tuple[str, ...]:
        """What people call the intercepts, in their order."""
        later = range(2, self.intervals - len(self.knots[1:]) + 1)
        times = pairwise(map(_in_horizons, self.knots))
        changes = (f"{one} to {other} horizons since entry" for one, other in times)
        return (*(f"interval {k}" for k in later), *changes, "intercept")

    @property
    def width(self) -> int:
        """The number of coefficients."""
        return len(self.columns) + self.intervals

    @property
    def groups(self) -> int:
        """The number of ridge penalties."""
        return 1 + max(column.group for column in self.columns)

    @property
    def modalities(self) -> tuple[str, ...]:
        """The names of the modalities."""
        return tuple(encoding.name for encoding in self.encodings)

    @property
    def points(self) -> tuple[Point, ...]:
        """The operating points on which effects may depend; none without a regime."""
        return tuple(c.point for c in self.columns if c.shape is Shape.POINT and c.point is not None)

    @property
    def rules(self) -> tuple[Rule, ...]:
        """The interactions that members proposed."""
        return tuple(column.rule for column in self.columns if column.rule is not None)

    @property
    def has_ranges(self) -> bool:
        """Whether the units of any column are only a public range."""
        return any(column.coarse for column in self.columns)

    @property
    def is_penalised(self) -> bool:
        """Whether there is a ridge; without one, the model is the maximum likelihood estimate."""
        return self.ridge == AUTO or is_positive(self.ridge)


@lru_cache(maxsize=16)
def read_risk_basis(document: bytes) -> RiskBasis:
    """Return the basis of a risk federation's configuration; InvalidValueError: it is none."""
    return RiskBasis.from_bytes(document)


def regime_in_words(points: Sequence[Point]) -> str:
    """Return a regime with its points, such as "'load' at 60, 80"."""
    return f"{points[0].variable!r} at {', '.join(point.value for point in points)}"


def require_decimal(name: str, text: str) -> str:
    """Return a text that is a decimal number; InvalidValueError: it is none."""
    if not _DECIMAL.fullmatch(text):
        raise InvalidValueError(f"{name} is a decimal number such as 0.25, got {text!r}")
    return text


def _in_horizons(knot: int) -> str:
    whole, thousandths = divmod(1000 * knot // KNOTS_A_HORIZON, 1000)
    return f"{whole}.{thousandths:03}".rstrip("0").rstrip(".")


def is_positive(decimal: str) -> bool:
    """Return whether a decimal text is above zero."""
    return not decimal.startswith("-") and bool(decimal.partition("e")[0].strip("0."))
