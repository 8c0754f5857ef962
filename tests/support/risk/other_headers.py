"""A real chain's blocks with the headers of QBFT or Amsterdam, and the hashes that follow from them."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import rlp

from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.protocol.hashing import keccak, to_hex
from support.transport.rewriting_proxy import Forward, rewritten

_START = [bytes(32), [bytes([n]) * 20 for n in range(4)], []]
"""Vanity, validators, and no vote."""
_EXTRA_DATA = 12


def _qbft(fields: list[bytes]) -> dict[str, str]:
    fields[_EXTRA_DATA] = rlp.encode([*_START, 0, []])
    return {"extraData": to_hex(rlp.encode([*_START, 2, [bytes([7]) * 65] * 3]))}


def _amsterdam(fields: list[bytes]) -> dict[str, str]:
    fields += [keccak(b"access list"), b"\x01\x07"]
    return {"blockAccessListHash": to_hex(fields[-2]), "slotNumber": "0x107"}


@contextmanager
def other_headers(target: str, kind: str) -> Iterator[str]:
    """Yield the URL of the chain at `target` as it is now, with `qbft` or `amsterdam` headers."""
    rpc, new, shown = JsonRpc(target), dict[str, str](), dict[str, dict[str, str]]()
    for number in range(int(rpc.call("eth_blockNumber"), 16) + 1):
        raw = bytes.fromhex(rpc.call("debug_getRawHeader", hex(number))[2:])
        fields = list(rlp.decode(raw))
        fields[0] = bytes.fromhex(new.get(to_hex(fields[0]), to_hex(fields[0]))[2:])
        changed = {"qbft": _qbft, "amsterdam": _amsterdam}[kind](fields)
        new[to_hex(keccak(raw))] = own = to_hex(keccak(rlp.encode(fields)))
        shown[own] = changed
    old = {after: before for before, after in new.items()}

    def rewrite(method: str, params: list[Any], _forward: Forward) -> dict[str, Any]:
        told = _renamed(rpc.call(method, *_renamed(params, old)), new)
        return {"result": told | shown[told["hash"]] if method.startswith("eth_getBlockBy") else told}

    with rewritten(target, rewrite) as url:
        yield url


def _renamed(value: Any, names: dict[str, str]) -> Any:
    return json.loads(re.sub(r'(?<=")0x\w{64}(?=")', lambda m: names.get(m[0], m[0]), json.dumps(value)))
