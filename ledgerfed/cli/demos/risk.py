"""The risk federation of `ledgerfed demo`, from its rounds to a verified bundle and a report.

Six clinics fit a model of their liver patients' two-year risk, under secure aggregation. One clinic,
FLIPPER, is Byzantine and flips its labels; another, WITHOUT_LABS, has no laboratory values.
`risk_part` does this:

1. It runs the rounds on a chain of their own, writes the audit bundle, an archive of the whole history, and
   replays that offline. A finished run in the same directory is used again.
2. It measures each honest clinic's models on held-out patients, whom no clinic has.
3. It leaves the audit report, and the first clinic's tables, so that `ledgerfed predict` works there.

A `RiskDemo` has the trained simulation, `federation`, and the `held_out` outcomes. In their tables,
`unique_id` is the patient, `ds` the day of the visit, and `y` the outcome.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.audit.bundle import open_archive, write_bundle
from ledgerfed.audit.claims import in_rounds
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli import risk_text
from ledgerfed.cli.audit import own_report
from ledgerfed.cli.demos.member import record_patients
from ledgerfed.cli.demos.text import proof, refusals, wrap
from ledgerfed.cli.demos.workspace import RISK_REPORT, discard
from ledgerfed.cli.evaluation.risk_demo import (
    FLIPPER,
    OUTCOME,
    WITHOUT_LABS,
    RiskDemo,
    first_clinic,
    gainers,
    mean_measures,
    train_clinics,
)
from ledgerfed.display.notes import from_warning, kind_of
from ledgerfed.files import write_whole
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.last_audit import record_audit
from ledgerfed.node.runtime.storage.showcase import Showcase, write_showcase
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.results.risk.defence_notes import FAILED_TEST, REJECTED

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.audit.report import AuditReport

BUNDLE: Final = Path("bundles", "risk.zip")
TOP: Final = 3
"""How many patients with the highest risks `--details` lists."""
_LEVEL: Final = 95
"""The confidence level of their risks' intervals, in percent."""
TITLE: Final = "Two-year risk in liver disease"
HEADING: Final = f"== Risk prediction: {TITLE} =="


def risk_part(directory: Path, seed: int, *, details: bool) -> tuple[dict[str, Any], list[str]]:
    """Run the risk federation in `directory`, and return what came of it as JSON keys and as lines."""
    earlier = _load_finished_run(directory, seed)
    demo, report = earlier or _run_on_chain(directory, seed)
    federation = demo.federation
    compared = demo.compared()  # a row for each honest clinic and model, with its measures
    risks = risk_text.ranked(demo.at_enrolment())  # of the held-out patients at their first visit
    if report.passed:
        record_patients(directory, report.manifests, *first_clinic(seed))
    if report.passed and earlier is None:  # an earlier run's bundle says nothing of the chain as it is now
        record_audit(directory, report.manifests, directory / BUNDLE)
    # The showcase is the dashboard's title and introduction.
    write_showcase(
        directory, Showcase(TITLE, f"{_describe_patients(demo)}. {FLIPPER} flips its labels on purpose.")
    )
    if report.passed:
        _write_report(directory)  # under that title
    document = {
        "members": list(federation.members),
        "hostile": [FLIPPER],
        "without_labs": [WITHOUT_LABS],
        "rounds": [entry.document() for entry in report.rounds],
        "converged": bool(federation.rounds()["converged"].iloc[-1]),
        "compare": risk_text.json_columns(compared),
        "gain": gainers(compared),
        "risks": risk_text.json_columns(risks),
        "bundle": str(directory / BUNDLE),
        "report": str(directory / RISK_REPORT),
        "verified": report.passed,
    }
    lines = [*_describe_rounds(demo, report), *_describe_gain(demo, compared)]
    if details or not report.passed:
        lines += _describe_details(demo, compared, risks, report)
    if not document["converged"]:
        lines.append("The fit has not converged.")
    evidence = f"report: {directory / RISK_REPORT}" if report.passed else directory / BUNDLE
    lines.append(proof(report, evidence))  # the verdict: VERIFIED, or not
    return document, lines


def _load_finished_run(directory: Path, seed: int) -> tuple[RiskDemo, AuditReport] | None:
    """Return an earlier run, if it reached its report and the same rounds in memory end in its model."""
    if not (directory / RISK_REPORT).exists() or not (directory / BUNDLE).exists():
        return None
    demo, report = _train(seed, None, lambda _: None), _verify(directory)
    last_model = report.rounds[-1].document()["model_hash"] if report.rounds else None
    if report.passed and last_model != demo.federation.model_hash:
        return None
    return demo, report  # a bundle that fails its audit is reported, and not replaced


