"""The released value with the options of `init`; today each task declares its own.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.proposal import Written
from ledgerfed.options import Scope
from ledgerfed.protocol.task import FORECAST
from ledgerfed.sdk import init
from ledgerfed.sdk.task_options import chosen_among


@dataclass(frozen=True, slots=True)
class Wanted:
    """The options of `init` that choose task and model."""

    task: str = FORECAST
    modalities: Places = field(default_factory=dict)
    horizon: str | None = None
    publish_units: bool = False
    family: str | None = None
    privacy: str | None = None
    epsilon: float | None = None
    client: OwnClient = field(default_factory=OwnClient)
    plan: NetworkPlan = field(default_factory=NetworkPlan)


def write_task_settings(
    file: Path, source: Source, name: str | None, members: int, wanted: Wanted, tell: Reporter | None = None
) -> Written:
    """Write the settings for the task that is `wanted`."""
    given = {key: getattr(wanted, key) for key in ("horizon", "publish_units", "family", "epsilon")}
    today = init.Wanted(
        task=wanted.task,
        privacy=wanted.privacy,
        modalities=wanted.modalities,
        client=wanted.client,
        chosen=chosen_among(given | wanted.plan.as_written(), Scope.FOUNDING),
    )
    return init.write_task_settings(file, source, name, members, today, tell)
