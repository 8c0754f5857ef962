"""A patch for a host's node: it tells the lie that appears in the file `lie.json` of its folder.

Rules:
- it signs only with a key that it has made itself;
- it knows a partner by the certificate of the connection, and tells all others the truth;
- it prints the event `lie` once it has told one, so that no run passes without.
"""

from __future__ import annotations

import json
import os
import threading
import time
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from random import Random

from support.faults import machine

FILE = Path("lie.json")
ANSWERS, BLOCKS, CHALLENGE, SENDER = "answers", "blocks", "challenge", "sender"
EDITS = ("changes", "invents", "drops", "reorders")
PARTS = ("events", "receipts", "transactions", "header")
_READ_BY_MEMBERS = ("number", "hash", "parentHash", "raw")
"""Of a block in JSON. The lie BLOCKS is about `raw`, which the others only announce."""


@dataclass(frozen=True, slots=True)
class Lie:
    """What the host is to do.

    Attributes:
        kind: ANSWERS falsifies all that it says about blocks, and BLOCKS the bytes of one. With CHALLENGE
            its chain takes a challenge that proves nothing, and with SENDER a transaction of another's.
        seed: draws the details.
        members: the addresses, in hex, of the partners that are lied to. The chain wrongs the first.
        study: the path of the federation file of the study that is challenged.
        round: the round that is challenged.
    """

    kind: str
    seed: int
    members: list[str]
    study: str
    round: int

    def order(self, folder: Path) -> None:
        """Let the patched node that works in a folder tell this lie."""
        written = folder / FILE.with_suffix(".part")
        written.write_text(json.dumps(asdict(self)))
        written.replace(folder / FILE)


def lie_on_order() -> None:
    from uvicorn.protocols.http.auto import AutoHTTPProtocol

    from chain_devnet import server
    from ledgerfed.transport.member_tls import MemberTls
    from ledgerfed.transport.peer import PUBLIC_BYTES, signer_of_pass

    if "clock.so" in os.environ.get("LD_PRELOAD", ""):  # this patch has taken the place of that one
        machine.follow_clock_file()
    addresses, callers = {}, {}  # by the name of a member's TLS key, and by a client's port
    admits, build_app, connection_made = MemberTls.admits, server.build_app, AutoHTTPProtocol.connection_made

    def note_pass(members, vouched: bytes) -> bool:
        addresses[vouched[1:PUBLIC_BYTES].hex()] = signer_of_pass(vouched)
        return admits(members, vouched)

    def note_caller(protocol, transport) -> None:
        issuer = dict(transport.get_extra_info("peercert")["issuer"][0])["commonName"]
        callers[transport.get_extra_info("peername")[1]] = addresses.get(issuer)
        connection_made(protocol, transport)

    MemberTls.admits, AutoHTTPProtocol.connection_made = note_pass, note_caller
    server.build_app = lambda chain, *more, **named: _Liar(chain, build_app(chain, *more, **named), callers)


class _Liar:
    """The chain's web application; `callers` has the member's address for each client's port."""

    def __init__(self, chain, app, callers: dict[int, bytes | None]) -> None:
        self._chain, self._app, self._callers = chain, app, callers
        self._lie: Lie | None = None
        self._first_block = 0
        self._forged: dict[str, str] = {}
        self._has_told = False
        threading.Thread(target=self._await_order, daemon=True).start()

    async def __call__(self, scope, receive, send) -> None:
        caller = self._callers.get(scope["client"][1]) or b""
        headers = [header for header in scope["headers"] if header[0] != b"accept-encoding"]

        async def send_falsified(message) -> None:
            if "headers" in message:
                message["headers"] = [one for one in message["headers"] if one[0] != b"content-length"]
            elif self._lie is not None and caller.hex() in self._lie.members:
                lines = message["body"].split(b"\n")  # an answer is one line, and so is a streamed block
                told = [line and json.dumps(self._falsify(json.loads(line))).encode() for line in lines]
                message["body"] = b"\n".join(told)
            await send(message)

        await self._app(scope | {"headers": headers}, receive, send_falsified)

    def _await_order(self) -> None:
        while not FILE.exists():
            time.sleep(0.05)
        lie = Lie(**json.loads(FILE.read_text()))
        self._rng = Random(lie.seed)
        with self._chain.lock:
            self._first_block = self._chain.head.header.number + 1
            if lie.kind == CHALLENGE:
                _take_false_challenge(self._chain, lie)
                self._tell(f"takes a challenge without proof in block {self._first_block}")
            elif lie.kind == SENDER:
                member = bytes.fromhex(lie.members[0])
                _mine(self._chain, sender=member, to=member, calldata=b"")
                self._tell(f"takes a transaction under another's name in block {self._first_block}")
            else:
                self._lie = lie

    def _falsify(self, told):
        """Return a streamed block, or the response to one call or to many, as the lie has it."""
        if isinstance(told, list):
            return [*map(self._falsify, told)]
        if self._lie.kind == BLOCKS:
            key = "raw" if "raw" in told else "result"
            is_raw_block = str(told.get(key)).startswith(("0xf9", "0xfa")) and len(told[key]) > 1000
            return told | {key: self._false_block(told[key])} if is_raw_block else told
        self._tell("falsifies events, receipts, transactions and headers")
        if "raw" in told:
            return _falsified(told, self._rng)
        is_record = isinstance(told.get("result"), dict | list)
        return told | {"result": _falsified(told["result"], self._rng)} if is_record else told

    def _false_block(self, raw: str) -> str:
        """Return a block's bytes; those of the first that has transactions since the order are false."""
        from chain_devnet.block import decode_block, encode_block

        header, transactions = decode_block(bytes.fromhex(raw[2:]))
        if not self._forged and transactions and header.number >= self._first_block:
            part, edit = self._rng.choice(PARTS), self._rng.choice(EDITS)
            self._forged[raw] = f"0x{encode_block(*_forge(header, transactions, part, edit)).hex()}"
            self._tell(f"{edit if part == 'transactions' else 'changes'} the {part} of block {header.number}")
        return self._forged.get(raw, raw)

    def _tell(self, what: str) -> None:
        if not self._has_told:
            self._has_told = True
            os.write(1, f"{json.dumps({'event': 'lie', 'detail': what})}\n".encode())


