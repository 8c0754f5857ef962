"""Chains, nodes and servers as a person starts them: processes of their own that print JSON."""

from __future__ import annotations

import io
import json
import os
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import replace
from pathlib import Path
from typing import Any

from ledgerfed.cli.app import run
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.endpoint_note import EndpointNote, write_endpoint_note
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.settings_file import write_founder
from ledgerfed.node.runtime.control import Pause
from ledgerfed.node.runtime.founding import found
from ledgerfed.node.runtime.storage.directory import NODE_PORT, Startup, own_signer, remember
from ledgerfed.tasks.forecast.first_settings import decide
from ledgerfed.transport import Links, Peer
from ledgerfed.transport.peer import peer_url
from ledgerfed.transport.tls import TlsKey
from support.forecast.daily_series import NAMES, daily
from support.harness.command_line import PROGRAM, Ended
from support.harness.ports import reserved_port
from support.harness.processes import kill, started
from support.harness.waiting import PATIENCE, place_of, until

FAMILIES = ("ar", "arx")


def called(*arguments: str, **environment: str) -> Ended:
    """Run a command line that ends by itself in this process, which saves its imports."""
    out, err, before = io.StringIO(), io.StringIO(), dict(os.environ)
    os.environ.update(environment)
    try:
        with redirect_stdout(out), redirect_stderr(err):
            code = run(arguments)
    finally:
        os.environ.clear()
        os.environ.update(before)
    return Ended(code, out.getvalue(), err.getvalue())


