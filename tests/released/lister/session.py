"""Runs commands with `--json`, and keeps as facts which keys they print and which variables they read."""

from __future__ import annotations

import io
import json
import os
import queue
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import chdir, contextmanager, redirect_stderr, redirect_stdout, suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import httpx
from released.lister.facts import Facts, add
from support.harness.preloaded import PROGRAM, popen

from ledgerfed.cli.app import run

WAIT_SECONDS = 200
"""So long a process may take to say what is awaited."""
_TYPES = {bool: "boolean", int: "number", float: "number", str: "string", list: "array", dict: "object"}
_DATA = re.compile(r"[\d.]+|0x[0-9a-fA-F]+")
"""Keys that are data and no names: numbers, addresses and hashes."""
_TALLY = ("_reasons", ".parameters")
"""An object whose name ends so holds what was counted or fitted in one run: its keys are data, too."""


class CommandFailedError(AssertionError):
    """A command line of a scenario has failed, or has not said what it should."""


class Session:
    """One scenario's commands, run in `folder`; each fact's subject begins with the scenario's name."""

    def __init__(self, scenario: str, folder: Path) -> None:
        self.scenario, self.folder = scenario, folder
        self.facts: Facts = {}

    def run(self, command: str, *arguments: object, **environment: str) -> Any:
        """Run a command that ends by itself, in this process; return the last document that it prints."""
        words, out, err = _words(command, arguments), io.StringIO(), io.StringIO()
        with (
            chdir(self.folder),
            patch.dict(os.environ, environment),
            redirect_stdout(out),
            redirect_stderr(err),
            self._noting_variables(),
        ):
            code = run(words)
        if code or not out.getvalue():
            raise CommandFailedError(f"`ledgerfed {' '.join(words)}` ends with {code}: {err.getvalue()}")
        document = json.loads(out.getvalue().splitlines()[-1])
        self.note("json", command, document)
        return document

    def note_exit_code(self, line: str) -> None:
        """Run a command line that may fail, in this process, and keep its exit code."""
        with chdir(self.folder), redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
            self.facts[f"ends {self.scenario}: {line}"] = str(run(line.split()))

    def note_status(self, case: str, response: httpx.Response) -> None:
        """Keep the status code of a response; `case` says who has asked, or what is wrong."""
        request = response.request
        target = re.sub(r"0x[0-9a-fA-F]{40}", "ADDRESS", request.url.raw_path.decode())
        self.facts[f"status {self.scenario}: {request.method} {target} ({case})"] = str(response.status_code)

    @contextmanager
    def start(self, command: str, *arguments: object, **environment: str) -> Iterator[Process]:
        """Run a command that goes on, as a process, and end it afterwards with Ctrl-C."""
        process = Process(self, command, _words(command, arguments), environment)
        try:
            yield process
        finally:
            process.end()

    def note(self, kind: str, source: str, value: object, place: str = "$") -> None:
        """Keep each key of a JSON value, with the type of what it holds."""
        types = [] if value is None else [_TYPES[type(value)]]
        add(self.facts, f"{kind} {self.scenario}: {source} {place}", *types)
        if isinstance(value, dict) and not place.endswith(_TALLY):
            for key, inner in value.items():
                self.note(kind, source, inner, f"{place}.{'N' if _DATA.fullmatch(key) else key}")
        elif isinstance(value, list):
            for inner in value:
                self.note(kind, source, inner, f"{place}[]")

    def note_table(self, source: str, table: Any) -> None:
        """Keep the columns of a data frame."""
        self.note("answer", source, dict.fromkeys(map(str, table.columns)))

    def note_served(self, url: str, resource: str | None, pages: Iterable[str]) -> None:
        """Keep what OpenAPI does not describe: a resource, names and labels of metrics, that pages answer."""
        with httpx.Client(base_url=url, timeout=WAIT_SECONDS, trust_env=False) as client:
            if resource is not None:
                self.note("answer", f"GET {resource}", client.get(resource).json())
            for name, labels in re.findall(r"(?m)^(\w+)(\{.*\})? ", client.get("/metrics").text):
                self.note("answer", f"GET /metrics {name}", dict.fromkeys(re.findall(r'(\w+)="', labels)))
            for page in pages:
                if client.get(page).is_success:
                    self.note("answer", f"GET {page}", None)

    def _noting_variables(self) -> Any:
        look_up = type(os.environ).__getitem__

        def noted(environment: Any, name: str) -> str:
            frame = sys._getframe(1)
            while frame.f_code.co_name in ("get", "getenv", "__contains__"):
                frame = frame.f_back
            if str(name).startswith("LEDGERFED_") and frame.f_globals["__name__"].startswith("ledgerfed"):
                self.facts[f"reads {self.scenario}: {name}"] = ""
            return look_up(environment, name)

        return patch.object(type(os.environ), "__getitem__", noted)


class Process:
    """A command that prints JSON, one object a line."""

    def __init__(self, session: Session, command: str, words: list[str], environment: dict[str, str]) -> None:
        self._session, self._command, self._words = session, command, words
        self._process = popen(
            [*PROGRAM, *words],
            cwd=session.folder,
            env=os.environ | environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self._lines: queue.Queue[str | None] = queue.Queue()
        self._said: list[str] = []
        self._first: dict[str | None, Any] = {}
        threading.Thread(target=self._read, daemon=True).start()

    def hear(self, *events: str | None) -> Any:
        """Wait for the first line of each event, and return the last of them; None: a line without an event.

        Other lines give no facts, since they depend on timing.
        """
        for event in events:
            deadline = time.monotonic() + WAIT_SECONDS
            while event not in self._first:
                self._next(event, deadline)
            source = self._command if event is None else f"{self._command} ({event})"
            self._session.note("json", source, self._first[event])
        return self._first[events[-1]]

    def end(self) -> None:
        """Press Ctrl-C until it ends: a server that is just starting may miss the first one."""
        for how in (signal.SIGINT, signal.SIGINT, signal.SIGINT, signal.SIGKILL):
            self._process.send_signal(how)
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(10)
                return

    def _next(self, awaited: str | None, deadline: float) -> None:
        try:
            line = self._lines.get(timeout=max(0.0, deadline - time.monotonic()))
        except queue.Empty:
            line = None
        if line is None:
            what, last = awaited or "a document", "".join(self._said[-8:])
            raise CommandFailedError(f"`ledgerfed {' '.join(self._words)}` never says {what}, but: {last}")
        self._said.append(line)
        if line.startswith("{"):
            document = json.loads(line)
            self._first.setdefault(document.get("event"), document)

    def _read(self) -> None:
        with self._process.stdout as lines:
            for line in lines:
                self._lines.put(line)
        self._lines.put(None)


def _words(command: str, arguments: tuple[object, ...]) -> list[str]:
    return [*command.split(), *map(str, arguments), "--json"]
