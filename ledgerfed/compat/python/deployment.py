"""`deploy` with its released options: the expected chain id, and how to wait for the receipt."""

from __future__ import annotations

import time
from collections.abc import Callable

from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.deployment import Deployment, create, creation_payload
from ledgerfed.ledger.deployment import deploy as deploy_today
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.outbox import RECEIPT_TIMEOUT
from ledgerfed.ledger.rpc import JsonRpc, RpcError
from ledgerfed.protocol.configuration import FederationConfig

_WHAT = "the deployment of RoundLedger"


def deploy(
    url: str,
    signer: Signer,
    config: FederationConfig,
    members: tuple[bytes, ...],
    model: bytes,
    reputations: bytes,
    *,
    owner: bytes | None = None,
    chain_id: int | None = None,
    receipt_timeout: float = RECEIPT_TIMEOUT,
    sleep: Callable[[float], None] = time.sleep,
    clock: Callable[[], float] = time.monotonic,
) -> Deployment:
    """Deploy a federation's smart contract, and wait until it is mined.

    Deploying twice makes two federations.

    Parameters
    ----------
    url : str
        The chain's JSON-RPC URL.
    signer : Signer
        Pays for the transaction, and has no rights over the federation afterwards.
    config : FederationConfig
        The federation's rules.
    members : tuple of bytes
        The members' 20-byte addresses, by their index in the registry.
    model : bytes
        The hash of the first model.
    reputations : bytes
        The Merkle root of the first reputations.
    owner : bytes, optional
        The address that may propose later epochs; None for a federation that never changes.
    chain_id : int, optional
        The expected chain; any other is refused.
    receipt_timeout : float, optional
        The most seconds of `clock` that the transaction may take.
    sleep : callable, optional
        Waits between two requests for the receipt.
    clock : callable, optional
        Returns the time in seconds.

    Returns
    -------
    Deployment
        The new `federation`, and the `transaction` that made it.

    Raises
    ------
    ChainUnreachableError
        Nobody answers at the URL, or another chain than `chain_id`.
    ConfigurationError
        A demo key is used on another chain, the signer cannot pay, the EVM is too old, a block has too little
        gas, or the chain refuses a request.
    TransactionRevertedError
        The contract refuses the parameters, with its reason.
    WaitTimeoutError
        The transaction is not mined in time.
    """
    if chain_id is not None:
        connected_chain_id(JsonRpc(url), chain_id)
    if (receipt_timeout, sleep, clock) == (RECEIPT_TIMEOUT, time.sleep, time.monotonic):
        return deploy_today(url, signer, config, members, model, reputations, owner=owner)
    payload = creation_payload(config, members, model, reputations, owner)
    try:
        return create(
            JsonRpc(url), signer, _WHAT, payload, receipt_timeout=receipt_timeout, sleep=sleep, clock=clock
        )
    except RpcError as error:
        raise ConfigurationError(
            f"the chain refuses {_WHAT} ({error}); check the URL, and that its EVM has the rules of Cancun"
        ) from error
