"""How the rounds of the scheme `vector` go; members may change that between epochs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, Self

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.optimizer_plan import DECIMAL_FIELDS, OPTIMIZERS, chosen_optimizer, decimal_text
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record, field_names, unset, without_unset
from ledgerfed.protocol.network.basis import (
    MAX_ROUNDS,
    PLAIN,
    REFITTED,
    Training,
    read_network_basis,
    require_scoring_loss,
)
from ledgerfed.protocol.network.optimizer import FEDAVG, NUMBERS, PROXIMAL_MU, require_number
from ledgerfed.protocol.round_limits import MAX_STALE_ROUNDS
from ledgerfed.protocol.rule import NETWORK_RULES, Rule
from ledgerfed.protocol.score import ONE

SHARES: Final = ("top_k", "stale_discount", "fraction")
"""People write these as numbers up to 1, and documents have them in Q16."""
_COUNTS: Final = {
    "gossip_steps": (0, 64),
    "stale_rounds": (0, MAX_STALE_ROUNDS),
    "rounds": (0, MAX_ROUNDS),
    "patience": (0, MAX_ROUNDS),
}
_FIRST_FIELDS: Final = ("rule", "top_k", "bits", "gossip_steps", "stale_rounds", "stale_discount")
"""A document always has these. It has the others only if they are set: signed proposals spell a plan so."""
TURNED_OFF: Final = {
    "rounds": 0,
    "patience": 0,
    "fraction": 1,
    "optimizer": FEDAVG,
    PROXIMAL_MU: 0,
    "scoring_loss": PLAIN,
}
"""How people write what `NetworkPlan.of` leaves out."""


@dataclass(frozen=True, slots=True)
class NetworkPlan(Record):
    """How rounds go; None stands for the default, the `SHARES` are Q16, and the `DECIMAL_FIELDS` text."""

    rule: str | None = None
    top_k: int | None = None
    bits: int | None = None
    gossip_steps: int | None = None
    stale_rounds: int | None = None
    stale_discount: int | None = None
    rounds: int | None = None
    patience: int | None = None
    fraction: int | None = None
    optimizer: str | None = None
    server_learning_rate: str | None = None
    server_momentum: str | None = None
    beta_1: str | None = None
    beta_2: str | None = None
    tau: str | None = None
    proximal_mu: str | None = None
    scoring_loss: str | None = None

    def __post_init__(self) -> None:
        if self.rule is not None and self.rule not in NETWORK_RULES:
            raise InvalidValueError(f"rule is one of {', '.join(NETWORK_RULES)}; got {self.rule!r}")
        if self.bits is not None and (type(self.bits) is not int or self.bits not in (8, 16)):
            raise InvalidValueError(f"bits is 8 or 16, got {self.bits!r}")
        for name, (least, most) in _COUNTS.items():
            value = getattr(self, name)
            if value is not None and (type(value) is not int or not least <= value <= most):
                raise InvalidValueError(f"{name} is a whole number from {least} to {most}, got {value!r}")
        if self.optimizer is not None and self.optimizer not in OPTIMIZERS:
            raise InvalidValueError(
                f"optimizer is one of {', '.join(OPTIMIZERS)}; got {self.optimizer!r:.60}"
            )
        for name, text in self._given(DECIMAL_FIELDS).items():
            require_number(name, text)
        if self.scoring_loss is not None:
            require_scoring_loss(self.scoring_loss)
        Record.__post_init__(self)

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return without_unset(Record.document(self), _later_fields())

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read what `document` wrote; InvalidValueError: it is malformed."""
        return cls.completed(document, **unset(document, _later_fields()))

    @classmethod
    def written(cls, given: Mapping[str, Any]) -> NetworkPlan:
        """Return the plan as a person writes it; InvalidValueError: a value has no meaning."""
        shares = {name: _share(name, given[name]) for name in SHARES if given.get(name) is not None}
        decimals = {
            name: decimal_text(name, given[name]) for name in DECIMAL_FIELDS if given.get(name) is not None
        }
        return cls(**{**given, **shares, **decimals})

    @classmethod
    def taken_from(cls, document: dict[str, Any]) -> NetworkPlan:
        """Return the plan in a file's settings, and remove its keys."""
        return cls.written({name: document.pop(name) for name in field_names(cls) if name in document})

    @classmethod
    def of(cls, config: FederationConfig) -> NetworkPlan:
        """Return the plan that a network's configuration follows."""
        training, gates = config.training or Training(), config.gates
        later = {name: getattr(training, name) for name in training.later_fields if name in _later_fields()}
        if training.optimizer is not None:
            later |= {"optimizer": training.optimizer.name, **training.optimizer.numbers}
        return cls(
            rule=str(config.aggregation.rule),
            top_k=training.top_k,
            bits=training.bits,
            gossip_steps=training.gossip_steps,
            stale_rounds=gates.stale_rounds,
            stale_discount=gates.stale_discount,
            **later,
        )

    def as_written(self) -> dict[str, Any]:
        """Return the values that are set, as `written` takes them; a share has its fewest digits."""
        found = self._given(field_names(NetworkPlan))
        found |= {name: float(found[name]) for name in DECIMAL_FIELDS if name in found}
        return found | {name: share_of(found[name]) for name in SHARES if name in found}

    def changed(self, changes: NetworkPlan) -> NetworkPlan:
        """Return the plan with what `changes` sets; another optimiser does not take this one's numbers."""
        is_another_optimizer = changes.optimizer not in (None, self.optimizer)
        dropped: dict[str, Any] = dict.fromkeys(NUMBERS if is_another_optimizer else ())
        return replace(self, **dropped | changes._given(field_names(NetworkPlan)))

    def for_founding(self, *, has_refitted_loss: bool) -> NetworkPlan:
        """Return the plan with the `scoring_loss` that the clients allow, and with the rule that suits it.

        The mean needs a gate that measures every member's harm. What the plan sets stays.
        """
        if self.scoring_loss == REFITTED or (self.scoring_loss is None and has_refitted_loss):
            return replace(self, scoring_loss=REFITTED, rule=self.rule or str(Rule.MEAN))
        return self

    def training(self, usual: Training) -> Training:
        """Return what members do under this plan, and as `usual` where it says nothing."""
        given = self._given({*field_names(Training)} & {*field_names(NetworkPlan)})
        given["optimizer"] = chosen_optimizer(self.optimizer, self._given(NUMBERS), usual.optimizer)
        return replace(usual, **given)

    def applied(self, config: FederationConfig) -> FederationConfig:
        """Return a configuration with what this plan sets; InvalidValueError: it cannot be."""
        training = config.training
        if training is None:
            raise InvalidValueError(f"{config.name!r} trains no network; propose a federation file instead")
        if read_network_basis(config.basis).public is not None and self.gossip_steps:
            raise InvalidValueError("members that distil share no weights to average; set gossip_steps to 0")
        return replace(
            config,
            training=self.training(training),
            gates=replace(config.gates, **self._given(("stale_rounds", "stale_discount"))),
            aggregation=replace(config.aggregation, **self._given(("rule",))),
        )

    def _given(self, names: Iterable[str]) -> dict[str, Any]:
        return {name: value for name in names if (value := getattr(self, name)) is not None}


def share_of(q16: int) -> float:
    """Return the shortest decimal number that is read as this Q16 share."""
    return next(share for digits in range(1, 7) if round((share := round(q16 / ONE, digits)) * ONE) == q16)


def _later_fields() -> tuple[str, ...]:
    return tuple(name for name in field_names(NetworkPlan) if name not in _FIRST_FIELDS)


def _share(name: str, value: object) -> int:
    least = 0 if name == "stale_discount" else 1
    if isinstance(value, bool) or not isinstance(value, int | float) or not least / ONE <= value <= 1:
        low = "0.00002" if least else "0"
        raise InvalidValueError(f"{name} is a share from {low} to 1, such as 0.05 for 5 %; got {value!r}")
    return round(value * ONE)
