"""The files of a Besu QBFT chain whose validators the members run.

Rules:
- a member's validator key is made on its own machine; the others get only its `Validator` line;
- the files follow from the lines alone, in any order, so each member can write them and compare the genesis;
- only listed nodes may connect, and only listed accounts may send transactions; gas is free;
- JSON-RPC listens on loopback, for the member's own node.

Names of settings and the encoding of `extraData` are those of Besu 26.3.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import Final

import rlp

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import keccak, require_range, to_hex

IMAGE: Final = "hyperledger/besu:26.3.0"
P2P_PORT: Final = 30303
RPC_URL: Final = "http://127.0.0.1:8545"
FEWEST_VALIDATORS: Final = 4
GAS_LIMIT: Final = 30_000_000
GENESIS, KEY, DATA, OWN = "genesis.json", "validator.key", "data", ".env"
_BFT_MIX_HASH: Final = "0x63746963616c2062797a616e74696e65206661756c7420746f6c6572616e6365"
_LINE: Final = re.compile(r"(0x[0-9a-f]{40}):enode://([0-9a-f]{128})@(\S+)")
_CONFIG: Final = """\
data-path = "/chain/data"
genesis-file = "/chain/genesis.json"
node-private-key-file = "/chain/validator.key"
sync-mode = "FULL"
discovery-enabled = false
nat-method = "NONE"
static-nodes-file = "/chain/static-nodes.json"
permissions-nodes-config-file-enabled = true
permissions-nodes-config-file = "/chain/permissions.toml"
permissions-accounts-config-file-enabled = true
permissions-accounts-config-file = "/chain/permissions.toml"
min-gas-price = 0
tx-pool-min-gas-price = 0
rpc-http-enabled = true
rpc-http-port = 8545
rpc-http-api = ["ETH", "NET", "WEB3"]
host-allowlist = ["localhost", "127.0.0.1"]
"""
_COMPOSE: Final = f"""\
# One validator. `ledgerfed chain key` writes this machine's values into .env.
services:
  validator:
    image: {IMAGE}
    restart: unless-stopped
    user: "${{VALIDATOR_USER:?run ledgerfed chain key}}"
    # The allowlist names each node by its IP address, which Docker's own network may hide.
    network_mode: host
    volumes:
      - .:/chain
    command:
      - --config-file=/chain/config.toml
      - --p2p-host=${{VALIDATOR_HOST:?run ledgerfed chain key}}
      - --p2p-interface=${{VALIDATOR_INTERFACE:?run ledgerfed chain key}}
      - --p2p-port=${{VALIDATOR_PORT:?run ledgerfed chain key}}
      # The image's environment would override this in config.toml, with all interfaces.
      - --rpc-http-host=127.0.0.1
"""


@dataclass(frozen=True, slots=True)
class Place:
    """Where a validator listens for the others."""

    host: IPv4Address | IPv6Address
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if self.host.version == 6 else f"{self.host}:{self.port}"

    @staticmethod
    def from_text(text: str) -> Place:
        """Parse IP, IP:PORT or [IPv6]:PORT; InvalidValueError: it is none of them."""
        found = re.fullmatch(r"(?:\[(.+)\]|([^:]+))(?::([0-9]{1,5}))?", text.strip())
        host, port = (found[1] or found[2], found[3]) if found else (text.strip(), None)
        try:
            place = Place(ip_address(host), int(port or P2P_PORT))
        except ValueError as error:
            raise InvalidValueError(
                f"{text!r} is no IP address, by which Besu allows nodes; give one like 192.0.2.7:{P2P_PORT}"
            ) from error
        if place.host.is_unspecified:
            raise InvalidValueError(f"nobody can dial {host}; give the address by which others reach you")
        require_range("the port", place.port, 1, 65535)
        return place


@dataclass(frozen=True, slots=True)
class Validator:
    """A member's `account`, 20 bytes, and its Besu node: the `public` key, 64 bytes, and its place."""

    account: bytes
    public: bytes
    place: Place

    @property
    def address(self) -> bytes:
        """The address with which the node seals blocks."""
        return keccak(self.public)[12:]

    @property
    def enode(self) -> str:
        return f"enode://{self.public.hex()}@{self.place}"

    def to_text(self) -> str:
        """Return the line that the others get; it holds no secret."""
        return f"{to_hex(self.account)}:{self.enode}"

    @staticmethod
    def from_text(text: str) -> Validator:
        """Parse a line, also one that a mail program has broken; InvalidValueError: it is none."""
        found = _LINE.fullmatch("".join(text.split()).lower())
        if found is None:
            raise InvalidValueError(
                f"{text[:24]!r}… is no validator's line; copy all that `ledgerfed chain key` has printed"
            )
        return Validator(bytes.fromhex(found[1][2:]), bytes.fromhex(found[2]), Place.from_text(found[3]))


