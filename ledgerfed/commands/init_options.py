"""What `init` is asked for."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.task import FORECAST


@dataclass(frozen=True, slots=True)
class InitOptions:
    """The options of `init` that choose task and model; `horizon` and `publish_units` are `RiskPlan`'s.

    With a `client`, members train a network by the `plan`; the Transformer reads the files of the `task`.
    `predictors`, `ignore` and `categories` name columns of a table of outcomes (`risk.one_table`).
    `address` is the HOST:PORT at which partners reach the founder.
    """

    task: str = FORECAST
    modalities: Places = field(default_factory=dict)
    horizon: str | None = None
    publish_units: bool = False
    family: str | None = None
    privacy: str | None = None
    epsilon: float | None = None
    client: OwnClient = field(default_factory=OwnClient)
    plan: NetworkPlan = field(default_factory=NetworkPlan)
    predictors: Sequence[str] = ()
    ignore: Sequence[str] = ()
    categories: Sequence[str] = ()
    min_events: int | None = None
    address: str | None = None
