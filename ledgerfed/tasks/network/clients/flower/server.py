"""Runs an app's ServerApp in step with the certified rounds.

Rules:
- the ServerApp has a thread, but runs only while a caller waits for it. It pauses before its strategy starts,
  and whenever the strategy aggregates;
- its round, the `step`, counts certified rounds. Its aggregate of each is the certified model;
- a step whose model it is not given passes without aggregate and without `evaluate_fn`. So after a restart
  the strategy still configures every round in turn, and a schedule comes out the same.
"""

from __future__ import annotations

import copy
import queue
import threading
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final

from flwr import app as flower

from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.client_calls import Metrics, members_code
from ledgerfed.tasks.network.clients.flower.aggregation import aggregate, refusal
from ledgerfed.tasks.network.clients.flower.dialects import EVALUATE, TRAIN, Reply
from ledgerfed.tasks.network.clients.flower.grid import RUN_ID, LocalGrid
from ledgerfed.tasks.network.clients.flower.records import (
    Content,
    content_of,
    copied,
    is_same_model,
    numbers_in,
)
from ledgerfed.tasks.network.clients.flower.refusal import RefusedAppError
from ledgerfed.tasks.network.clients.flower.starts import Central, Start, Terms, watch_starts
from ledgerfed.tasks.network.clients.flower.strategies import SUPPORTED

_START: Final = "start"
_END: Final = "end"


