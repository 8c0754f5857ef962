"""A member's client in a process of its own, so that its crash or its endless loop costs one round.

The worker runs the member's own code with the member's rights: it is no sandbox.
"""

from __future__ import annotations

import os
import shutil
import signal
import sys
import tempfile
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final, Self

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.protocol.network.basis import MAX_VALUES
from ledgerfed.tasks.network.clients.client_calls import Array, Config, Metrics, Traits
from ledgerfed.tasks.network.clients.client_loading import names_folder, split_spec
from ledgerfed.tasks.network.clients.personal import PersonalFile
from ledgerfed.tasks.network.clients.worker_main import NO_NUMPY, OLD_PYTHON
from ledgerfed.tasks.network.clients.worker_process import WorkerProcess
from ledgerfed.tasks.network.clients.worker_wire import Message

TIMEOUT: Final = 3600.0
LEAST_TIME_TO_START: Final = 120.0
"""Seconds for imports and for loading data, however short the limit of a call is."""
_CHANGING: Final = ("fit", "evaluate", "distil")
"""The calls after which personal arrays are kept."""


class WorkerClient:
    """The client that `spec` names (`client_loading`), run under the interpreter `python`.

    The worker starts with the first call, and again with the first one after a crash or after a call that
    took more than `timeout` seconds. Calls wait for one another, and raise FitError with one line. The worker
    runs in `cwd`, against which relative paths are read. What the client prints, and its tracebacks,
    are appended to `log`; without one, prints go to standard error and a traceback to a temporary file.
    With a `personal` file, each worker begins with the personal arrays that the last one had.
    Unless it `is_simulated`, a `TorchClient` without a seed trains from a secret one.
    """

    def __init__(
        self,
        spec: str,
        python: Path | None = None,
        timeout: float = TIMEOUT,
        options: Mapping[str, Any] | None = None,
        *,
        cwd: Path | None = None,
        log: Path | None = None,
        is_simulated: bool = False,
    ) -> None:
        if not timeout > 0:
            raise InvalidValueError(f"a client's time limit is a positive number of seconds, got {timeout}")
        if not names_folder(spec):
            split_spec(spec)
        self.is_app = False
        """Whether the client is a Flower app, which answers only `ask_app`; known once it has started."""
        self.notes: tuple[str, ...] = ()
        """What the member should know of how its client was loaded."""
        self.parameter_names: list[str] | None = None
        """The names of what `get_parameters` last returned, if the client has any."""
        self.personal: PersonalFile | None = None
        self._start = {"call": "start", "spec": spec, "options": dict(options or {}), "limit": MAX_VALUES}
        self._start["is_simulated"] = is_simulated
        self._python, self._timeout, self._cwd, self._log = python, timeout, cwd, log
        self._tracebacks = log
        self._process: WorkerProcess | None = None
        self._turn = threading.Lock()
        self._closed = False
        self._class_names: list[str] | None = None
        self._strict_classes = False
        self.lacks_validation = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def start(self) -> None:
        """Load the client now, unless it is loaded; FitError: it cannot be."""
        with self._turn:
            self._require_worker()

    def close(self) -> None:
        """End the worker for good; a call under way in another thread raises FitError."""
        self._closed = True
        while not self._turn.acquire(timeout=0.05):
            if (process := self._process) is not None:
                process.kill()
        try:
            self._discard()
        finally:
            self._turn.release()

    def rest(self) -> None:
        """End the worker until the next call, unless one is under way."""
        if self._turn.acquire(blocking=False):
            try:
                self._discard()
            finally:
                self._turn.release()

    @property
    def class_names(self) -> list[str] | None:
        """The names that the client states, if any; reading them starts the worker."""
        self.start()
        return self._class_names

    @property
    def strict_classes(self) -> bool:
        """Whether the client asks to be refused if its class names differ."""
        self.start()
        return self._strict_classes

    @property
    def num_examples(self) -> int | None:
        """What the client says that `fit` will return, if it does; reading it starts the worker."""
        examples: int | None = self._call("num_examples", [], {})[0]["examples"]
        return examples

    def get_parameters(self, config: Config) -> list[Array]:
        """Return the arrays of the client's model."""
        head, arrays = self._call("get_parameters", [], config)
        self.parameter_names = head["names"]
        return arrays

    def worker_traits(self, config: Config, *, is_pinned: bool = False) -> Traits:
        """Return `CheckedClient.traits` of the client in the worker."""
        return Traits(**self._call("traits", [], config, is_pinned=is_pinned)[0])

    def load_personal(self) -> None:
        """Give a running client the personal arrays that their file holds now."""
        with self._turn:
            if self._process is not None and self._process.is_running:
                self._load_personal()

    def set_parameters(self, parameters: list[Array]) -> None:
        """Load a model into the client."""
        self._call("set_parameters", parameters, {"server_round": 0, "current_round": 0})

    def fit(self, parameters: list[Array], config: Config) -> tuple[list[Array], int, Metrics]:
        """Return the trained arrays, the number of examples and the metrics."""
        head, arrays = self._call("fit", parameters, config)
        return arrays, head["examples"], head["metrics"]

    def evaluate(self, parameters: list[Array], config: Config) -> tuple[float, int, Metrics]:
        """Return the loss, the number of examples and the metrics."""
        head, _ = self._call("evaluate", parameters, config)
        return head["loss"], head["examples"], head["metrics"]

    def predict(self, x: Array) -> Array:
        """Return the client's predictions for the examples `x`."""
        return self._call("predict", [x], {})[1][0]

    def distil(self, x: Array, targets: Array, config: Config) -> None:
        """Let the client learn the `targets` of the examples `x`."""
        self._call("distil", [x, targets], config)

    def configure(self, spec: str, number: int) -> Config:
        """Return what the function that `spec` names gives for a round (`config_loading`)."""
        with self._turn:
            self._require_worker()
            request = {"call": "configure", "spec": spec, "number": number}
            return dict(self._exchange("the config function", request, [], self._timeout)[0]["keys"])

    def ask_app(self, what: str, request: dict[str, Any], arrays: Sequence[Array]) -> Message:
        """Return a Flower app's reply (`flower.loaded`); `what` begins the line of a time-out or a crash."""
        with self._turn:
            self._require_worker()
            return self._exchange(what, {"call": "app", **request}, arrays, self._timeout)

    def _call(self, method: str, arrays: Sequence[Array], config: Config, **more: bool) -> Message:
        with self._turn:
            self._require_worker()
            keeps_personal = self.personal is not None and method in _CHANGING
            request = {"call": method, "config": config, "keeps_personal": keeps_personal, **more}
            limit = self._timeout if method != "traits" else max(self._timeout, LEAST_TIME_TO_START)
            head, returned = self._exchange(f"the client's {method}", request, arrays, limit)
            names = head.pop("personal", [])
            if self.personal is not None and names:
                self.personal.write(dict(zip(names, returned[-len(names) :], strict=True)))
            return head, returned[: len(returned) - len(names)]

    def _load_personal(self) -> None:
        if self.personal is None or not (kept := self.personal.read()):
            return
        request = {"call": "set_personal", "personal": [*kept]}
        try:
            self._exchange("the client's set_personal", request, [*kept.values()], LEAST_TIME_TO_START)
        except FitError as error:
            raise FitError(f"{error}, or move {self.personal.path} away to start afresh") from error

    def _require_worker(self) -> None:
        if self._closed:
            raise FitError("the client's worker has been stopped; make a new one")
        if self._process is not None and self._process.is_running:
            return
        self._discard()
        python = self._interpreter()
        try:
            self._process = WorkerProcess(python, self._cwd, self._log)
        except OSError as error:
            raise FitError(
                f"the client's worker cannot start: {error.strerror}: {error.filename or python}; correct "
                "that path or its rights"
            ) from error
        try:
            limit = max(self._timeout, LEAST_TIME_TO_START)
            head, _ = self._exchange(f"loading {self._start['spec']}", self._start, [], limit)
            self._load_personal()
        except FitError:
            self._discard()  # the member may correct the file before the next round
            raise
        self.is_app, self.notes = head["is_app"], tuple(head["notes"])
        self._class_names, self._strict_classes = head["classes"], head["strict_classes"]
        self.lacks_validation = head["lacks_validation"]

    def _interpreter(self) -> Path:
        if self._python is None:
            return Path(sys.executable)
        # Links stay as they are: a virtual environment's interpreter is one.
        path = ((self._cwd or Path()) / Path(self._python).expanduser()).absolute()
        found = shutil.which(path) or shutil.which(self._python)
        if found is None:
            raise FitError(f"there is no interpreter {path}; name the python of the client's environment")
        return Path(found).absolute()

    def _exchange(self, what: str, request: dict[str, Any], arrays: Sequence[Array], limit: float) -> Message:
        assert self._process is not None
        printed = f" (its output is in {self._log})" if self._log else ""
        try:
            head, returned = self._process.exchange(request, arrays, limit)
        except TimeoutError:
            self._discard()
            raise FitError(
                f"{what} took more than {limit:g} s and was stopped; let it do less, or raise its time limit"
                f"{printed}"
            ) from None
        except EOFError:
            raise FitError(self._ending(what, self._discard()) + printed) from None
        if "error" in head:
            raise FitError(head["error"] + self._kept(head["traceback"]))
        return head, returned

    def _discard(self) -> int:
        process, self._process = self._process, None
        return process.close() if process else 0

    def _ending(self, what: str, code: int) -> str:
        python = self._python or sys.executable
        if self._closed:
            return f"{what} was stopped with its worker"
        if code == NO_NUMPY:
            return f"{python} has no numpy; install it there, or name the client's own interpreter"
        if code == OLD_PYTHON:
            return f"{python} is older than Python 3.10; name a newer interpreter"
        if code >= 0:
            return f"{what} ended {python} with the exit code {code}; run the client by itself to see why"
        name = signal.strsignal(-code)
        return f"{what} crashed with signal {-code} ({name}); check its memory and its native libraries"

    def _kept(self, traceback: str) -> str:
        """Store a traceback, and return the words that tell where it is."""
        if not traceback:
            return ""
        try:
            if self._tracebacks is None:
                descriptor, name = tempfile.mkstemp(".log", "ledgerfed-client-")
                os.close(descriptor)
                self._tracebacks = Path(name)
            with self._tracebacks.open("a", encoding="utf-8", errors="backslashreplace") as file:
                file.write(traceback)
        except OSError as error:
            return f" (its traceback could not be stored: {error.strerror})"
        return f" (the traceback is in {self._tracebacks})"
