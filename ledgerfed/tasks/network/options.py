"""The settings of a task on the scheme `vector` (`ledgerfed.options`)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.options import Scope, setting

_ALWAYS: Final = Scope.FOUNDING | Scope.SIMULATION | Scope.EPOCH
_ON_NODES: Final = Scope.FOUNDING | Scope.EPOCH


@dataclass(frozen=True, slots=True)
class Rounds:
    """A `NetworkPlan` as people write it; what is None follows from a Flower app, or from the defaults."""

    rule: str | None = setting(
        None,
        'The aggregation rule; default: "mean", or "centered-clipping" with a plain loss.',
        scope=_ALWAYS,
    )
    top_k: float | None = setting(
        None, "The share of an update that is sent, such as 0.05; the rest follows later.", scope=_ALWAYS
    )
    bits: int | None = setting(None, "Quantise updates to 8 or 16 bits.", scope=_ALWAYS)
    gossip_steps: int | None = setting(
        None, "So many times members train and average with their neighbours before a round.", scope=_ALWAYS
    )
    stale_rounds: int | None = setting(
        None, "A slow member's update still counts so many rounds later.", scope=_ON_NODES
    )
    stale_discount: float | None = setting(
        None, "The factor on its weight for each of these rounds.", scope=_ON_NODES
    )
    rounds: int | None = setting(None, "Finish after so many certified rounds; 0: never.", scope=_ON_NODES)
    patience: int | None = setting(
        None, "Finish when most members' losses have not fallen for so many rounds.", scope=_ALWAYS
    )
    fraction: float | None = setting(
        None, "The share of the members that is drawn to train in a round.", scope=_ALWAYS
    )
    optimizer: str | None = setting(
        None,
        "The server optimiser: fedavg, fedavgm, fedadam, fedyogi or fedadagrad; it cannot change later.",
        scope=_ALWAYS,
    )
    server_learning_rate: float | None = setting(None, "The server optimiser's learning rate.", scope=_ALWAYS)
    server_momentum: float | None = setting(None, "The momentum of fedavgm, such as 0.9.", scope=_ALWAYS)
    beta_1: float | None = setting(None, "The first moment's decay in fedadam and fedyogi.", scope=_ALWAYS)
    beta_2: float | None = setting(None, "The second moment's decay in fedadam and fedyogi.", scope=_ALWAYS)
    tau: float | None = setting(None, "What is added to the root of the second moment.", scope=_ALWAYS)
    proximal_mu: float | None = setting(
        None,
        "The weight of FedProx's term; clients get it in `config`, and it cannot change later.",
        scope=_ALWAYS,
    )
    scoring_loss: str | None = setting(
        None,
        'The committee scores by the "refitted" loss if clients return it, else by the "plain".',
        scope=_ALWAYS,
    )


GROUPS: Final = (Rounds,)
