"""Deploys a federation's contract."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import astuple, dataclass
from functools import partial
from pathlib import Path

from ledgerfed.errors import (
    ChainAwayError,
    ConfigurationError,
    NotFoundError,
    TransactionRevertedError,
    VerificationError,
    WaitTimeoutError,
)
from ledgerfed.files import write_whole
from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.ledger.calls import TransactionKind, constructor_types, encode_arguments
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.fees import present_fees
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.outbox import RECEIPT_TIMEOUT, poll_pause
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data
from ledgerfed.ledger.transactions import (
    TRANSACTION_GAS_CAP,
    MinedTransaction,
    NotIndexedError,
    Receipt,
    block_gas_limit,
    call_request,
    estimate_gas,
    is_known,
    mined_among,
    next_nonce,
    sign,
    transmit,
)
from ledgerfed.ledger.views import NOBODY
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.federation import Federation, require_address
from ledgerfed.protocol.hashing import keccak, require_hash, to_hex, word
from ledgerfed.protocol.replay.events import Place

KEPT = "deployments.sent"
"""The name of the file in a member's directory that lists the deployments it has sent."""
_WHAT = "the deployment of RoundLedger"
_STOP = bytes(1)
_CANCUN = bytes.fromhex("5f5f5f5e5f5c00")  # PUSH0 PUSH0 PUSH0 MCOPY PUSH0 TLOAD STOP


@dataclass(frozen=True, slots=True)
class Deployment:
    """A new federation and the transaction that made it."""

    federation: Federation
    transaction: MinedTransaction


def deploy(
    url: str,
    signer: Signer,
    config: FederationConfig,
    members: tuple[bytes, ...],
    model: bytes,
    reputations: bytes,
    *,
    owner: bytes | None = None,
    kept: Path | None = None,
) -> Deployment:
    """Deploy a federation of `members` (20-byte addresses by registry index) and wait until it is mined.

    The transaction does not go through the outbox, whose keys contain the federation. Deploying twice makes
    two federations, of which one stays unused, unless both calls name the same file as `kept` (see `create`).

    `signer` pays, and has no rights over the federation afterwards. `model` is the hash of the first model,
    `reputations` the root of the first reputations. `owner` may propose later epochs; None for a federation
    that never changes.
    Raises:
        ChainUnreachableError: nobody answers at the URL.
        ConfigurationError: a demo key on another chain, the signer cannot pay, the EVM is too old, a
            block has too little gas, or the chain refuses a request.
        TransactionRevertedError: the contract refuses the parameters, with its reason.
        WaitTimeoutError: the transaction is not mined in time.
    """
    payload = creation_payload(config, members, model, reputations, owner)
    rpc = JsonRpc(url)
    with _explained(rpc, signer):
        return create(rpc, signer, _WHAT, payload, kept)


def deploy_self_owned(
    url: str,
    signer: Signer,
    config: FederationConfig,
    members: tuple[bytes, ...],
    *,
    reputations: bytes,
    kept: Path,
    writer: AbstractContextManager[None],
    pause: Callable[[float], None],
) -> Deployment:
    """Deploy a federation that is its own owner, so that only a quorum can change it; raises as `deploy`.

    `writer` keeps the signer's other transactions out while the nonce, and so the address, is chosen.
    """
    payload = partial(creation_payload, config, members, config.genesis_model().hash(), reputations)
    rpc = JsonRpc(url)
    with _explained(rpc, signer):
        with writer:
            sent = _send(rpc, signer, _WHAT, payload, kept)
        return _made(rpc, signer, _WHAT, sent, pause)


