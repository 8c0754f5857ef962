"""Writes the report for people: one HTML page without scripts, fonts or network access.

It begins with what readers need for a decision: whose history this is, the verdict, the findings, and the two
hashes to confirm. Numbered sections follow, each a template in `templates/report/`; long hashes and single
checks are in appendices. A bundle that fails proves nothing, so its report has no sections.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from string import ascii_uppercase
from typing import Final

from markupsafe import Markup

from ledgerfed.audit.charter import in_utc
from ledgerfed.audit.claims import in_rounds, ranges
from ledgerfed.audit.model_validations import ModelValidations
from ledgerfed.audit.report import AuditReport, unsigned_clauses
from ledgerfed.audit.task_words import words_of
from ledgerfed.consensus.intersection.layout import PROTOCOL
from ledgerfed.display.wording import join
from ledgerfed.limits import some_of
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.words import Names, namer
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.report import update_views
from ledgerfed.report.figures import svg_of
from ledgerfed.report.findings import (
    convicted,
    findings,
    harm_findings,
    headline,
    left_out,
    main_limits,
    not_arrived,
    pluralize,
)
from ledgerfed.report.model_card import model_card
from ledgerfed.report.result_sections import result_sections
from ledgerfed.report.risk_sections import (
    network_sections,
    questions,
    risk_sections,
    sum_sections,
    templates,
)
from ledgerfed.report.validation_bundles import validations_in
from ledgerfed.results.conduct import is_refusal
from ledgerfed.results.lighter_updates import ON_NODES, lighter_updates
from ledgerfed.results.network import limits as network_limits
from ledgerfed.results.risk.figures import NO_DEVICE
from ledgerfed.results.risk.heading import certified_heading, units_in_words
from ledgerfed.results.statistics.site_plots import site_forests
from ledgerfed.results.statistics.validation.spread import MEASURE_NAMES
from ledgerfed.results.sums import reputation_words
from ledgerfed.results.updates import ON_HIDDEN
from ledgerfed.results.value import ForestPlot, Results

SIMULATED_START: Final = 1_767_225_600
"""Where the simulated clock of a devnet begins: on 2026-01-01, so that equal runs have equal hashes."""
_FOLDED: Final = re.compile(r"<details>(.*?)</details>", re.DOTALL)
"""What the dashboard folds away of a result; a report has it in an appendix."""
_MOST_PLOTTED: Final = 10
"""So many rows of a forest plot fit on page one."""
_SOURCE: Final = re.compile(r"(?: of|,) (\w+\.vy) (0x[0-9a-f]{64})")
"""A file in `audit.contract.contract_source`; a report has these in a table of their own."""


@dataclass(frozen=True, slots=True)
class Authorship:
    """The origin of a report.

    Attributes:
        author: who wrote it.
        day: when.
        check: the command with which its reader can verify the bundle again.
        exports: the commands that take the bundles out of the author's node; none if they are in no node.
        title: what the author's pages call the federation, if not by the name in its configuration.
    """

    author: str
    day: date
    check: str
    exports: tuple[str, ...] = ()
    title: str | None = None


def report_page(
    report: AuditReport,
    names: Sequence[str] = (),
    written: Authorship | None = None,
    validations: ModelValidations | None = None,
) -> str:
    """Return the page, in which all text is escaped.

    Args:
        report: the result of the audit.
        names: the members' names, by their index in the contract's registry.
        written: who wrote the report, and when.
        validations: the studies that have measured a risk model on sites' data. Their tables are shown as
            they are released to outside readers: redacted and rounded.
    """
    validations = validations_in(report) if validations is None else validations.released()
    name, config = namer(names), report.config
    target = parse_canonical(config.basis).get("target") if config else None

    # The rounds in which a member trained a network from an older model, by member, lag and discount.
    stale: dict[tuple[int, int, float], list[int]] = {}
    for update in report.network.stale if report.network else ():
        stale.setdefault((update.node, update.staleness, update.discount), []).append(update.round)

    # What each member's newest signed statement says of the model's accuracy.
    accuracy = {}
    for summary in report.statements:
        if summary.is_last and (answer := summary.statement.answers.get("accuracy")):
            accuracy[summary.statement.index] = answer

    result = _render_result(report, name)
    if validations is not None:
        result = result_sections(Results(tables=validations.tables())) + result
    folded = [*map(Markup, _FOLDED.findall(result))]
    page = templates().get_template("report.html")
    return page.render(
        report=report,
        written=written,
        validations=validations,
        calibration_plots=_select_calibration_plots(validations),
        svg_of=svg_of,
        card=validations and model_card(report, validations, name),
        target=target if isinstance(target, dict) else {},
        parts=_number_headings(report, has_details=bool(folded)),
        headline=headline(report),
        findings=findings(report, name),
        harm_findings=harm_findings(report, name),
        unseen=main_limits(report),
        convicted=convicted(report),
        unsigned=[*unsigned_clauses(report, name)],
        some_members=some_of([name(member.index) for member in report.members]),
        refusals=left_out(report, is_refusal),
        withheld=not_arrived(report),
        unusual=_list_unusual_rounds(report),
        transactions={row.round: row.decided.tx_hash for row in report.updates},
        views=update_views,
        on_hidden=ON_HIDDEN,
        accuracy=accuracy,
        questions=questions(config),
        risk_heading=_build_risk_heading(report),
        no_device=NO_DEVICE,
        intersection_sum=PROTOCOL,
        result=Markup(_FOLDED.sub("", result)),
        folded=folded,
        checks=[(step, _SOURCE.sub("", step.found)) for step in report.steps],
        sources=[source for step in report.steps for source in _SOURCE.findall(step.found)],
        sums=report.privacy and sum_sections(report.privacy, name),
        lighter=lighter_updates(report.manifests, name, ON_NODES),
        models={model.index: model for model in report.models},
        stale=sorted(stale.items()),
        limits=network_limits,
        reliability=reputation_words(config),
        one=ONE,
        name=name,
        listed=lambda indices: ", ".join(map(name, indices)),
        hex=to_hex,
        time=in_utc,
        has_simulated_clock=_has_simulated_clock(report),
        ranges=ranges,
        in_rounds=in_rounds,
        pluralize=pluralize,
        short=lambda digest: f"{to_hex(digest)[:10]}…",
    )


def _has_simulated_clock(report: AuditReport) -> bool:
    """Return whether the chain's time only counts its blocks, as that of the demo's forecasts does."""
    places = {row.decided for row in report.updates}
    return bool(places) and all(place.timestamp == SIMULATED_START + place.block_number for place in places)


def _build_risk_heading(report: AuditReport) -> str:
    """Return what a risk model predicts; counts and the signed event only if the audit passed."""
    if report.config is None or report.config.risk is None:
        return ""
    if not report.passed:
        return certified_heading(report.config.risk, ())
    proposal = report.charter.charter.proposal if report.charter else None
    return join(
        " ", [certified_heading(report.config.risk, report.manifests, proposal), *units_in_words(proposal)]
    )


def _render_result(report: AuditReport, name: Names) -> Markup:
    """Return the sections on a task's result that the dashboard has too; none if the audit failed."""
    if not report.passed:
        return Markup()
    if report.study is not None:
        return result_sections(report.study.in_report.results(name))
    if report.network is not None:
        return network_sections(report.network.design, report.network.traffic)
    return Markup() if report.risk is None else risk_sections(report.risk, name)


