"""Sends the metrics of rounds to MLflow, from a thread of its own.

Rules:
- MLflow is imported only here, with its telemetry switched off, and is given one URI;
- a run is found again by its tag, so a restarted node continues its own;
- a tracker that fails or hangs costs no round. That is said, and what waits is sent with the next metrics.
"""

from __future__ import annotations

import os
import re
import threading
import time
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

from ledgerfed.display.text import visible
from ledgerfed.errors import ConfigurationError, shown_url, without_secrets
from ledgerfed.membership.tracking_uri import OFF, checked_tracking_uri, resolved_tracking_uri

NEEDS_MLFLOW: Final = "tracking needs MLflow; install ledgerfed with the extra `mlflow`, or leave mlflow out"
RUN_TAG: Final = "ledgerfed.run"
MOST_WAITING: Final = 10_000
PATIENCE: Final = 30.0
"""Seconds without an answer after which a tracker counts as silent, and the end no longer waits for it."""
_UNFIT: Final = re.compile(r"[^\w.\- ]|^[. ]|[. ]$")
"""What MLflow refuses in a metric's name, on some system."""


@dataclass(frozen=True, slots=True)
class TrackedRun:
    """A run in MLflow, with the `name` that people see; its `key` has only letters, digits and slashes."""

    key: str
    name: str
    parent: TrackedRun | None = None


@dataclass(frozen=True, slots=True)
class _Step:
    run: TrackedRun
    number: int
    milliseconds: int
    values: Mapping[str, float]


def require_mlflow(uri: str | None) -> None:
    """Raise ConfigurationError if a member wants tracking, and MLflow is not installed."""
    if uri not in (None, OFF) and find_spec("mlflow") is None:
        raise ConfigurationError(NEEDS_MLFLOW)


def tracked_name(stage: str, metric: str) -> str:
    """Return a name such as `evaluate/accuracy`; a letter that MLflow refuses becomes its code, as `_28_`."""
    return f"{stage}/{_UNFIT.sub(lambda found: f'_{ord(found[0]):x}_', metric) or '_'}"


class Tracker:
    """The runs of one `experiment` at a `uri`; `say` is told what goes wrong, from any thread."""

    def __init__(self, uri: str, experiment: str, say: Callable[[str], None]) -> None:
        """Begin the thread; InvalidValueError: the URI is none. ConfigurationError: MLflow is missing."""
        self._uri = resolved_tracking_uri(checked_tracking_uri(uri), Path.cwd())
        require_mlflow(uri)
        os.environ["MLFLOW_DISABLE_TELEMETRY"] = "true"
        self._experiment = experiment
        self._say = say
        self._waiting: deque[_Step] = deque()
        self._wake = threading.Event()
        self._is_closing = False
        self._has_failed = False
        self._asked_at: float | None = None
        self._client: Any = None
        self._run_ids: dict[TrackedRun, str] = {}
        self._thread = threading.Thread(target=self._work, name="mlflow", daemon=True)
        self._thread.start()

    def send(self, run: TrackedRun, number: int, stage: str, values: Mapping[str, float]) -> None:
        """Queue the metrics of a round's stage, with the round's number as their step."""
        if self._silence() > PATIENCE:
            self._tell(f"has not answered for {PATIENCE:.0f} s; the rounds go on, and their metrics wait")
        if len(self._waiting) >= MOST_WAITING:
            self._tell(f"gets no newer metrics while {MOST_WAITING:,} wait; `history()` has them")
        elif values:
            named = {tracked_name(stage, name)[:250]: value for name, value in values.items()}
            self._waiting.append(_Step(run, number, round(time.time() * 1000), named))
        self._wake.set()

    def close(self) -> None:
        """Send what waits and end the runs, as long as the tracker answers."""
        self._is_closing = True
        self._wake.set()
        while self._thread.is_alive() and self._silence() <= PATIENCE:
            self._thread.join(0.1)
        if numbers := [step.number for step in self._waiting.copy()]:
            self._tell(f"lacks metrics from round {min(numbers)} on; `history()` has them")

    def _silence(self) -> float:
        return 0.0 if (asked := self._asked_at) is None else time.monotonic() - asked

    def _tell(self, what: str) -> None:
        self._say(f"MLflow at {shown_url(self._uri)} {what}")

    def _work(self) -> None:
        is_last = False
        while not is_last:
            self._wake.wait()
            self._wake.clear()
            is_last = self._is_closing
            try:
                self._deliver(ends_runs=is_last)
            except Exception as error:  # noqa: BLE001 - MLflow raises those of its drivers, too
                if not self._has_failed:
                    cause = visible(without_secrets(" ".join(str(error).split()), self._uri))[:200]
                    self._tell(f"fails, and the rounds go on; check that address: {cause}")
                self._has_failed = True
            else:
                self._has_failed = False
            self._asked_at = None

    def _deliver(self, *, ends_runs: bool) -> None:
        from mlflow import MlflowClient
        from mlflow.entities import Metric

        while self._waiting:
            self._asked_at = time.monotonic()
            self._client = self._client or MlflowClient(self._uri, registry_uri=self._uri)
            step = self._waiting[0]
            metrics = [
                Metric(name, value, step.milliseconds, step.number) for name, value in step.values.items()
            ]
            self._client.log_batch(self._run_id(step.run), metrics, synchronous=True)
            self._waiting.popleft()
        for run_id in self._run_ids.values() if ends_runs else ():
            self._asked_at = time.monotonic()
            self._client.update_run(run_id, status="FINISHED")

    def _run_id(self, run: TrackedRun) -> str:
        if run in self._run_ids:
            return self._run_ids[run]
        client = self._client
        known = client.get_experiment_by_name(self._experiment)
        experiment = known.experiment_id if known else client.create_experiment(self._experiment)
        if earlier := client.search_runs([experiment], f"tags.`{RUN_TAG}` = '{run.key}'", max_results=1):
            found = earlier[0]
            client.update_run(found.info.run_id, status="RUNNING")
        else:
            tags = {RUN_TAG: run.key}
            if run.parent is not None:
                tags["mlflow.parentRunId"] = self._run_id(run.parent)
            found = client.create_run(experiment, tags=tags, run_name=run.name)
        self._run_ids[run] = str(found.info.run_id)
        return self._run_ids[run]
