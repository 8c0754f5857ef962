"""The names of what a node writes into its directory."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ledgerfed.gitignore import hide_from_git
from ledgerfed.node.runtime.storage.default_paths import DEFAULT_NODE

FILES: Final = {
    "key": "key.json key.password key.lock cursor.key seed",
    "federation": "founded.json federation.json names.json followed.json history.cache basis.json",
    "member": "joined.json member.json member.lock places.json statement.json terms.json terms.lock",
    "withdrawals": "withdrawals.json withdrawals.lock",
    "drift": "arrivals.json arrivals.lock drift.json",
    "moved rounds": "moved-rounds.json moved-rounds.lock",
    "port": "port.json outer-ca.pem",
    "site": "policy.toml policy.lock min_cell.accepted patients.lock signing.keyed",
    "people": "site.toml record.jsonl record.head record.lock mail.json releases.json releases.lock",
    "codebooks": "codebooks.lock",
    "newcomers": "guests.json guests.lock door.json doors.json peers.txt",
    "votes": "votes.json votes.lock motions.json handovers.json announced.json",
    "chain": "chain.url chain.behind chain.place chain.vote chain.waiver deployments.sent block.seconds",
    "validators": "chain.validator chain.validators",
    "finality": "chain.final chain.waits contract.lost",
    "node": "directory.version private last-backup peers.json readers.json page.port client.log",
    "database": "ledgerfed.sqlite ledgerfed.sqlite-wal ledgerfed.sqlite-shm journal.heard",
}
"""The names of the files that a node of any task may write, by subject."""
FOLDERS: Final = (
    "devnet",
    "founders-chain",
    "blobs",
    "shares",
    "locks",
    "owner",
    "nodes",
    "proposals",
    "patients",
    "drafts",
    "mappings",
    "codebooks",
    "studies",
    "encodings",
)
"""All in them is the node's. Elsewhere in its directory people may keep backups, bundles and reports."""
_OTHERS: Final = (
    "extent.json models.json forecasts forecasts-???????? certified.json metrics.jsonl statistics messages "
    "linked own-model.safetensors personal.safetensors app-state.safetensors "
    "bundles founded-*.json devnet.before-move-* .key.password* .sign-in.*"
)
"""Patterns for the built-in tasks' files, and for those whose names vary."""


def hide_directory(home: Path, *, is_ours: bool = False) -> None:
    """Keep a node's directory, or a workspace, out of git (`gitignore.hide_from_git`)."""
    names = [*" ".join(FILES.values()).split(), *FOLDERS, *_OTHERS.split()]
    hide_from_git(home, names, is_ours=is_ours or home.name == DEFAULT_NODE.name)