class ServerRun:
    """One run of a ServerApp among so many `nodes`; it is made once the strategy is about to start.

    `first` gives the first model if the strategy has none. `metrics` and `failure` are the results of
    `evaluate_fn` for the last model. Any method raises FitError if the ServerApp fails; the run is over then.
    """

    def __init__(
        self, app: Any, run_config: dict[str, Any], nodes: int, *, first: Callable[[], Any], central: bool
    ) -> None:
        self._grid = LocalGrid(nodes)
        self._calls_central = central
        self._paused: queue.SimpleQueue[tuple[str, FitError | None]] = queue.SimpleQueue()
        self._resumed: queue.SimpleQueue[Sequence[Reply]] = queue.SimpleQueue()
        self._start: Start | None = None
        self._at, self._step = _START, 0
        self._model: Any = None
        self._trainings: dict[int, Content] = {}
        self._evaluation: Content | None = None
        self.metrics: Metrics = {}
        self.failure: str | None = None
        watch_starts(self._starting)
        context = flower.Context(RUN_ID, 1, {}, flower.RecordDict(), dict(run_config))
        threading.Thread(target=self._run, args=(app, context), name="ServerApp", daemon=True).start()
        self._wait()
        if self._start is None:
            raise RefusedAppError(f"the ServerApp ends without starting a strategy; start {SUPPORTED}")
        self.start: Start = self._start
        self.first: Any = self.start.first if self.start.first is not None else first()
        self.rounds: int = self.start.rounds
        """How many rounds the strategy runs; this may be set until it has begun."""

    @property
    def has_begun(self) -> bool:
        """Whether the strategy runs, or has run."""
        return self._at != _START

    def have_nodes(self, nodes: int) -> None:
        """Show the strategy so many nodes, or as many as it would otherwise wait for."""
        self._grid.nodes = max(
            nodes, *(getattr(self.start.strategy, name) for name in self.start.api.minimums)
        )

    def _sample_size(self, nodes: int) -> int:
        """Return how many of so many nodes Flower lets train in a round."""
        api, strategy = self.start.api, self.start.strategy
        return max(int(nodes * getattr(strategy, api.fraction)), int(getattr(strategy, api.minimums[0])))

    def training(self, step: int) -> Content:
        """Return what the strategy sends for training; after the app's last round, as in that one."""
        step = min(step, self.rounds)
        self._skip_to(step)
        if step not in self._trainings:
            raise RefusedAppError(
                f"the ServerApp ended after {self._step} of {self.rounds} rounds, and the members go on; let "
                "it run all, and stop early with `patience`"
            )
        return self._trainings[step]

    def evaluation(self) -> Content:
        """Return what the strategy last sent for evaluation, or else what it would send in round 1."""
        if self._evaluation is None:
            twin = copy.copy(self.start.strategy)
            twin.fraction_evaluate = 1.0
            with members_code("the strategy's configure_evaluate"):
                instructions = list(self.start.evaluation(twin, copied(self.first)))
            if not instructions:
                raise FitError("the strategy has sent no model for evaluation yet, so none can be scored")
            self._evaluation = content_of(self.start.api.sent(EVALUATE, instructions[0]), "the strategy")
        return self._evaluation

    def certified(self, step: int, model: Any, replies: Sequence[Reply]) -> None:
        """Give the strategy the model after a step (0: the first one), and the `replies` to training."""
        self.metrics, self.failure = {}, None
        self._skip_to(step)
        if (self._at, self._step) == (TRAIN if step else _START, step):
            self._model = model
            self._resume(replies)

    def evaluated(self, replies: Sequence[Reply]) -> None:
        """Give the strategy the replies to its evaluation, if it waits for them."""
        if self._at == EVALUATE:
            self._resume(replies)

    def finish(self) -> None:
        """Let the ServerApp run to its end, with the last model that it was given."""
        self._skip_to(self.rounds + 1)

    def _skip_to(self, step: int) -> None:
        while self._at != _END and self._step < step:
            self._model = None
            self._resume(())

    def _resume(self, replies: Sequence[Reply]) -> None:
        self._resumed.put(replies)
        self._wait()

    def _wait(self) -> None:
        self._at, error = self._paused.get()
        if error is not None:
            raise error

    # The methods below run in the ServerApp's thread.

    def _run(self, app: Any, context: Any) -> None:
        try:
            with members_code("the ServerApp"):
                app(self._grid, context)
        except FitError as error:
            self._paused.put((_END, error))
        else:
            self._paused.put((_END, None))

    def _pause(self, at: str) -> Sequence[Reply]:
        self._grid.configured = None
        self._paused.put((at, None))
        return self._resumed.get()

    def _starting(self, start: Start) -> Terms:
        if self._start is not None:
            raise RefusedAppError("the ServerApp starts a second strategy; make a study of each")
        self._start = start
        api, strategy = start.api, start.strategy
        self._pause(_START)
        for kind in (TRAIN, EVALUATE):
            configure = getattr(strategy, api.configure[kind])
            setattr(strategy, api.configure[kind], partial(self._configure, kind, configure))
        setattr(strategy, api.aggregate[TRAIN], self._aggregate_training)
        setattr(strategy, api.aggregate[EVALUATE], self._aggregate_evaluation)
        central = partial(self._central, start.central) if start.central and self._calls_central else None
        return Terms(self.rounds, copied(self.first if self._model is None else self._model), central)

    def _configure(self, kind: str, configure: Any, /, *given: Any, **named: Any) -> list[Any]:
        api, strategy = self.start.api, self.start.strategy
        if self._grid.configured == TRAIN:
            raise refusal(strategy, "start", "combines the updates itself")
        instructions = list(configure(*given, **named))
        self._grid.configured = kind
        contents = [self._checked(kind, one) for one in instructions]
        what = f"the app's {type(strategy).__name__}.{api.configure[kind]}"
        if any(content != contents[0] for content in contents):
            raise RefusedAppError(
                f"{what} sends its nodes different messages; send all the same, and give each member its own "
                "values as node config"
            )
        if kind == EVALUATE:
            self._evaluation = contents[0] if contents else self._evaluation
        elif not contents or len(contents) != self._sample_size(self._grid.nodes):
            raise RefusedAppError(
                f"{what} chooses {len(contents)} of {self._grid.nodes} nodes itself, and the ledger draws "
                f"them here; set {api.fraction} instead"
            )
        else:
            self._step += 1
            self._trainings[self._step] = contents[0]
        return instructions[:1]

    def _checked(self, kind: str, instruction: Any) -> Content:
        api = self.start.api
        records = api.sent(kind, instruction)
        content = content_of(records, "the strategy")
        sent = next(iter(records.array_records.values()), None)
        if sent is None or (self._model is not None and not is_same_model(sent, self._model)):
            raise refusal(self.start.strategy, api.configure[kind], "sends another model than the aggregate")
        return content

    def _aggregate_training(self, *_: Any, **__: Any) -> Any:
        replies = self._pause(TRAIN)
        api, strategy = self.start.api, self.start.strategy
        if not replies:
            return api.aggregated(strategy, self._model, ())
        return aggregate(api, strategy, self._step, replies, self._model)

    def _aggregate_evaluation(self, *_: Any, **__: Any) -> Any:
        replies = self._pause(EVALUATE)
        api, strategy = self.start.api, self.start.strategy
        if not replies:
            return api.unevaluated()
        own = getattr(type(strategy), api.aggregate[EVALUATE])
        return own(strategy, self._step, *api.answers(EVALUATE, self._step, replies))

    def _central(self, evaluate: Central, /, *given: Any, **named: Any) -> Any:
        if self._model is None:
            return None
        try:
            with members_code("the ServerApp's evaluate_fn"):
                result = evaluate(*given, **named)
        except FitError as error:  # a member may lack the server's data, and can still train
            self.failure = f"{error}, or leave evaluate_fn out with the option evaluate_fn=false"
            return None
        is_legacy = isinstance(result, tuple)
        self.metrics = numbers_in({"loss": result[0], **result[1]} if is_legacy else result or {})
        return result
