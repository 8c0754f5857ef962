"""A network of machines: each has a namespace of its own, and a cable to one switch (Linux, as root).

Rules:
- the switch is made after `machine.isolate`, so no packet has a way out;
- a machine whose cable is pulled is silent. All know each other's hardware address for good, so not even a
  failed search for it tells them that the machine is gone.
"""

from __future__ import annotations

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from support.faults import machine

SWITCH, INTERFACE = "switch", "eth0"
FIRST_HOST = 7
"""The guide's founder has the address 192.0.2.7."""


@dataclass(frozen=True, slots=True)
class Port:
    """The place of the machine with a `number` in the network; `namespace` is the file of its namespace."""

    number: int
    namespace: Path

    @property
    def address(self) -> str:
        return f"192.0.2.{FIRST_HOST + self.number}"

    @property
    def hardware_address(self) -> str:
        return f"02:00:00:00:00:{FIRST_HOST + self.number:02x}"

    @property
    def cable(self) -> str:
        return f"cable{self.number}"

    def inside(self, *command: object) -> list[str]:
        """Return a command that runs on the machine."""
        return ["nsenter", f"--net={self.namespace}", *map(str, command)]

    def unplug(self) -> None:
        _configure(["ip"], f"link set {self.cable} down")

    def plug_in(self) -> None:
        _configure(["ip"], f"link set {self.cable} up")

    def listeners(self) -> list[str]:
        """Return the addresses with ports at which anything on the machine listens, by TCP or UDP."""
        command = self.inside("ss", "--listening", "--tcp", "--udp", "--numeric", "--no-header")
        sockets = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        return [line.split()[4] for line in sockets.splitlines()]


@contextmanager
def switched_network(folder: Path, count: int) -> Iterator[list[Port]]:
    """Yield the ports of so many machines."""
    machine.require_isolated()
    ports = [Port(number, folder / f"machine{number}.net") for number in range(count)]
    _configure(["ip"], f"link add {SWITCH} type bridge", f"link set {SWITCH} up")
    with ExitStack() as stack:
        for port in ports:
            port.namespace.touch()
            subprocess.run(["unshare", f"--net={port.namespace}", "true"], check=True)
            stack.callback(subprocess.run, ["umount", "--lazy", port.namespace], check=True)
            _connect(port, ports)
        yield ports


def _connect(port: Port, ports: Sequence[Port]) -> None:
    _configure(
        ["ip"],
        f"link add {port.cable} type veth peer name {INTERFACE} netns {port.namespace}",
        f"link set {port.cable} master {SWITCH} up",
    )
    _configure(
        port.inside("ip"),
        "link set lo up",
        # With packets of 64 kB, a loss of some per cent would hardly ever strike.
        f"link set {INTERFACE} address {port.hardware_address} gso_max_size 1500 up",
        f"address add {port.address}/24 dev {INTERFACE}",
        *(
            f"neighbour add {other.address} lladdr {other.hardware_address} dev {INTERFACE} nud permanent"
            for other in ports
            if other != port
        ),
    )


def _configure(ip: Sequence[str], *commands: str) -> None:
    subprocess.run([*ip, "-batch", "-"], input="\n".join(commands), text=True, check=True)
