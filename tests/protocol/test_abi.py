"""The contract's types are encoded and decoded as eth-abi does it, and what is no encoding is refused."""

from __future__ import annotations

from typing import Any

import eth_abi
import pytest
from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.protocol.abi import decode, encode
from ledgerfed.protocol.replay.logs import abi_type

PLAIN: dict[str, st.SearchStrategy[Any]] = {
    "uint256": st.integers(0, (1 << 256) - 1),
    "int256": st.integers(-(1 << 255), (1 << 255) - 1),
    "bool": st.booleans(),
    "address": st.binary(min_size=20, max_size=20),
    "bytes32": st.binary(min_size=32, max_size=32),
    "bytes": st.binary(max_size=200),
}
SIDES = ("inputs", "outputs")
LISTS = sorted(
    {tuple(abi_type(part) for part in entry.get(side, ())) for entry in round_ledger().abi for side in SIDES}
)
"""What the contract's functions take and return, and what its events hold."""


def _values(kind: str) -> st.SearchStrategy[Any]:
    if kind.startswith("(") and kind.endswith(")"):
        return st.tuples(*map(_values, kind[1:-1].split(",")))
    if not kind.endswith("]"):
        return PLAIN[kind]
    item, length = kind[:-1].rsplit("[", 1)
    sizes = {"min_size": int(length), "max_size": int(length)} if length else {"max_size": 5}
    return st.lists(_values(item), **sizes).map(tuple)


@pytest.mark.ci
@given(st.data())
def test_all_that_the_contract_takes_and_says_is_written_and_read_as_by_eth_abi(data: st.DataObject) -> None:
    for types in LISTS:
        values = data.draw(st.tuples(*map(_values, types)))
        encoded = encode(types, values)
        assert encoded == eth_abi.encode(types, values)
        assert decode(types, encoded) == values


def test_calldata_is_read_as_the_contract_reads_it() -> None:
    """Its sender chooses what stands behind the values, and could keep others from reading them."""
    calldata = encode(("uint256", "bytes"), (7, b"signature"))
    for odd in (calldata[:-23], calldata[:-1] + b"\1", calldata + b"more"):
        assert decode(("uint256", "bytes"), odd) == (7, b"signature")


@pytest.mark.parametrize(
    ("kind", "value"),
    [
        ("uint256", -1),
        ("uint256", 1 << 256),
        ("uint256", "7"),
        ("bytes32", bytes(31)),
        ("address", "0x" + "11" * 20),
        ("bytes32[2]", (bytes(32),)),
    ],
)
def test_a_value_that_does_not_fit_its_type_is_refused(kind: str, value: object) -> None:
    with pytest.raises(InvalidValueError):
        encode((kind,), (value,))


def test_an_encoding_that_ends_too_early_costs_no_memory() -> None:
    whole = encode(("bytes", "bytes32[]"), (b"signature", (bytes(32),) * 3))
    for length in range(0, len(whole), 16):
        with pytest.raises(InvalidValueError):
            decode(("bytes", "bytes32[]"), whole[:length])
    with pytest.raises(InvalidValueError):
        decode(("uint256[]",), encode(("uint256", "uint256"), (32, 1 << 60)))
