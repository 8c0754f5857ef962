"""Which task a federation runs.

A task is settings, files, training and results. No round is decided by it: that is the scheme's part, which
the configuration calls `exchange`. A configuration names its task in the key `task`. The documents of the
first four tasks have no such key, and their task follows from what they hold.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.network.basis import NETWORK
from ledgerfed.protocol.update import Exchange

FORECAST: Final = "forecast"
RISK: Final = "risk"
TRANSFORMER: Final = "transformer"
STATISTICS: Final = "statistics"
LINKED: Final = "linked"
CONSORTIUM: Final = "consortium"
"""The task of a federation that has no study on its own contract."""
IMPLIED: Final = (FORECAST, RISK, NETWORK, TRANSFORMER)
"""The tasks that a configuration does not name."""
BUILT_IN: Final = (*IMPLIED, STATISTICS, LINKED, CONSORTIUM)
"""The tasks that come with ledgerfed; any other is a plug-in."""
_OF_SCHEME: Final = {
    Exchange.INFORMATION: FORECAST,
    Exchange.PREDICTIONS: FORECAST,
    Exchange.NEWTON: RISK,
    Exchange.VECTOR: NETWORK,
}
_NAME: Final = re.compile("[a-z][a-z0-9_-]{0,39}")
_VERSION: Final = re.compile("[0-9][0-9A-Za-z.]{0,19}")


@dataclass(frozen=True, slots=True)
class TaskId(Record):
    """The name of a task's entry point, and the version of its meaning, which all members must share."""

    name: str
    version: str

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not _NAME.fullmatch(self.name):
            raise InvalidValueError(
                f"a task's name has up to 40 small letters, digits, - and _, got {self.name!r:.80}"
            )
        if self.name in IMPLIED:
            raise InvalidValueError(f"a configuration has one spelling: leave out task if it is {self.name}")
        if not _VERSION.fullmatch(self.version):
            raise InvalidValueError(f'a task\'s version is a text such as "1.0", got {self.version!r:.80}')

    def __str__(self) -> str:
        return f"{self.name} {self.version}"

    @property
    def is_plug_in(self) -> bool:
        """Whether the task comes from another package."""
        return self.name not in BUILT_IN


def implied_task(exchange: Exchange, *, has_builtin_model: bool) -> str:
    """Return the task of a configuration that names none."""
    return TRANSFORMER if has_builtin_model else _OF_SCHEME[exchange]


def task_in_settings(document: object) -> object:
    """Return the task that a founder's file, or the settings that partners receive, stand for.

    It is what the document says, and may be no name at all.
    """
    if not isinstance(document, dict) or "task" not in document:
        return FORECAST
    basis = document.get("basis")
    has_builtin_model = "transformer" in document or (isinstance(basis, dict) and basis.get("builtin"))
    if document["task"] == NETWORK and has_builtin_model:
        return TRANSFORMER
    return document["task"]
