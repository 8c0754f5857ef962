"""The names of the files and folders that a node of any task writes into its directory."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

FILES: Final = {
    "key": "key.json key.password key.lock cursor.key seed",
    "federation": "founded.json federation.json names.json followed.json history.cache basis.json",
    "joining": "join.asked",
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


def is_nodes_file(path: Path) -> bool:
    """Return whether a path is such a file, or a document in such a folder, of any node's directory."""
    real = Path(os.path.realpath(path))
    for home in (folder for folder in real.parents if (folder / "key.json").is_file()):
        top, *below = real.relative_to(home).parts
        if not below:
            return top in " ".join(FILES.values()).split()
        if top in FOLDERS:
            return real.suffix == ".json"
    return False
