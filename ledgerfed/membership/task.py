"""The registered tasks."""

from __future__ import annotations

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.protocol.task import FORECAST, RISK


def require_task(task: object) -> str:
    """Return the name of a task; InvalidValueError: there is no such task."""
    if task not in (FORECAST, RISK, NETWORK):
        raise InvalidValueError(f'task is "{FORECAST}", "{RISK}" or "{NETWORK}", got {task!r}')
    return str(task)


class TaskSettings: ...


def load_task(name: object) -> TaskSettings:
    raise NotImplementedError


def task_of_federation(config: object) -> TaskSettings:
    raise NotImplementedError
