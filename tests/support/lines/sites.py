"""A consortium of real nodes behind the relay, with default settings, run by the commands that people type.

    with Sites(folder, 4) as sites:
        sites.relay.throttle(mbit=20, round_trip_ms=80)
        sites.found()
        start_network_study(sites, "net", values=100_000, rounds=2)
        sites.wait("certified", study="net", round=1)
        sites[3].line.is_down = True

Site 0 is the founder. Site k is the member `sK`, with the directory `sK` and the log `sK.log` in the folder.
Nodes and commands are forked from a preloaded process, which needs Linux.
"""

from __future__ import annotations

import inspect
import json
import os
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

from released.clinics import ROOT

from support.harness.command_line import Ended
from support.harness.ports import reserved_port
from support.harness.preloaded import PROGRAM, Copy, Preloaded, adopt_orphans
from support.harness.processes import kill
from support.harness.waiting import PATIENCE, until
from support.lines.relay import LOOPBACK, Relay
from support.lines.site_main import SETUP

POLL_SECONDS = 0.05

Event = dict[str, Any]
"""A node's JSON line, with the `time.monotonic()` `at` which it came, and each line's `bytes_sent` then."""


class Site:
    """One member: its line, its directory, its node and its commands.

    Attributes:
        patch: a function at the top level of any file, called in the node's process before each start.
        environment: further variables for its processes.
    """

    def __init__(self, number: int, folder: Path, relay: Relay, program: Preloaded) -> None:
        self.number, self.name, self.line = number, f"s{number}", relay.lines[number]
        self.directory, self.log = folder / self.name, folder / f"{self.name}.log"
        self.page_port = reserved_port()
        self.patch: Callable[[], None] | None = None
        self.environment: dict[str, str] = {}
        self.process: subprocess.Popen | None = None
        self._relay, self._program, self._began = relay, program, time.monotonic()
        self._events: list[Event] = []

    @property
    def address(self) -> str:
        """Where others reach the site, through its line."""
        return f"{LOOPBACK}:{self.line.port}"

    @property
    def bind(self) -> str:
        """Where its node listens."""
        return f"{LOOPBACK}:{self.line.inner_port}"

    def start(self, command: str = "up", *options: object) -> None:
        words = command, *options, "--dir", self.name, "--json", "--page-port", self.page_port
        self.process = self._fork(words, subprocess.STDOUT, self.patch)
        self._reader = threading.Thread(target=self._read, name=f"the node of {self.name}", daemon=True)
        self._reader.start()

    def stop(self) -> None:
        """End the node as Ctrl-C does."""
        self.process.send_signal(signal.SIGINT)
        self.process.wait(PATIENCE)
        self.kill()

    def kill(self) -> None:
        if self.process is not None:
            kill(self.process)
            self._reader.join(PATIENCE)

    def run(self, *words: object, check: bool = True, with_directory: bool = True) -> Ended:
        """Run a command in the consortium's folder to its end; with `check`, it must succeed."""
        if with_directory:
            words = *words, "--dir", self.name
        with self._fork(words, subprocess.PIPE) as process:
            try:
                out, err = process.communicate(timeout=PATIENCE)
            finally:
                kill(process)
        with self.log.open("a") as log:
            log.write(self._stamp(f"$ ledgerfed {' '.join(map(str, words))}\n{out}{err}"))
        if check:
            assert process.returncode == 0, f"{self.name}: {words}: {out}{err}"
        return Ended(process.returncode, out, err)

    def events(self, event: str | None = None, **fields: object) -> list[Event]:
        """Return what the node has reported in all its starts, such as `events("open", study="net")`."""
        if event is not None:
            fields["event"] = event
        return [reported for reported in self._events if fields.items() <= reported.items()]

    def until(self, holds: Callable[[], Any], what: str, seconds: float = PATIENCE) -> Any:
        """Return what `holds()` gives once it is true; fail with the log if the node or the time ends."""
        return until(
            holds,
            lambda: f"{what} at {self.name}, whose log ends:\n{self.log.read_text()[-2000:]}",
            needs=[self._reader],
            seconds=seconds,
            pause=POLL_SECONDS,
        )

    def wait(self, event: str, *, count: int = 1, seconds: float = PATIENCE, **fields: object) -> Event:
        """Return the event with these fields when the node has reported it `count` times."""
        return self.until(lambda: self.events(event, **fields)[count - 1 :], f"{event} {fields}", seconds)[0]

    def audit(self, study: str) -> dict[str, Any]:
        """Export the site's bundle of a study to `sK-STUDY.zip`, and return the report of `audit verify`."""
        bundle = self.directory.with_name(f"{self.name}-{study}.zip")
        bundle.unlink(missing_ok=True)
        self.run("audit", "export", "--study", study, "-o", bundle)
        return self.run("audit", "verify", bundle, "--json", with_directory=False).document

    def _fork(self, words: Iterable[object], stderr: int, patch: Callable[[], None] | None = None) -> Copy:
        setup = {"source": self.line.source, "ports": [line.port for line in self._relay.lines]}
        if patch is not None:
            setup["patch"] = os.path.abspath(inspect.getfile(patch)), patch.__name__
        return Copy(
            self._program,
            [*PROGRAM, *map(str, words)],
            cwd=self.directory.parent,
            env=os.environ | {SETUP: json.dumps(setup), "no_proxy": LOOPBACK} | self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=stderr,
            text=True,
        )

    def _read(self) -> None:
        with self.process.stdout as output, self.log.open("a", buffering=1) as log:
            for text in output:
                log.write(self._stamp(text))
                if text.startswith('{"event"'):
                    sent = [line.uplink.carried for line in self._relay.lines]
                    self._events.append(json.loads(text) | {"at": time.monotonic(), "bytes_sent": sent})

    def _stamp(self, text: str) -> str:
        return f"{time.monotonic() - self._began:7.2f} {text}"


