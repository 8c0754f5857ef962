"""A certified round of a plug-in task on each scheme. No package provides the task."""

from __future__ import annotations

import re
from dataclasses import replace
from functools import cache, partialmethod
from importlib.metadata import EntryPoint, entry_points

from ledgerfed.protocol.task import TaskId
from support.histories.audited_federation import Walk, make_config
from support.histories.network_walk import NetworkWalk
from support.histories.risk_walk import RiskWalk
from support.histories.sum_walk import SumWalk, of_forecasts

TOY = TaskId("toy", "1")
NOT_VERIFIED = "task toy 1 is a plug-in; the meaning of its model is not verified"
OF_BUILT_IN_TASKS = re.compile(
    r"forecast|\brisks?\b|odds|medical|neural|\bmachines\b|hold-out|own tables|series behind", re.IGNORECASE
)


class _Information(Walk):
    def __init__(self, config=None, **options):
        super().__init__(replace(config or make_config(), task=TOY, rules=7), **options)


class _Newton(RiskWalk, _Information):
    pass


class _Vector(NetworkWalk, _Information):
    pass


class _Summed(SumWalk, _Information):
    pass


WALKS = {
    "information": _Information,
    "newton": _Newton,
    "vector": _Vector,
    "summed information": lambda: _Summed(of_forecasts()),
    "summed newton": _Summed,
}


@cache
def plug_in_walk(scheme: str) -> Walk:
    """Return a federation after two certified rounds, about which nothing can change any more."""
    walk = WALKS[scheme]()
    walk.run_round()
    walk.run_round()
    walk.mine(walk.config.windows.challenge + 1)
    return walk


def loaded_tasks(monkeypatch) -> list[str]:
    """Return a list that gets the name of each task whose entry point is loaded from now on."""
    loaded = []

    def watched(point, load):
        if point.group == "ledgerfed.tasks":
            loaded.append(point.name)
        return load(point)

    # Once a library has imported the backport importlib_metadata, installed entry points are of its class.
    for kind in {EntryPoint, *map(type, entry_points(group="ledgerfed.tasks"))}:
        monkeypatch.setattr(kind, "load", partialmethod(watched, kind.load))
    return loaded
