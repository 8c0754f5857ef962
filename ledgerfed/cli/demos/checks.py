"""The demo's two checks of its record: a reputation against the contract, and a bundle that was altered.

Both show that a lie about the history is caught:

1. Each certified round records on the chain the Merkle root of all members' reputations. The contract
   confirms a member's true reputation by its Merkle proof, and refuses a better one with the same proof.
2. An audit bundle, the archive of the whole history, stores each update under the hash that its member
   committed to. With one bit of an update flipped, the audit rejects the bundle.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ledgerfed.audit.bundle import BLOBS, MANIFEST, encode_archive, manifest_bytes, open_archive
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli.demos.text import shorten_hash, shorten_hashes
from ledgerfed.files import write_whole
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.views import read_views
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.protocol.score import ONE
from ledgerfed.results.updates import UpdateRow
from ledgerfed.version import VERSION


@dataclass(frozen=True, slots=True, kw_only=True)
class Check:
    """The outcome of one check.

    Attributes:
        holds: the lie was caught, and a true claim, if there was one, confirmed.
        document: its part of `ledgerfed demo --json`.
        lines: its part of the story.
    """

    holds: bool
    document: dict[str, Any]
    lines: Sequence[str]


def check_reputation(rpc: JsonRpc, file: FederationFile, history: FederationHistory) -> Check | None:
    """Ask the contract about the lowest reputation, and about that member's claim to the highest.

    Return None if no round is certified.
    """
    certificates = [event for event in history.events if isinstance(event, Certified)]
    if not certificates:
        return None
    certificate = certificates[-1]
    manifest = Manifest.from_bytes(history.blobs[certificate.manifest])  # the round's certified outcome
    lowest, *_, highest = sorted(manifest.reputations, key=lambda reputation: reputation.trainer.value)
    node = manifest.reputations.index(lowest)

    # A member's leaf in the tree hashes its index, its reputation, and its update's scores, the `result`.
    results = [verdict.result for verdict in manifest.verdicts]
    path = list(reputation_tree(manifest.reputations, file.config.depth, results).proof(node))
    root = certificate.reputations
    is_true_confirmed, is_false_confirmed = read_views(
        rpc,
        file.federation,
        ("verify_inclusion", root, lowest.leaf(node, results[node]), node, path),
        ("verify_inclusion", root, highest.leaf(node, results[node]), node, path),
    )

    name = file.names[node]
    true_value, false_value = lowest.trainer.value / ONE, highest.trainer.value / ONE  # from fixed point
    return Check(
        holds=is_true_confirmed and not is_false_confirmed,
        document={
            "member": name,
            "round": certificate.round,
            "reputation": round(true_value, 6),
            "root": to_hex(root),
            "confirmed": is_true_confirmed,
        },
        lines=(
            f"The contract checks a true and a false claim against {shorten_hash(root)}, the Merkle root of "
            f"round {certificate.round}'s reputations:",
            f"  {name} has the reputation {true_value:.2f}: {_format_answer(is_true_confirmed)}",
            f"  {name} has the reputation {false_value:.2f}: {_format_answer(is_false_confirmed)}",
        ),
    )


def _format_answer(is_included: bool) -> str:
    return "CONFIRMED" if is_included else "REFUSED"


def check_altered(
    bundle: Path, copy: Path, *, updates: Sequence[UpdateRow], names: Sequence[str], known: TrustInputs
) -> Check | None:
    """Write a `copy` of a bundle with one bit of an admitted update flipped, and verify it.

    Args:
        bundle: the true bundle.
        copy: where the altered one goes.
        updates: the true bundle's table of updates; the first admitted one is altered.
        names: the members' names, by index.
        known: what the auditor knows from outside the bundle.

    Returns:
        The check, which holds if the copy is rejected; None if no update was admitted.
    """
    row = next((row for row in updates if row.verdict == "admitted"), None)
    if row is None or row.update_hash is None or row.node is None:
        return None
    archive = open_archive(bundle)
    entry = BLOBS + row.update_hash.hex()
    update = archive.files[entry]
    files = {**archive.files, entry: update[:-1] + bytes([update[-1] ^ 1])}
    # The archive's own list of checksums is renewed, as a forger would; the hash on the chain cannot be.
    files[MANIFEST] = manifest_bytes(files, archive.federation, f"ledgerfed {VERSION}")
    write_whole(copy, encode_archive(files))

    report = verify_bundle(copy, known)
    name = names[row.node]
    return Check(
        holds=not report.passed,
        document={"bundle": str(copy), "member": name, "round": row.round, "verdict": report.verdict},
        lines=(
            f"In a copy, {copy}, one bit of {name}'s update {shorten_hash(row.update_hash)} is altered:",
            f"  {shorten_hashes(report.verdict)}",
        ),
    )
