"""What a restore means for a study that began after the backup. The lost node may have run it.

Rules:
- a study whose contract is older than the restored node's first start gets a journal with the restore mark.
  The node then signs nothing new in the round under way, and counts its values as spent
  (`node.rounds.recovery`);
- a restored node starts a study only after it has the documents of all but f of the charter's members. The
  lost node may have signed a start, and a second one would split the study.
"""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path

from ledgerfed.node.rounds.restore_mark import started_by
from ledgerfed.protocol.charter import Charter
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.quorum import at_least, faults_among
from ledgerfed.store.journal import Journal
from ledgerfed.store.workspace import open_store


def mark_if_in_doubt(journal: Journal, consortium: Federation, folder: Path, deployed_in: int) -> None:
    """Mark a study's journal if the lost node may have run it; `journal` is the consortium's."""
    mark = journal.last_restore()
    if mark is None:
        return
    number, with_chain = mark
    block = started_by(journal, consortium, number)
    if block is not None and block < deployed_in:
        return
    with open_store(folder) as store:
        if not store.journal.awaits_start():
            store.journal.mark_restored(with_chain=with_chain)


def may_start(journal: Journal, charter: Charter, heard: Collection[bytes]) -> bool:
    """Return whether a node may deploy; it has all documents of the members that are `heard`, itself too."""
    members = charter.members
    enough = at_least(len(members) - faults_among(len(members)), members)
    return journal.last_restore() is None or enough.is_met(heard)