def _select_calibration_plots(validations: ModelValidations | None) -> list[ForestPlot]:
    """Return the plots of named sites for page one; none if they would not fit, or favour one result."""
    studies = validations.measured if validations else []
    results = [result for study in studies for result in study.results]
    if len(results) != 1:
        return []
    scales = {MEASURE_NAMES[measure] for measure in ("intercept", "slope")}
    plots = (plot for plot in site_forests(results[0]) if plot.x_title in scales)
    return [plot for plot in plots if len(plot.estimates) <= _MOST_PLOTTED]


def _number_headings(report: AuditReport, *, has_details: bool) -> dict[str, str]:
    """Return the numbered headings by their templates; `report.findings` cites the first four by number."""
    has_rounds = report.config is not None and report.config.task_name != CONSORTIUM
    body = (
        ("result", "Result", has_rounds),
        ("verdicts", "Verdicts and reputation", has_rounds),
        ("rejections", "Rejected updates", has_rounds or report.disputes),
        ("scope", "Scope and limits", True),
        ("governance", "Governance", True),
        ("aggregation", "Privacy of updates", report.privacy),
        ("card", "Model card", report.risk),
    )
    appendices = (
        ("checks", "Checks", True),
        ("updates", "Table of updates", report.passed and report.updates),
        ("details", "Details of the result", has_details),
        ("hashes", "Hashes", report.federation),
        ("settings", "Approved settings", report.passed and report.charter),
        ("terms", "Terms", report.passed),
    )
    sections = [(key, title) for key, title, is_shown in body if is_shown and report.passed]
    shown_appendices = [(key, title) for key, title, is_shown in appendices if is_shown]
    headings = {key: f"{number}. {title}" for number, (key, title) in enumerate(sections, 1)}
    for letter, (key, title) in zip(ascii_uppercase, shown_appendices, strict=False):
        headings[key] = f"Appendix {letter}. {title}"
    return headings


def _list_unusual_rounds(report: AuditReport) -> dict[str, list[int]]:
    """Return the rounds of each unusual result, by its words."""
    results = words_of(report.config).results if report.config else "results"
    rounds: dict[str, list[int]] = {}
    for summary in report.rounds:
        for words in summary.findings_on(results):
            rounds.setdefault(words, []).append(summary.number)
    return rounds
