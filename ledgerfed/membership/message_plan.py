"""The founder's settings of a federation whose members exchange messages (`protocol.messages`)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.sum_plan import SumSettings
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.privacy import SECURE_SUM

MESSAGES: Final = "messages"
"""What listings give as the privacy mode of a plan of messages."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MessageSettings(SumSettings):
    """The settings of a task on a plan of messages; a subclass gives the `plan`.

    `epsilon` and `delta` are those that the plan declares, as decimal texts.
    """

    epsilon: str | None = None
    delta: str | None = None

    def plan(self) -> MessagePlan:
        """Return the plan, with the `epsilon` and `delta` of these settings."""
        raise NotImplementedError(f"{type(self).__name__} must define `plan`")

    def basis(self) -> bytes:
        return self.plan().to_bytes()

    def require_terms(self) -> None:
        if self.privacy is not None:
            raise InvalidValueError(
                f"the task {self.task_name()!r} exchanges messages and adds nothing up, so it has no use for "
                f"the privacy {SECURE_SUM}; leave that out"
            )
        SumSettings.require_terms(self)


def declares_epsilon(document: Mapping[str, object]) -> bool:
    """Return whether settings are written as `MessageSettings` with a budget; their task is not loaded."""
    has_budget = all(isinstance(document.get(name), str) for name in ("epsilon", "delta"))
    return has_budget and document.get("privacy") is None
