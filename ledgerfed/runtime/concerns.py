"""What holds a federation up now, or waits for somebody, as sentences with remedies.

Health, metrics, the dashboard and `ledgerfed status` all show what `concerns_in` returns.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from shutil import disk_usage
from typing import Any, Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.ballot_box import in_words, open_motions
from ledgerfed.replay.words import Names, namer
from ledgerfed.runtime.chain_watch import ChainSight
from ledgerfed.runtime.standing import NodeSight, Standing, read_sight
from ledgerfed.store.names import read_names

NODE_STOPPED, CHAIN_AWAY, QUORUM_MISSING = "node-stopped", "chain-away", "quorum-missing"
RULES_MISSING, CHANGE_WAITS, DISK_FULL = "rules-missing", "change-waits", "disk-full"
FULL_BYTES: Final = 1 << 18
"""With less room than this, the documents of a round do not fit."""
TITLES: Final = {
    DISK_FULL: "The disk of this directory is full.",
    NODE_STOPPED: "This member's node does not run.",
    CHAIN_AWAY: "The chain does not answer, or makes no blocks.",
    QUORUM_MISSING: "Too few members are heard to certify a round.",
    RULES_MISSING: "This member's node cannot follow the rules in force.",
    CHANGE_WAITS: "A change of members or rules waits.",
}
"""Each kind of concern in a sentence that names nobody."""


@dataclass(frozen=True, slots=True)
class Concern:
    """Something that an operator should know: its `kind` for programs, `what` it is, and its `remedy`.

    One that `stops` keeps rounds from being certified, or this member out of them.
    """

    kind: str
    what: str
    remedy: str
    stops: bool = False


def concerns_in(
    home: Path, chain: ChainSight | None = None, standing: Standing | None = None
) -> tuple[Concern, ...]:
    """Return the concerns of a directory now, the worst first.

    `chain` and `standing` are what a server knows by itself, besides what the node has noted down.
    """
    motions, unread = list[dict[str, Any]](), list[Concern]()
    try:
        motions = open_motions(home)
    except LedgerFedError as error:
        unread.append(Concern(CHANGE_WAITS, "The votes here cannot be read.", f"{error}."))
    name = namer(read_names(home))
    found = (*concerns(read_sight(home), chain, standing, motions, name, time.time()), *unread)
    if disk_usage(home).free >= FULL_BYTES:
        return found
    remedy = (
        "Keep all of ledgerfed's files; make room elsewhere or enlarge the disk, and start the node again."
    )
    return (Concern(DISK_FULL, TITLES[DISK_FULL], remedy, stops=True), *found)


def concerns(
    node: NodeSight | None,
    chain: ChainSight | None,
    standing: Standing | None,
    motions: Sequence[Mapping[str, Any]],
    name: Names,
    now: float,
) -> tuple[Concern, ...]:
    """Return the concerns that follow from these facts; `node` is None where no node has run."""
    found = []
    if node is not None and not node.runs:
        what = f"This member's node last ran {span(node.age)} ago."
        found.append(Concern(NODE_STOPPED, what, "`ledgerfed up` starts it again.", stops=True))
    live = node if node is not None and node.runs else None
    away = next((seen for seen in (live and live.chain, chain) if seen and seen.is_away), None)
    if away is not None:
        found.append(_chain_away(away, now))
    if live is not None and live.standing is not None:
        found += _too_few(live.standing, live.away, name)
        if live.obstacle:
            remedy = "It asks the other members for them; if nobody has them, announce other rules."
            what = f"This member's node cannot follow the rules in force: {live.obstacle}."
            found.append(Concern(RULES_MISSING, what, remedy, stops=True))
    noted = node.standing if node else None
    newest = (noted or standing) if live else (standing or noted)
    return (*found, *_changes(newest, motions))


def span(seconds: float) -> str:
    """Return a duration in its largest unit of which it has two."""
    for unit, length in (("days", 86_400), ("hours", 3_600), ("minutes", 60)):
        if seconds >= 2 * length:
            return f"{int(seconds // length)} {unit}"
    return f"{max(0, int(seconds))} s"


def listed(members: Iterable[int], name: Names) -> str:
    """Return the names of members, in registry order."""
    return ", ".join(name(index) for index in sorted(members))


def _chain_away(seen: ChainSight, now: float) -> Concern:
    since = "yet" if seen.looked is None else f"for {span(now - seen.looked)}"
    if seen.error or seen.looked is None or now - seen.looked > seen.patience:
        what = f"The chain has not answered {since}{f': {seen.error}' if seen.error else ''}"
    else:
        what = f"The chain has made no block after {seen.block} for {span(now - seen.moved)}"
    remedy = (
        "Start the node or the validators that run it; rounds then go on by themselves. `ledgerfed status` "
        "says who runs it, and what to do if that machine is lost."
    )
    return Concern(CHAIN_AWAY, what if what.endswith((".", "?")) else f"{what}.", remedy, stops=True)


def _too_few(standing: Standing, away: frozenset[int], name: Names) -> Iterator[Concern]:
    remedy = "Ask them to start their nodes with `ledgerfed up`; `ledgerfed peers` shows the links to them."
    for among, needed, who, what in (
        (standing.committee, standing.quorum, "of the committee", "signatures"),
        (standing.members, standing.min_updates, "members", "updates"),
    ):
        silent = away.intersection(among)
        if (heard := len(among) - len(silent)) < needed:
            said = f"A round needs {needed} {what}, and only {heard} {who} can take part."
            if silent:
                yield Concern(QUORUM_MISSING, f"{said} Not heard: {listed(silent, name)}.", remedy, True)
            else:
                yield Concern(QUORUM_MISSING, said, "Announce an epoch with another committee.", True)
            return


def _changes(standing: Standing | None, motions: Sequence[Mapping[str, Any]]) -> Iterator[Concern]:
    if standing is not None and standing.announced:
        what = f"Epoch {standing.epoch + 1} is announced, with other members or rules, and not in force yet."
        yield Concern(CHANGE_WAITS, what, "It begins between two rounds; keep the members' nodes running.")
    for motion in motions:
        remedy = "Members vote with the same command, and keep their nodes running until it is in force."
        yield Concern(CHANGE_WAITS, f"A motion waits: {in_words(motion)}.", remedy)