def extra_data(addresses: Sequence[bytes]) -> bytes:
    """Return QBFT's `extraData` of a genesis block: vanity, validators, no vote, round 0, no seals."""
    encoded: bytes = rlp.encode([bytes(32), list(addresses), [], 0, []])
    return encoded


def own_chain_id(validators: Sequence[Validator]) -> int:
    """Return a chain id of ten digits that follows from the validators' keys."""
    digest = keccak(b"".join(sorted(one.address for one in validators)))
    return 10**9 + int.from_bytes(digest, "big") % 10**9


def chain_files(
    validators: Sequence[Validator], later: Sequence[Validator], chain_id: int, block_seconds: int
) -> dict[str, str]:
    """Return the text of each file by its name; `later` members are allowed, but not in the genesis.

    Raises:
        InvalidValueError: there are too few validators to lose one, or two lines share a key or a place.
    """
    nodes = sorted((*validators, *later), key=lambda one: one.address)
    _require_distinct(nodes)
    if len(validators) < FEWEST_VALIDATORS:
        raise InvalidValueError(
            f"QBFT stops when one of {len(validators)} validators fails; give the lines of "
            f"{FEWEST_VALIDATORS} or more"
        )
    enodes, accounts = [one.enode for one in nodes], sorted({to_hex(one.account) for one in nodes})
    allowed = f"nodes-allowlist = {_json(enodes)}accounts-allowlist = {_json(accounts)}"
    return {
        GENESIS: _json(_genesis(sorted(one.address for one in validators), chain_id, block_seconds)),
        "static-nodes.json": _json(enodes),
        "permissions.toml": allowed,
        "config.toml": _CONFIG,
        "compose.yaml": _COMPOSE,
    }


def own_values(place: Place, user: str) -> str:
    """Return the `.env` file of a validator at this place, run by `user` (UID:GID)."""
    interface = place.host if place.host.is_loopback else "::" if place.host.version == 6 else "0.0.0.0"
    values = {"USER": user, "HOST": place.host, "INTERFACE": interface, "PORT": place.port}
    return "".join(f"VALIDATOR_{name}={value}\n" for name, value in values.items())


def _require_distinct(nodes: Sequence[Validator]) -> None:
    for at, one in enumerate(nodes):
        if any(one.public == other.public or one.place == other.place for other in nodes[:at]):
            raise InvalidValueError(
                f"two lines have the key or the address of {one.place}; give each member's line once"
            )


def _genesis(addresses: Sequence[bytes], chain_id: int, block_seconds: int) -> dict[str, object]:
    qbft = {
        "blockperiodseconds": block_seconds,
        "epochlength": 30_000,
        "requesttimeoutseconds": max(4, 2 * block_seconds),
    }
    forks = {"berlinBlock": 0, "londonBlock": 0, "shanghaiTime": 0, "cancunTime": 0}
    return {
        "config": {"chainId": chain_id, **forks, "zeroBaseFee": True, "qbft": qbft},
        "nonce": "0x0",
        "timestamp": "0x0",
        "gasLimit": hex(GAS_LIMIT),
        "baseFeePerGas": "0x0",
        "difficulty": "0x1",
        "mixHash": _BFT_MIX_HASH,
        "coinbase": to_hex(bytes(20)),
        "extraData": to_hex(extra_data(addresses)),
        "alloc": {},
    }


def _json(value: object) -> str:
    return json.dumps(value, indent=2) + "\n"
