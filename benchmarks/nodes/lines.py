"""Real nodes with default settings train a network behind slow lines (Linux): `make bench-lines`.

one-port   8 sites, 11 million values, 20 Mbit/s, 80 ms, 3 rounds; only the founder listens
listening  the same, and all sites listen
outage     4 sites, 6 million values; one line is down for a minute while it sends its first update
firewall   the same, but that site's open connections fall silent for good
narrow     4 sites, 6 million values, 1 round; 2 Mbit/s once the first model has arrived

Progress goes to stderr, Markdown tables to stdout. The exit status is 1 if a limit fails.
docs/measurements/scale.md has the method and the limits.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from support.lines.relay import Line
from support.lines.sites import Sites
from support.lines.studies import start_network_study

from benchmarks.limits import Check, exit_status, head, say
from benchmarks.nodes.lines_figures import STUDY, Figures, count_aborts, count_finished, read_figures

MAX_TRANSFER_RATIO = 1.3
MAX_MEMORY_GB = 1
MAX_UPDATES_PER_PEER = 1.5
MAX_REPUTATION_LOST = 0.02
OUTAGE_SECONDS = 60
PROGRESS_SECONDS = 20
ABORTS_TO_GIVE_UP = 2
SITES = range(4, 14)
"""From 4 on a round survives a site's fault; up to 13 all are validators, and need all updates at once."""
KNOWN_MISSES = {
    f"listening, round {number}: the transfers' time over the line's need": 1.8 for number in (1, 2, 3)
}
"""Eight nodes and the relay share the CPU. On two cores that, and not the line, can limit their transfers."""


def interrupt(line: Line) -> None:
    line.is_down = True
    time.sleep(OUTAGE_SECONDS)
    line.is_down = False


@dataclass(frozen=True, slots=True)
class Case:
    """A study and its lines.

    Attributes:
        fault: what happens to the last site's line while it sends its first update.
        throttles_late: the lines have no limit until all sites have committed to their first update.
    """

    sites: int
    values: int
    mbit: float = 20
    ms: float = 80
    rounds: int = 3
    all_listen: bool = False
    fault: Callable[[Line], None] | None = None
    throttles_late: bool = False


CASES = {
    "one-port": Case(sites=8, values=11_000_000),
    "listening": Case(sites=8, values=11_000_000, all_listen=True),
    "outage": Case(sites=4, values=6_000_000, fault=interrupt),
    "firewall": Case(sites=4, values=6_000_000, fault=Line.forget_connections),
    "narrow": Case(sites=4, values=6_000_000, mbit=2, rounds=1, throttles_late=True),
}
OPTIONS = {
    "sites": (int, f"the number of sites, {SITES[0]} to {SITES[-1]}"),
    "values": (int, "the model's size"),
    "mbit": (float, "each line's Mbit/s, in each direction"),
    "ms": (float, "the round trip between two sites"),
    "rounds": (int, "certified rounds"),
}


def progress(text: str) -> None:
    sys.stderr.write(f"{time.strftime('%H:%M:%S')} {text}\n")


def play(name: str, case: Case, sites: Sites, patience: float) -> None:
    """Run the study until it ends or is given up; AssertionError: it did not get under way."""
    deadline = time.monotonic() + patience
    if not case.throttles_late:
        sites.relay.throttle(case.mbit, case.ms)
    progress(f"{name}: founding a consortium of {case.sites}")
    sites.found(listening=range(case.sites) if case.all_listen else ())
    progress(f"{name}: proposing and approving {case.values:,} values")
    start_network_study(sites, STUDY, values=case.values, rounds=case.rounds)
    sites[0].wait("started", study=STUDY)
    if case.throttles_late:
        sites.wait("commit", study=STUDY, seconds=patience)
        sites.relay.throttle(case.mbit, case.ms)
    if case.fault is not None:
        site = sites[-1]
        opening = site.wait("open", study=STUDY, seconds=patience)
        under_way = opening["bytes_sent"][site.number] + case.values // 4  # a value takes about a byte
        site.until(lambda: site.line.uplink.carried >= under_way, "a quarter of its update", patience)
        progress(f"{name}: the line of {site.name} fails")
        case.fault(site.line)
    progress(f"{name}: {follow(name, sites, deadline)}")


def follow(name: str, sites: Sites, deadline: float) -> str:
    """Report the founder's progress, and return how the study has ended."""
    next_report = 0.0
    while count_finished(sites) < len(sites):
        if ended := [site.name for site in sites if site.process.poll() is not None]:
            return f"given up, since the node of {ended[0]} has ended; --logs keeps its log"
        if count_aborts(sites) >= ABORTS_TO_GIVE_UP:
            return f"given up after {ABORTS_TO_GIVE_UP} aborts"
        if time.monotonic() > deadline:
            return "given up; --patience allows more time"
        if time.monotonic() >= next_report:
            next_report = time.monotonic() + PROGRESS_SECONDS
            step = sites[0].events(study=STUDY)[-1]
            sent = " ".join(f"{site.line.uplink.carried / 1e6:.0f}" for site in sites)
            progress(f"{name}: round {step.get('round', 1)}, {step['event']}; MB sent: {sent}")
        time.sleep(0.2)
    return "finished"


