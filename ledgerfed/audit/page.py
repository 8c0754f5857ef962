"""Writes the report for people: one HTML page without scripts, fonts or network access.

It begins with what readers need for a decision: whose history this is, whether it is valid, whether the
bundle is personal data, one table of what was proved and what was not, and whether anybody cheated. Hashes
and single checks are at the end.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from ledgerfed.audit import network_limits
from ledgerfed.audit.charter import in_utc
from ledgerfed.audit.claims import ranges
from ledgerfed.audit.conduct import is_refusal
from ledgerfed.audit.report import AuditReport
from ledgerfed.audit.result_sections import result_sections
from ledgerfed.audit.results.figures import NO_DEVICE
from ledgerfed.audit.results.lighter_updates import ON_NODES, lighter_updates
from ledgerfed.audit.risk_sections import (
    network_sections,
    predicted,
    questions,
    risk_sections,
    sum_sections,
    templates,
)
from ledgerfed.audit.sums import reputation_words
from ledgerfed.audit.task_words import words_of
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.replay.words import namer
from ledgerfed.protocol.score import ONE


@dataclass(frozen=True, slots=True)
class Authorship:
    """Who wrote a report, on which `day`, and the command with which its reader can `check` it."""

    author: str
    day: date
    check: str


def report_page(report: AuditReport, names: Sequence[str] = (), written: Authorship | None = None) -> str:
    """Return the page, in which all text is escaped; `names` are the members' names, by registry index."""
    name, config = namer(names), report.config
    target = parse_canonical(config.basis).get("target") if config else None
    refusals: dict[tuple[int, Reason], list[int]] = {}
    withheld: dict[int, list[int]] = {}
    counts: dict[int, tuple[int, int]] = {}
    for entry in report.rounds:
        refused = [(index, Reason(reason)) for index, reason in entry.rejected if is_refusal(Reason(reason))]
        for index, reason in entry.rejected:
            if reason in (Reason.WITHHELD, Reason.OFF_ROSTER):
                withheld.setdefault(index, []).append(entry.number)
        counts[entry.number] = len(entry.admitted), len(refused)
        for refusal in refused:
            refusals.setdefault(refusal, []).append(entry.number)
    stale: dict[tuple[int, int, float], list[int]] = {}
    for one in report.network.stale if report.network else ():
        stale.setdefault((one.node, one.staleness, one.discount), []).append(one.round)
    last = [said.statement for said in report.statements if said.is_last]
    page = templates().get_template("report.html")
    return page.render(
        report=report,
        written=written,
        target=target if isinstance(target, dict) else {},
        refusals=refusals,
        withheld=withheld,
        counts=counts,
        accuracy={said.index: said.answers["accuracy"] for said in last if said.answers.get("accuracy")},
        questions=questions(config),
        results=config and words_of(config).results,
        predicted=predicted,
        no_device=NO_DEVICE,
        figures=report.risk and risk_sections(report.risk, name),
        sums=report.privacy and sum_sections(report.privacy, name),
        study=report.study and result_sections(report.study.in_report.results(name)),
        trained=report.network and network_sections(report.network.design, report.network.traffic),
        lighter=lighter_updates(report.manifests, name, ON_NODES),
        stale=sorted(stale.items()),
        limits=network_limits,
        reliability=reputation_words(config),
        by_test=_by_test(report),
        one=ONE,
        name=name,
        listed=lambda indices: ", ".join(map(name, indices)),
        hex=to_hex,
        time=in_utc,
        ranges=ranges,
    )


def _by_test(report: AuditReport) -> Counter[int]:
    """Return how often the test of directions has rejected each member; that is no breach."""
    if report.config is None or not report.config.has_descent:
        return Counter()
    verdicts = (pair for entry in report.rounds for pair in entry.rejected)
    return Counter(index for index, reason in verdicts if reason == Reason.REVERSED)