def require_self_owned(
    url: str | JsonRpc,
    at: Place,
    config: FederationConfig,
    members: tuple[bytes, ...],
    *,
    reputations: bytes,
    contract: bytes,
) -> None:
    """Check that the transaction `at` which a contract announced its genesis is `deploy_self_owned`'s.

    Code and events do not show that: any constructor can emit these events, store another owner, committee
    or registry, and leave today's code behind.
    Raises:
        NotFoundError: the endpoint does not have the block.
        VerificationError: it is another transaction.
    """
    rpc = JsonRpc(url) if isinstance(url, str) else url
    block = rpc.call("eth_getBlockByHash", to_hex(at.block_hash), True)
    if block is None:
        raise NotFoundError(f"the chain does not have the block {at.block_number} of {config.name!r} now")
    sent = [
        (one.get("to"), data(one["input"]))
        for one in block["transactions"]
        if data(one["hash"]) == at.tx_hash
    ]
    payload = creation_payload(config, members, config.genesis_model().hash(), reputations, contract)
    if sent != [(None, payload)]:
        raise VerificationError(
            f"the contract {to_hex(contract)} of {config.name!r} was not made by this release's constructor "
            "with the approved values; nothing runs on your data. Leave the study, and ask for a successor"
        )


@contextmanager
def _explained(rpc: JsonRpc, signer: Signer) -> Iterator[None]:
    """Turn a chain's refusal of a deployment into an error with the remedy."""
    try:
        yield
    except RpcError as error:
        if error.passing:
            raise ChainAwayError(f"{rpc.shown} refuses {error}; try again later") from error
        if error.method != "eth_estimateGas":  # nothing has tried to run the code
            raise ConfigurationError(
                f"{rpc.shown} refuses {error}; check the URL, or ask who runs it"
            ) from error
        cause = why_not_run(rpc, signer.address) or _why_refused(rpc, error.message)
        raise ConfigurationError(f"{rpc.shown} cannot run RoundLedger ({error.message}); {cause}") from error


def why_not_run(rpc: JsonRpc, sender: bytes) -> str | None:
    """Return what a chain lacks for estimating any call of RoundLedger, with the remedy; None if nothing."""
    probes = (
        (_STOP, "latest", "it estimates no gas: enable eth_estimateGas, or use another endpoint"),
        (_STOP, "pending", "it estimates no gas for the block 'pending': use another client or endpoint"),
        (_CANCUN, "pending", "its EVM needs the rules of Cancun or later"),
    )
    for code, block, cause in probes:
        try:
            rpc.call("eth_estimateGas", call_request(sender, None, code), block)
        except RpcError as error:
            if error.syncing:
                raise
            return cause
    return None


def _why_refused(rpc: JsonRpc, words: str) -> str:
    if re.search("size|too large", words, re.IGNORECASE):
        return "its limit on the size of a contract is too low: Ethereum's (EIP-170, EIP-3860) is enough"
    if re.search("gas", words, re.IGNORECASE):
        limit = block_gas_limit(rpc)
        if limit >= TRANSACTION_GAS_CAP:
            return (
                "one transaction may not use so much gas: found with fewer members, and admit the rest later"
            )
        return f"its block gas limit, {limit:,}, is too low: raise it to {TRANSACTION_GAS_CAP:,} or more"
    return "ask who runs the chain why it refuses this account or contract"


def create(rpc: JsonRpc, signer: Signer, what: str, payload: bytes, kept: Path | None = None) -> Deployment:
    """Deploy a contract from creation code with arguments, and wait until it is mined.

    The transaction's hash is written to the file `kept` before it is sent. If the chain has a transaction
    from there with the same sender and payload, none is sent or paid again.

    `what` names the transaction in errors. Raises what `deploy` raises, and RpcError if the chain cannot run
    the code.
    """
    return _made(rpc, signer, what, _send(rpc, signer, what, lambda _: payload, kept), time.sleep)