class Running:
    """A process that prints JSON, one object a line; `with` kills what is left of it."""

    def __init__(self, *command: str, **environment: str) -> None:
        self.said: list[dict[str, Any]] = []
        self.errors: list[str] = []
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        self._stack = ExitStack()
        self.process = self._stack.enter_context(started(command, env={**os.environ, **environment}, **pipes))
        self._readers = [
            threading.Thread(target=self._read_out, name="the process's output", daemon=True),
            threading.Thread(target=self._read_err, daemon=True),
        ]
        for reader in self._readers:
            reader.start()

    def __enter__(self) -> Running:
        return self

    def __exit__(self, *_: object) -> None:
        self.end(signal.SIGKILL)

    def expect(
        self, wanted: Callable[[dict[str, Any]], bool], seconds: float = PATIENCE, after: int = 0
    ) -> dict[str, Any]:
        """Wait for a line; fail as soon as no more can come."""
        return until(
            lambda: next(filter(wanted, self.said[after:]), None),
            lambda: f"a line that fits {place_of(wanted)}; {self.last_words()}",
            needs=self._readers[:1],
            seconds=seconds,
        )

    def last_words(self) -> str:
        """Say whether it runs, and what it has printed last."""
        code = self.process.poll()
        return (
            f"{'it runs' if code is None else f'it ended with {code}'}: {self.said[-3:]} {self.errors[-5:]}"
        )

    def end(self, how: signal.Signals = signal.SIGINT) -> int:
        """Send a signal and return the exit code; negative when the signal killed it.

        One that does not end is killed, and the test fails.
        """
        with self._stack:
            try:
                if how != signal.SIGKILL:
                    self.process.send_signal(how)
                    until(
                        lambda: self.process.poll() is not None,
                        lambda: f"its end after {how.name}; {self.last_words()}",
                    )
            finally:
                kill(self.process)
                for reader in self._readers:
                    reader.join(PATIENCE)
        return self.process.returncode

    def kill(self) -> None:
        assert self.end(signal.SIGKILL) == -signal.SIGKILL

    def _read_out(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.said.append(json.loads(line))

    def _read_err(self) -> None:
        assert self.process.stderr is not None
        self.errors.extend(self.process.stderr)


@contextmanager
def running_devnet(block_time: float, *options: str) -> Iterator[str]:
    command = (*PROGRAM, "devnet", "--in-memory", "--port", "0", "--json")
    with Running(*command, "--block-time", str(block_time), *options) as chain:
        yield str(chain.expect(lambda line: "url" in line)["url"])


class Federation:
    """A founded federation whose members run as processes, each from a directory as `join` leaves it.

    A round begins without new rows, too.
    """

    def __init__(self, url: str, directory: Path, names: Sequence[str] = NAMES[:4]) -> None:
        self.url, self.directory, self.names = url, directory, names
        self.nodes: dict[int, Running] = {}

    def found(
        self,
        block_seconds: float = 0.2,
        pause: Pause = time.sleep,
        *,
        keep_owner: bool = False,
        **decided: Any,
    ) -> None:
        """Found it as `up` does for approved partners; with few seconds between blocks, windows are long."""
        directories = [self.home(index) for index in range(len(self.names))]
        ports = [reserved_port() for _ in directories]
        write_tables(self.directory, self.names)
        source = Source(str(self.table(0)), "riders")
        decisions = replace(decide(survey(source), None, len(self.names)), **decided)
        founder = Founder(
            decisions, self.names[0], source, "127.0.0.1", ports[0] - NODE_PORT, keep_owner=keep_owner
        )
        guests = [
            Peer(signer.address, peer_url(f"127.0.0.1:{port}"), name, TlsKey(signer).vouched)
            for signer, port, name in zip(map(own_signer, directories), ports, self.names, strict=True)
        ]
        write_founder(self.decisions, founder)
        found(
            directories[0],
            founder,
            self.url,
            block_seconds,
            guests[1:],
            TerminalReporter(as_json=True),
            pause,
        )
        for index, (home, port) in enumerate(zip(directories, ports, strict=True)):
            if index:
                shutil.copy(self.file, home)
            place, family = Source(str(self.table(index)), "riders"), FAMILIES[index % len(FAMILIES)]
            startup = Startup(self.url, f"127.0.0.1:{port}", place, 0, decisions.horizon, Links())
            remember(home, replace(startup, family=family))
            write_endpoint_note(home, EndpointNote(decisions, self.url))

    @property
    def decisions(self) -> Path:
        """What the founder has decided."""
        return self.directory / "federation.toml"

    @property
    def file(self) -> Path:
        """The federation file."""
        return self.home(0) / FOUNDED

    @property
    def contract(self) -> str:
        """The contract's address."""
        return str(json.loads(self.file.read_text())["contract"])

    def start(self, index: int, *options: str) -> Running:
        """Run a member's node."""
        command = (*PROGRAM, "up", "--dir", str(self.home(index)), "--poll", "0.3", "--json", *options)
        self.nodes[index] = Running(*command)
        return self.nodes[index]

    def home(self, index: int) -> Path:
        """Return a member's directory."""
        return self.directory / self.names[index]

    def table(self, index: int) -> Path:
        """Return a member's table."""
        return self.directory / f"{self.names[index]}.csv"

    def certified(self, index: int, first: int, seconds: float = PATIENCE) -> dict[str, Any]:
        """Wait until a node holds all of a certified round, `first` or later: a slow machine aborts some."""
        return self.nodes[index].expect(
            lambda line: line["event"] == "certified" and line["round"] >= first, seconds
        )

    def close(self) -> None:
        """Kill what still runs."""
        for node in self.nodes.values():
            node.end(signal.SIGKILL)


def write_tables(directory: Path, names: Sequence[str], days: int = 120) -> None:
    """Write a table of daily riders for each name; with more days, the earlier ones are the same."""
    whole = daily(400, NAMES).rename(columns={"ds": "time", "y": "riders"})
    whole["time"] = whole["time"].dt.strftime("%Y-%m-%d")
    for name in names:
        rows = whole[whole["unique_id"] == name].head(days)[["time", "riders"]]
        rows.to_csv(draft := directory / f"{name}.draft", index=False)
        draft.replace(directory / f"{name}.csv")  # a running node must not read half a table


@contextmanager
def federation(url: str, directory: Path, names: Sequence[str] = NAMES[:4]) -> Iterator[Federation]:
    """Yield a federation that is to be founded on a chain, and kill its nodes at the end."""
    with ExitStack() as stack:
        made = Federation(url, directory, names)
        stack.callback(made.close)
        yield made
