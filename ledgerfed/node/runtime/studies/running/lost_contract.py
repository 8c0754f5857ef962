"""Notes that the embedded chain lacks the contract of a study that has started, for all who read its folder.

A host that goes back in time can lose a deployment for good: if no round was certified on it, or the members
have given its rounds up. The signed start names that contract, so the study cannot begin again. Only the
embedded chain is asked, since the endpoint of any other may merely lag.
"""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.protocol.hashing import to_hex

if TYPE_CHECKING:
    from ledgerfed.ledger.rpc import JsonRpc
    from ledgerfed.protocol.charter import Start

MARK: Final = "contract.lost"
REASON: Final = "the chain lacks its contract, as when the host has gone back in time"


def is_contract_lost(folder: Path) -> bool:
    """Return whether the node found no contract of a study when it last looked."""
    return (folder / MARK).exists()


def remedy_for_lost_contract(name: str) -> str:
    """Return how the members of a study go on."""
    return (
        "If a member that is away has a certified round of it, start that node. Otherwise each member runs "
        f"`ledgerfed study close {name}`, and one proposes it anew: "
        f"`ledgerfed study propose NAME --from {name}`."
    )


def note_contract(
    folder: Path, start: Start, rpc: JsonRpc, all_starts: Collection[Start], *, is_closed: bool
) -> bool:
    """Return whether the chain has the contract of a study's `start`, and keep its folder's mark true."""
    address = to_hex(start.contract)
    is_there: bool = rpc.call("eth_getCode", address, "latest") != "0x"
    # A proposer's next deployment takes the nonce of the lost one, and so its address. The chain may show
    # that contract before its signed start has arrived.
    has_successor = any(other.contract == start.contract and other != start for other in all_starts)
    may_get_successor = is_closed and is_contract_lost(folder)
    if is_there and (has_successor or may_get_successor):
        blocks = {"fromBlock": hex(start.block), "toBlock": hex(start.block)}
        is_reached = int(rpc.call("eth_blockNumber"), 16) >= start.block
        is_there = is_reached and bool(rpc.call("eth_getLogs", {"address": address, **blocks}))
    if is_there:
        (folder / MARK).unlink(missing_ok=True)
    elif not is_contract_lost(folder):
        (folder / MARK).touch()
    return is_there
