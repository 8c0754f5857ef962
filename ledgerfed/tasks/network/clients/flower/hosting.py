"""Takes an app through the rounds for one member, or for all members of a simulation.

Rules:
- a `step` is Flower's round: it counts certified models, so an aborted round is repeated under its number;
- a certified model is *concluded* once, before anybody trains from it: the strategy gets it as its aggregate,
  the members evaluate it, and `evaluate_fn` runs;
- training and that evaluation change a member's state. Any other evaluation gets the state and cannot
  change it.
"""

from __future__ import annotations

import math
import threading
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from ledgerfed.errors import FitError
from ledgerfed.protocol.network.basis import MAX_VALUES
from ledgerfed.tasks.network.clients.class_names import ClassNames
from ledgerfed.tasks.network.clients.client_calls import Array, Config, Metrics, Traits
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.flower.state import AppState
from ledgerfed.tasks.network.clients.learner import Evaluated
from ledgerfed.tasks.network.clients.round_config import SCORING, MemberConfig, called
from ledgerfed.tasks.network.clients.worker import WorkerClient
from ledgerfed.tasks.network.clients.worker_wire import Message

SERVER_PREFIX: Final = "server_"
"""Before the names of `evaluate_fn`'s metrics, among those of a member."""
_FIRST_NODE: Final = 2


@dataclass(eq=False)
class AppMember:
    """A member with its registry `index`; `config` replaces keys of what the strategy sends."""

    index: int = 0
    node_config: Config = field(default_factory=dict)
    config: MemberConfig = field(default_factory=dict)
    state: AppState = field(default_factory=AppState)


@dataclass(frozen=True, slots=True, eq=False)
class Survey:
    """What an app is, before any round.

    `model` is its first one by name; it is empty for a lone ClientApp with handlers. `plan` has the keys that
    its `strategy` maps to, and `notes` what has no counterpart; a lone ClientApp has neither. The
    strategy lets at least `fewest` nodes train, whatever its fraction is. `node_config` is what the member's
    options give. Only a founder has the `traits` and the `classes`.
    """

    model: dict[str, Array]
    strategy: str | None
    plan: dict[str, Any]
    notes: tuple[str, ...]
    mods: tuple[str, ...]
    evaluates: bool
    fewest: int
    node_config: Config
    traits: Traits | None = None
    classes: ClassNames | None = None


