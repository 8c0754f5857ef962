"""What page one of a report says: the counts, and a few sentences on what a reader should look into.

The report is that of an audit, which has verified a federation's history from its bundle. A finding names a
few members and counts the others (`some_of`), so that it stays short; the numbered sections of the report's
body have them all. A function's `name` gives a member's name for its index.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final

from ledgerfed.audit.claims import in_rounds
from ledgerfed.audit.message_findings import MessageFindings
from ledgerfed.audit.report import AuditReport, Status
from ledgerfed.consensus.intersection.layout import PROTOCOL
from ledgerfed.limits import some_of
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.small_federation import caveats
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.results.conduct import is_refusal
from ledgerfed.results.lighter_updates import lighter_updates
from ledgerfed.results.risk.defence_notes import is_grave, notes_on
from ledgerfed.results.sums import UNREVIEWED

_MOST_RANGES: Final = 4
"""Rounds are listed in up to so many ranges, and otherwise only counted."""
_MOST_GAPS: Final = 2
"""So many cautions on a network's checks are quoted on page one."""
_MOST_FAULTS: Final = 3
"""So many kinds of refusals and faulty messages fit on page one."""
EXPERIMENTAL: Final = "The protocol is experimental, and has had no outside review."


def headline(report: AuditReport) -> str:
    """Return how many checks passed and, if none failed, the numbers of rounds and updates."""
    steps = Counter(step.status for step in report.steps)
    others = {"failed": steps[Status.FAIL], "skipped": steps[Status.SKIPPED]}
    checks = f"{steps[Status.PASS]} of {len(report.steps)} checks passed"
    checks += "".join(f", {count} {word}" for word, count in others.items() if count)
    if not report.passed or report.config is None or report.config.task_name == CONSORTIUM:
        return f"{checks}."
    begun = sum(not summary.idle for summary in report.rounds)  # an idle round is only a pause
    certified = _count_certified(report)
    rounds = pluralize(begun, "round")
    if certified < begun:
        rounds += f" ({certified:,} certified)"
    admitted = sum(member.took_part for member in report.members)
    rejected = sum(member.refused for member in report.members)
    noun = "update" if report.config.message_plan is None else "message"
    return f"{checks}. {rounds}, {pluralize(admitted, noun)} admitted, {rejected:,} rejected."


def findings(report: AuditReport, name: Names) -> list[str]:
    """Return the findings of an audit, those on the members' conduct first; a failed one has none."""
    if not report.passed or (config := report.config) is None:
        return []
    if config.task_name == CONSORTIUM:
        return [*_describe_breaches(report, name), *_describe_course(report, name)]
    sentences = [*_describe_breaches(report, name), *_describe_rejections(report, config, name)]
    if report.messages is not None:
        sentences += _describe_messages(report.messages, name)
    return [*sentences, *_describe_result(report, name), *_describe_course(report, name)]


def harm_findings(report: AuditReport, name: Names) -> list[tuple[str, str]]:
    """Return what precedes the findings of a network, each behind its label.

    That is a warning of the member whose updates raised the others' loss the most, and cautions on where the
    check of such harm may have missed something.
    """
    labelled = []
    if warnings := report.harm_warnings(name):
        worst, *others = warnings
        text = worst.text
        if others:
            text += f". Section 2 also warns of {some_of([name(other.index) for other in others])}"
        labelled.append(("Warning", text))
    gaps = report.gaps_in_checks(name)
    labelled += [("Caution", gap) for gap in gaps[:_MOST_GAPS]]
    if further := gaps[_MOST_GAPS:]:
        labelled.append(("Caution", f"section 2 has {pluralize(len(further), 'further caution')}"))
    return labelled


def main_limits(report: AuditReport) -> str:
    """Return what the absence of a finding does not show; empty if the audit failed, or has no updates."""
    if not report.passed or report.config is None or report.config.task_name == CONSORTIUM:
        return ""
    return " ".join(_list_blind_spots(report.config))


def convicted(report: AuditReport) -> set[int]:
    """Return the members of whose breach of the protocol the ledger holds proof that a quorum confirmed."""
    culprits: set[int] = set()
    if report.privacy:  # under secure aggregation, a round's own messages can prove a fault
        culprits.update(fault.node for _, fault in report.privacy.faults)
    for dispute in report.disputes:
        if not dispute.unconfirmed:
            culprits.update(dispute.culprits)
    return culprits


