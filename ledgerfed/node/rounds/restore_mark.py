"""Decides what a restore from a backup means on the contract that a node runs on now.

The journal's mark has a round and no contract, and after an upgrade rounds count from 1 again. So a node
writes down, for each contract, up to which round the lost node may have signed there. Rules:
- on the contract on which the restored node first starts, that is the round under way;
- on its successor it is no round, if the restored node started before the successor was deployed: the lost
  one had stopped by then. If the chain was restored too, the node must also have signed again since;
- otherwise the lost node may have followed the upgrade, so it is the successor's round under way;
- a mark that an earlier release left is the predecessor's if the successor has not reached its round, and the
  node has signed nothing there.

Internal: it may change in any release.
"""

from __future__ import annotations

import struct
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.trainer import COMMIT
from ledgerfed.node.rounds.validator import SCORES
from ledgerfed.protocol.federation import Federation

if TYPE_CHECKING:
    from ledgerfed.store.journal import Journal, Restored

_STEP: Final = "restored until"
"""The journal has it under the number of the restore, and under index 0: an upgrade may change a member's."""
_ENTRY: Final = struct.Struct(">QQ?")
"""The round; a block by which the restored node had started; whether rounds may be repeated."""


def restored_here(chain: ChainView, journal: Journal, mark: Restored) -> Restored:
    """Return a journal's mark in the rounds of the node's contract; round 0 if it concerns none of them."""
    federation = chain.view.federation
    data = journal.recall(federation, 0, mark.number, _STEP)
    if data is None:
        last = _last_in_doubt(chain, journal, mark)
        data = _ENTRY.pack(last, chain.head, mark.with_chain and last > 0)
        journal.record(federation, 0, mark.number, _STEP, data)
    last, _, with_chain = _ENTRY.unpack(data)
    return replace(mark, round=last, with_chain=with_chain)


def started_by(journal: Journal, federation: Federation, restore: int) -> int | None:
    """Return a block by which the node had started after the restore of this number; None if it has not."""
    data = journal.recall(federation, 0, restore, _STEP)
    return None if data is None else int(_ENTRY.unpack(data)[1])


def _last_in_doubt(chain: ChainView, journal: Journal, mark: Restored) -> int:
    view, link = chain.view, chain.config.predecessor
    if link is None or view.genesis is None:
        return mark.round
    if (data := journal.recall(link.federation, 0, mark.number, _STEP)) is not None:
        last, started_by, with_chain = _ENTRY.unpack(data)
        began_before = started_by < view.genesis.at.block_number
    elif mark.round > view.round and not _last_signed(journal, view.federation):
        last, began_before, with_chain = mark.round, False, mark.with_chain
    else:
        return mark.round
    if with_chain and _last_signed(journal, link.federation) <= last:
        return view.round
    return 0 if began_before or last <= link.rounds else view.round


def _last_signed(journal: Journal, federation: Federation) -> int:
    return max(journal.newest(federation, f"{step}:")[0] for step in (COMMIT, SCORES))
