"""What a round of a network federation costs, by the size of the model: CPU, time, disk, memory, traffic.

    python benchmarks/network/network_cost.py [--members 10 --values 1000000 10000000]
    python benchmarks/network/network_cost.py --members 4 --values 1000 1000000 --against 55f9e6c --flower
    PYTHON

Real processes run with default settings: dense 8-bit updates, and every member a validator. A node's CPU is
the user and system time of its process and of its two workers, from the end of the first rounds to that of
the last. It includes the network, the disk, the copy of the chain, the dashboard, the marshalling on both
sides, and the trivial client. Memory is the sum of the three processes' peaks since their start. The
founder's node also runs the chain, and is shown apart. Bytes are those of all messages and answers that a
node received. The disk's growth is that of all members' directories together.

`--against` runs another commit or checkout after this one. `--flower` runs the same clients under Flower's
gRPC server with FedAvg, on loopback and without telemetry. A table then gives the cost of all processes.

`--images` relates the cost to an epoch of a real network: a LeNet in a `TorchClient`, on Fashion-MNIST. Its
epochs and evaluations are timed in a simulation, which makes a node's calls. The round's own cost is the mean
CPU of real nodes, with the trivial client and as many values. It needs PyTorch.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from statistics import mean

from network_processes import (
    HERE,
    Running,
    certifications,
    checkout,
    cpu_seconds,
    disk_bytes,
    family,
    peak_bytes,
    recorded,
    running_nodes,
    three_ports,
)
from rich.console import Console

from ledgerfed.transport.peers_note import read_note

MEGA = 1_000_000
FLOWER_SECONDS = 3.0
"""Flower's rounds are short, so they are counted for at least this long."""
CONSOLE = Console(soft_wrap=True, highlight=False)


@dataclass(frozen=True, slots=True)
class Reading:
    """What a node has used until a moment."""

    seconds: float
    node: float
    workers: float
    received: int
    disk: int
    peak: int

    @classmethod
    def of(cls, pid: int, home: Path) -> Reading:
        processes = family(pid)
        return cls(
            seconds=time.monotonic(),
            node=cpu_seconds(pid),
            workers=sum(map(cpu_seconds, processes[1:])),
            received=sum(peer["bytes"] for peer in read_note(home)[1]["peers"]),
            disk=disk_bytes(home),
            peak=sum(map(peak_bytes, processes)),
        )


@dataclass(frozen=True, slots=True)
class Cost:
    """Of one round and all processes: seconds of CPU, seconds on the clock, and bytes added to the disk."""

    cpu: float
    wall: float
    disk: float


def measure(
    members: int,
    values: int,
    rounds: int,
    warm_up: int = 1,
    tree: Path = HERE,
    flags: Sequence[str] = (),
    rows: int = 0,
) -> Cost:
    """Print and return the cost of a round under the checkout `tree`."""
    readings: list[list[Reading]] = [[] for _ in range(members)]
    last = warm_up + rounds
    with (
        tempfile.TemporaryDirectory() as scratch,
        CONSOLE.status("founding") as status,
        running_nodes(
            Path(scratch), [{"values": values} | ({"rows": rows} if rows else {})] * members, tree, flags
        ) as nodes,
    ):
        for place, count in certifications(nodes, last):
            if count in (warm_up, last):
                readings[place].append(Reading.of(nodes[place].process.pid, Path(scratch, str(place))))
            status.update(f"{count} of {last} rounds")
        manifests = recorded(Path(scratch, "0"), last)[warm_up:]

    def each(name: str) -> list[float]:
        return [(getattr(one[-1], name) - getattr(one[0], name)) / rounds for one in readings]

    host, *cpu = (node + workers for node, workers in zip(each("node"), each("workers"), strict=True))
    admitted = sum(verdict.admitted for manifest in manifests for verdict in manifest.verdicts)
    CONSOLE.print(
        f"{values:,} values, {members} members, {rounds} rounds of {mean(each('seconds')):.1f} s, "
        f"{admitted} of {members * rounds} updates admitted\n"
        f"  CPU a node and round: mean {mean(cpu):.2f} s, in workers {mean(each('workers')[1:]):.2f} s; "
        f"most {max(cpu):.2f} s; the chain's host {host:.2f} s\n"
        f"  peak memory of a node: {max(one[-1].peak for one in readings) / MEGA:.0f} MB\n"
        f"  received a round: {mean(each('received')) / MEGA:.1f} MB"
    )
    return Cost(host + sum(cpu), mean(each("seconds")), sum(each("disk")))


