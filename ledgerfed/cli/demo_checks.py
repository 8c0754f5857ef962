"""The demo's two checks of its record: a reputation against the contract, and a bundle that was altered.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ledgerfed.audit.bundle import BLOBS, MANIFEST, encode_archive, manifest_bytes, open_archive
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.updates import UpdateRow
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli.demo_text import short, with_short_hashes
from ledgerfed.files import write_whole
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.views import read_views
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.protocol.score import ONE
from ledgerfed.version import VERSION


@dataclass(frozen=True, slots=True, kw_only=True)
class Check:
    """What a check found, as JSON keys and as lines; it `holds` if that is what should happen."""

    holds: bool
    document: dict[str, Any]
    lines: Sequence[str]


def check_reputation(rpc: JsonRpc, file: FederationFile, history: FederationHistory) -> Check | None:
    """Ask the contract about the lowest reputation, and about that member's claim to the highest.

    Return None if no round is certified.
    """
    last = next((event for event in reversed(history.events) if isinstance(event, Certified)), None)
    if last is None:
        return None
    manifest = Manifest.from_bytes(history.blobs[last.manifest])
    own, *_, best = sorted(manifest.reputations, key=lambda one: one.trainer.value)
    node, results = manifest.reputations.index(own), [verdict.result for verdict in manifest.verdicts]
    path = [*reputation_tree(manifest.reputations, file.config.depth, results).proof(node)]
    leaves = (claimed.leaf(node, results[node]) for claimed in (own, best))
    asked = (("verify_inclusion", last.reputations, leaf, node, path) for leaf in leaves)
    is_own, is_best = read_views(rpc, file.federation, *asked)
    name, value = file.names[node], own.trainer.value / ONE
    return Check(
        holds=is_own and not is_best,
        document={
            "member": name,
            "round": last.round,
            "reputation": round(value, 6),
            "root": to_hex(last.reputations),
            "confirmed": is_own,
        },
        lines=(
            f"The contract checks two claims against {short(last.reputations)}, the Merkle root of round "
            f"{last.round}'s reputations:",
            f"  {name} has the reputation {value:.2f}: {_answer(is_own)}",
            f"  {name} has the reputation {best.trainer.value / ONE:.2f}: {_answer(is_best)}",
        ),
    )


def _answer(is_included: bool) -> str:
    return "CONFIRMED" if is_included else "REFUSED"


def check_altered(
    bundle: Path, copy: Path, *, updates: Sequence[UpdateRow], names: Sequence[str], known: TrustInputs
) -> Check | None:
    """Write a `copy` of a bundle with one bit of an admitted update flipped, and verify it.

    The copy's own checksums are renewed, as a forger would. Return None if no update was admitted.
    """
    row = next((row for row in updates if row.verdict == "admitted"), None)
    if row is None or row.update_hash is None or row.node is None:
        return None
    archive, entry = open_archive(bundle), BLOBS + row.update_hash.hex()
    update = archive.files[entry]
    files = {**archive.files, entry: update[:-1] + bytes([update[-1] ^ 1])}
    files[MANIFEST] = manifest_bytes(files, archive.federation, f"ledgerfed {VERSION}")
    write_whole(copy, encode_archive(files))
    report, name = verify_bundle(copy, known), names[row.node]
    return Check(
        holds=not report.passed,
        document={"bundle": str(copy), "member": name, "round": row.round, "verdict": report.verdict},
        lines=(
            f"In a copy, {copy}, one bit of {name}'s update {short(row.update_hash)} is altered:",
            f"  {with_short_hashes(report.verdict)}",
        ),
    )
