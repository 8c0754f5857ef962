"""The study of `ledgerfed demo`: a Cox model under secure aggregation, read from its verified bundle.

Internal: it may change in any release.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.results.value import Results, Table
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli.demo_member import record_patients
from ledgerfed.cli.demo_text import SECURE_AGGREGATION, proof
from ledgerfed.cli.demo_workspace import COX, discard
from ledgerfed.cli.evaluation.statistics_demo import CLINICS, fit_cox, trial_table
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.showcase import SHOWCASE, Showcase, write_showcase

BUNDLE: Final = Path("bundles", "cox.zip")
TITLE: Final = "Transplant-free survival in liver disease"
HEADING: Final = f"== Statistics under secure aggregation: {TITLE} =="
ABOUT: Final = f"The patients of a Mayo Clinic trial, assigned at random to {CLINICS} simulated clinics"


def statistics_part(directory: Path, seed: int, *, details: bool) -> tuple[dict[str, Any], list[str]]:
    """Run the study in `directory`, unless it has ended there, and return its JSON keys and its lines."""
    workspace = directory / COX
    bundle = workspace / BUNDLE
    if not (workspace / SHOWCASE).exists() or not bundle.exists():
        _play(directory, seed)
    file = require_founded(workspace)
    report = verify_bundle(bundle, TrustInputs(file.genesis_transcript))
    if report.passed:
        patients = trial_table(seed)
        record_patients(workspace, report.manifests, patients[patients["clinic"] == file.names[0]], {})
    found = Results() if report.study is None else report.study.results(file.names.__getitem__)
    results = found.document()["results"]
    for result in results:  # a new bundle has no pulls, but the demonstration has every clinic's rows
        result["pulls"] = result["pulls"] or [
            {"member": member, "bound": int(bound)} for member, bound in fit_cox(seed, None).pulls.items()
        ]
    document = {
        "members": list(file.names),
        "rounds": [entry.document() for entry in report.rounds],
        "results": results,
        "bundle": str(bundle),
        "verified": report.passed,
    }
    lines = [
        f"{ABOUT}.",
        SECURE_AGGREGATION,
        *(line for table in found.tables for line in (table.lines() if details else _in_brief(table))),
        *(("", *report.lines()) if details or not report.passed else ()),
        proof(report, bundle),
    ]
    return document, lines


def _in_brief(table: Table) -> list[str]:
    if not table.rows:
        return table.lines()
    rows = (f"  {line}" for line in table.readable.lines())
    return [f"Cox regression, stratified by clinic: {table.basis}", *rows]


def _play(directory: Path, seed: int) -> None:
    """Run all sums on a new chain, in place of an interrupted run; the showcase marks their end."""
    workspace = directory / COX
    discard(directory)
    fit_cox(seed, directory)
    (workspace / BUNDLE).parent.mkdir(exist_ok=True)
    write_bundle(read_directory(workspace, None), workspace / BUNDLE)
    write_showcase(workspace, Showcase(TITLE, f"{ABOUT}."))
