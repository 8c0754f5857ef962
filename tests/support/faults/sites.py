"""Four real nodes with the default settings, set up by the commands that people type.

Site k is the member `sK`. It works in the folder `sK`, where its node's directory has the default name, and
its log is `sK.log`. Site 0 founds the consortium, and hosts the chain and the only port until the
chain is moved. Nodes and commands are forked from a preloaded process.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

import requests

from support.faults import machine
from support.faults.schedule import HOST, SITES
from support.federations.founding_settings import let_founder_own
from support.harness.command_line import Ended
from support.harness.ports import reserved_port
from support.harness.preloaded import PROGRAM, Copy, Preloaded, adopt_orphans
from support.harness.processes import kill
from support.harness.waiting import PATIENCE, until
from support.lines.site_main import SETUP
from support.transport.authorities import Authority

ROOT = Path(__file__).parents[3]
LOOPBACK = "127.0.0.1"
POLL_SECONDS = 0.1

Event = dict[str, Any]
"""A JSON line of a node, with the `time.monotonic()` `at` which it came."""


class Site:
    """One member's machine.

    Attributes:
        source: the address from which it dials the others.
        port: where it listens, if it is the founder or has become the host.
        events: what its node has reported, in all its starts.
        setup: how its processes reach the others; see `site_main.SETUP`.
        ballast: the file that fills its disk, while that is full.
        backup: its newest backup, on another disk.
        patch: file and name of a function that changes its program from the next start on.
    """

    def __init__(
        self, number: int, folder: Path, program: Preloaded, ports: list[int], *, has_clock: bool
    ) -> None:
        self.number, self.name, self.folder = number, f"s{number}", folder
        self.directory, self.ballast = folder / "ledgerfed-node", folder / "ballast"
        self.log, self.backup = folder.with_suffix(".log"), folder.with_suffix(".backup")
        self.source, self.port = f"127.0.0.{10 + number}", ports[number]
        self.setup: dict[str, Any] = {"source": self.source, "ports": ports}
        self.events: list[Event] = []
        self.patch = (machine.__file__, machine.follow_clock_file.__name__) if has_clock else None
        self._program, self._ports, self._has_clock = program, ports, has_clock
        self._clock, self._page_port = folder.with_suffix(".clock"), reserved_port()
        self._process: subprocess.Popen | None = None
        folder.mkdir()
        machine.shift_clock(self._clock, 0)

    @property
    def runs(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def start(self, *command: str) -> None:
        """Start the node, by default with `up`."""
        assert not self.runs, f"the node of {self.name} runs already"
        self.kill()
        words = [*(command or ["up"]), "--json", "--page-port", self._page_port]
        self._process = self._fork(words, subprocess.STDOUT)
        self._reader = threading.Thread(target=self._read, name=f"the node of {self.name}", daemon=True)
        self._reader.start()

    def kill(self) -> None:
        """End the node and its client as `kill -9` does, if they run."""
        if self._process is not None:
            kill(self._process)
            self._reader.join(PATIENCE)

    def run(self, *words: object, check: bool = True) -> Ended:
        """Run a command to its end; with `check`, it must succeed."""
        with self._fork(words, subprocess.PIPE) as process:
            try:
                out, err = process.communicate(timeout=PATIENCE)
            finally:
                kill(process)
        if process.returncode:
            self.note(f"exit code {process.returncode}: {err or out[:1000]}")
        assert not (check and process.returncode), f"{self.name}: {words}: {out}{err}"
        return Ended(process.returncode, out, err)

    def status(self) -> dict[str, Any]:
        """Return what `status --json` says. If that fails, its error is the only concern."""
        ended = self.run("status", "--json", check=False)
        if '"concerns"' in ended.out:
            return ended.document
        error = {
            "kind": "status-fails",
            "what": (ended.err or ended.out).strip(),
            "remedy": "",
            "stops": True,
        }
        return {"concerns": [error], "studies": []}

    def reported(self, event: str, study: str | None = None, after: int = 0) -> list[Event]:
        """Return the events of a kind and a study, without the first `after` of all events."""
        return [line for line in self.events[after:] if (line["event"], line.get("study")) == (event, study)]

    def page(self, path: str = "") -> requests.Response:
        """Return a page of the running node, or an answer of its API."""
        return requests.get(f"http://{LOOPBACK}:{self._page_port}{path}", timeout=PATIENCE)

    def wait(self, event: str) -> None:
        """Wait for an event of the consortium."""
        what = f"{event!r} in {self.log}"
        until(lambda: self.reported(event), what, needs=[self._reader], pause=POLL_SECONDS)

    def set_clock(self, seconds_ahead: int) -> None:
        assert self._has_clock, "this run has no clocks to shift"
        self.note(f"the clock is {seconds_ahead} s ahead")
        machine.shift_clock(self._clock, seconds_ahead)

    def copy_directory(self, target: Path) -> None:
        """Copy the running node's directory as it stands at one moment, as a snapshot of its machine does."""
        self._process.send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, self._process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            machine.copy_folder(self.directory, target)
        finally:
            self._process.send_signal(signal.SIGCONT)

    def back_up(self) -> None:
        self.run("backup", self.backup)

    def restore(self) -> None:
        """Replace the directory by the newest backup, and leave the node stopped."""
        self.kill()
        shutil.rmtree(self.directory)
        self.run("restore", self.backup)

    def second_machine(self, folder: Path) -> Site:
        """Return a further machine of this member, with an empty folder."""
        return Site(self.number, folder, self._program, self._ports, has_clock=self._has_clock)

    def note(self, text: str) -> None:
        """Add a line to the log, with the true time."""
        with self.log.open("a") as log:
            log.write(f"{time.strftime('%H:%M:%S')} {text.rstrip()}\n")

    def _fork(self, words: Iterable[object], stderr: int) -> Copy:
        arguments = [*map(str, words)]
        self.note(f"$ ledgerfed {' '.join(arguments)}")
        setup = dict(self.setup)
        if self.patch is not None:
            setup["patch"] = self.patch
        own = {
            SETUP: json.dumps(setup),
            machine.CLOCK_VARIABLE: str(self._clock),
            "no_proxy": LOOPBACK,
            "LEDGERFED_BACKUP_PASSPHRASE": "the passphrase of a test",
        }
        return Copy(
            self._program,
            [*PROGRAM, *arguments],
            cwd=self.folder,
            env=os.environ | self._program.environment | own,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=stderr,
            text=True,
        )

    def _read(self) -> None:
        with self._process.stdout as output:
            for text in output:
                self.note(text)
                if text.startswith('{"event"') and text.endswith("}\n"):  # a kill may cut a line
                    self.events.append(json.loads(text) | {"at": time.monotonic()})


