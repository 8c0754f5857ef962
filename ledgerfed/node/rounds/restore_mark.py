"""Decides which rounds a node must sit out after a restore from a backup, also across an upgrade.

A restored journal lacks what the *lost node* signed after the backup, and signing something else in the same
round would get the member expelled. So a restore leaves a *mark* in the journal, with the round in which the
node started again.

An *upgrade* moves a federation from one contract, the predecessor, to its successor, where rounds count from
1 again. The mark does not say which contract its round is of. So the node writes down, for each contract, the
last round *in doubt*: the last in which the lost node may have signed there. Rules:
1. On the contract on which the restored node first starts, that is the round under way.
2. On its successor no round is in doubt if the lost node had stopped before the upgrade: the restored node
   started before the successor was deployed, or in a round that ended on the predecessor. If the chain was
   restored too, the node must also have signed again since.
3. Otherwise the lost node may have followed the upgrade, so it is the successor's round under way.
4. An earlier release left only the mark. That is the predecessor's if the successor has not reached its
   round, and the node has signed nothing there.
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
"""Names the journal's entry. It is filed under the number of the restore in place of a round, and under
member index 0, since an upgrade may change the member's own."""
_ENTRY: Final = struct.Struct(">QQ?")
"""The last round in doubt; a block by which the restored node had started; whether the chain was restored
too, so that rounds may be repeated."""


def restored_here(chain: ChainView, journal: Journal, mark: Restored) -> Restored:
    """Return the mark with the last round in doubt on the node's present contract; round 0 if there is none.

    The first call for a contract decides that, and writes it to the journal.
    """
    federation = chain.view.federation  # the chain and the contract
    entry = journal.recall(federation, 0, mark.number, _STEP)
    if entry is None:
        last_in_doubt = _last_round_in_doubt(chain, journal, mark)
        entry = _ENTRY.pack(last_in_doubt, chain.head, mark.with_chain and last_in_doubt > 0)
        journal.record(federation, 0, mark.number, _STEP, entry)
    last_in_doubt, _, with_chain = _ENTRY.unpack(entry)
    return replace(mark, round=last_in_doubt, with_chain=with_chain)


def started_by(journal: Journal, federation: Federation, restore: int) -> int | None:
    """Return a block by which the node had started after the restore of this number; None if it has not."""
    entry = journal.recall(federation, 0, restore, _STEP)
    if entry is None:
        return None
    _, start_block, _ = _ENTRY.unpack(entry)
    return int(start_block)


def _last_round_in_doubt(chain: ChainView, journal: Journal, mark: Restored) -> int:
    """Return the last round of the present contract in which the lost node may have signed; 0 for none."""
    view, predecessor = chain.view, chain.config.predecessor
    if predecessor is None or view.genesis is None:  # `genesis` is the event of the contract's deployment
        return mark.round  # rule 1

    entry = journal.recall(predecessor.federation, 0, mark.number, _STEP)
    if entry is not None:
        in_doubt_there, start_block, with_chain = _ENTRY.unpack(entry)
        started_before_upgrade = start_block < view.genesis.at.block_number
    elif mark.round > view.round and not _last_signed_round(journal, view.federation):  # rule 4
        in_doubt_there, with_chain = mark.round, mark.with_chain
        started_before_upgrade = False  # it is not known
    else:
        return mark.round  # rule 1: the restored node never ran on the predecessor

    if with_chain and _last_signed_round(journal, predecessor.federation) <= in_doubt_there:
        return view.round  # rule 3: it has not signed again since
    if started_before_upgrade or in_doubt_there <= predecessor.rounds:  # so many had ended at the upgrade
        return 0  # rule 2
    return view.round  # rule 3


def _last_signed_round(journal: Journal, federation: Federation) -> int:
    """Return the last round of a contract in which the journal has an update or scores; 0 for none."""
    last_update_round, _ = journal.newest(federation, f"{COMMIT}:")
    last_scores_round, _ = journal.newest(federation, f"{SCORES}:")
    return max(last_update_round, last_scores_round)
