"""A server optimiser and FedProx as people write them: a name and plain numbers, each optional."""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Decimal
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.network.optimizer import (
    FEDAVG,
    NUMBERS,
    PROXIMAL_MU,
    USUAL_NUMBERS,
    ServerOptimizer,
    is_number,
    name_of,
    range_in_words,
)

OPTIMIZERS: Final = (FEDAVG, *USUAL_NUMBERS)
DECIMAL_FIELDS: Final = (*NUMBERS, PROXIMAL_MU)
"""People write these as numbers, and documents have them as decimal text."""


def decimal_text(name: str, value: object) -> str:
    """Return the shortest text of one of the DECIMAL_FIELDS; InvalidValueError: it cannot have this value."""
    text = None
    if isinstance(value, int | float) and not isinstance(value, bool):
        text = f"{Decimal(str(value or 0)).normalize():f}"
    if text is None or not is_number(name, text):
        raise InvalidValueError(f"{name} is {range_in_words(name)}; got {value!r:.60}")
    return text


def proximal_keys(training: Training | None) -> dict[str, float]:
    """Return what FedProx adds to the clients' `config`, under the keys of both of Flower's APIs."""
    mu = 0.0 if training is None else float(training.proximal_mu)
    return {PROXIMAL_MU: mu, "proximal-mu": mu} if mu else {}


def chosen_optimizer(
    name: str | None, numbers: Mapping[str, str], usual: ServerOptimizer | None
) -> ServerOptimizer | None:
    """Return the optimiser with this name and these numbers; what is missing is as in `usual`, or a default.

    Raises:
        InvalidValueError: it does not take one of the numbers.
    """
    name = name or name_of(usual)
    if name != FEDAVG:
        others = usual.numbers if usual is not None and usual.name == name else USUAL_NUMBERS[name]
        return ServerOptimizer(name, **{**others, **numbers})
    for number in numbers:
        takers = " or ".join(taker for taker, taken in USUAL_NUMBERS.items() if number in taken)
        raise InvalidValueError(
            f"{number} needs a server optimiser; leave it out, or set optimizer to {takers}"
        )
    return None