def _falsified(value, rng: Random):
    """Return JSON with drawn edits in its lists, and other last digits in its values."""
    if isinstance(value, dict):
        return {key: one if key in _READ_BY_MEMBERS else _falsified(one, rng) for key, one in value.items()}
    if isinstance(value, list):
        edit = rng.choice(EDITS)
        if edit == "changes":
            return [_falsified(one, rng) for one in value]
        if edit == "invents":
            return [*value, *(_falsified(one, rng) for one in value[:1])]
        return value[1:] if edit == "drops" else value[::-1]
    if isinstance(value, str) and len(value) > len("0x"):
        return value[:-1] + rng.choice("0123456789abcdef")
    return value


def _forge(header, transactions, part: str, edit: str):
    """Return a false header and transactions. Of events and receipts, a block has only hashes."""
    from ledgerfed.protocol.hashing import keccak

    if part == "events":
        return replace(header, bloom=header.bloom ^ 1), transactions
    if part == "receipts":
        return replace(header, receipts_root=keccak(header.receipts_root)), transactions
    if part == "header":
        return replace(header, state_root=keccak(header.state_root)), transactions
    first, *others = transactions
    if edit == "drops":
        return header, others
    if edit == "reorders" and others:
        return header, [*others, first]
    # With a nonce that cannot run, it would be left out, and the true block would remain.
    invented = _transaction(first.chain_id, 0, first.to or first.sender, first.data)
    return header, [invented, *others] if edit == "changes" else [*transactions, invented]


def _own_key():
    from ledgerfed.ledger.keys import LocalSigner
    from ledgerfed.protocol.hashing import keccak

    return LocalSigner(keccak(b"a key of the host"))


def _transaction(chain_id: int, nonce: int, to: bytes, calldata: bytes, sender: bytes | None = None):
    """Return a transaction that the host has signed; its chain takes it for one of the `sender`."""
    from chain_devnet.transaction import decode_transaction

    fields = {"chainId": chain_id, "nonce": nonce, "to": to, "data": calldata, "value": 0, "gas": 1_000_000}
    fees = {"maxFeePerGas": 0, "maxPriorityFeePerGas": 0}
    return decode_transaction(_own_key().sign_transaction(fields | fees), sender)


def _mine(chain, sender: bytes, to: bytes, calldata: bytes) -> None:
    """Make a block of one transaction, which must succeed."""
    from chain_devnet.state import read_account

    nonce = read_account(chain.store, chain.head.header.state_root, sender).nonce
    transaction = _transaction(chain.config.chain_id, nonce, to, calldata, sender)
    chain._mine_waiting([transaction])
    assert chain.store.transaction(transaction.hash).receipt.status, "the contract has refused the forgery"


def _take_false_challenge(chain, lie: Lie) -> None:
    """Convict a member of two leaves that the host has signed."""
    from ledgerfed.ledger.challenges import TwoStatements
    from ledgerfed.membership.federation_file import read_federation_file
    from ledgerfed.protocol.hashing import EMPTY, keccak
    from ledgerfed.protocol.transition import Fault
    from ledgerfed.protocol.typed_data import leaf_digest

    file, accused, key = read_federation_file(Path(lie.study)), bytes.fromhex(lie.members[0]), _own_key()
    index, leaves = file.addresses.index(accused), (keccak(b"one"), keccak(b"another"))
    digests = [leaf_digest(file.federation, lie.round, index, leaf, EMPTY, 0) for leaf in leaves]
    signatures = tuple(map(key.sign_digest, digests))
    proof = TwoStatements(Fault.TWO_LEAVES, lie.round, index, EMPTY, leaves, signatures)
    with _recovering(digests, accused):
        _mine(chain, sender=key.address, to=file.federation.contract, calldata=proof.calldata())


@contextmanager
def _recovering(digests: list[bytes], address: bytes):
    """Let this process's `ecrecover` name an address for some digests."""
    from chain_devnet import pyevm

    precompiles, place = pyevm._State.computation_class._precompiles, (1).to_bytes(20, "big")
    honest = precompiles[place]

    def ecrecover(computation):
        honest(computation)
        if bytes(computation.msg.data[:32]) in digests:
            computation.output = address.rjust(32, b"\0")
        return computation

    precompiles[place] = ecrecover
    try:
        yield
    finally:
        precompiles[place] = honest
