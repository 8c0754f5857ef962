"""A federation as the first release's commands run it: by `deploy`, `node`, and keys in the environment."""

from __future__ import annotations

import json
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ledgerfed.ledger.keys import demo_key
from support.harness.command_line import PROGRAM, Ended
from support.harness.node_processes import Running, called
from support.harness.ports import reserved_port

STATIONS = ("Addison", "Ashland", "Belmont", "Clark_Lake", "Harlem")


def address(index: int) -> str:
    return f"0x{demo_key(5, index).address.hex()}"


def key(index: int) -> dict[str, str]:
    """Return the environment of a member."""
    return {"LEDGERFED_PRIVATE_KEY": "0x" + demo_key(5, index).private_key.hex()}


def says(ended: Ended, code: int, *words: str) -> None:
    """Assert that a released spelling ended with its deprecation note and one line with these words."""
    assert ended.code == code, ended.err
    note, line = ended.err.splitlines()
    assert "is deprecated" in note
    for word in words:
        assert word in line


class Members:
    """The members of a federation on the chain at `url`; member 0 deploys it."""

    def __init__(self, url: str, directory: Path, count: int = 4, scheme: str = "http") -> None:
        self.url, self.directory, self.file = url, directory, directory / "federation.json"
        self.urls = [f"{scheme}://127.0.0.1:{reserved_port()}" for _ in range(count)]
        self.nodes: dict[int, Running] = {}

    @property
    def place(self) -> tuple[str, ...]:
        return "--rpc", self.url, "--federation", str(self.file)

    def deploy(self, *options: str, **environment: str) -> Ended:
        members = [part for i, url in enumerate(self.urls) for part in ("--member", f"{address(i)}={url}")]
        return called("deploy", *self.place, *members, "--json", *options, **(environment or key(0)))

    def found(self, *options: str) -> dict:
        deployed = self.deploy("--fund", "--windows", "400,3,160,160,2", *options)
        assert deployed.code == 0, deployed.err
        return deployed.document

    def altered(self, path: Path, change) -> Path:
        """Write a changed copy of the federation file, in the form that the first release wrote."""
        document = json.loads(self.file.read_text())
        document["members"] = [
            {"index": index, "address": address(index), "url": url} for index, url in enumerate(self.urls)
        ]
        change(document)
        path.write_text(json.dumps(document))
        return path

    def home(self, index: int) -> Path:
        return self.directory / f"node-{index}"

    def start(self, index: int, *options: str) -> Running:
        own = ("--index", str(index), "--dir", str(self.home(index)), "--demo-station", STATIONS[index])
        command = (*PROGRAM, "node", *self.place, *own, "--poll", "0.3", "--json", *options)
        self.nodes[index] = Running(*command, **key(index))
        return self.nodes[index]

    def certified(self, index: int, first: int, admitted: int = 4) -> int:
        """Wait until a node holds a round with so many updates, `first` or later; return its number."""
        wanted = {"event": "certified", "detail": f"{admitted} admitted"}.items()
        line = self.nodes[index].expect(lambda line: line.items() >= wanted and line["round"] >= first)
        return line["round"]


@contextmanager
def members_of(url: str, directory: Path, count: int = 4, scheme: str = "http") -> Iterator[Members]:
    """Yield members whose nodes are killed at the end."""
    members = Members(url, directory, count, scheme)
    try:
        yield members
    finally:
        for node in members.nodes.values():
            node.end(signal.SIGKILL)