def checks(name: str, case: Case, figures: Figures) -> Iterator[Check]:
    yield Check(f"{name}: the number of unfinished sites", case.sites - figures.finished_sites, 0)
    yield Check(f"{name}: the number of aborts", figures.aborts, 0)
    yield Check(f"{name}: the reputation lost", figures.reputation_lost, MAX_REPUTATION_LOST)
    yield Check(f"{name}: a node's peak memory in GB", figures.memory_bytes / 1e9, MAX_MEMORY_GB)
    if case.fault is not None:
        yield Check(f"{name}: the number of rejections in the last round", sum(figures.rejections[-1:]), 0)
        return
    yield Check(f"{name}: the number of honest rejections", sum(figures.rejections), 0)
    for transfers in figures.transfers:
        place = f"{name}, round {transfers.round}"
        ratio = transfers.seconds / transfers.needed_seconds
        yield Check(f"{place}: the transfers' time over the line's need", ratio, MAX_TRANSFER_RATIO)
        if case.all_listen:
            limit = MAX_UPDATES_PER_PEER * (case.sites - 1)
            yield Check(f"{place}: the most updates that a line sends", max(transfers.updates_sent), limit)


def write_tables(cases: Mapping[str, Case], results: Mapping[str, Figures]) -> None:
    setting = "case", "sites", "values", "lines", "certified rounds"
    head(*setting, "aborts", "honest rejections", "reputation lost", "a node's peak memory", "a site's disk")
    for name, figures in results.items():
        case = cases[name]
        say(
            name,
            case.sites,
            f"{case.values:,}",
            f"{case.mbit:g} Mbit/s, {case.ms:g} ms",
            f"{len(figures.transfers)} of {case.rounds}",
            figures.aborts,
            sum(figures.rejections),
            f"{figures.reputation_lost:.3f}",
            f"{figures.memory_bytes / 1e9:.2f} GB",
            f"{figures.disk_bytes / 1e6:.0f} MB",
        )
    times = "transfers", "the busiest line needs", "ratio", "until certified"
    head("case", "round", "an update", *times, "updates sent by each line, the founder's first")
    for name, figures in results.items():
        for transfers in figures.transfers:
            say(
                name,
                transfers.round,
                f"{transfers.update_bytes / 1e6:.1f} MB",
                f"{transfers.seconds:.1f} s",
                f"{transfers.needed_seconds:.1f} s",
                f"{transfers.seconds / transfers.needed_seconds:.2f}",
                f"{transfers.certified_seconds:.0f} s",
                ", ".join(f"{updates:.1f}" for updates in transfers.updates_sent),
            )


def parse_arguments() -> tuple[dict[str, Case], argparse.Namespace]:
    """Return the chosen cases with the options applied, and all arguments."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help="by default all")
    for option, (kind, meaning) in OPTIONS.items():
        parser.add_argument(f"--{option}", type=kind, help=meaning)
    parser.add_argument("--patience", type=float, default=1800, help="seconds until a case is given up")
    parser.add_argument("--logs", type=Path, help="keep the nodes' logs and files in LOGS/CASE")
    arguments = parser.parse_args()
    names = arguments.cases or list(CASES)
    changes = {option: value for option in OPTIONS if (value := getattr(arguments, option)) is not None}
    for name in names:
        if name not in CASES:
            parser.error(f"there is no case {name!r}; choose from {', '.join(CASES)}")
        if arguments.logs and (arguments.logs / name).exists():
            parser.error(f"{arguments.logs / name} exists; remove it, or give --logs another folder")
    for option, value in changes.items():
        if not 0 < value < float("inf"):
            parser.error(f"--{option} is {value}; give a number above 0")
    if arguments.sites is not None and arguments.sites not in SITES:
        parser.error(f"--sites is {arguments.sites}; give {SITES[0]} to {SITES[-1]}")
    return {name: replace(CASES[name], **changes) for name in names}, arguments


def main() -> int:
    cases, arguments = parse_arguments()
    results, all_checks = {}, []
    for name, case in cases.items():
        with (
            tempfile.TemporaryDirectory() as scratch,
            Sites(Path(arguments.logs or scratch, name), case.sites) as sites,
        ):
            try:
                play(name, case, sites, arguments.patience)
            except AssertionError as error:
                progress(f"{name}: {error}")
                all_checks.append(Check(f"{name}: the number of unfinished sites", case.sites, 0))
            else:
                results[name] = read_figures(sites, all_listen=case.all_listen)
                all_checks += checks(name, case, results[name])
    write_tables(cases, results)
    return exit_status(all_checks, KNOWN_MISSES)


if __name__ == "__main__":
    sys.exit(main())