def _send(
    rpc: JsonRpc, signer: Signer, what: str, payload_at: Callable[[bytes], bytes], kept: Path | None
) -> tuple[int, list[bytes]]:
    """Return the chain's id and the transactions of which one will deploy `payload_at` its own address."""
    import rlp

    chain_id = connected_chain_id(rpc, None)
    dearest = payload_at(b"\xff" * 20)  # no address costs more gas
    key = keccak(word(chain_id) + signer.address + dearest).hex()
    lines = _kept_lines(kept)
    earlier = {bytes.fromhex(line[2]): int(line[1]) for line in lines if line[0] == key}
    sent = [tx_hash for tx_hash, nonce in earlier.items() if _stands(rpc, signer.address, tx_hash, nonce)]
    if not sent:
        gas = estimate_gas(rpc, what, signer.address, None, dearest)
        nonce = next_nonce(rpc, signer.address, "pending")
        payload = payload_at(keccak(rlp.encode([signer.address, nonce]))[12:])
        raw = sign(signer, chain_id, nonce, gas, None, payload, present_fees(rpc, signer.address))
        if kept is not None:
            lines.append((key, str(nonce), keccak(raw).hex()))
            write_whole(kept, "".join(f"{' '.join(line)}\n" for line in lines).encode())
        transmit(rpc, what, signer.address, raw)
        # One that this endpoint has lost may still be mined, in place of the new one.
        sent = [keccak(raw), *(tx_hash for tx_hash, used in earlier.items() if used == nonce)]
    return chain_id, sent


def _made(
    rpc: JsonRpc, signer: Signer, what: str, sent: tuple[int, list[bytes]], pause: Callable[[float], None]
) -> Deployment:
    chain_id, hashes = sent
    tx_hash, receipt = _awaited(rpc, what, hashes, pause)
    if not receipt.succeeded or receipt.contract is None:
        cause = why_not_run(rpc, signer.address) or "it may have run out of gas: try again"
        raise TransactionRevertedError(f"{what} failed in block {receipt.block_number}; {cause}")
    place = (receipt.block_number, receipt.block_hash, receipt.gas_used)
    transaction = MinedTransaction(TransactionKind.DEPLOY, 0, tx_hash, *place, signer.address)
    return Deployment(Federation(chain_id, receipt.contract), transaction)


def _kept_lines(kept: Path | None) -> list[tuple[str, str, str]]:
    """Return for each transaction the hash of chain, sender and payload, its nonce, and its own hash."""
    if kept is None or not kept.exists():
        return []
    return re.findall(r"([0-9a-f]{64}) (\d+) ([0-9a-f]{64})", kept.read_text("ascii", "replace"))


def _stands(rpc: JsonRpc, sender: bytes, tx_hash: bytes, nonce: int) -> bool:
    """Return whether a transaction has succeeded, or still may."""
    waits = is_known(rpc, tx_hash)
    try:
        mined = mined_among(rpc, [tx_hash], expected=next_nonce(rpc, sender, "latest") > nonce)
    except NotIndexedError:
        return True
    return mined[1].succeeded if mined else waits


def _awaited(
    rpc: JsonRpc, what: str, hashes: list[bytes], pause: Callable[[float], None]
) -> tuple[bytes, Receipt]:
    begun = time.monotonic()
    while (mined := mined_among(rpc, hashes, expected=False)) is None:
        if (waited := time.monotonic() - begun) >= RECEIPT_TIMEOUT:
            raise WaitTimeoutError(
                f"{what} is not mined after {RECEIPT_TIMEOUT:g} s (transaction 0x{hashes[0].hex()})"
            )
        pause(poll_pause(waited))
    return mined


def creation_payload(
    config: FederationConfig,
    members: tuple[bytes, ...],
    model: bytes,
    reputations: bytes,
    owner: bytes | None = None,
) -> bytes:
    """Return the data of the deploying transaction: creation code and constructor arguments."""
    for index, member in enumerate(members):
        require_address(f"member {index}", member)
    arguments = (
        config.hash(),
        require_hash("the model hash", model),
        require_hash("the reputation root", reputations),
        members,
        config.committee,
        config.depth,
        astuple(config.windows),
        config.min_updates,
        config.leaves_on_chain,
        NOBODY if owner is None else require_address("the owner", owner),
    )
    return round_ledger().creation_code + encode_arguments(_WHAT, constructor_types(), arguments)
