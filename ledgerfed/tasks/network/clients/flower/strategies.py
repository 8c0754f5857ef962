"""Maps a Flower strategy to the keys of a network's plan, or refuses it by name.

A strategy counts as the first of Flower's own classes among its bases. Those of the Message API and the
legacy ones have the same names.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError

_ADAPTIVE: Final = {"server_learning_rate": "eta", "beta_1": "beta_1", "beta_2": "beta_2", "tau": "tau"}
_OPTIMIZERS: Final = {
    "FedAvgM": {"server_learning_rate": "server_learning_rate", "server_momentum": "server_momentum"},
    "FedAdam": _ADAPTIVE,
    "FedYogi": _ADAPTIVE,
    "FedAdagrad": {"server_learning_rate": "eta", "tau": "tau"},
}
"""The plan's keys for each server optimiser, with the strategy's attributes that hold them."""
_RULES: Final = {
    **dict.fromkeys(("FedAvg", "FaultTolerantFedAvg", "FedOpt", "FedProx", *_OPTIMIZERS), "mean"),
    "FedMedian": "median",
    "FedTrimmedAvg": "trimmed-mean",
    "Krum": "krum",
    "MultiKrum": "multi-krum",
}
_NOISE: Final = (
    "needs a trusted server that adds the noise, and members read each other's updates; remove the wrapper, "
    "and run DP-SGD in the ClientApp"
)
_REFUSED: Final = {
    "DifferentialPrivacy": _NOISE,
    "DPFedAvg": _NOISE,
    "FedXgb": "joins trees, and members average weights; train a model with weights, or use --task risk",
    "Bulyan": "has no rule here; use MultiKrum or FedTrimmedAvg",
    "QFedAvg": "weighs updates by the losses that members claim, which nobody can check; use FedAvg",
}
"""Why, by the beginning of a class's name."""
SECURE_AGGREGATION: Final = (
    "hides the updates, and the committee must read each to score it; remove it from the app, or use a "
    "linear task with --privacy secure-sum"
)
SUPPORTED: Final = (
    "FedAvg, FedProx, FedAvgM, FedAdam, FedYogi, FedAdagrad, FedMedian, FedTrimmedAvg, Krum or MultiKrum"
)


@dataclass(frozen=True, slots=True)
class Mapped:
    """A strategy's `name`, its keys of the `plan`, and `notes` on what has no counterpart."""

    name: str
    plan: dict[str, Any]
    notes: list[str]


def flowers_class(strategy: Any) -> type:
    """Return the first of Flower's own classes that a strategy is an instance of."""
    return next((one for one in type(strategy).__mro__ if one.__module__.startswith("flwr.")), object)


def mapped(strategy: Any) -> Mapped:
    """Return a strategy's rule and server optimiser; RefusedAppError: it has none here."""
    own, kind = type(strategy).__name__, flowers_class(strategy).__name__
    name = kind if own == kind else f"{own} (a {kind})"
    for beginning, why in _REFUSED.items():
        if kind.startswith(beginning):
            raise RefusedAppError(f"the app's strategy {name} {why}")
    if kind not in _RULES:
        raise RefusedAppError(f"the app's strategy {name} has no rule here; derive it from {SUPPORTED}")
    plan: dict[str, Any] = {"rule": _RULES[kind]}
    is_plain_mean = kind == "FedAvgM" and not strategy.server_opt
    if kind in _OPTIMIZERS and not is_plain_mean:
        plan["optimizer"] = kind.lower()
        plan |= {key: float(getattr(strategy, held)) for key, held in _OPTIMIZERS[kind].items()}
    if kind == "FedProx" and strategy.proximal_mu:
        plan["proximal_mu"] = float(strategy.proximal_mu)
    if kind == "Krum" and getattr(strategy, "num_clients_to_keep", 0) > 1:
        plan["rule"] = "multi-krum"
    return Mapped(name, plan, _notes(strategy))


def _notes(strategy: Any) -> list[str]:
    bounds = (
        "beta",
        "num_malicious_nodes",
        "num_malicious_clients",
        "num_nodes_to_select",
        "num_clients_to_keep",
    )
    named = [f"{name} = {getattr(strategy, name)}" for name in bounds if name in vars(strategy)]
    is_robust = _RULES[flowers_class(strategy).__name__] != "mean"
    notes = []
    if is_robust and named:
        notes.append(f"the rule's f is a third of a round's updates, in place of {' and '.join(named)}")
    if not getattr(strategy, "accept_failures", True):
        notes.append("a round goes on when a member fails, in spite of accept_failures = False")
    return notes
