"""An audit bundle before both verifiers: `ledgerfed.audit`, and docs/verify_bundle.py, which shares no line
with it."""

from __future__ import annotations

import json
import sys
import zipfile
from importlib import resources, util
from pathlib import Path
from types import ModuleType

from ledgerfed.audit import verify
from ledgerfed.audit.history import NO_PROOFS
from ledgerfed.audit.report import AuditReport
from ledgerfed.audit.trust import TrustInputs

SECOND = Path(__file__).parents[3] / "docs" / "verify_bundle.py"
NO_TRUST = TrustInputs()
DECISIONS = 11
"""The step of `ledgerfed.audit` that the second verifier says it skips, but for the models."""


def second_verifier() -> ModuleType:
    """Return docs/verify_bundle.py."""
    if SECOND.stem not in sys.modules:
        spec = util.spec_from_file_location(SECOND.stem, SECOND)
        assert spec is not None
        assert spec.loader is not None
        spec.loader.exec_module(sys.modules.setdefault(SECOND.stem, util.module_from_spec(spec)))
    return sys.modules[SECOND.stem]


def runtime_code(artifact: str = "RoundLedger.json") -> str:
    """Return what the compiler prints of the contract as it runs, without its immutables."""
    path = resources.files("ledgerfed").joinpath("ledger", "artifacts", artifact)
    return json.loads(path.read_text("utf-8"))["runtime_bytecode"]


def refusal(
    path: Path, trust: TrustInputs = NO_TRUST, artifact: str = "RoundLedger.json"
) -> Exception | None:
    """Return why the second verifier refuses a bundle, None if it does not."""
    second = second_verifier()
    told = (trust.genesis_transcript, trust.block_hash)
    genesis, block, transcript = (value.hex() if value else "" for value in (*told, trust.final_transcript))
    try:
        knows_code = not trust.contract_code_hash and _has_proofs(path)
        code, checkpoint = runtime_code(artifact) * knows_code, (trust.checkpoint or b"").hex()
        list(second.verify(path, genesis, block, code, transcript, checkpoint))
    except second.BROKEN as error:
        return error
    return None


def _has_proofs(path: Path) -> bool:
    with zipfile.ZipFile(path) as archive:
        return "proofs.rlp" in archive.namelist() and archive.read("proofs.rlp") != NO_PROOFS


def _untold(trust: TrustInputs) -> bool:
    """Whether the second verifier takes none of such knowledge."""
    known = (trust.config_hash, trust.members, trust.contract_code_hash, trust.blocks)
    return trust.expects_anchors or bool(trust.anchors) or any(value is not None for value in known)


def verify_bundle(
    path: Path, trust: TrustInputs = NO_TRUST, workers: int = 1, artifact: str = "RoundLedger.json"
) -> AuditReport:
    """Return what `ledgerfed.audit.verify_bundle` does, once the second verifier agrees: accepted or refused.

    It need not where it is not told what the first one knows, or says itself that it does not look.
    """
    report, refused = verify.verify_bundle(path, trust, workers), refusal(path, trust, artifact)
    failure = report.failure
    if failure is None:
        assert refused is None, f"only the second verifier refuses: {refused}"
    elif failure.number != DECISIONS and not _untold(trust):
        assert refused is not None, f"only ledgerfed refuses: {report.verdict}"
    return report