class Sites:
    """So many sites in a folder; `with` ends all their processes."""

    def __init__(self, folder: Path, count: int) -> None:
        self.folder = folder.absolute()
        self.folder.mkdir(parents=True, exist_ok=True)
        adopt_orphans()
        with ExitStack() as stack:
            self.relay = stack.enter_context(Relay(count))
            program = stack.enter_context(closing(_preload()))
            self._sites = [Site(number, self.folder, self.relay, program) for number in range(count)]
            for site in self._sites:
                stack.callback(site.kill)
            self._stack = stack.pop_all()

    def __enter__(self) -> Sites:
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def __getitem__(self, number: int) -> Site:
        return self._sites[number]

    def __iter__(self) -> Iterator[Site]:
        return iter(self._sites)

    def __len__(self) -> int:
        return len(self._sites)

    def wait(self, event: str, **conditions: Any) -> list[Event]:
        """Wait for an event at every site, as `Site.wait` does."""
        return [site.wait(event, **conditions) for site in self]

    def found(self, *init_options: object, listening: Collection[int] = ()) -> None:
        """Found the consortium, and return when all nodes run; `listening` partners have a port too."""
        founder, *partners = self
        consortium = "--consortium", "--name", "lines", "--members", len(self), "--address", founder.address
        founder.run("init", *consortium, *init_options, with_directory=False)
        settings = self.folder / "federation.toml"
        own_keys = f'member = "{founder.name}"\nbind = "{founder.bind}"'
        settings.write_text(re.sub("(?m)^member = .*", own_keys, settings.read_text()))
        founder.start()
        founder.wait("partners")
        names = [partner.name for partner in partners]
        invited = founder.run("invite", *names)
        for partner in partners:
            options = [re.search(rf"\b{partner.name}:lf\S+", invited.out + invited.err)[0]]
            if partner.number in listening:
                options += ["--listen", partner.address, "--bind", partner.bind]
            partner.start("join", *options)
        for partner in partners:
            partner.wait("asked")
        founder.run("approve", *names, "--yes")
        self.wait("started")


def _preload() -> Preloaded:
    return Preloaded(
        "from support.lines.site_main import main; main()",
        PYTHONPATH=os.pathsep.join(map(str, (ROOT, ROOT / "api", ROOT / "tests"))),
        PYTHONSAFEPATH="1",
        PYTHONDONTWRITEBYTECODE="",  # else each copy compiles the modules that it imports
        OMP_NUM_THREADS="1",
        OPENBLAS_NUM_THREADS="1",
    )
