"""The study of `ledgerfed demo`: a Cox model under secure aggregation, read from its verified bundle.

Four clinics fit the model by rounds of sums, of which only the totals are opened. The rounds run on a chain,
and their history is written as an audit bundle. The table that is printed does not come from the fit itself:
the audit computes it again from the certified totals in that bundle.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli.demos.member import record_patients
from ledgerfed.cli.demos.text import SECURE_AGGREGATION, proof
from ledgerfed.cli.demos.workspace import COX, discard
from ledgerfed.cli.evaluation.statistics_demo import CLINICS, fit_cox, trial_table
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.last_audit import record_audit
from ledgerfed.node.runtime.storage.showcase import SHOWCASE, Showcase, write_showcase
from ledgerfed.results.value import Results, Table

BUNDLE: Final = Path("bundles", "cox.zip")
TITLE: Final = "Transplant-free survival in liver disease"
HEADING: Final = f"== Statistics under secure aggregation: {TITLE} =="
ABOUT: Final = f"The patients of a Mayo Clinic trial, assigned at random to {CLINICS} simulated clinics"


def statistics_part(directory: Path, seed: int, *, details: bool) -> tuple[dict[str, Any], list[str]]:
    """Run the study in `directory`, unless it has ended there, and return its JSON keys and its lines."""
    workspace = directory / COX
    bundle = workspace / BUNDLE
    is_new = not (workspace / SHOWCASE).exists() or not bundle.exists()
    if is_new:
        _run_on_chain(directory, seed)

    # Audit the bundle, knowing only the hash of the contract's deployment from the federation's `file`.
    file = require_founded(workspace)
    report = verify_bundle(bundle, TrustInputs(file.genesis_transcript))
    if report.passed:  # leave the first clinic's table, so that `ledgerfed results` works here
        patients = trial_table(seed)
        record_patients(workspace, report.manifests, patients[patients["clinic"] == file.names[0]], {})
    if report.passed and is_new:  # an earlier run's bundle says nothing of the chain as it is now
        record_audit(workspace, report.manifests)
    audited = Results() if report.study is None else report.study.results(file.names.__getitem__)
    results = audited.document()["results"]

    # A new bundle has no pulls (`results.statistics.fits`), but the demo has every clinic's rows, and gets
    # them from a fit in memory.
    for result in results:
        if not result["pulls"]:
            pulls = fit_cox(seed, None).pulls
            result["pulls"] = [{"member": member, "bound": int(bound)} for member, bound in pulls.items()]
    document = {
        "members": list(file.names),
        "rounds": [entry.document() for entry in report.rounds],
        "results": results,
        "bundle": str(bundle),
        "verified": report.passed,
    }
    lines = [f"{ABOUT}.", SECURE_AGGREGATION]
    for table in audited.tables:
        lines += table.lines() if details else _format_briefly(table)
    if details or not report.passed:
        lines += ["", *report.lines()]  # each step of the audit
    lines.append(proof(report, bundle))  # the verdict: VERIFIED, or not
    return document, lines


def _format_briefly(table: Table) -> list[str]:
    """Return a table's rows under one line that says what they are based on; an empty table in full."""
    if not table.rows:
        return table.lines()
    rows = (f"  {line}" for line in table.readable.lines())
    return [f"Cox regression, stratified by clinic: {table.basis}", *rows]


def _run_on_chain(directory: Path, seed: int) -> None:
    """Run all sums on a new chain, in place of an interrupted run.

    The showcase, the dashboard's title and introduction, is written last, and so marks a finished run.
    """
    workspace = directory / COX
    discard(directory)
    fit_cox(seed, directory)
    (workspace / BUNDLE).parent.mkdir(exist_ok=True)
    write_bundle(read_directory(workspace, None), workspace / BUNDLE)
    write_showcase(workspace, Showcase(TITLE, f"{ABOUT}."))