def left_out(report: AuditReport, wanted: Callable[[Reason], bool]) -> dict[tuple[int, Reason], list[int]]:
    """Return the rounds in which an update did not count, by member and reason, for the wanted reasons."""
    rounds: dict[tuple[int, Reason], list[int]] = {}
    for summary in report.rounds:
        for member, code in summary.rejected:
            reason = Reason(code)
            if wanted(reason):
                rounds.setdefault((member, reason), []).append(summary.number)
    return rounds


def not_arrived(report: AuditReport) -> dict[int, list[int]]:
    """Return the rounds in which a member committed to an update that did not arrive, by member."""
    # OFF_ROSTER: under secure aggregation, too few of the update's secret shares arrived.
    by_reason = left_out(report, lambda reason: reason in (Reason.WITHHELD, Reason.OFF_ROSTER))
    by_member: dict[int, list[int]] = {}
    for (member, _), rounds in by_reason.items():
        by_member[member] = sorted(by_member.get(member, []) + rounds)
    return by_member


def pluralize(count: int, noun: str) -> str:
    """Return "1 round" or "1,200 rounds"."""
    return f"1 {noun}" if count == 1 else f"{count:,} {noun}s"


def _describe_breaches(report: AuditReport, name: Names) -> Iterator[str]:
    if culprits := convicted(report):
        who = _join_names(culprits, name)
        yield f"The ledger holds proof that {who} broke the protocol; see “Rejected updates”."
    elif not report.disputes:
        yield "Nobody was convicted of breaking the protocol."
    if any(dispute.unconfirmed for dispute in report.disputes):
        yield "The chain's host could have invented an unconfirmed conviction; ask another member about it."
    if liars := report.false_scorers:
        yield f"{_join_names(liars, name)} signed scores that do not follow from the updates (section 3)."


def _describe_rejections(report: AuditReport, config: FederationConfig, name: Names) -> Iterator[str]:
    """Yield whose updates were rejected.

    A risk model's fit by descent tests whether a member's gradient points against the others'. That is
    statistical evidence only, so those rejections are counted apart, and without names.
    """
    rejected: Counter[int] = Counter()
    by_test: Counter[int] = Counter()
    for (member, reason), rounds in left_out(report, is_refusal).items():
        if config.has_descent and reason is Reason.REVERSED:
            by_test[member] += len(rounds)
        else:
            rejected[member] += len(rounds)
    if rejected:
        total = pluralize(_count_certified(report), "round")
        who = some_of([f"{name(member)} (in {count} of {total})" for member, count in rejected.most_common()])
        yield (
            f"Updates of these members were rejected: {who}. That can be an attack or an honest mistake; "
            "section 3 has the reasons."
        )
    elif by_test:
        yield "No update was rejected for its form or its proofs."
    else:
        yield "No update was rejected."
    if by_test:
        yield f"The test of directions rejected {pluralize(by_test.total(), 'update')} (section 3)."


def _describe_messages(messages: MessageFindings, name: Names) -> Iterator[str]:
    """Yield the findings of a study whose rounds carry messages, such as hospitals' replies to a service."""
    senders: dict[tuple[int, str], list[int]] = {}
    for finding in messages.findings:
        senders.setdefault((finding.step, finding.what), []).append(finding.member)
    for (step, what), members in [*senders.items()][:_MOST_FAULTS]:
        yield f"In the step {messages.plan.steps[step]!r}, {_join_names(members, name)} {what} (section 3)."
    if len(senders) > _MOST_FAULTS:
        yield "Section 3 has further refusals or faulty messages."
    if messages.lacking:
        who = _join_names({message.member for message in messages.lacking}, name)
        yield f"The bundle lacks parts of messages of {who}, which were not checked (section 3)."
    if sealed := [uncertified.round for uncertified in messages.uncertified]:
        yield f"The bundle does not hold the uncertified messages of {_list_rounds(sealed)} (section 3)."
    if (content := messages.intersection) is None:
        yield from messages.content_in_words(name)
    elif content.rows is None:
        yield "No table of the service was verified."
    elif content.replied is None:
        yield "The proofs of the service's table hold."
    else:
        replied = _join_names(content.replied, name) or "none"
        yield f"The proofs of the service's table hold. Hospitals with one certified reply: {replied}."


