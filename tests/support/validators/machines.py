"""Five members on machines of their own, founded by the guide's commands. Four of them run a validator."""

from __future__ import annotations

import re
import signal
import subprocess
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from pathlib import Path

import requests

from ledgerfed.membership.besu import P2P_PORT, RPC_URL
from support.faults import machine
from support.faults.sites import LOOPBACK, Consortium, Program, Site
from support.faults.studies import at_all_sites
from support.harness.preloaded import adopt_orphans
from support.harness.processes import kill
from support.harness.waiting import until
from support.validators import guide
from support.validators.network import Port, switched_network
from support.validators.schedule import NAMES, VALIDATORS

NODE_PORT = P2P_PORT + 1000
ANSWER_SECONDS = 2
FIRST_BLOCKS = 4
"""No validator seals so many alone."""

Client = Callable[[Path, Path, Sequence[str]], list[str]]
"""Gives a validator's command, for the folder of `chain init`, a folder for its data, and all lines."""


class ValidatorProcess:
    """A member's validator. Its data are not on the node's disk, which a fault may fill."""

    def __init__(self, site: Machine, client: Client, lines: Sequence[str]) -> None:
        self._port, self._data = site.network, site.folder.with_suffix(".validator")
        self.log = site.folder.with_suffix(".validator.log")
        self._data.mkdir()
        self._command = site.network.inside(*client(site.folder / "besu", self._data, lines))
        self.process: subprocess.Popen | None = None

    def start(self) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                self._command, cwd=self._data, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def kill(self) -> None:
        if self.process is not None:
            kill(self.process)

    @contextmanager
    def paused(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def height(self) -> int:
        """Return the number of its newest block, or -1 if it does not answer."""

        def ask() -> int:
            machine.enter_network(self._port.namespace)
            request = {"jsonrpc": "2.0", "id": 1, "method": "eth_blockNumber", "params": []}
            with requests.Session() as session:
                session.trust_env = False  # no proxy
                return int(session.post(RPC_URL, json=request, timeout=ANSWER_SECONDS).json()["result"], 16)

        with ThreadPoolExecutor(1) as thread:  # it stays in that namespace
            try:
                return thread.submit(ask).result()
            except requests.RequestException:
                return -1


class Machine(Site):
    """A site with its place in the `network`, and perhaps a `validator`."""

    def __init__(self, network: Port, folder: Path, program: Program, *, has_clock: bool) -> None:
        super().__init__(network.number, folder, program, [NODE_PORT] * len(NAMES), has_clock=has_clock)
        self.name, self.source, self.network = NAMES[network.number], network.address, network
        self.setup = {"namespace": str(network.namespace)}
        self.validator: ValidatorProcess | None = None

    def switch_off(self) -> None:
        """Die without a word: the cable goes first, so no connection is reset."""
        self.note("the machine is switched off")
        self.network.unplug()
        self.end_processes()

    def switch_on(self) -> None:
        """Boot: validator and node start at the same time."""
        self.network.plug_in()
        if self.validator is not None:
            self.validator.start()
        self.start()

    def end_processes(self) -> None:
        if self.validator is not None:
            self.validator.kill()
        self.kill()

    def second_machine(self, folder: Path) -> Machine:
        return Machine(self.network, folder, self._program, has_clock=self._has_clock)


class ValidatorConsortium(Consortium):
    """The guide's consortium. It has no host: the `host` of the base class is just the founder."""

    def __init__(self, folder: Path, sites: list[Machine], client: Client) -> None:
        super().__init__(folder, sites, authority=None)
        self._client, self._ports = client, [site.network for site in sites]
        self._lines: list[str] = []
        self._invitations = ""

    @property
    def with_validator(self) -> list[Machine]:
        return [site for site in self.sites if site.number < VALIDATORS]

    @property
    def without_validator(self) -> list[Machine]:
        return [site for site in self.sites if site.number >= VALIDATORS]

    def height(self) -> int:
        """Return the newest block of the first validator that answers, or -1."""
        heights = (site.validator.height() for site in self.with_validator)
        return next((height for height in heights if height >= 0), -1)

    def packets_to(self, site: Site) -> tuple[str, ...]:
        return (f"ip daddr {site.source} ip saddr != {site.source}",)

    def packets_from(self, site: Site) -> tuple[str, ...]:
        return (f"ip saddr {site.source} ip daddr != {site.source}",)

    def dropping(self, *matches: str) -> AbstractContextManager[None]:
        stack = ExitStack()
        for port in self._ports:
            stack.enter_context(machine.dropped_packets(*matches, nft=port.inside("nft")))
        return stack

    def require_no_open_port(self) -> None:
        """Check that a member without a validator listens on loopback only."""
        for site in self.without_validator:
            opened = [at for at in site.network.listeners() if not at.startswith((f"{LOOPBACK}:", "[::1]:"))]
            assert not opened, f"{site.name} listens at {opened}"

    # The founding

    def found(self) -> None:
        """Run the guide's commands in their order, each at the members of whom its text speaks."""
        for command in guide.founding_commands(guide.GUIDE.read_text()):
            founding_step(command)(self, command)
        self.require_no_open_port()

    def _make_validator_keys(self, command: str) -> None:
        for site in self.with_validator:
            self._lines += site.run(*guide.arguments(command, {guide.ADDRESS: site.source})).out.split()

    def _make_accounts(self, command: str) -> None:
        for site in self.without_validator:
            self._lines += site.run(*guide.arguments(command)).out.split()

    def _write_chain_files(self, command: str) -> None:
        for site in self.with_validator:
            site.run(*guide.arguments(command, {guide.LINES: " ".join(self._lines)}))

    def _start_validators(self, _docker_command: str) -> None:
        for site in self.with_validator:
            site.validator = ValidatorProcess(site, self._client, self._lines)
            site.validator.start()
        at_all_sites(_await_first_blocks, self.with_validator)

    def _run_at_founder(self, command: str) -> None:
        self.founder.note(self.founder.run(*guide.arguments(command)).out)

    def _start_founder(self, command: str) -> None:
        self.founder.start(*guide.arguments(command))
        self.founder.wait("partners")

    def _invite(self, command: str) -> None:
        invited = self.founder.run(*guide.arguments(command))
        self._invitations = invited.out + invited.err

    def _join(self, command: str) -> None:
        for site in self.partners:
            invitation = re.search(rf"\b{site.name}:lf\S+", self._invitations)[0]
            site.start(*guide.arguments(command, {guide.INVITATION: invitation}))
        for site in self.partners:
            site.wait("asked")

    def _approve(self, command: str) -> None:
        self._run_at_founder(command)
        for site in self.sites:
            site.wait("started")


def founding_step(command: str) -> Callable[[ValidatorConsortium, str], None]:
    """Return what runs one of the guide's commands."""
    steps = {
        r"ledgerfed chain key \S+$": ValidatorConsortium._make_validator_keys,
        r"ledgerfed chain key$": ValidatorConsortium._make_accounts,
        r"ledgerfed chain init ": ValidatorConsortium._write_chain_files,
        r"\(cd besu && docker compose up": ValidatorConsortium._start_validators,
        r"ledgerfed (chain check|init) ": ValidatorConsortium._run_at_founder,
        r"ledgerfed up ": ValidatorConsortium._start_founder,
        r"ledgerfed invite ": ValidatorConsortium._invite,
        r"ledgerfed join ": ValidatorConsortium._join,
        r"ledgerfed approve ": ValidatorConsortium._approve,
        r"ledgerfed status$": ValidatorConsortium._run_at_founder,
    }
    known = [step for pattern, step in steps.items() if re.match(pattern, command)]
    assert known, f"the test does not know who runs the guide's `{command}`"
    return known[0]


def _await_first_blocks(site: Machine) -> None:
    validator = site.validator
    what = f"the first blocks; see {validator.log}"
    until(lambda: validator.height() >= FIRST_BLOCKS, what, needs=[validator.process], pause=1)


@contextmanager
def machines_in(
    folder: Path, client: Client, *, has_disks: bool, has_clocks: bool
) -> Iterator[ValidatorConsortium]:
    """Yield a consortium that is to be founded, and end its processes afterwards. It needs `isolate`."""
    adopt_orphans()
    environment = {"LD_PRELOAD": str(machine.build_clock_library(folder))} if has_clocks else {}
    with ExitStack() as stack:
        program = stack.enter_context(closing(Program(**environment)))
        ports = stack.enter_context(switched_network(folder, len(NAMES)))
        sites = [Machine(port, folder / NAMES[port.number], program, has_clock=has_clocks) for port in ports]
        for site in sites:
            if has_disks:
                stack.enter_context(machine.small_disk(site.folder))
            stack.callback(site.end_processes)
        yield ValidatorConsortium(folder, sites, client)
