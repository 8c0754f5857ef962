"""A chain that has lost its newest blocks makes them again from their bytes, and nothing else."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest
import rlp
from web3 import Web3

from chain_devnet import Chain, ChainConfig, DevnetServer, open_chain
from chain_devnet.block import MAX_BLOCK_BYTES, decode_block, encode_block
from chain_devnet.chain import LAST_SECOND
from chain_devnet.errors import InvalidBlockError
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.state import read_slot


@pytest.fixture
def blocks(server: DevnetServer, web3: Web3, contract: Any) -> list[bytes]:
    """The blocks of a chain with a contract, a block without transactions, and one that reads hashes."""
    contract.functions.put(7, "seven").transact({"from": web3.eth.accounts[1]})
    server.chain.mine(3)
    contract.functions.after(2).transact({"from": web3.eth.accounts[0]})
    numbers = range(1, web3.eth.block_number + 1)
    told = [web3.provider.make_request("debug_getRawBlock", [hex(number)]) for number in numbers]
    return [bytes.fromhex(answer["result"][2:]) for answer in told]


def restored() -> Chain:
    return open_chain(None, ChainConfig(), PyEvmBackend())


def test_lost_blocks_come_out_the_same(server: DevnetServer, blocks: Sequence[bytes]) -> None:
    chain = restored()
    chain.extend(blocks[:2])
    chain.extend(blocks[2:])
    assert chain.head == server.chain.head
    assert chain.state_root(chain.head.header) == server.chain.state_root(server.chain.head.header)
    chain.mine()
    server.chain.mine()
    assert chain.head == server.chain.head


def test_a_chain_that_was_cut_off_can_be_extended_again(
    server: DevnetServer, blocks: Sequence[bytes]
) -> None:
    server.chain.cut(3)
    assert (server.chain.head.header.number, len(blocks)) == (3, 6)
    server.chain.extend(blocks[3:])
    assert encode_block(server.chain.head.header, decode_block(blocks[-1])[1]) == blocks[-1]


def test_a_transaction_that_waits_in_the_backup_waits_no_more(blocks: Sequence[bytes]) -> None:
    chain = restored()
    chain.automine = False
    chain.submit(decode_block(blocks[0])[1][0].raw)
    chain.extend(blocks)
    assert not chain.waiting


@pytest.mark.threat("C7")
def test_other_blocks_than_the_lost_ones_are_refused_and_those_before_them_stay(
    blocks: Sequence[bytes],
) -> None:
    header, transactions = decode_block(blocks[1])
    for other in (
        encode_block(header, ()),
        encode_block(replace(header, gas_used=header.gas_used + 1), transactions),
        encode_block(replace(header, state_root=bytes(32)), transactions),
        encode_block(replace(header, timestamp=header.timestamp - 1), transactions),
        encode_block(replace(header, timestamp=LAST_SECOND + 1), transactions),
        blocks[2],
        b"nonsense",
    ):
        chain = restored()
        with pytest.raises(InvalidBlockError):
            chain.extend([blocks[0], other])
        assert chain.head.header.number in (0, 1)
        chain = restored()
        chain.extend(blocks[:1])
        with pytest.raises(InvalidBlockError):
            chain.extend([other])
        chain.extend(blocks[1:])


@pytest.mark.parametrize(
    "change",
    [
        {"receipts_root": b"\x01" * 32},
        {"transactions_root": b"\x01" * 32},
        {"gas_limit": 29_999_999},
        {"bloom": 1},
        {"base_fee": 7},
        {"mix_hash": b"\x01" * 32},
        {"parent_hash": b"\x01" * 32},
        {"number": 2},
        {"difficulty": 2},
        {"extra_data": bytes(97)},
    ],
    ids=lambda change: next(iter(change)),
)
def test_a_block_with_one_wrong_field_is_refused(blocks: Sequence[bytes], change: dict[str, Any]) -> None:
    header, transactions = decode_block(blocks[0])
    chain = restored()
    with pytest.raises(InvalidBlockError, match="comes out different"):
        chain.extend([encode_block(replace(header, **change), transactions)])
    assert chain.head.header.number == 0


def test_a_malformed_block_or_one_whose_transactions_cannot_run_is_refused(blocks: Sequence[bytes]) -> None:
    header, (deployment,), ommers, withdrawals = rlp.decode(blocks[0])
    _, (call,), _, _ = rlp.decode(blocks[-1])  # its sender's second transaction
    bodies = ([call], [deployment, deployment], [b"\x02\xc0"], [[]])
    wrong = [rlp.encode([header, body, ommers, withdrawals]) for body in bodies]
    wrong += [b"", b"\xc0", b"\xf9" * 9, rlp.encode([[], [], [], []])]
    wrong.append(rlp.encode([header, [deployment], [[]], withdrawals]))
    chain = restored()
    for raw in wrong:
        with pytest.raises(InvalidBlockError):
            chain.extend([raw])
    assert chain.head.header.number == 0


def test_a_block_that_is_too_large_is_not_decoded() -> None:
    with pytest.raises(InvalidBlockError, match="too large"):
        decode_block(bytes(MAX_BLOCK_BYTES + 1))


def test_code_sees_the_hashes_of_blocks_that_come_together(server: DevnetServer, web3: Web3) -> None:
    store_parent_hash = "0x4360019003405f5500"  # NUMBER - 1, BLOCKHASH, PUSH0, SSTORE
    for _ in range(3):
        web3.eth.send_transaction({"from": web3.eth.accounts[0], "data": store_parent_hash})
    chain = restored()
    chain.extend([server.chain.raw_block(number) for number in (1, 2, 3)])
    created, view = chain.store.transactions(3)[0].receipt.created, chain.view(chain.head.header)
    assert read_slot(view.nodes, view.state_root, created, 0).to_bytes(32) == chain.store.block(2).hash
