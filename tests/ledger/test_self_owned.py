"""A study's contract owns itself, and a member can tell it from one that only says so."""

import pytest
from support.histories.audited_federation import make_config

from ledgerfed.errors import VerificationError
from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.ledger.deployment import create, deploy_self_owned, require_self_owned
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import demo_key
from ledgerfed.ledger.outbox_file import OutboxFile
from ledgerfed.ledger.rpc import JsonRpc, data
from ledgerfed.membership.studies.genesis import first_reputations, require_as_chartered
from ledgerfed.protocol.hashing import to_hex, word

pytestmark = [pytest.mark.integration, pytest.mark.slow]
PROPOSER, CONFIG = demo_key(7, 100), make_config()
MEMBERS = tuple(demo_key(7, index).address for index in range(4))
REPUTATIONS = first_reputations(CONFIG, 4)
PUSH32, SSTORE, CODECOPY, LOG0, RETURN, START = b"\x7f", b"\x55", b"\x39", 0xA0, b"\xf3", 2048


def imitation(logs, code, owner):
    """Return creation code that emits these logs, stores an `owner`, and leaves this code behind."""
    program, rest = b"", b""

    def pushed(*values):
        return b"".join(PUSH32 + word(value) for value in reversed(values))

    def copied(piece):
        nonlocal rest
        rest += piece
        return pushed(0, START + len(rest) - len(piece), len(piece)) + CODECOPY

    for log in logs:
        piece, topics = data(log["data"]), [int(topic, 16) for topic in log["topics"]]
        program += copied(piece) + pushed(0, len(piece), *topics) + bytes([LOG0 + len(topics)])
    slot = round_ledger().layout["storage_layout"]["ownership"]["owner"]["slot"]
    program += pushed(slot, int.from_bytes(owner)) + SSTORE + copied(code) + pushed(0, len(code)) + RETURN
    assert len(program) <= START
    return program.ljust(START, b"\0") + rest


@pytest.mark.threat("A1")
@pytest.mark.parametrize("chain", ["chain_devnet"], indirect=True, scope="session")
def test_a_constructor_that_emits_the_right_events_and_stores_another_owner_is_refused(chain, tmp_path):
    def checked(made):
        study, block = made.federation, made.transaction.block_number
        ledger = LedgerGateway.connect(chain.url, study.contract)
        events = ledger.read_events(block, block)
        assert require_as_chartered(events, study, CONFIG, MEMBERS)
        told = {"reputations": REPUTATIONS, "contract": study.contract}
        return ledger, lambda: require_self_owned(chain.url, events[0].at, CONFIG, MEMBERS, **told)

    before = chain.snapshot()
    own = {"kept": tmp_path / "sent", "store": OutboxFile(None), "pause": lambda _: None}
    honest = deploy_self_owned(chain.url, PROPOSER, CONFIG, MEMBERS, reputations=REPUTATIONS, **own)
    ledger, require = checked(honest)
    require()
    assert ledger.owner() == honest.federation.contract
    logs = chain.rpc("eth_getTransactionReceipt", to_hex(honest.transaction.hash))["logs"]
    payload = imitation(logs, ledger.code(), PROPOSER.address)

    chain.revert(before)
    ledger, require = checked(create(JsonRpc(chain.url), PROPOSER, "an imitation", payload))
    assert ledger.owner() == PROPOSER.address
    with pytest.raises(VerificationError, match="not made by this release's constructor"):
        require()
