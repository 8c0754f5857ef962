import pytest

from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.calls import functions
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.transactions import observe_transaction
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.events import Certified

OUTCOME = (keccak(b"manifest"), keccak(b"new model"), keccak(b"new reputations"))


@pytest.mark.ci
def test_transactions_say_what_they_were_and_a_certified_event_has_the_signatures_of_its_call(scene):
    gateway, rpc = scene.gateway(), JsonRpc(scene.url)
    mined = [scene.seal(gateway), scene.score(gateway)]
    signatures = scene.certificate(gateway)
    mined.append(gateway.certify(scene.nodes[0], 1, *OUTCOME, signatures))
    mined.append(scene.deployment.transaction)
    for transaction in mined:
        seen = observe_transaction(rpc, transaction.hash)
        assert (seen.kind, seen.gas_used) == (transaction.kind, transaction.gas_used)
        assert seen.sender == transaction.sender
    (certified,) = (
        event
        for event in gateway.read_events(scene.deployment.transaction.block_number, gateway.block_number())
        if isinstance(event, Certified)
    )
    assert certified.signatures == tuple(signatures)
    with pytest.raises(NotFoundError, match="no transaction 0x"):
        observe_transaction(rpc, keccak(b"no transaction"))


@pytest.mark.threat("R8")
def test_who_has_signed_a_certificate_is_read_whatever_stands_behind_the_signatures(scene):
    gateway, sender = scene.gateway(), scene.nodes[3]
    scene.seal(gateway)
    scene.score(gateway)
    signatures = scene.certificate(gateway)
    odd = functions()["certify"].encode(1, *OUTCOME, b"".join(signatures))[:-1] + b"\1" + b"more"
    fields = {
        "chainId": 31337, "nonce": scene.nonce(sender), "to": gateway.federation.contract, "data": odd,
        "value": 0, "gas": 1_000_000, "maxFeePerGas": 10**11, "maxPriorityFeePerGas": 10**9, "type": 2,
    }  # fmt: skip
    scene.rpc("eth_sendRawTransaction", "0x" + sender.sign_transaction(fields).hex())
    scene.rpc("evm_mine")
    certified = gateway.read_events(scene.deployment.transaction.block_number, gateway.block_number())[-1]
    assert certified.signatures == tuple(signatures)
