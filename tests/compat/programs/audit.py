"""Verifies `bundle.zip` in the folder, that of a demonstration; reads it, and writes it again."""

from dataclasses import replace
from hashlib import sha256

from ledgerfed import AuditReport, TrustInputs, verify_bundle, write_bundle
from ledgerfed.audit import Certificate, DisputeSummary, FederationHistory, Status, read_bundle

from .common import refusal


def run(folder):
    path, copy = folder / "bundle.zip", folder / "copy.zip"
    report, h = verify_bundle(path), read_bundle(path)
    again = FederationHistory(h.federation, h.config, h.code_hash, h.events, h.certificates, h.head, h.blobs)
    digest = write_bundle(again, copy)
    copied = verify_bundle(copy, TrustInputs(final_transcript=h.head.transcript))
    first, *others = h.certificates
    write_bundle(replace(h, certificates=(Certificate(first.round, first.split()[0]), *others)), copy)
    dispute = DisputeSummary(9, 0, 1, "two_leaves", (2,), False, False, bytes(32), bytes(32))
    return {
        "report": [isinstance(report, AuditReport), report.passed, report.trusted, report.failure],
        "digest": report.digest == sha256(path.read_bytes()).digest(),
        "failed steps": [step.number for step in report.steps if step.status is Status.FAIL],
        "rounds": [[one.number, len(one.admitted) + len(one.rejected)] for one in report.rounds],
        "certificates": [[one.round, len(one.split())] for one in h.certificates],
        "copy": [copied.passed, copied.digest == digest, copied.rounds == report.rounds],
        "too few signatures": verify_bundle(copy).passed,
        "no file": refusal(read_bundle, folder / "none.zip"),
        "consequence": f"so {dispute.consequence}",
    }
