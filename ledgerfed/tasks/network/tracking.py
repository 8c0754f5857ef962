"""Sends the metrics of rounds to MLflow, through a process of its own (`mlflow_main`).

Rules:
- MLflow runs with its telemetry switched off, and is given one URI;
- a tracker that fails or hangs costs no round. That is said, and what waits is sent with the next metrics.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

from ledgerfed.display.text import visible
from ledgerfed.errors import ConfigurationError, shown_url, without_secrets
from ledgerfed.membership.tracking_uri import OFF, checked_tracking_uri, resolved_tracking_uri
from ledgerfed.transport.pins import proxy_for

NEEDS_MLFLOW: Final = "tracking needs MLflow; install ledgerfed with the extra `mlflow`, or leave mlflow out"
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

    @property
    def lineage(self) -> list[tuple[str, str]]:
        """Key and name of its parents, then its own."""
        return [*(self.parent.lineage if self.parent else ()), (self.key, self.name)]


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
        self._experiment = experiment
        self._say = say
        self._waiting: deque[dict[str, Any]] = deque()
        self._wake = threading.Event()
        self._is_closing = False
        self._is_given_up = False
        self._asked_at: float | None = None
        self._process: subprocess.Popen[bytes] | None = None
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
            now = round(time.time() * 1000)
            self._waiting.append(
                {"lineage": run.lineage, "step": number, "milliseconds": now, "values": named}
            )
        self._wake.set()

    def close(self) -> None:
        """Send what waits and end the runs, as long as the tracker answers."""
        self._is_closing = True
        self._wake.set()
        while self._thread.is_alive() and self._silence() <= PATIENCE:
            self._thread.join(0.1)
        self._is_given_up = True
        if self._process is not None:
            with suppress(BrokenPipeError), self._process as process:  # closes its pipes, and waits for it
                process.kill()
                self._thread.join()
        if numbers := [request["step"] for request in self._waiting]:
            self._tell(f"lacks metrics from round {min(numbers)} on; `history()` has them")

    def _silence(self) -> float:
        return 0.0 if (asked := self._asked_at) is None else time.monotonic() - asked

    def _tell(self, what: str) -> None:
        self._say(f"MLflow at {shown_url(self._uri)} {what}")

    def _work(self) -> None:
        has_failed = is_last = False
        while not is_last:
            self._wake.wait()
            self._wake.clear()
            is_last = self._is_closing
            failure = self._deliver(ends_runs=is_last)
            if failure is not None and not has_failed and not self._is_given_up:
                cause = visible(without_secrets(" ".join(failure.split()), self._uri))[:300]
                self._tell(f"fails, and the rounds go on; check that address: {cause}")
            has_failed = failure is not None

    def _deliver(self, *, ends_runs: bool) -> str | None:
        """Send what waits; return why that has failed, or None."""
        while self._waiting:
            if (failure := self._ask(self._waiting[0])) is not None:
                return failure
            self._waiting.popleft()
        return self._ask({}) if ends_runs and self._process is not None else None

    def _ask(self, request: Mapping[str, Any]) -> str | None:
        if self._is_given_up:
            return "it was given up"
        self._asked_at = time.monotonic()
        try:
            lines = [request]
            if self._process is None or self._process.poll() is not None:
                self._process = _started(self._uri)
                lines.insert(0, {"uri": self._uri, "experiment": self._experiment})
            assert self._process.stdin is not None
            assert self._process.stdout is not None
            self._process.stdin.writelines(json.dumps(line).encode() + b"\n" for line in lines)
            self._process.stdin.flush()
            answer = self._process.stdout.readline()
            failure: str | None = json.loads(answer) if answer else "the process that talks to it has ended"
        except OSError as error:
            failure = f"the process that talks to it is not running: {error.strerror}"
        self._asked_at = None
        return failure


def _started(uri: str) -> subprocess.Popen[bytes]:
    """Start the process; MLflow's own retries take minutes, during which nobody would hear of a failure."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("LEDGERFED_")}
    if uri.startswith(("http://", "https://")) and proxy_for(uri) is None:
        inherited = {name: value for name, value in inherited.items() if not name.lower().endswith("_proxy")}
    return subprocess.Popen(
        [sys.executable, "-P", "-m", f"{__package__}.mlflow_main"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        env={"MLFLOW_HTTP_REQUEST_MAX_RETRIES": "1", **inherited, "MLFLOW_DISABLE_TELEMETRY": "true"},
        start_new_session=True,  # Ctrl-C reaches the node, which then ends the runs
    )
