"""What must hold after every fault, as checks on values. They read no file, and start no process.

1. No site's certified round goes back or changes, and any two sites agree on the rounds that both have.
2. No member is convicted or removed: all are honest, but for a host while it lies.
3. The studies go on, or `status` names a way out that works. `trial.py` checks that by waiting.
4. A finished regression has the coefficients of the pooled rows.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.replay.events import Certified, Disputed, LedgerEvent, MemberLeft

FINAL, BLAMELESS, LIVE, POOLED = 1, 2, 3, 4
TITLES = {
    FINAL: "certified rounds are final, and the same at all sites",
    BLAMELESS: "no honest member is convicted or removed",
    LIVE: "the studies go on, or status names a way out that works",
    POOLED: "the coefficients are the pooled ones",
}
CONVICTIONS = (Reason.QUARANTINED, Reason.FAULT, Reason.EQUIVOCATION, Reason.FALSE_PROOF)
"""The verdicts that blame a member. An update that is late or absent does not."""
TOLERANCE = 1e-6
"""Relative. Leaving out one of the 1,200 rows changes a coefficient by about a thousandth."""


class BrokenInvariantError(AssertionError):
    """The invariant with a `number` does not hold."""

    def __init__(self, number: int, detail: str) -> None:
        super().__init__(f"invariant {number} is broken ({TITLES[number]}): {detail}")
        self.number = number


class CertifiedRounds:
    """Every certificate that any site has ever had."""

    def __init__(self) -> None:
        self._first: dict[tuple[str, int], tuple[str, Certified]] = {}
        self._held: dict[tuple[str, str], set[int]] = defaultdict(set)

    def add(self, site: str, study: str, events: Iterable[LedgerEvent]) -> None:
        """Note a site's certificates of a study; each must be the one that was first seen of its round."""
        for certificate in _certificates(events):
            witness, first = self._first.setdefault((study, certificate.round), (site, certificate))
            # The transcript is a running hash, so it covers the outcome and all rounds before.
            if certificate.transcript != first.transcript:
                raise BrokenInvariantError(
                    FINAL,
                    f"round {certificate.round} of {study} was certified twice: {witness} had "
                    f"{_describe(first)}, and {site} has {_describe(certificate)}",
                )
            self._held[site, study].add(certificate.round)

    def block(self, study: str, number: int) -> int:
        """Return the block in which a round's certificate was first seen."""
        return self._first[study, number][1].at.block_number

    def rounds(self, site: str, study: str) -> frozenset[int]:
        """Return the rounds that a site has had so far."""
        return frozenset(self._held[site, study])


def require_rounds_kept(site: str, study: str, had: Iterable[int], events: Iterable[LedgerEvent]) -> None:
    """Check that a site's bundle has all rounds that the site `had` before the export."""
    if lost := {*had} - {certificate.round for certificate in _certificates(events)}:
        raise BrokenInvariantError(FINAL, f"the bundle of {study} at {site} lacks the rounds {sorted(lost)}")


def require_not_behind(site: str, study: str, had: Iterable[int], status: Mapping[str, Any]) -> None:
    """Check that a site's `status` shows the last of the rounds that it `had` before, or a later one."""
    shown = {entry["name"]: entry["last_round"] or 0 for entry in status["studies"]}.get(study, 0)
    if shown < (last := max(had, default=0)):
        raise BrokenInvariantError(FINAL, f"{study} at {site} has gone back from round {last} to {shown}")


def require_no_dispute(site: str, study: str, events: Iterable[LedgerEvent]) -> None:
    """Check that the contract has convicted and removed nobody."""
    for event in events:
        if isinstance(event, Disputed | MemberLeft):
            raise BrokenInvariantError(BLAMELESS, f"{study} at {site} has the event {event}")


def require_no_blame(site: str, lines: Iterable[Mapping[str, Any]]) -> None:
    """Check that a node has reported no challenge, and no round whose verdicts convict a member."""
    for line in lines:
        is_challenge = line["event"].startswith("challenge")
        has_conviction = line["event"] == "certified" and any(r.label in line["detail"] for r in CONVICTIONS)
        if is_challenge or has_conviction:
            raise BrokenInvariantError(BLAMELESS, f"{site} reports {line}")


def require_host_named(site: str, host: str, status: Mapping[str, Any], health: Mapping[str, Any]) -> None:
    """Check that `status` and health name the host of an invalid block, and that a move is the way out."""
    stopping = [concern for concern in status["concerns"] if concern["stops"]]
    if [concern["kind"] for concern in stopping] != ["invalid-block"]:
        raise BrokenInvariantError(LIVE, f"after an invalid block, {site} has the concerns {stopping}")
    what, remedy = stopping[0]["what"], stopping[0]["remedy"]
    if f"host {host} " not in what or "`ledgerfed chain move NAME`" not in remedy:
        raise BrokenInvariantError(LIVE, f"{site} does not name {host} and a move: {what} {remedy}")
    if what not in [check["detail"] for check in health["checks"]]:
        raise BrokenInvariantError(LIVE, f"the health of {site} does not name {host}: {health}")


def require_pooled(site: str, study: str, results: Mapping[str, Any], pooled: Mapping[str, float]) -> None:
    """Check the `results --json` of a finished regression against the `pooled` coefficients."""
    fitted = {row[0]: row[1] for analysis in results["results"] for row in analysis["rows"]}
    is_same = fitted.keys() == pooled.keys() and all(
        math.isclose(fitted[term], pooled[term], rel_tol=TOLERANCE) for term in pooled
    )
    if not is_same:
        raise BrokenInvariantError(
            POOLED, f"{study} at {site} has {fitted}, and the pooled rows give {pooled}"
        )


def _certificates(events: Iterable[LedgerEvent]) -> list[Certified]:
    return [event for event in events if isinstance(event, Certified)]


def _describe(certificate: Certified) -> str:
    return f"the transcript {certificate.transcript.hex()[:12]} in block {certificate.at.block_number}"
