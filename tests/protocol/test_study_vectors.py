"""The pinned documents of a study: today's code reads them, and eth-account finds the same signers."""

import json

import pytest
from eth_account import Account
from eth_account.messages import encode_typed_data
from eth_utils import keccak

from ledgerfed.protocol.charter import Charter, SignedAnswer, SignedProposal, SignedStart


@pytest.mark.parametrize(
    ("name", "key", "member"),
    [("proposal", "proposal", 0), ("approval", "answer", 2), ("leave", "answer", 2), ("start", "start", 0)],
)
def test_a_document_is_signed_as_typed_data_in_the_consortiums_domain(pinned, golden, name, key, member):
    signed, home = json.loads(pinned("study")[name]["text"]), golden.FEDERATION
    text = json.dumps(signed[key], sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    message = encode_typed_data(
        {"name": "ledgerfed", "version": "1", "chainId": home.chain_id, "verifyingContract": home.contract},
        {"StudyDocument": [{"name": "document", "type": "bytes32"}]},
        {"document": keccak(text.encode())},
    )
    signer = Account.recover_message(message, signature=signed["signature"])
    assert signer == Account.from_key(golden.KEYS[member]).address


def test_the_pinned_documents_are_read_and_authentic(pinned):
    texts = {name: one["text"].encode() for name, one in pinned("study").items()}
    signed, charter = SignedProposal.from_bytes(texts["proposal"]), Charter.from_bytes(texts["charter"])
    charter.require_authentic()
    assert "0x" + keccak(texts["charter"]).hex() == pinned("study")["charter"]["hash"]
    SignedStart.from_bytes(texts["start"]).require_authentic(signed)
    SignedAnswer.from_bytes(texts["leave"]).require_authentic(charter.proposal)