class HostedApp:
    """An app whose ServerApp and evaluations run in the worker `server`, and whose training in `trainer`.

    `nodes` is the number of the federation's members, and `rounds` that of its plan, or 0 for the app's own.
    Every method raises FitError with one line; after a RefusedAppError, each raises that again.
    """

    def __init__(
        self, server: WorkerClient, trainer: WorkerClient, members: Sequence[AppMember], nodes: int
    ) -> None:
        self._server, self._trainer = server, trainer
        self.members, self.nodes, self.rounds = members, nodes, 0
        self.names: list[str] = []
        """The names under which the app gets the model's arrays."""
        self.notes: dict[str, None] = {}
        """What members should know of the rounds so far, in order."""
        self._turn = threading.RLock()
        self._refusal: str | None = None
        self._replies: dict[int, tuple[int, Any]] = {}
        self._step = -1
        self._results: dict[int, dict[AppMember, Evaluated | FitError]] = {}

    def survey(self, *, founds: bool = False) -> Survey:
        """Run the ServerApp up to its strategy's start; for one who `founds`, try that strategy too."""
        head, arrays = self._ask("survey", founds=founds)
        self.names = head["names"]
        return Survey(
            model=dict(zip(self.names, arrays, strict=True)),
            strategy=head.get("strategy"),
            plan=head.get("plan", {}),
            notes=tuple(head["notes"]),
            mods=tuple(head["mods"]),
            evaluates=head["evaluates"],
            fewest=head.get("fewest", 0),
            node_config=head["node_config"],
            traits=self.traits(self.members[0], arrays) if founds and arrays else None,
            classes=self.class_names(self.members[0]) if founds else None,
        )

    def class_names(self, member: AppMember) -> ClassNames | None:
        """Return the names that a member's app states, if any."""
        head, _ = self._ask("classes", member=member)
        self.notes = self.notes | dict.fromkeys(head["notes"])
        return None if head["classes"] is None else tuple(head["classes"])

    def strict_classes(self, member: AppMember) -> bool:
        """Return whether a member's app asks to be refused if its class names differ."""
        return bool(self._ask("strict_classes", member=member)[0]["is_strict"])

    def traits(self, member: AppMember, model: Sequence[Array], *, is_pinned: bool = False) -> Traits:
        """Return `frozen_rest.app_traits` of a member's app, which is tried on this model."""
        config = called(member.config, 1) if callable(member.config) else dict(member.config)
        return Traits(**self._ask("traits", model, member, config=config, is_pinned=is_pinned)[0])

    def train(self, member: AppMember, step: int, model: list[Array]) -> tuple[list[Array], int, Metrics]:
        """Return a member's trained arrays, examples and metrics; `model` is concluded if it is new."""
        with self._turn:
            self.conclude(step - 1, model)
            instruction, _ = self._ask("instruction", step=step)
        head, arrays = self._call("train", member, step, model, keeps=True, **instruction)
        self._replies[member.index] = step, head["reply"]
        return arrays, head["examples"], head["metrics"]

    def evaluate(self, member: AppMember, step: int, model: list[Array]) -> Evaluated:
        """Return a member's result for any model; the loss is NaN only if the app gives none."""
        return _evaluated(self._call("evaluate", member, step, model, keeps=False)[0])

    def evaluate_certified(self, member: AppMember, step: int, model: list[Array]) -> Evaluated:
        """Return a member's result for the model after a step, with the metrics of `evaluate_fn`."""
        with self._turn:
            self.conclude(step, model)
            result = self._results.get(step, {}).get(member)
        if isinstance(result, FitError):
            raise result
        return result or self.evaluate(member, step, model)

    def conclude(self, step: int, model: list[Array]) -> None:
        """Conclude the model after a step, unless that or a later one is concluded; 0 is the first model."""
        with self._turn:
            if step <= self._step:
                return
            trained = sorted(self._replies.items())
            replies = [(_FIRST_NODE + index, reply) for index, (at, reply) in trained if at == step]
            self._tell_server("certified", model, step=step, replies=replies)
            self._step = step
            heads = {member: self._own_evaluation(member, step, model) for member in self.members if step}
            answered = ((one, head) for one, head in heads.items() if isinstance(head, dict) and head)
            replies = [(_FIRST_NODE + one.index, head["reply"]) for one, head in answered]
            central = self._tell_server("evaluated", replies=replies).get("metrics", {})
            of_server = {SERVER_PREFIX + name: value for name, value in central.items()}
            results = {
                member: head if isinstance(head, FitError) else _evaluated(head, of_server)
                for member, head in heads.items()
            }
            self._results = {step - 1: self._results.get(step - 1, {}), step: results}

    def finish(self) -> None:
        """Let the ServerApp end with the last concluded model, which it may save."""
        with self._turn:
            self._tell_server("finish")

    def require_accepted(self) -> None:
        """Raise RefusedAppError if a round has shown that the app cannot go on."""
        if self._refusal is not None:
            raise RefusedAppError(self._refusal)

    def _tell_server(self, ask: str, arrays: Sequence[Array] = (), **more: Any) -> dict[str, Any]:
        """Return the reply; a ServerApp that fails here leaves a note, and is started again when needed."""
        try:
            head = self._ask(ask, arrays, **more)[0]
        except RefusedAppError:
            raise
        except FitError as error:
            head = {"failure": str(error)}
        if head.get("failure"):
            self.notes = self.notes | {head["failure"]: None}
        return head

    def _own_evaluation(self, member: AppMember, step: int, model: list[Array]) -> dict[str, Any] | FitError:
        try:
            return self._call("evaluate", member, step, model, keeps=True)[0]
        except FitError as error:  # the member can still train
            return error

    def _call(
        self, kind: str, member: AppMember, step: int, model: list[Array], *, keeps: bool, **more: Any
    ) -> Message:
        """Return the ClientApp's reply without its state, which the member takes over if it `keeps` it."""
        before = member.state.records
        config = called(member.config, step) if callable(member.config) else dict(member.config)
        config |= {} if keeps else SCORING
        head, arrays = self._ask(
            kind,
            [*model, *before.values()],
            member,
            step=step,
            config=config,
            state=[*before],
            keeps=keeps,
            **more,
        )
        size = len(arrays) - len(head.get("state", ()))
        if keeps and head:
            member.state.apply(before, dict(zip(head["state"], arrays[size:], strict=True)))
        return head, arrays[:size]

    def _ask(
        self, ask: str, arrays: Sequence[Array] = (), member: AppMember | None = None, **more: Any
    ) -> Message:
        self.require_accepted()
        member = member or self.members[0]
        request = {
            "ask": ask,
            "nodes": self.nodes,
            "rounds": self.rounds,
            "names": self.names,
            "limit": MAX_VALUES,
            "node": _FIRST_NODE + member.index,
            "node_config": member.node_config,
        }
        what = f"the ClientApp's {ask}" if ask in ("train", "evaluate") else "the ServerApp"
        worker = self._trainer if ask == "train" else self._server
        head, returned = worker.ask_app(what, request | more, arrays)
        self._refusal = head.get("refused", self._refusal)
        self.require_accepted()
        return head, returned


def _evaluated(head: dict[str, Any], of_server: Metrics | None = None) -> Evaluated:
    loss = head.get("loss", math.nan)
    is_broken = "loss" in head and not math.isfinite(loss)
    metrics = head.get("metrics", {}) | (of_server or {})
    return Evaluated(math.inf if is_broken else loss, head.get("examples", 0), metrics)
