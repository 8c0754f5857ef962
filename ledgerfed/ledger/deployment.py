"""Founds a federation on the chain: deploys its smart contract, RoundLedger, and waits until that is mined.

The deploying transaction has no recipient. Its *payload* is the contract's creation code, followed by the
constructor's arguments: the members, the rules, and the hashes of the first model and reputations. The new
contract's address follows from the sender and its *nonce*, the serial number of its transactions.

Rules:
1. A deployment is paid only once, even if the program dies meanwhile. Its hash is written to a file, called
   `kept` here, before it is sent. A later call with the same chain, sender and payload waits for that
   transaction, if it has succeeded or still may. (The outbox, which does this for all other transactions,
   files them by the contract's address, which does not exist yet.)
2. A federation's *owner* may change its members and rules alone. A study of a consortium is *self-owned*: its
   contract is its own owner, so only a quorum of its committee can change it. Each member checks that by the
   deploying transaction, before it lets the study use its data.
3. If the chain refuses the contract, small probes find out why, so that the error names the remedy.
"""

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
"""The transaction's name in errors."""
_EMPTY_PROBE = bytes(1)
"""A program that does nothing, and so runs on any EVM."""
_CANCUN_PROBE = bytes.fromhex("5f5f5f5e5f5c00")  # PUSH0 PUSH0 PUSH0 MCOPY PUSH0 TLOAD STOP
"""A program with instructions of Ethereum's Cancun upgrade, for which the contract is compiled."""


@dataclass(frozen=True, slots=True)
class Deployment:
    """A new federation and the transaction that made it.

    Attributes:
        federation: the chain's id and the contract's address.
        transaction: the deploying transaction, with its block and gas.
    """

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
    """Deploy a federation's contract, and wait until it is mined.

    Deploying twice makes two federations, of which one stays unused, unless both calls name the same file as
    `kept`.

    Parameters
    ----------
    url : str
        The chain's endpoint; several are separated by commas.
    signer : Signer
        The key that pays. Paying gives it no rights over the federation.
    config : FederationConfig
        The rules of the first epoch, with the committee.
    members : tuple of bytes
        The members' 20-byte addresses, by their index in the contract's registry.
    model : bytes
        The hash of the first global model.
    reputations : bytes
        The Merkle root of the members' first reputations.
    owner : bytes, optional
        The address that may propose other members and rules. Without one, the federation never changes.
    kept : Path, optional
        A file that records the transaction before it is sent, so that a repeated call pays nothing.

    Returns
    -------
    Deployment
        The federation, and the transaction that made it.

    Raises
    ------
    ChainUnreachableError
        Nobody answers at the URL.
    ConfigurationError
        A demo key on another chain, the signer cannot pay, the EVM is too old, a block has too little gas, or
        the chain refuses a request.
    TransactionRevertedError
        The contract refuses the parameters, with its reason.
    WaitTimeoutError
        The transaction is not mined in time.
    """
    payload = creation_payload(config, members, model, reputations, owner)
    rpc = JsonRpc(url)
    with _explain_refusals(rpc, signer):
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
    """Deploy a federation that is its own owner (rule 2); the other arguments and the errors are `deploy`'s.

    Args:
        writer: a lock that keeps the signer's other transactions out while the nonce, and so the contract's
            address, is chosen.
        pause: waits for so many seconds between two requests for the receipt.
    """
    # The owner is left open: it is the contract's address, which is known only with the nonce.
    payload_at = partial(creation_payload, config, members, config.genesis_model().hash(), reputations)
    rpc = JsonRpc(url)
    with _explain_refusals(rpc, signer):
        with writer:
            chain_id, candidates = _send_once(rpc, signer, _WHAT, payload_at, kept)
        return _await_deployment(rpc, signer, _WHAT, chain_id, candidates, pause)


