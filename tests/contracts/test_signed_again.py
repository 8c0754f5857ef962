"""The contract counts a member once, with however many nonces it signs."""

from types import SimpleNamespace

import pytest
from deployed_ledger import NOW
from played_rounds import ANYBODY, as_tuple
from support.chain.signatures import signed_again

from ledgerfed.protocol.change import Change
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.transition import Certify
from ledgerfed.protocol.typed_data import certificate_digest, change_digest, owner_digest


def certificate(ledger):
    for name, arguments in (("seal", (keccak(b"root"), 3)), ("scores", (keccak(b"scores"),))):
        ledger.evm.block = ledger.state()["end"] + 1
        ledger.transact(name, NOW, *arguments, sender=ledger.relayer())
    outcome = keccak(b"manifest"), keccak(b"model"), keccak(b"reputations")
    after = Certify(1, *outcome).after(ledger.view("transcript"))
    return ("certify", 1, *outcome), certificate_digest(ledger.federation, 1, after)


def change(ledger):
    wanted = Change(keccak(b"configuration of epoch 1"), 1, (0, 1, 2, 3))
    return ("propose_by_quorum", as_tuple(wanted)), change_digest(ledger.federation, 0, 0, wanted.hash())


def owner(ledger):
    return ("replace_owner", ANYBODY), owner_digest(ledger.federation, 0, 0, ANYBODY)


@pytest.mark.threat("V4")
@pytest.mark.parametrize("decision", [certificate, change, owner])
def test_three_signatures_are_a_quorum_only_if_three_members_made_them(ledger, reverts, decision):
    call, digest = decision(ledger)
    keys = [SimpleNamespace(private_key=key) for key in ledger.keys]

    def send(*signers):
        signatures = [signed_again(keys[index], digest, nonce) for nonce, index in enumerate(signers, 1)]
        assert len({*signatures}) == len(signers)
        return ledger.transact(*call, b"".join(signatures), sender=ANYBODY)

    for signers in ((0, 0, 0), (0, 1, 1), (0, 1, 0), (0, 0, 1, 1)):
        with reverts("the signers are not ascending"):
            send(*signers)
    assert send(0, 1, 3).logs
