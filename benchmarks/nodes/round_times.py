"""Seconds from new rows to a certified round, with real processes and default settings: `make bench-rounds`.

A time ends when every running member holds the round. The tables are generated, one daily series each.
Times on a shared machine vary; nothing is asserted.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import median

from rich.console import Console
from support.chain.anvil_process import running_anvil
from support.federations.typed_federation import FOUNDER, LISTENER, MEMBERS, Consortium, consortium
from support.harness.waiting import PATIENCE

ROUNDS = 7
QUIET_SECONDS = 8.0
"""Between two rounds, so that forecasts are made and the challenge window is over."""
Times = Iterator[tuple[str, list[float]]]


def _await_quiet(members: Consortium) -> None:
    """Wait until no round is under way: members that were away have news, and begin one by themselves."""
    while True:
        before = members.last_round()
        time.sleep(QUIET_SECONDS)
        said = [line for node in members.nodes.values() for line in node.said]
        begun = {line["node"] for line in said if line["event"] == "commit" and line["round"] > before}
        if len(begun) < 2:
            return


def _quiet_round(members: Consortium) -> float:
    _await_quiet(members)
    return members.next_round()


def _lost_while_idle(members: Consortium, name: str) -> float:
    members.nodes.pop(name).kill()
    return members.next_round()


def _lost_after_its_commitment(members: Consortium, name: str) -> float:
    before, node = members.last_round(), members.nodes.pop(name)
    said = len(node.said)
    members.add_rows()
    node.expect(lambda line: line["event"] in ("commit", "open"), PATIENCE, after=said)
    node.kill()
    began = time.monotonic()
    members.certified(before)
    return time.monotonic() - began


def _losses(members: Consortium, names: tuple[str, ...], chain: str) -> Times:
    """Kill each member in turn, and bring it back for the next."""
    ways = {"while idle": _lost_while_idle, "in mid-round": _lost_after_its_commitment}
    for when, lose in ways.items():
        times = []
        for name in names:
            _await_quiet(members)
            times.append(lose(members, name))
            members.start(name).expect(lambda line: line["event"] == "started", PATIENCE)
            _quiet_round(members)
        yield f"{chain}: one of five is lost {when}", times


def four_members(place: Path) -> Times:
    with consortium(place) as members:
        members.found(MEMBERS[:4])
        yield "embedded chain: four members", [_quiet_round(members) for _ in range(ROUNDS)]
        time.sleep(120)
        yield "embedded chain: four members, after the chain has gone to rest", [members.next_round()]


def on_anvil(place: Path) -> Times:
    with running_anvil("--block-time", "1") as url, consortium(place, url) as members:
        members.found()
        yield "anvil, 1 s blocks: five members", [_quiet_round(members) for _ in range(3)]
        yield from _losses(members, MEMBERS, "anvil, 1 s blocks")


def after_a_move(place: Path) -> Times:
    with consortium(place) as members:
        members.found()
        members.nodes.pop(FOUNDER).kill()
        for name in MEMBERS[1:]:
            members.command(name, "chain", "move", LISTENER)
        yield "embedded chain: the founder is lost, from the last vote to move", [members.next_round()]
        members.start(FOUNDER).expect(lambda line: line["event"] == "started", PATIENCE)
        _quiet_round(members)
        yield from _losses(members, (FOUNDER, "east"), "embedded chain, moved")


CASES: dict[str, Callable[[Path], Times]] = {"four": four_members, "anvil": on_anvil, "moved": after_a_move}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--case", action="append", choices=CASES, help="default: all, which take 20 minutes")
    parser.add_argument("--keep", type=Path, help="a new folder for the members' directories and logs")
    arguments, console = parser.parse_args(), Console(soft_wrap=True)
    for case in arguments.case or CASES:
        with tempfile.TemporaryDirectory() as scratch, console.status(case):
            place = (arguments.keep or Path(scratch)) / case
            place.mkdir(parents=True)
            for what, times in CASES[case](place):
                each = ", ".join(f"{seconds:.1f}" for seconds in times)
                console.print(f"{what}: median {median(times):.1f} s, worst {max(times):.1f} s ({each})")


if __name__ == "__main__":
    main()
