"""Finds the studies on a stored chain, also those of which this member has no document.

A study's contract is whatever was deployed with the code of today's contract. Another program could emit the
same logs, and is passed over.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from chain_devnet.store import ChainStore, LogFilter, StoredLog
from ledgerfed.errors import LedgerFedError
from ledgerfed.ledger.abi import decode
from ledgerfed.ledger.artifact import event_layouts, round_ledger
from ledgerfed.node.runtime.chain.forks import Entry, Kind
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.replay.certificates import signatures_of
from ledgerfed.protocol.replay.events import Certified, Genesis
from ledgerfed.protocol.signature import recover_address
from ledgerfed.protocol.typed_data import certificate_digest


def entries_in(store: ChainStore, consortium: Federation, founded_in: int) -> Iterator[Entry]:
    """Yield the events of the consortium's contract, and of the studies deployed after its block."""
    is_study: dict[bytes, bool] = {}
    for stored in store.logs(LogFilter(founded_in, store.newest_number())):
        contract = stored.log.address
        if contract == consortium.contract:
            yield _entry(Kind.OTHER, stored)
            continue
        if contract not in is_study:
            is_study[contract] = _deploys_contract(store, stored)
        if not is_study[contract]:
            continue
        event = event_layouts()[stored.log.topics[0]].event
        if event is Certified:
            signers = _signers(store, stored, Federation(consortium.chain_id, contract))
            yield Entry(Kind.CERTIFICATE, contract, keccak(stored.log.data), stored.block_number, signers)
        else:
            yield _entry(Kind.DEPLOYMENT if event is Genesis else Kind.OTHER, stored)


def _entry(kind: Kind, stored: StoredLog) -> Entry:
    """Return an event that would be another one in another block: a start names it, or windows follow."""
    content = keccak(word(stored.block_number) + b"".join(stored.log.topics) + stored.log.data)
    return Entry(kind, stored.log.address, content, stored.block_number)


def _deploys_contract(store: ChainStore, first: StoredLog) -> bool:
    """Return whether the transaction of an address's first log has put today's contract there."""
    mined = store.transaction(first.tx_hash)
    if mined is None or mined.receipt.created != first.log.address:
        return False
    return mined.transaction.data.startswith(round_ledger().creation_code)


def _signers(store: ChainStore, stored: StoredLog, study: Federation) -> frozenset[bytes]:
    """Return who has signed a certificate; nobody, if its transaction does not show that."""
    mined, log = store.transaction(stored.tx_hash), stored.log
    if mined is not None:
        with suppress(LedgerFedError):
            fields = event_layouts()[log.topics[0]].read([*log.topics], log.data, decode)
            digest = certificate_digest(study, fields["round"], fields["transcript"])
            return frozenset(recover_address(digest, one) for one in signatures_of(mined.transaction.data))
    return frozenset()
