"""The privacy mode of a federation: who sees an update, and what that changes in a node's round.

Rules:
- there are two modes, open updates and secure sums, and the configuration in force says which applies;
- a node's roles ask the mode, and never the configuration's `privacy`;
- `node.secure` is imported when the first secure federation needs it, so an open one runs without HPKE.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Protocol

from ledgerfed.errors import ConfigurationError

if TYPE_CHECKING:
    from collections.abc import Callable

    from ledgerfed.node.context import NodeContext
    from ledgerfed.node.evidence_pool import Notebook
    from ledgerfed.node.task import NodeTask, Summands, TaskMaker
    from ledgerfed.protocol.configuration import FederationConfig
    from ledgerfed.protocol.evidence import RoundEvidence


class ModeSteps:
    """The steps that a mode adds to a node's round: none, unless a `NodeTask` that hides updates adds its."""

    def before_opening(self) -> None:
        """Do what precedes the member's opening, once other members confirm the seal."""

    def while_scored(self) -> None:
        """Do a validator's further part after the scores are anchored."""


class Mode(Protocol):
    """What the roles of a node ask of the privacy mode."""

    hides_updates: bool
    """Whether nobody sees a single update, so that none can be compared with an earlier one."""
    reveals_at_once: bool
    """Whether a validator publishes its scores with their commitment, since nobody gains by copying them."""

    def steps(self, config: FederationConfig, task: NodeTask) -> ModeSteps:
        """Return what the mode adds to a node's rounds; ConfigurationError: its task has another mode."""

    def anchorable(self, notebook: Notebook) -> RoundEvidence:
        """Return the score commitments that a relayer may anchor."""

    def is_complete(self, notebook: Notebook) -> bool:
        """Return whether a notebook has all that the mode adds to a round's evidence."""

    def extra_bytes(self, config: FederationConfig) -> int:
        """Return an upper limit for the bytes that the mode adds to a round's evidence."""


class OpenUpdates:
    """The `Mode` in which every member sees every update after the seal."""

    hides_updates = False
    reveals_at_once = False

    def steps(self, config: FederationConfig, task: NodeTask) -> ModeSteps:
        if isinstance(task, ModeSteps):
            raise unfit_task(config, "are open")
        return ModeSteps()

    def anchorable(self, notebook: Notebook) -> RoundEvidence:
        commitments = tuple(notebook.commitments[index] for index in sorted(notebook.commitments))
        return notebook.fragment(commitments=commitments)

    def is_complete(self, notebook: Notebook) -> bool:
        del notebook
        return True

    def extra_bytes(self, config: FederationConfig) -> int:
        del config
        return 0


def mode_of(config: FederationConfig) -> Mode:
    """Return the privacy mode of a configuration."""
    if config.privacy is None:
        return OpenUpdates()
    return _secure_sum()


def summing(summands: Callable[[NodeContext], Summands]) -> TaskMaker:
    """Return what makes the task of a node that hides these summands in secure sums."""
    from ledgerfed.node.secure.sums import NodeSums

    return lambda node: NodeSums(node, summands(node))


def unfit_task(config: FederationConfig, updates: str) -> ConfigurationError:
    """Return the error for a task that misfits the federation's updates, which `updates` describes."""
    return ConfigurationError(
        f"the updates of {config.name!r} {updates}, and this node's task makes others; "
        "start it with `ledgerfed up` or `ledgerfed join`"
    )


@cache
def _secure_sum() -> Mode:
    from ledgerfed.node.secure.mode import SecureSum

    return SecureSum()
