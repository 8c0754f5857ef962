"""The released members of `NodeContext`, and roles that are given the whole context instead of its parts."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from inspect import signature
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.compat.notes import warn
from ledgerfed.node.rounds.challenger import Challenger
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.recovery import Recovery
from ledgerfed.node.rounds.relayer import Relayer
from ledgerfed.node.rounds.round_trigger import NewData
from ledgerfed.node.rounds.statements import Statements
from ledgerfed.node.rounds.trainer import Trainer
from ledgerfed.node.rounds.validator import Validator
from ledgerfed.node.rounds.witnesses import Witnesses

if TYPE_CHECKING:
    from ledgerfed.node.rounds.task import NodeTask
    from ledgerfed.tasks.forecast.local_data import OwnRows
    from ledgerfed.tasks.forecast.min_cohort import SeriesBehind
    from ledgerfed.tasks.forecast.model.training.update import UpdateMaker

MEMBERS: Final = {
    "chain": "config view head obstacle is_validator rank",
    "inbox": "notebook last_notebook proposals reading max_evidence_bytes",
    "timing": "quorum_since may_relay may_propose should_wait",
    "signing": "silent remembered record recalled signed secret_salt",
    "publisher": "is_due publish_with_backoff repeat_for publish_evidence propose",
    "listener": "listen find_sealed_set ask_validators",
    "fetcher": "fetch ask has has_payload round_input",
    "reporter": "actions_taken report note sent",
}
"""For each part of a `NodeContext`, the released members that it has today."""
_INBOX_NAMES: Final = {"notebook": "pool", "last_notebook": "last_pool"}
"""Released warnings have recommended these attributes of an `Inbox`, which has other names for them today."""
ROLES: Final = (Challenger, NewData, Recovery, Relayer, Statements, Trainer, Validator, Witnesses)
_PLACES: Final = {
    **{part: part for part in (*MEMBERS, "archive")},
    **{port: f"ports.{port}" for port in ("ledger", "transport", "blobs")},
}
"""Where a `NodeContext` has the argument of a role, by the parameter's name."""


def _forecasting(*args: Any, **named: Any) -> NodeTask:
    from ledgerfed.tasks.forecast.learner import NodeForecasting

    return NodeForecasting.of(*args, **named)


def _of_news(node: NodeContext, rows: OwnRows, behind: SeriesBehind, enough: int) -> tuple[object, ...]:
    return (_forecasting(node, rows, behind, enough=enough),)


def _of_validator(node: NodeContext, rows: OwnRows) -> tuple[object, ...]:
    return (_forecasting(node, rows),)


def _of_trainer(
    node: NodeContext,
    _rows: OwnRows,
    _behind: SeriesBehind,
    _witnesses: Witnesses,
    _statements: Statements,
    _make_update: UpdateMaker,
    _sat_out: bytes = b"",
) -> tuple[object, ...]:
    return _forecasting(node, _rows, _behind, _make_update), _witnesses, _statements, _sat_out


_WITH_TASK: Final[dict[type, Callable[..., tuple[object, ...]]]] = {
    NewData: _of_news,
    Validator: _of_validator,
    Trainer: _of_trainer,
}
"""For each role that was given rows and is given a task today: today's arguments, from the released ones."""


def keep_context() -> None:
    """Give `NodeContext` its released members, and let each role take a context as its first argument."""
    for part, names in MEMBERS.items():
        for name in names.split():
            setattr(NodeContext, name, _member(part, name))
    for released, today in _INBOX_NAMES.items():
        setattr(Inbox, released, _alias(today))
    for role in ROLES:
        take_context(role)


def _alias(name: str) -> property:
    return property(attrgetter(name), lambda inbox, value: setattr(inbox, name, value))


def _member(part: str, name: str) -> property:
    def holder(node: NodeContext) -> Any:
        warn(f"NodeContext.{name}", f"{part}.{_INBOX_NAMES.get(name, name)}", stacklevel=3)
        return getattr(node, part)

    return property(
        lambda node: getattr(holder(node), name), lambda node, value: setattr(holder(node), name, value)
    )


def take_context(role: Any) -> None:
    """Let a role take a `NodeContext` in place of the parts that its constructor names."""
    today = role.__init__
    names = [name.removeprefix("_") for name in signature(role).parameters]
    parts = [_PLACES[name] for name in names if name in _PLACES]

    @wraps(today)
    def init(self: Any, *args: Any, **named: Any) -> None:
        args = (*(named.pop(key) for key in ("node", "_node") if key in named), *args)
        if args and isinstance(args[0], NodeContext):
            warn(f"{role.__name__}(node)", f"the node's {', '.join(parts)}")
            if role in _WITH_TASK:
                args, named = (args[0], *_WITH_TASK[role](*args, **named)), {}
            args = (*attrgetter(*parts)(args[0]), *args[1:])
        today(self, *args, **named)

    role.__init__ = init
