"""The risk federation of `ledgerfed demo`, from its rounds to a verified bundle and a report."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.page import report_page
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli import risk_text
from ledgerfed.cli.demo_text import OPEN_UPDATES, proof, readers, refusals
from ledgerfed.cli.demo_workspace import RISK_REPORT, discard
from ledgerfed.cli.evaluation.risk_demo import (
    FLIPPER,
    WITHOUT_LABS,
    RiskDemo,
    gainers,
    mean_measures,
    train_clinics,
)
from ledgerfed.data.datasets.liver import HORIZON
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.showcase import Showcase, write_showcase

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.audit.report import AuditReport

BUNDLE: Final = Path("bundles", "risk.zip")
TOP: Final = 3
TITLE: Final = "Two-year risk in liver disease"


def risk_part(directory: Path, seed: int, *, details: bool) -> tuple[dict[str, Any], list[str]]:
    """Run the risk federation in `directory`, and return what came of it as JSON keys and as lines."""
    demo, report = _finished(directory, seed) or _played(directory, seed)
    federation, compared, risks = demo.federation, demo.compared(), risk_text.ranked(demo.at_enrolment())
    (directory / RISK_REPORT).write_text(report_page(report, federation.members), "utf-8")
    write_showcase(directory, Showcase(TITLE, f"{_patients(demo)}. {FLIPPER} is Byzantine on purpose."))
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
    lines = [
        *(_details(demo, compared, report) if details or not report.passed else ()),
        *_story(demo, report, converged=bool(document["converged"])),
        *_gain(demo, compared),
        *_highest(risks),
        "",
        *readers("patients", OPEN_UPDATES),
        proof(report, directory / BUNDLE),
        f"its report: {directory / RISK_REPORT}",
    ]
    return document, lines


def _finished(directory: Path, seed: int) -> tuple[RiskDemo, AuditReport] | None:
    """Return an earlier run, if it reached its report and the same rounds in memory end in its model."""
    if not (directory / RISK_REPORT).exists() or not (directory / BUNDLE).exists():
        return None
    demo, report = train_clinics(seed, None, lambda _: None), _verified(directory)
    last = [entry.document()["model_hash"] for entry in report.rounds[-1:]]
    return (demo, report) if last == [demo.federation.model_hash] or not report.passed else None


def _played(directory: Path, seed: int) -> tuple[RiskDemo, AuditReport]:
    """Run all rounds on a new chain, in place of a run that was interrupted or ended in another model."""
    discard(directory)
    demo = train_clinics(seed, directory, _tell)
    (directory / BUNDLE).parent.mkdir(exist_ok=True)
    write_bundle(read_directory(directory, None), directory / BUNDLE)
    return demo, _verified(directory)


def _tell(step: str) -> None:
    if step.startswith("round"):  # tables this small are encoded at once
        sys.stderr.write(f"risk federation: {step}\n")


def _verified(directory: Path) -> AuditReport:
    return verify_bundle(directory / BUNDLE, TrustInputs(require_founded(directory).genesis_transcript))


def _details(demo: RiskDemo, compared: pd.DataFrame, report: AuditReport) -> Iterator[str]:
    """Yield the rounds, every honest clinic's measures, and each step of the audit."""
    for table in (demo.federation.rounds()[["round", "admitted", "step", "converged"]], compared):
        yield ""
        yield from risk_text.table_lines(table)
    yield ""
    yield from report.lines()


def _patients(demo: RiskDemo) -> str:
    clinics = len(demo.federation.members)
    return (
        f"{demo.patients} patients of a Mayo Clinic trial, assigned at random to {clinics} simulated clinics"
    )


def _story(demo: RiskDemo, report: AuditReport, *, converged: bool) -> Iterator[str]:
    members = demo.federation.members
    yield ""
    yield f"== Risk prediction: {TITLE} =="
    yield f"outcome: death or a liver transplant within {HORIZON} days of a visit"
    yield _patients(demo)
    yield f"modalities: {', '.join(demo.federation.basis.modalities)}; {WITHOUT_LABS} has no labs"
    yield f"Byzantine on purpose: {FLIPPER} (label flipping)"
    if missed := [str(entry.number) for entry in report.rounds if members.index(FLIPPER) in entry.admitted]:
        yield f"{FLIPPER} was admitted in round {', '.join(missed)}"
    yield from refusals(report, members)
    yield f"the fit {'converged' if converged else 'has not converged'} in {len(report.rounds)} rounds"


def _gain(demo: RiskDemo, compared: pd.DataFrame) -> Iterator[str]:
    honest, patients = compared["member"].nunique(), demo.held_out["unique_id"].nunique()
    yield ""
    yield f"on {patients} held-out patients, the mean of the {honest} honest clinics:"
    yield from risk_text.table_lines(mean_measures(compared).reset_index())
    yield (
        f"{len(gainers(compared))} of {honest} clinics gain: their log loss is lower federated than local, "
        "at 95 % confidence"
    )


def _highest(risks: pd.DataFrame) -> Iterator[str]:
    top = risks.head(TOP)
    shown = top.assign(y=top["y"].map({0: "no", 1: "yes"})).drop(columns="ds")
    yield ""
    yield "the held-out patients with the highest risks at enrolment:"
    yield from risk_text.risk_lines(shown.rename(columns={"unique_id": "patient", "y": "event"}), 95, TOP)
    yield risk_text.NO_DEVICE