class Program(Preloaded):
    """The preloaded `ledgerfed` of this checkout, whose copies all have the variables of `environment`."""

    def __init__(self, **environment: str) -> None:
        self.environment = environment | {
            "PYTHONPATH": os.pathsep.join(map(str, (ROOT, ROOT / "api", ROOT / "tests"))),
            "PYTHONDONTWRITEBYTECODE": "",  # else each copy compiles the modules that it imports
            "OMP_NUM_THREADS": "1",
            "OPENBLAS_NUM_THREADS": "1",
        }
        super().__init__("from support.lines.site_main import main; main()", **self.environment)


class Consortium:
    """The `sites` in a `folder`. With an `authority`, the `founder`'s port shows a certificate of it."""

    def __init__(self, folder: Path, sites: list[Site], authority: Authority | None) -> None:
        self.folder, self.sites, self.authority = folder, sites, authority
        self.founder = self.host = sites[HOST]

    @property
    def partners(self) -> list[Site]:
        """The sites that do not run the chain."""
        return [site for site in self.sites if site is not self.host]

    def site(self, number: int) -> Site:
        """Return the site that a fault names; after a move, host and founder have swapped numbers."""
        return {self.host.number: self.founder, HOST: self.host}.get(number, self.sites[number])

    def found(self, *, keep_owner: bool = False) -> None:
        """Found the consortium, and return when all nodes run."""
        address = f"{LOOPBACK}:{self.host.port}"
        self.host.run("init", "--consortium", "--name", "faults", "--members", SITES, "--address", address)
        own_keys = f'member = "{self.host.name}"'
        if self.authority is not None:
            certificate, key = self.issue_certificate()
            own_keys += f'\ncertificate = "{certificate}"\ncertificate_key = "{key}"'
        settings = self.host.folder / "federation.toml"
        settings.write_text(re.sub("(?m)^member = .*", own_keys, settings.read_text()))
        if keep_owner:
            let_founder_own(settings)
        self.host.start()
        self.host.wait("partners")

        partners = self.partners
        names = [partner.name for partner in partners]
        invited = self.host.run("invite", *names)
        for partner in partners:
            partner.start("join", re.search(rf"\b{partner.name}:lf\S+", invited.out + invited.err)[0])
        for partner in partners:
            partner.wait("asked")
        self.host.run("approve", *names, "--yes")
        for site in self.sites:
            site.wait("started")

    def packets_to(self, site: Site) -> tuple[str, ...]:
        """Match the packets that a site gets from the others: at its own port, and from theirs."""
        return (
            f"tcp dport {site.port} ip saddr != {site.source}",
            f"tcp sport {self._other_ports(site)} ip daddr {site.source}",
        )

    def packets_from(self, site: Site) -> tuple[str, ...]:
        """Match the packets that a site sends to the others."""
        return (
            f"tcp sport {site.port} ip daddr != {site.source}",
            f"tcp dport {self._other_ports(site)} ip saddr {site.source}",
        )

    def dropping(self, *matches: str) -> AbstractContextManager[None]:
        """Drop the packets that any of these nftables expressions matches, meanwhile."""
        return machine.dropped_packets(*matches)

    def _other_ports(self, site: Site) -> str:
        return f"{{ {', '.join(str(other.port) for other in self.sites if other is not site)} }}"

    def issue_certificate(self, days: int = 30) -> tuple[Path, Path]:
        """Write the port's certificate and key anew; with negative `days` it has expired."""
        return self.authority.issue(LOOPBACK, days)


@contextmanager
def consortium_in(
    folder: Path, *, has_disks: bool, has_clocks: bool, has_certificate: bool
) -> Iterator[Consortium]:
    """Yield a consortium that is to be founded, and end its processes afterwards."""
    adopt_orphans()
    ports, environment, authority = [reserved_port() for _ in range(SITES)], {}, None
    if has_clocks:
        environment["LD_PRELOAD"] = str(machine.build_clock_library(folder))
    if has_certificate:
        authority = Authority(folder, "authority")
        environment["SSL_CERT_FILE"] = str(authority.file)
    with ExitStack() as stack:
        program = stack.enter_context(closing(Program(**environment)))
        sites = [Site(k, folder / f"s{k}", program, ports, has_clock=has_clocks) for k in range(SITES)]
        for site in sites:
            if has_disks:
                stack.enter_context(machine.small_disk(site.folder))
            stack.callback(site.kill)
        yield Consortium(folder, sites, authority)