def require_self_owned(
    url: str | JsonRpc,
    at: Place,
    config: FederationConfig,
    members: tuple[bytes, ...],
    *,
    reputations: bytes,
    contract: bytes,
) -> None:
    """Check that the `contract` was deployed by `deploy_self_owned` with these values (rule 2).

    `at` names the block and the transaction of the contract's first event. Code and events alone prove
    nothing: any constructor can emit these events, store another owner, committee or registry, and leave
    today's code behind.

    Raises:
        NotFoundError: the endpoint does not have the block.
        VerificationError: it is another transaction.
    """
    rpc = JsonRpc(url) if isinstance(url, str) else url
    block = rpc.call("eth_getBlockByHash", to_hex(at.block_hash), True)
    if block is None:
        raise NotFoundError(f"the chain does not have the block {at.block_number} of {config.name!r} now")
    recipients_and_payloads = [
        (transaction.get("to"), data(transaction["input"]))
        for transaction in block["transactions"]
        if data(transaction["hash"]) == at.tx_hash
    ]
    payload = creation_payload(config, members, config.genesis_model().hash(), reputations, contract)
    if recipients_and_payloads != [(None, payload)]:  # a deployment has no recipient
        raise VerificationError(
            f"the contract {to_hex(contract)} of {config.name!r} was not made by this release's constructor "
            "with the approved values; nothing runs on your data. Leave the study, and ask for a successor"
        )


@contextmanager
def _explain_refusals(rpc: JsonRpc, signer: Signer) -> Iterator[None]:
    """Turn a chain's refusal of a deployment into an error with the remedy (rule 3)."""
    try:
        yield
    except RpcError as error:
        if error.passing:  # such as a rate limit, or a node that still syncs
            raise ChainAwayError(f"{rpc.shown} refuses {error}; try again later") from error
        if error.method != "eth_estimateGas":  # nothing has tried to run the code
            raise ConfigurationError(
                f"{rpc.shown} refuses {error}; check the URL, or ask who runs it"
            ) from error
        cause = why_not_run(rpc, signer.address) or _suggest_remedy(rpc, error.message)
        raise ConfigurationError(f"{rpc.shown} cannot run RoundLedger ({error.message}); {cause}") from error


def why_not_run(rpc: JsonRpc, sender: bytes) -> str | None:
    """Return what a chain lacks for estimating any call of RoundLedger, with the remedy; None if nothing.

    Each probe asks for a little more than the one before, so the first that fails names the cause.
    """
    probes = (
        (_EMPTY_PROBE, "latest", "it estimates no gas: enable eth_estimateGas, or use another endpoint"),
        (
            _EMPTY_PROBE,
            "pending",
            "it estimates no gas for the block 'pending': use another client or endpoint",
        ),
        (_CANCUN_PROBE, "pending", "its EVM needs the rules of Cancun or later"),
    )
    for code, block, cause in probes:
        try:
            rpc.call("eth_estimateGas", call_request(sender, None, code), block)
        except RpcError as error:
            if error.syncing:
                raise
            return cause
    return None


def _suggest_remedy(rpc: JsonRpc, message: str) -> str:
    """Return advice for a chain that passes the probes, and refuses the contract with this `message`."""
    if re.search("size|too large", message, re.IGNORECASE):
        return "its limit on the size of a contract is too low: Ethereum's (EIP-170, EIP-3860) is enough"
    if re.search("gas", message, re.IGNORECASE):
        limit = block_gas_limit(rpc)
        if limit >= TRANSACTION_GAS_CAP:  # blocks are large enough, so it is Ethereum's cap on a transaction
            return (
                "one transaction may not use so much gas: found with fewer members, and admit the rest later"
            )
        return f"its block gas limit, {limit:,}, is too low: raise it to {TRANSACTION_GAS_CAP:,} or more"
    return "ask who runs the chain why it refuses this account or contract"


def create(rpc: JsonRpc, signer: Signer, what: str, payload: bytes, kept: Path | None = None) -> Deployment:
    """Deploy any contract from its `payload`, once if there is a file `kept` (rule 1), and wait until mined.

    `what` names the transaction in errors. Raises what `deploy` raises, and RpcError if the chain cannot run
    the code.
    """
    chain_id, candidates = _send_once(rpc, signer, what, lambda _: payload, kept)
    return _await_deployment(rpc, signer, what, chain_id, candidates, time.sleep)


