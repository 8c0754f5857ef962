"""A network's server optimiser, and the decimal numbers in which it and FedProx are agreed.

Rules:
- a number is text without exponent or needless zero, such as "0.99", so every reader takes the same value;
- an optimiser has exactly the numbers that it reads, and a document names them all: no default decides;
- it keeps `moments` values for each weight in the model, so an epoch may change only its numbers.

Hsu et al. 2019, arXiv:1909.06335 (FedAvgM); Reddi et al., ICLR 2021 (the others).
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, Self

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record, unset, without_unset

FEDAVG: Final = "fedavg"
"""What people call the lack of an optimiser: the model moves by the rule's step."""
FEDAVGM: Final = "fedavgm"
FEDADAM: Final = "fedadam"
FEDYOGI: Final = "fedyogi"
FEDADAGRAD: Final = "fedadagrad"
USUAL_NUMBERS: Final[Mapping[str, Mapping[str, str]]] = {
    FEDAVGM: {"server_learning_rate": "1", "server_momentum": "0"},
    FEDADAM: {"server_learning_rate": "0.1", "beta_1": "0.9", "beta_2": "0.99", "tau": "0.001"},
    FEDYOGI: {"server_learning_rate": "0.01", "beta_1": "0.9", "beta_2": "0.99", "tau": "0.001"},
    FEDADAGRAD: {"server_learning_rate": "0.1", "tau": "0.001"},
}
"""The numbers of each optimiser, with the defaults of Flower's `flwr.serverapp.strategy`."""
NUMBERS: Final = ("server_learning_rate", "server_momentum", "beta_1", "beta_2", "tau")
PROXIMAL_MU: Final = "proximal_mu"
DECIMALS: Final = 30
UNIT: Final[int] = 10**DECIMALS
_DECIMAL: Final = re.compile(rf"(0|[1-9][0-9]{{0,5}})(\.[0-9]{{0,{DECIMALS - 1}}}[1-9])?")
_DECAYS: Final = ("server_momentum", "beta_1", "beta_2")


@dataclass(frozen=True, slots=True)
class ServerOptimizer(Record):
    """What turns the rule's step into the model's move; the numbers that it does not read are None."""

    name: str
    server_learning_rate: str | None = None
    server_momentum: str | None = None
    beta_1: str | None = None
    beta_2: str | None = None
    tau: str | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.name not in USUAL_NUMBERS:
            known = ", ".join(USUAL_NUMBERS)
            raise InvalidValueError(f"a server optimiser is one of {known}; got {self.name!r:.40}")
        taken = USUAL_NUMBERS[self.name]
        for name, text in self.numbers.items():
            if name not in taken:
                raise InvalidValueError(f"{self.name} takes {', '.join(taken)}; leave out {name}")
            require_number(name, text)
        for name in sorted(taken.keys() - self.numbers.keys()):
            raise InvalidValueError(f"{self.name} needs {name}, such as {taken[name]}")

    @property
    def numbers(self) -> dict[str, str]:
        """The numbers that it has, by name."""
        return {name: text for name in NUMBERS if (text := getattr(self, name)) is not None}

    @property
    def moments(self) -> int:
        """How many values it keeps for each weight."""
        return 1 if self.name == FEDAVGM else 2

    def document(self) -> Any:
        """Return the JSON object, with only the numbers that it has."""
        return without_unset(Record.document(self), NUMBERS)

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read what `document` wrote."""
        return cls.completed(document, **unset(document, NUMBERS))


def name_of(optimizer: ServerOptimizer | None) -> str:
    """Return what people call an optimiser, or the lack of one."""
    return FEDAVG if optimizer is None else optimizer.name


def units(text: str) -> int:
    """Return a decimal number in multiples of 1 / UNIT."""
    whole, _, decimals = text.partition(".")
    return int(whole + decimals.ljust(DECIMALS, "0"))


def range_in_words(name: str) -> str:
    """Return which values one of the NUMBERS, or PROXIMAL_MU, may have."""
    if name in _DECAYS:
        return "a number from 0 to below 1, such as 0.9"
    return f"a number {'from 0 to' if name == PROXIMAL_MU else 'above 0 and'} below a million, such as 0.01"


def is_number(name: str, text: object) -> bool:
    """Return whether this is the spelling of a value that one of the NUMBERS, or PROXIMAL_MU, may have."""
    if not isinstance(text, str) or not _DECIMAL.fullmatch(text):
        return False
    return units(text) < UNIT if name in _DECAYS else name == PROXIMAL_MU or text != "0"


def require_number(name: str, text: object) -> None:
    """Raise InvalidValueError unless `is_number`."""
    if not is_number(name, text):
        raise InvalidValueError(f"{name} is {range_in_words(name)}, as decimal text; got {text!r:.60}")