def measure_flower(python: str, members: int, values: int, rounds: int, rows: int = 0) -> Cost:
    """Return the cost of a round under Flower's gRPC server, which writes nothing to the disk."""
    program, address = Path(__file__).with_name("network_cost_flower.py"), f"127.0.0.1:{three_ports()}"
    roles = [
        ("server", address, members),
        *(("client", address, seed, values, rows) for seed in range(members)),
    ]
    with ExitStack() as stack:
        started = [
            stack.enter_context(Running(python, str(program), *map(str, role), FLWR_TELEMETRY_ENABLED="0"))
            for role in roles
        ]

        def after(count: int) -> tuple[float, float, int]:
            server = started[0]
            server.expect(lambda _: True, after=max(count, len(server.said) + 1) - 1)
            return sum(cpu_seconds(one.process.pid) for one in started), time.monotonic(), len(server.said)

        first = after(2)
        time.sleep(FLOWER_SECONDS)
        cpu, wall, count = (late - early for early, late in zip(first, after(first[2] + rounds), strict=True))
    return Cost(cpu / count, wall / count, 0.0)


def tell_share_of_epoch(folder: Path, members: int, rounds: int, warm_up: int) -> None:
    """Print what a round and its evaluations beyond FedAvg's one cost a member, as shares of an epoch."""
    from network_cost_cnn import IMAGES, lenet, timed_calls

    values = sum(weight.numel() for weight in lenet().parameters())
    own = measure(members, values, rounds, warm_up).cpu / members
    CONSOLE.print("\n| `validation` | epoch, s | evaluations | the further ones | the round itself | both |")
    CONSOLE.print("|---|---|---|---|---|---|")
    for name, held_out in {"a fifth of the images": IMAGES // 5, "none": 0}.items():
        calls = timed_calls(folder, members, rounds, held_out)
        epoch, further = calls["epoch"], calls["evaluate"] - calls["plain"]
        shares = " | ".join(f"{100 * seconds / epoch:.0f} %" for seconds in (further, own, further + own))
        CONSOLE.print(f"| {name} | {epoch:.2f} | {calls['evaluations']:.1f} | {shares} |")


def tell(values: int, costs: Mapping[str, Cost]) -> None:
    """Print each cost, and the first one's as a multiple of it."""
    own = next(iter(costs.values()))
    CONSOLE.print(f"\n| {values:,} values | CPU, s | wall, s | disk, MB | our CPU / its | our wall / its |")
    CONSOLE.print("|---|---|---|---|---|---|")
    for name, cost in costs.items():
        CONSOLE.print(
            f"| {name} | {cost.cpu:.3g} | {cost.wall:.3g} | {cost.disk / MEGA:.1f} "
            f"| {own.cpu / cost.cpu:.2f} | {own.wall / cost.wall:.2f} |"
        )
    CONSOLE.print()


def main(arguments: Sequence[str]) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--members", type=int, default=10)
    parser.add_argument("--values", type=int, nargs="+", default=[MEGA, 10 * MEGA])
    parser.add_argument("--rounds", type=int, help="measured; default: 4, and 1 beyond a million values")
    parser.add_argument("--warm-up", type=int, default=1, help="rounds before those; default: 1")
    parser.add_argument("--rows", type=int, default=0, help="a real `evaluate`, on so many generated rows")
    parser.add_argument("--images", type=Path, metavar="FOLDER", help="with Fashion-MNIST's training files")
    parser.add_argument("--full-windows", action="store_true", help="also with a member that waives none")
    parser.add_argument("--against", metavar="COMMIT", help="a commit, or the directory of a checkout")
    parser.add_argument(
        "--flower",
        metavar="PYTHON",
        default=os.environ.get("LEDGERFED_FLOWER_PYTHON"),
        help="an interpreter that has Flower; default: $LEDGERFED_FLOWER_PYTHON",
    )
    asked = parser.parse_args(arguments)
    if asked.warm_up < 1:
        parser.error(f"--warm-up {asked.warm_up} leaves no round to count from; give 1 or more")
    if asked.images:
        tell_share_of_epoch(asked.images, asked.members, asked.rounds or 4, asked.warm_up)
        return
    with tempfile.TemporaryDirectory() as scratch:
        trees: dict[str, tuple[Path, Sequence[str]]] = {"this checkout": (HERE, ())}
        if asked.full_windows:
            trees["with `--full-windows`"] = HERE, ("--full-windows",)
        if asked.against:
            trees[asked.against] = checkout(asked.against, Path(scratch)), ()
        for values in asked.values:
            rounds, costs = asked.rounds or (4 if values <= MEGA else 1), {}
            for name, (tree, flags) in trees.items():
                CONSOLE.print(f"{name}: ", end="")
                costs[name] = measure(asked.members, values, rounds, asked.warm_up, tree, flags, asked.rows)
            if asked.flower:
                costs["Flower's gRPC server"] = measure_flower(
                    asked.flower, asked.members, values, rounds, asked.rows
                )
            tell(values, costs)


if __name__ == "__main__":
    main(sys.argv[1:])