def _describe_result(report: AuditReport, name: Names) -> Iterator[str]:
    """Yield how far a plan of analyses is, and what casts doubt on a model or on admitted updates."""
    if report.study is not None:
        failed = [table.name for table in report.study.in_report.results(name).tables if table.problem]
        lacking = f" There is no result for {some_of(failed)} (section 1)." if failed else ""
        yield report.study.state_in_words(name) + lacking
    notes = notes_on(report.risk.defences) if report.risk and report.risk.defences else []
    if grave := sum(map(is_grave, notes)):
        yield f"The model has {pluralize(grave, 'warning')}, under “What changed the result” (section 1)."
    if lighter_updates(report.manifests, name):
        yield "Some admitted updates counted for less, or need a second look (section 2)."


def _describe_course(report: AuditReport, name: Names) -> Iterator[str]:
    """Yield what was unusual in the course of the rounds, without being anybody's proven fault."""
    if late := not_arrived(report):
        updates = pluralize(sum(len(rounds) for rounds in late.values()), "committed update")
        who = pluralize(len(late), "member")
        yield f"The committee did not get {updates} of {who}; that is no evidence of cheating (section 3)."
    silent = [member.index for member in report.members if not (member.took_part or member.refused)]
    if silent and _count_certified(report):
        yield f"No certified round has an update of {_join_names(silent, name)} (section 2)."
    aborted = [summary.number for summary in report.rounds if summary.phase == "aborted" and not summary.idle]
    if aborted:
        yield f"{_list_rounds(aborted).capitalize()} ended without a result (section 2)."
    if unusual := [summary.number for summary in report.rounds if summary.findings]:
        when = _list_rounds(unusual)
        yield f"Members reported changed data, or the model was damped, in {when} (section 2)."
    acts = report.charter.acts if report.charter else ()
    if leavers := {act.member for act in acts if act.did == "left"}:
        yield f"{_join_names(leavers, name)} left the study; see “Governance”."
    if changes := len(report.epochs) - 1:
        yield f"Members or rules changed {'once' if changes == 1 else f'{changes} times'}; see “Governance”."


def unseen_in_messages(plan: MessagePlan) -> Iterator[str]:
    """Yield the main limits of an audit of messages."""
    if plan.protocol != PROTOCOL:  # the audit reads only that of linked outcomes
        yield "What the messages say was not checked."
        return
    yield (
        "Nobody can check the linkage, that the hospitals added their noise, their outcomes, the service's "
        "fit, or that its keys were erased."
    )
    if plan.epsilon is not None:
        yield (
            f"The declared epsilon {plan.epsilon} is for the hospitals' patients. It does not protect the "
            "service or its users."
        )
    yield EXPERIMENTAL


def _list_blind_spots(config: FederationConfig) -> Iterator[str]:
    """Yield what can go wrong in such a federation without leaving a trace in its bundle."""
    if caveats(config):  # it is too small to tolerate a dishonest member
        yield "With so few members, the result rests on the honesty of each."
    if config.message_plan is not None:
        yield from unseen_in_messages(config.message_plan)
    elif isinstance(config.plan, AnalysisPlan):
        yield "A lie within a member's bounds is not rejected."
        if not config.plan.rule_set.hides_pulls:  # a pull is how far a fit would move without a member
            yield "A large pull on a fit is named beside that fit."
    elif config.has_descent:
        yield (
            "What the test of directions finds is statistical, and no evidence of a breach. An update that "
            "is made to pass it is bounded, but not noticed."
        )
    elif config.privacy is not None:
        yield "Updates are hidden, so a member that poisons its update within the bounds is not noticed."
    elif not config.has_sums and config.risk is None:
        yield "A committee that lies in its scores steers the model unnoticed."
    if config.network is not None:
        yield "No audit can rule out a backdoor in an update."
    if config.privacy is not None:
        yield f"{UNREVIEWED.capitalize()}."
    data = "table is" if config.task_name in ("forecast", "risk") else "data are"
    yield f"Whether a member's {data} true, nobody else can see."


def _count_certified(report: AuditReport) -> int:
    return sum(summary.phase == "certified" for summary in report.rounds)


def _list_rounds(numbers: Sequence[int]) -> str:
    listed = in_rounds(numbers)
    return listed if listed.count(",") < _MOST_RANGES else pluralize(len(numbers), "round")


def _join_names(indices: Iterable[int], name: Names) -> str:
    return some_of([*map(name, sorted(indices))])
