"""Opens a directory for a node, or for a command that signs without asking the chain.

Federations on the contracts 1 and 2 are only read. A gateway that sends refuses them, but only once the chain
answers. The members of an embedded chain would wait for ever for a host that has refused. So the contract is
first looked up in the directory's own files. A partner's backup has no chain, so a node that was restored
from one learns it only from the host.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

from ledgerfed.errors import StoreError
from ledgerfed.ledger.artifact import contract_with
from ledgerfed.ledger.gateway import require_runnable_contract
from ledgerfed.ledger.rpc import data
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.embedded import EARLIER_ID, EXECUTED_FILE
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.storage.upgrades.first_directory import first_federation
from ledgerfed.node.runtime.storage.upgrades.raw_copy import upgrade_raw_copy
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import CONTRACT_1
from ledgerfed.store.chain_place import OWN_CHAIN


def open_to_sign(home: Path, pause: Callable[[float], None] = time.sleep, *, is_node: bool = False) -> None:
    """Upgrade a member's directory, and refuse it if its files show a contract that is only read.

    `pause` and `is_node` are those of `upgrade_raw_copy`.

    Raises:
        ConfigurationError: the federation is on contract 1 or 2.
    """
    first = first_federation(home)
    if first is not None:
        require_runnable_contract(first, CONTRACT_1)
    file = founded(home)
    if file is None:
        return
    upgrade_raw_copy(home, file, pause, is_node=is_node)
    if file.federation.chain_id != EARLIER_ID:  # today's kind of embedded chain came with contract 3
        return
    contract = contract_with(_stored_code(home, file))
    if contract is not None:
        require_runnable_contract(file.federation, contract)


def _stored_code(home: Path, file: FederationFile) -> bytes:
    """Return the contract's code in the directory's chain, or in its copy; empty if neither shows it now."""
    question = to_hex(file.federation.contract), "latest"
    if (home / EXECUTED_FILE).exists():
        from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy

        with closing(ExecutedCopy(home, file.federation.chain_id)) as copy:
            return data(copy.call("eth_getCode", *question))
    if (home / OWN_CHAIN / "chain.sqlite").exists():
        from chain_devnet import open_chain
        from chain_devnet.pyevm import PyEvmBackend
        from chain_devnet.rpc.dispatch import respond
        from ledgerfed.node.runtime.chain.recovery import stored_config

        # A chain that runs lets nobody else open it, and its host reports any damage.
        with (
            suppress(StoreError),
            closing(open_chain(home / OWN_CHAIN, stored_config(home), PyEvmBackend())) as chain,
        ):
            return data(str(respond(chain, "eth_getCode", question).get("result", "0x")))
    return b""