def _send_once(
    rpc: JsonRpc, signer: Signer, what: str, payload_at: Callable[[bytes], bytes], kept: Path | None
) -> tuple[int, list[bytes]]:
    """Send a deployment, unless the file `kept` has one that may succeed (rule 1).

    `payload_at` returns the payload for the address that the contract will have.

    Returns:
        The chain's id, and the hashes of the transactions of which one will deploy the contract.
    """
    import rlp

    chain_id = connected_chain_id(rpc, None)
    # The address is not known yet. This one stands in for it, since no other costs more gas.
    sample_payload = payload_at(b"\xff" * 20)
    deployment_key = keccak(word(chain_id) + signer.address + sample_payload).hex()

    lines = _read_sent_file(kept)
    earlier_nonces: dict[bytes, int] = {}  # of the earlier attempts at this deployment, by transaction hash
    for key, nonce_text, hash_text in lines:
        if key == deployment_key:
            earlier_nonces[bytes.fromhex(hash_text)] = int(nonce_text)
    candidates = []
    for tx_hash, earlier_nonce in earlier_nonces.items():
        if _may_succeed(rpc, signer.address, tx_hash, earlier_nonce):
            candidates.append(tx_hash)
    if candidates:
        return chain_id, candidates

    gas = estimate_gas(rpc, what, signer.address, None, sample_payload)
    nonce = next_nonce(rpc, signer.address, "pending")
    contract_address = keccak(rlp.encode([signer.address, nonce]))[12:]  # as Ethereum derives it
    payload = payload_at(contract_address)
    raw = sign(signer, chain_id, nonce, gas, None, payload, present_fees(rpc, signer.address))
    if kept is not None:
        lines.append((deployment_key, str(nonce), keccak(raw).hex()))
        write_whole(kept, "".join(f"{' '.join(line)}\n" for line in lines).encode())
    transmit(rpc, what, signer.address, raw)
    # One with the same nonce that this endpoint has lost may still be mined, in place of the new one.
    rivals = [tx_hash for tx_hash, earlier_nonce in earlier_nonces.items() if earlier_nonce == nonce]
    return chain_id, [keccak(raw), *rivals]


def _await_deployment(
    rpc: JsonRpc,
    signer: Signer,
    what: str,
    chain_id: int,
    candidates: list[bytes],
    pause: Callable[[float], None],
) -> Deployment:
    """Wait until one of the transactions is mined, and return the federation that it has made."""
    tx_hash, receipt = _await_receipt(rpc, what, candidates, pause)
    if not receipt.succeeded or receipt.contract is None:
        cause = why_not_run(rpc, signer.address) or "it may have run out of gas: try again"
        raise TransactionRevertedError(f"{what} failed in block {receipt.block_number}; {cause}")
    transaction = MinedTransaction(
        kind=TransactionKind.DEPLOY,
        round=0,
        hash=tx_hash,
        block_number=receipt.block_number,
        block_hash=receipt.block_hash,
        gas_used=receipt.gas_used,
        sender=signer.address,
    )
    return Deployment(Federation(chain_id, receipt.contract), transaction)


def _read_sent_file(kept: Path | None) -> list[tuple[str, str, str]]:
    """Return for each transaction the hash of chain, sender and payload, its nonce, and its own hash."""
    if kept is None or not kept.exists():
        return []
    return re.findall(r"([0-9a-f]{64}) (\d+) ([0-9a-f]{64})", kept.read_text("ascii", "replace"))


def _may_succeed(rpc: JsonRpc, sender: bytes, tx_hash: bytes, nonce: int) -> bool:
    """Return whether a transaction has succeeded, or still may."""
    chain_knows_it = is_known(rpc, tx_hash)
    try:
        is_nonce_used = next_nonce(rpc, sender, "latest") > nonce
        mined = mined_among(rpc, [tx_hash], expected=is_nonce_used)
    except NotIndexedError:  # its nonce is used, and the endpoint cannot tell yet by which transaction
        return True
    if mined is None:
        return chain_knows_it  # then it waits to be mined
    _, receipt = mined
    return receipt.succeeded


def _await_receipt(
    rpc: JsonRpc, what: str, hashes: list[bytes], pause: Callable[[float], None]
) -> tuple[bytes, Receipt]:
    """Poll until one of the transactions is mined; return its hash and its receipt."""
    started_at = time.monotonic()
    while (mined := mined_among(rpc, hashes, expected=False)) is None:
        if (waited := time.monotonic() - started_at) >= RECEIPT_TIMEOUT:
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
    """Return the deploying transaction's data: creation code and the arguments, which are `deploy`'s."""
    for index, member in enumerate(members):
        require_address(f"member {index}", member)
    arguments = (
        config.hash(),
        require_hash("the model hash", model),
        require_hash("the reputation root", reputations),
        members,
        config.committee,  # the validators, by their indices among the members
        config.depth,  # of the Merkle trees, which have a leaf for each member
        astuple(config.windows),  # how many blocks each phase of a round may last
        config.min_updates,  # the fewest updates that a round needs
        config.leaves_on_chain,  # whether members' commitments are sent whole, and not only as a root
        NOBODY if owner is None else require_address("the owner", owner),
    )
    return round_ledger().creation_code + encode_arguments(_WHAT, constructor_types(), arguments)
