"""A network federation of real processes for benchmarks, made by the commands that people type.

Its client does next to nothing, or sleeps; so what is measured is ledgerfed. CPU and memory are read from
Linux's /proc.
"""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
import tarfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from io import BytesIO
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "tests"))

from support.federations.typed_federation import three_ports
from support.harness.command_line import MAIN
from support.harness.node_processes import Running
from support.harness.processes import finished

from ledgerfed.protocol.manifest import Manifest
from ledgerfed.tasks.network.member import open_network

PATIENCE = 900.0
HERE = Path(__file__).resolve().parents[2]
CLIENT = f"{Path(__file__).with_name('network_plain_client.py')}:PlainClient"


@contextmanager
def running_nodes(
    place: Path, options: Sequence[Mapping[str, object]], tree: Path = HERE, flags: Sequence[str] = ()
) -> Iterator[list[Running]]:
    """Yield the nodes of members whose clients have these `options`; the first one hosts the chain.

    All listen, and all settings are the defaults. Member i has the directory `place`/i. The code is that of
    the checkout `tree`; the founder's `up` gets the `flags`.
    """
    program = sys.executable, "-P", "-c", MAIN
    code = {"PYTHONPATH": f"{tree}{os.pathsep}{tree / 'api'}"}
    file, nodes = place / "federation.toml", []
    founder = "--dir", str(place / "0"), "--file", str(file)
    names = [f"site{index}" for index in range(1, len(options))]

    def client(index: int) -> list[str]:
        own = {"seed": index, **options[index]}
        return ["--client", CLIENT, *(f"--option={key}={value}" for key, value in own.items())]

    def run(*arguments: str) -> str:
        ended = finished([*program, *arguments], PATIENCE, env=os.environ | code)
        if ended.returncode:
            raise SystemExit(ended.stderr)
        return ended.stdout

    try:
        settings = "--name", "benchmark", "--members", str(len(options)), "--privacy", "open"
        run("init", *settings, *client(0), "--file", str(file))
        address = f'address = "127.0.0.1:{three_ports()}"'
        file.write_text(re.sub(r'(?m)^address = "\S+"', address, file.read_text()))
        nodes.append(Running(*program, "up", *founder, *flags, "--json", **code))
        lines = json.loads(run("invite", *names, *founder, "--json"))["invitations"]
        for index, name in enumerate(names, 1):
            own = "--dir", str(place / str(index)), "--listen", f"127.0.0.1:{three_ports()}"
            invitation = lines[name].split()[-1]
            nodes.append(Running(*program, "join", invitation, *client(index), *own, "--json", **code))
        run("approve", *names, "--yes", *founder)
        yield nodes
    finally:
        for pid in [pid for node in nodes if node.process.poll() is None for pid in family(node.process.pid)]:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        for node in nodes:
            node.end(signal.SIGKILL)


def certifications(nodes: Sequence[Running], rounds: int) -> Iterator[tuple[int, int]]:
    """Yield a node's place and its count of certified rounds whenever that grows, up to `rounds`."""
    counts, deadline = [0] * len(nodes), time.monotonic() + PATIENCE
    while min(counts) < rounds:
        for place, node in enumerate(nodes):
            if node.process.poll() is not None or time.monotonic() > deadline:
                raise SystemExit(f"node {place} has stopped or is stuck: {node.said[-3:]} {node.errors[-5:]}")
            count = sum(line["event"] == "certified" for line in tuple(node.said))
            while counts[place] < min(count, rounds):
                counts[place], deadline = counts[place] + 1, time.monotonic() + PATIENCE
                yield place, counts[place]
        time.sleep(0.05)


def recorded(home: Path, rounds: int) -> Sequence[Manifest]:
    """Return the first manifests of a running node, which notes each one down just after it has said so."""
    for _ in range(600):
        if len(manifests := open_network(home).manifests()) >= rounds:
            return manifests[:rounds]
        time.sleep(0.1)
    raise SystemExit(f"{home} has noted down fewer than {rounds} rounds")


def family(pid: int) -> list[int]:
    """Return a process and its descendants."""
    children = []
    for path in Path(f"/proc/{pid}/task").glob("*/children"):
        with suppress(OSError):  # the thread has ended
            children += path.read_text().split()
    return [pid, *(one for child in children for one in family(int(child)))]


def cpu_seconds(pid: int) -> float:
    """Return the user and system time of all threads of a process, and of its children that have ended."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def peak_bytes(pid: int) -> int:
    """Return the most memory that a process has had resident."""
    return 1024 * int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0])


def disk_bytes(place: Path) -> int:
    """Return the size of all files below a directory."""
    size = 0
    for folder, _, names in os.walk(place):
        for name in names:
            with suppress(FileNotFoundError):
                size += Path(folder, name).stat().st_size
    return size


def checkout(named: str, place: Path) -> Path:
    """Return the directory that is `named`, or `place` with the files of that commit."""
    if Path(named, "ledgerfed").is_dir():
        return Path(named).resolve()
    archive = subprocess.run(["git", "-C", str(HERE), "archive", named], capture_output=True, check=False)
    if archive.returncode:
        raise SystemExit(f"{named} is neither a checkout of ledgerfed nor a commit of this repository")
    with tarfile.open(fileobj=BytesIO(archive.stdout)) as files:
        files.extractall(place, filter="data")
    return place
