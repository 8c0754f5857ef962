"""The short output of `ledgerfed audit verify`: each check, what may change a decision, and the verdict.

The lines come in this order, so that the answer is the last thing on the screen:

1. one line for each numbered step of `audit.verify`, with a reason unless it passed;
2. if no step failed: the counts of rounds and updates, the findings, and what was not checked;
3. the verdict, which alone says that scores were taken as given, and how to rule out an invented history.

`--details` prints `AuditReport.lines` instead, which has every round and every limit.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ledgerfed.audit.report import AuditReport, Status
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.replay.words import Names
from ledgerfed.report.findings import headline, unseen_in_messages

_DETAILS: Final = "No audit proves that members' data are true. --details has rounds, results and all limits."


def summary_lines(report: AuditReport, name: Names) -> Iterator[str]:
    """Yield the lines for a terminal; `name` gives a member's name for its index."""
    for step in report.steps:
        line = f"{step.number:>2}  {step.status.value:<7}  {step.title}"
        # The reason of the first failure is in the verdict, and is not printed twice.
        if step.status is not Status.PASS and step is not report.failure:
            line += f": {step.found}"
        yield line
    yield ""
    if report.passed and report.config is not None:
        yield headline(report)
        yield from _list_findings(report, name)
        for claim in _list_unchecked(report, report.config):
            yield f"Not checked: {claim}."
        if (personal_data := report.personal_data) is not None:
            yield personal_data.in_short
        yield _DETAILS
    yield report.verdict


def _list_findings(report: AuditReport, name: Names) -> Iterator[str]:
    """Yield what a history that passed has to tell: warnings, a study's state, disputes, outside evidence."""
    yield from report.harm_lines(name)
    if report.study is not None:
        yield report.study.state_in_words(name)
    if report.messages is not None:
        yield from report.messages.lines(name)
        yield from unseen_in_messages(report.messages.plan)
    for dispute in report.disputes:
        yield f"Dispute over {dispute.fault} in round {dispute.round}: {dispute.consequence(name)}."
    for summary in report.rounds:
        if summary.contestable_until is not None:
            yield f"When the bundle was made, round {summary.number} could still be disputed."
    if report.anchored is not None:
        yield f"The history is anchored up to round {report.anchored}."
    if report.linked:
        yield "It continues its predecessor, with its members, model and reputations."
    if report.stamp is not None:
        yield f"Time stamp: {report.stamp}."


def _list_unchecked(report: AuditReport, config: FederationConfig) -> Iterator[str]:
    """Yield what more facts from outside would let the audit check, unless the verdict says it."""
    has_block_proofs = report.proved_by is not None
    if not (report.confirmed or report.trusted):
        # Without proofs, a block's hash says nothing about the bundle.
        chain_option = "--block" if has_block_proofs else "--transcript"
        yield f"that the bundle ends where the chain does; give --genesis and the chain's {chain_option}"
    if not report.located:
        remedy = "; give --rpc" if has_block_proofs else ""
        yield f"the events' times and transactions{remedy}"
    if config.predecessor is not None and not report.linked:
        yield "what it took over from its predecessor; give that bundle with --predecessor"