def _run_on_chain(directory: Path, seed: int) -> tuple[RiskDemo, AuditReport]:
    """Run all rounds on a new chain, in place of a run that was interrupted or ended in another model."""
    discard(directory)
    with progress_bar(None) as advance_bar:
        demo = _train(seed, directory, advance_bar)
    (directory / BUNDLE).parent.mkdir(exist_ok=True)
    write_bundle(read_directory(directory, None), directory / BUNDLE)
    return demo, _verify(directory)


def _train(seed: int, workspace: Path | None, on_progress: Callable[[str], None]) -> RiskDemo:
    """Return the trained federation; without a `workspace`, its rounds run in memory and on no chain."""
    with warnings.catch_warnings(record=True) as warned:
        demo = train_clinics(seed, workspace, on_progress)
    for warning in warned:
        if kind_of(from_warning(warning)) not in (REJECTED, FAILED_TEST):  # the story tells of these
            warnings.warn(warning.message, stacklevel=1)
    return demo


def _verify(directory: Path) -> AuditReport:
    """Replay the bundle, as an auditor who knows only the hash of the contract's deployment."""
    return verify_bundle(directory / BUNDLE, TrustInputs(require_founded(directory).genesis_transcript))


def _write_report(directory: Path) -> None:
    """Write the report as `audit report` does: beside it lies the bundle that its command names."""
    history = open_archive(directory / BUNDLE).history()
    genesis = require_founded(directory).genesis_transcript
    _, page = own_report(directory, history, genesis, directory / f"{RISK_REPORT}.zip", "html")
    write_whole(directory / RISK_REPORT, page)


def _describe_details(
    demo: RiskDemo, compared: pd.DataFrame, risks: pd.DataFrame, report: AuditReport
) -> Iterator[str]:
    """Yield the rounds, every honest clinic's measures, the highest risks, and each step of the audit."""
    rounds = demo.federation.rounds()[["round", "admitted", "step", "converged"]]
    for table in (rounds, compared):
        yield ""
        yield from risk_text.table_lines(table)
    yield from _describe_highest_risks(risks)
    yield ""
    yield from report.lines()


def _describe_patients(demo: RiskDemo) -> str:
    clinics = len(demo.federation.members)
    return (
        f"{demo.patients} patients of a Mayo Clinic trial ({demo.patients_with_event} with the event), "
        f"assigned at random to {clinics} simulated clinics"
    )


def _describe_rounds(demo: RiskDemo, report: AuditReport) -> Iterator[str]:
    """Yield who takes part, and what the audit's replay says of the Byzantine clinic and of rejections."""
    members = demo.federation.members
    flipper, modalities = members.index(FLIPPER), ", ".join(demo.federation.basis.modalities)
    yield f"{_describe_patients(demo)}."
    yield "Their updates are hidden by secure aggregation, the default: only sums are opened."
    yield f"Outcome: {OUTCOME}. Modalities: {modalities}; {WITHOUT_LABS} has no labs."
    admitted_in = [entry.number for entry in report.rounds if flipper in entry.admitted]
    if admitted_in:
        yield f"{FLIPPER} flips its labels on purpose, and was admitted in {in_rounds(admitted_in)}."
    else:
        yield f"{FLIPPER} flips its labels on purpose."
    for line in refusals(report, members):
        yield from wrap(f"{line}.")
    yield f"No clinic's update was ever published, not even that of {FLIPPER}."


def _describe_gain(demo: RiskDemo, compared: pd.DataFrame) -> Iterator[str]:
    """Yield how many clinics gain over their local models, and the mean measures of each kind of model."""
    honest, patients = compared["member"].nunique(), demo.held_out["unique_id"].nunique()
    yield (
        f"On {patients} held-out patients, {len(gainers(compared))} of {honest} honest clinics gain in log "
        "loss, at 95 % confidence, with their personal model (federated). On average:"
    )
    yield from (f"  {line}" for line in risk_text.table_lines(mean_measures(compared).reset_index()))


def _describe_highest_risks(risks: pd.DataFrame) -> Iterator[str]:
    top = risks.head(TOP)
    shown = top.assign(y=top["y"].map({0: "no", 1: "yes"})).drop(columns="ds")
    yield ""
    yield "the held-out patients with the highest risks at enrolment, by the certified model:"
    yield from risk_text.risk_lines(shown.rename(columns={"unique_id": "patient", "y": "event"}), _LEVEL, TOP)
    yield risk_text.NO_DEVICE
