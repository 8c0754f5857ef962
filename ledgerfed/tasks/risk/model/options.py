"""What the founder of a risk federation chooses; `risk.model.founding` makes the basis from it."""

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
_USUAL = RiskPlan()


@dataclass(frozen=True, slots=True)
class RiskOptions:
    """The founder's choices; `protocol.risk.basis.RiskBasis` explains those of the same name.

    `nonlinear` offers the size of each variable's deviation from its centre as a further column. `encoders`
    has settings by modality, the encoder's name under "encoder". `units` has a centre and a scale by
    modality and feature or variable, in place of the founder's own. A `ridge` of 0 asks for the maximum
    likelihood estimate: features enter as they are recorded, without logarithm, limit or deviation.
    `read_regime` explains `regime`.

    The founder has no file of the modalities that are `described` by their settings and `units`, or `lacking`
    with an earlier study's encoding. `kept` are that study's columns (`risk.model.kept_columns`).
    """

    outcome: str = "y"
    horizon: Any = _USUAL.horizon
    every: Any = _USUAL.every
    ridge: str | float = _USUAL.ridge
    site_intercepts: bool = _USUAL.site_intercepts
    nonlinear: bool = _USUAL.nonlinear
    min_events: int = _USUAL.min_events
    min_units: int = _USUAL.min_units
    encoders: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    units: Mapping[str, Mapping[str, tuple[float, float]]] = field(default_factory=dict)
    regime: str = _USUAL.regime
    described: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    lacking: tuple[Encoding, ...] = ()
    kept: tuple[Column, ...] = ()
    interactions: bool = _USUAL.interactions

    def __post_init__(self) -> None:
        if self.ridge != AUTO and not 0 <= _number(self.ridge) <= 1e6:
            raise InvalidValueError(f'ridge is "auto" or a number from 0 to 1000000, got {self.ridge!r}')
        require_range("min_events", self.min_events, 1, 1 << 20)
        require_range("min_units", self.min_units, 1, 1 << 20)
        for name in ("site_intercepts", "nonlinear", "interactions"):
            if not isinstance(getattr(self, name), bool):
                raise InvalidValueError(f"{name} is true or false, got {getattr(self, name)!r}")
        if read_regime(self.regime)[0] not in (AUTO, NONE) and self.is_plain:
            raise InvalidValueError(f"regime is {self.regime!r}, which needs a ridge; leave out ridge = 0")
        if self.interactions and self.is_plain:
            raise InvalidValueError("interactions need a ridge; leave out ridge = 0")
        if self.every and not self.horizon:
            raise InvalidValueError(f"every is {self.every!r}, but there is no horizon; give both or neither")
        for modality, units in self.units.items():
            for feature, pair in units.items():
                values = [_number(value) for value in pair] if isinstance(pair, tuple | list) else []
                if len(values) != 2 or not all(map(isfinite, values)) or values[1] <= 0:
                    raise InvalidValueError(
                        f"the units of {feature!r} in {modality!r} are a centre and a scale above 0, such as "
                        f"[80, 15]; got {pair!r}"
                    )

    def with_noise(self) -> RiskOptions:
        """Return the choices under differential privacy: no regime is sought, as that would read outcomes."""
        if self.interactions:
            raise InvalidValueError(
                "interactions publish thresholds from the members' cases, which epsilon does not cover; "
                "leave one out"
            )
        return replace(self, regime=NONE) if self.regime == AUTO else self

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
    numbers = sorted(map(_number, listed.split(",")))
    if not colon or not any(map(isfinite, numbers)):  # a name may have a colon
        return text.strip(), []
    are_apart = all(high - low > 1e-6 * max(abs(low), abs(high), 1e-6) for low, high in pairwise(numbers))
    if not (2 <= len(numbers) <= MOST_POINTS and are_apart and all(abs(one) < 1e15 for one in numbers)):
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


def _number(value: Any) -> float:
    try:
        return float("nan") if isinstance(value, bool) else float(value)
    except (TypeError, ValueError):
        return float("nan")
