"""A federation of real processes that is made and changed by the commands that people type."""

from __future__ import annotations

import json
import re
import shutil
import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from support.federations.founding_settings import let_founder_own
from support.harness.command_line import PROGRAM, Ended
from support.harness.node_processes import Running, called, write_tables
from support.harness.ports import reserved_port
from support.harness.waiting import until

FOUNDER, LISTENER = "north", "south"
MEMBERS = (FOUNDER, LISTENER, "east", "west", "mid")
NEWCOMER = "far"


def three_ports() -> int:
    """Return the first of three neighbouring ports that stay ours."""
    while True:
        with suppress(OSError, OverflowError):
            first = reserved_port()
            reserved_port(first + 1), reserved_port(first + 2)
            return first


class Consortium:
    """The members' directories and nodes; the founder and `LISTENER` can be dialled, the others only dial.

    Without `rpc` the chain is the embedded one.
    """

    def __init__(self, place: Path, rpc: str | None) -> None:
        self.place, self.rpc = place, rpc
        self.nodes: dict[str, Running] = {}
        self._days = 120
        write_tables(place, (*MEMBERS, NEWCOMER), self._days)

    def found(
        self,
        names: Sequence[str] = MEMBERS,
        options: Sequence[str] = ("--privacy", "open"),
        *,
        keep_owner: bool = False,
    ) -> None:
        """Found it with further `options` of `init`, and wait for the first round.

        Updates are open by default, since each new row then gives a round.
        """
        file = self.place / "federation.toml"
        table = str(self.place / f"{FOUNDER}.csv")
        chosen = "--target", "riders", "--members", str(len(names)), *options
        _ok(called("init", table, *chosen, "--file", str(file)))
        address = f'address = "127.0.0.1:{three_ports()}"'
        file.write_text(re.sub(r'(?m)^address = "\S+"', address, file.read_text()))
        if keep_owner:
            let_founder_own(file)
        self.start(FOUNDER)
        for name in names[1:]:
            self.invite(FOUNDER, name, listens=name == LISTENER)
        self.command(FOUNDER, "approve", *names[1:], "--yes")
        self.certified(after=0)

    def start(self, name: str) -> Running:
        """Run a member's node from its directory."""
        own = ("--rpc", self.rpc) if self.rpc and name == FOUNDER else ()
        self.nodes[name] = Running(*PROGRAM, "up", *own, *self._places(name, "up"), "--json")
        return self.nodes[name]

    def invite(self, host: str, name: str, *, listens: bool) -> None:
        """Invite a member, and run the line that it is sent."""
        line = self.command(host, "invite", name, "--json").document["invitations"][name].split()[-1]
        own = ("--listen", f"127.0.0.1:{three_ports()}") if listens else ()
        table = str(self.place / f"{name}.csv")
        self.nodes[name] = Running(*PROGRAM, "join", line, table, *own, *self._places(name, "join"), "--json")

    def command(self, name: str, *arguments: str) -> Ended:
        """Run a command as a member; it must succeed."""
        return _ok(called(*arguments, *self._places(name, arguments[0])))

    def destroy(self, name: str) -> None:
        """Kill a member's node, and delete its directory."""
        self.nodes.pop(name).kill()
        shutil.rmtree(self.place / name)

    def add_rows(self, days: int = 1) -> None:
        """Give every table so many more days."""
        self._days += days
        write_tables(self.place, (*MEMBERS, NEWCOMER), self._days)

    def last_round(self) -> int:
        """Return the last round that any node has called certified."""
        lines = [line for node in self.nodes.values() for line in node.said]
        return max((line["round"] for line in lines if line["event"] == "certified"), default=0)

    def certified(self, after: int) -> None:
        """Wait until every running node holds a round later than `after`."""
        for node in self.nodes.values():
            node.expect(lambda line: line["event"] == "certified" and line["round"] > after)

    def next_round(self) -> float:
        """Add rows, and return the seconds until every running node holds another certified round."""
        before = self.last_round()
        self.add_rows()
        began = time.monotonic()
        self.certified(before)
        return time.monotonic() - began

    def present(self, name: str) -> list[str]:
        """Return the names of the present members, as one member's federation file has them."""
        members = json.loads((self.place / name / "founded.json").read_text())["members"]
        return [one["name"] for one in members if int(one["address"], 16)]

    def await_members(self, names: Sequence[str]) -> None:
        """Wait until every running node knows just these members."""
        for name in self.nodes:
            self._await_members(name, [*names])

    def _await_members(self, name: str, names: list[str]) -> None:
        node, file = self.nodes[name], self.place / name / "founded.json"
        until(
            lambda: file.exists() and self.present(name) == names,
            lambda: f"{name} to know just {names}; {node.last_words()}",
            needs=[node.process],
            pause=0.2,
        )

    def _places(self, name: str, command: str) -> tuple[str, ...]:
        has_file = name == FOUNDER and command in ("up", "invite", "approve")
        output = ("-o", str(self.place / "next.json")) if command == "remove" else ()
        file = ("--file", str(self.place / "federation.toml")) if has_file else ()
        return "--dir", str(self.place / name), *file, *output


def _ok(ended: Ended) -> Ended:
    assert ended.code == 0, ended.err
    return ended


@contextmanager
def consortium(place: Path, rpc: str | None = None) -> Iterator[Consortium]:
    """Yield a federation that is to be founded; its nodes are killed at the end, and their logs kept."""
    made = Consortium(place, rpc)
    try:
        yield made
    finally:
        for node in made.nodes.values():
            node.end(signal.SIGKILL)
        for name, node in made.nodes.items():
            lines = [*(json.dumps(line) + "\n" for line in node.said), *node.errors]
            (place / f"{name}.log").write_text("".join(lines))
