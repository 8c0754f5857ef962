"""What the founder of a risk federation chooses; `risk.model.features.founding` makes the basis from it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from math import isfinite
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.risk.basis import AUTO, Column, Point
from ledgerfed.tasks.risk.options import RiskPlan

NONE: Final = "none"
MOST_POINTS: Final = 8
_DEFAULTS: Final = RiskPlan()
_LARGEST_RIDGE: Final = 1e6
_LARGEST_COUNT: Final = 1 << 20
"""The most that a `RiskBasis` takes for `min_events` and `min_units`."""
_LARGEST_POINT: Final = 1e15
"""A basis spells a number with 15 digits."""
_TOLERANCE: Final = 1e-6
"""Two operating points that differ by no more than this share are the same."""


@dataclass(frozen=True, slots=True)
class RiskOptions:
    """The founder's choices.

    Attributes:
        outcome: the column with the outcome.
        horizon: as in `protocol.risk.basis.RiskBasis`, but any duration.
        every: as in `RiskBasis`, but any duration.
        ridge: "auto" or a penalty. 0 asks for the maximum likelihood estimate: features enter as they are
            recorded, without logarithm, limit or deviation.
        site_intercepts: whether each member has its own base rate.
        nonlinear: whether the size of each variable's deviation from its centre is offered as a column.
        min_events: as in `RiskBasis`.
        min_units: as in `RiskBasis`; None: it follows `min_events`.
        encoders: settings by modality, with the encoder's name under "encoder".
        units: a centre and a scale by modality and feature or variable, in place of the founder's own.
        regime: a text for `read_regime`.
        described: the settings of modalities of which the founder has no file; they need `units`.
        lacking: an earlier study's encodings of modalities of which the founder has no file.
        kept: that study's columns (`risk.model.features.kept_columns`).
        interactions: whether rules from the members' trees become columns.
    """

    outcome: str = "y"
    horizon: Any = _DEFAULTS.horizon
    every: Any = _DEFAULTS.every
    ridge: str | float = _DEFAULTS.ridge
    site_intercepts: bool = _DEFAULTS.site_intercepts
    nonlinear: bool = _DEFAULTS.nonlinear
    min_events: int = _DEFAULTS.min_events
    min_units: int | None = _DEFAULTS.min_units
    encoders: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    units: Mapping[str, Mapping[str, tuple[float, float]]] = field(default_factory=dict)
    regime: str = _DEFAULTS.regime
    described: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    lacking: tuple[Encoding, ...] = ()
    kept: tuple[Column, ...] = ()
    interactions: bool = _DEFAULTS.interactions

    def __post_init__(self) -> None:
        if self.ridge != AUTO and not 0 <= _parse_number(self.ridge) <= _LARGEST_RIDGE:
            raise InvalidValueError(f'ridge is "auto" or a number from 0 to 1000000, got {self.ridge!r}')
        require_range("min_events", self.min_events, 1, _LARGEST_COUNT)
        if self.min_units is not None:
            require_range("min_units", self.min_units, 1, _LARGEST_COUNT)
        for name in ("site_intercepts", "nonlinear", "interactions"):
            if not isinstance(getattr(self, name), bool):
                raise InvalidValueError(f"{name} is true or false, got {getattr(self, name)!r}")
        regime_name, _ = read_regime(self.regime)
        if regime_name not in (AUTO, NONE) and self.is_plain:
            raise InvalidValueError(f"regime is {self.regime!r}, which needs a ridge; leave out ridge = 0")
        if self.interactions and self.is_plain:
            raise InvalidValueError("interactions need a ridge; leave out ridge = 0")
        if self.every and not self.horizon:
            raise InvalidValueError(f"every is {self.every!r}, but there is no horizon; give both or neither")
        for modality, units in self.units.items():
            for feature, pair in units.items():
                values = [_parse_number(value) for value in pair] if isinstance(pair, tuple | list) else []
                if len(values) != 2 or not all(map(isfinite, values)) or values[1] <= 0:
                    raise InvalidValueError(
                        f"the units of {feature!r} in {modality!r} are a centre and a scale above 0, such as "
                        f"[80, 15]; got {pair!r}"
                    )

    def with_noise(self) -> RiskOptions:
        """Return the choices under differential privacy.

        No regime is sought, as that would read outcomes. There are no site intercepts, through which one
        patient would change what all others of the site add.
        """
        if self.interactions:
            raise InvalidValueError(
                "interactions publish thresholds from the members' cases, which epsilon does not cover; "
                "leave one out"
            )
        return replace(self, site_intercepts=False, regime=NONE if self.regime == AUTO else self.regime)

    def in_one_pass(self) -> RiskOptions:
        """Return the choices without site intercepts, beside which a liar could move the common one."""
        return replace(self, site_intercepts=False)

    @property
    def is_plain(self) -> bool:
        """Whether the model is the maximum likelihood estimate on the features as they are recorded."""
        return self.ridge != AUTO and not float(self.ridge)


def read_regime(text: object) -> tuple[str, list[float]]:
    """Return AUTO, NONE or the variable in a text such as "load: 20, 60", and its ascending operating points.

    Raises:
        InvalidValueError: it is no such text.
    """
    if not isinstance(text, str) or not text.strip():
        raise InvalidValueError(f'regime is the name of a variable, "auto" or "none", got {text!r:.80}')
    name, colon, listed = text.rpartition(":")
    numbers = sorted(map(_parse_number, listed.split(",")))
    if not colon or not any(map(isfinite, numbers)):  # a name may have a colon
        return text.strip(), []
    are_apart = all(
        high - low > _TOLERANCE * max(abs(low), abs(high), _TOLERANCE) for low, high in pairwise(numbers)
    )
    are_in_range = all(abs(number) < _LARGEST_POINT for number in numbers)
    if not (2 <= len(numbers) <= MOST_POINTS and are_apart and are_in_range):
        raise InvalidValueError(
            f'regime has 2 to {MOST_POINTS} different numbers, as in "load: 20, 60, 100"; got {text!r:.80}'
        )
    return name.strip(), numbers


def regime_setting(points: Sequence[Point]) -> str:
    """Return the text for `read_regime` that gives these operating points."""
    if not points:
        return NONE
    name = f"{points[0].modality}/{points[0].variable}"
    return name if points[0].is_level else f"{name}: {', '.join(point.value for point in points)}"


def _parse_number(value: Any) -> float:
    """Return a value as a float; NaN if it is no number, or a Boolean."""
    try:
        return float("nan") if isinstance(value, bool) else float(value)
    except TypeError, ValueError:
        return float("nan")
