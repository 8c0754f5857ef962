"""What the founder of a risk federation chooses; `risk.model.founding` makes the basis from it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import isfinite
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.risk_basis import AUTO
from ledgerfed.tasks.risk.options import RiskPlan

_USUAL = RiskPlan()


@dataclass(frozen=True, slots=True)
class RiskOptions:
    """The founder's choices; `protocol.risk_basis.RiskBasis` explains those of the same name.

    `nonlinear` offers the size of each variable's deviation from its centre as a further column. `encoders`
    has settings by modality, the encoder's name under "encoder". `units` has a centre and a scale by
    modality and feature or variable, in place of the founder's own. A `ridge` of 0 asks for the maximum
    likelihood estimate: features enter as they are recorded, without logarithm, limit or deviation.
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

    def __post_init__(self) -> None:
        if self.ridge != AUTO and not 0 <= _number(self.ridge) <= 1e6:
            raise InvalidValueError(f'ridge is "auto" or a number from 0 to 1000000, got {self.ridge!r}')
        require_range("min_events", self.min_events, 1, 1 << 20)
        require_range("min_units", self.min_units, 1, 1 << 20)
        for name in ("site_intercepts", "nonlinear"):
            if not isinstance(getattr(self, name), bool):
                raise InvalidValueError(f"{name} is true or false, got {getattr(self, name)!r}")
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

    @property
    def is_plain(self) -> bool:
        """Whether the model is the maximum likelihood estimate on the features as they are recorded."""
        return self.ridge != AUTO and not float(self.ridge)


def _number(value: Any) -> float:
    try:
        return float("nan") if isinstance(value, bool) else float(value)
    except (TypeError, ValueError):
        return float("nan")
