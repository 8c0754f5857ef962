"""A member's signing key: held in memory, stored in an encrypted file, or derived for a demonstration.

A member has one secp256k1 key, an Ethereum account, which signs both its transactions and its statements in a
round. libsecp256k1 makes every signature (RFC 6979 nonces, low s). The key file has the format of geth (Web3
Secret Storage, keystore version 3), and is written and read by eth-account, imported when first used.

Rules:
1. A key that everybody knows, such as a demonstration's, signs transactions only for a development chain.
2. A key file is never overwritten, and is refused if other users of the machine may read it.
"""

from __future__ import annotations

import json
import os
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any, Protocol

from ledgerfed.errors import ConfigurationError, LedgerFedError, NotFoundError, VerificationError
from ledgerfed.files import disk_full, sync_file
from ledgerfed.ledger.keystore import private_key_of
from ledgerfed.ledger.libraries import imported
from ledgerfed.ledger.raw_transaction import write_signed
from ledgerfed.protocol.hashing import keccak, require_range, word
from ledgerfed.protocol.signature import address_of, sign_digest

DEMO_CHAIN_IDS = (31337, 1337)
"""The ids that development chains use by convention; their money is worth nothing."""
_GROUP_ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
"""Of secp256k1; a private key is a number from 1 to one below it."""
SCRYPT_WORK = 2
"""scrypt's cost for a password of 32 random bytes. It can be low, since nobody guesses such a password."""
_PUBLISHED_BYTES = bytes.fromhex(
    """
    f39fd6e51aad88f6f4ce6ab8827279cfffb92266 70997970c51812dc3a010c7d01b50e0d17dc79c8
    3c44cdddb6a900fa2b585dd299e03d12fa4293bc 90f79bf6eb2c4f870365e785982e1f101e93b906
    15d34aaf54267db7d7c367839aaf71a00a2c6a65 9965507d1a55bcc2695c58ba16fb37d819b0a4dc
    976ea74026e726554db657fa54763abd0c3a0aa9 14dc79964da2c08b23698b3d3cc7ca32193d9955
    23618e81e3f5cdf7f54c3d65f7fbc0abf5b21e8f a0ee7a142d267c1f36714e4a8f75612f20a79720
    bcd4042de499d14e55001ccbb24a551f3b954096 71be63f3384f5fb98995898a86b02fb2426c5788
    fabb0ac9d68b0b445fb7357272ff202c5651694a 1cbd3b2770909d4e10f157cabc84c7264073c9ec
    df3e18d64bc6a983f673ab319ccae4f1a57c7097 cd3b766ccdd6ae721141f452c550ca635964ce71
    2546bcd3c84621e976d8185a91a922ae77ecec30 bda5747bfd65f08deb54cb465eb87d40e51b197e
    dd2fd4581271e230360230f9337d5c0430bf44c0 8626f6940e2eb28930efb4cef49b2d1f2c9c1199
    """
)
_PUBLISHED_ADDRESSES = frozenset(
    _PUBLISHED_BYTES[offset : offset + 20] for offset in range(0, len(_PUBLISHED_BYTES), 20)
)
"""The accounts that the development chains anvil and hardhat unlock: their private keys are public."""
_USUAL_SEEDS, _USUAL_NODES = 10, 32
"""`signer_of` recognises the demo keys with a seed and an index below these."""


class Signer(Protocol):
    """Signs with a node's key, which may be in a file, a hardware token or a remote signer."""

    @property
    def address(self) -> bytes:
        """The 20-byte address."""

    def sign_digest(self, digest: bytes) -> bytes:
        """Return the ECDSA signature r ‖ s ‖ v (65 bytes, low s, v 27 or 28) over a 32-byte digest."""

    def sign_transaction(self, transaction: dict[str, Any]) -> bytes:
        """Return the raw signed bytes of a transaction with integer fields, `to` and `data` as bytes."""


@dataclass(frozen=True, slots=True)
class LocalSigner:
    """A private key in this process's memory; it never appears in repr or in an error.

    Parameters
    ----------
    private_key : bytes
        A secp256k1 private key of 32 bytes.

    Attributes
    ----------
    address : bytes
        The key's Ethereum address, of 20 bytes.

    Raises
    ------
    InvalidValueError
        The key is not 32 bytes, or not a positive number below the group order.
    """

    private_key: bytes = field(repr=False)
    address: bytes = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "address", address_of(self.private_key))

    def sign_digest(self, digest: bytes) -> bytes:
        """Sign a hash.

        Parameters
        ----------
        digest : bytes
            The hash, of 32 bytes.

        Returns
        -------
        bytes
            The ECDSA signature r ‖ s ‖ v, of 65 bytes, with low s and v 27 or 28.
        """
        return sign_digest(self.private_key, digest)

    def sign_transaction(self, transaction: dict[str, Any]) -> bytes:
        """Sign an Ethereum transaction.

        Parameters
        ----------
        transaction : dict
            Its fields by their names in eth-account, such as `chainId` and `nonce`: `to` and `data` as bytes,
            and the others as integers.

        Returns
        -------
        bytes
            The signed transaction, ready to be sent.
        """
        return write_signed(transaction, self.sign_digest)


@dataclass(frozen=True, slots=True)
class DemoSigner(LocalSigner):
    """A publicly known private key; it signs transactions for development chains only (rule 1)."""

    def sign_transaction(self, transaction: dict[str, Any]) -> bytes:
        """Return the raw signed bytes of a transaction; ConfigurationError: it is for another chain."""
        require_key_fits_chain(self, transaction["chainId"])
        return LocalSigner.sign_transaction(self, transaction)


def demo_key(seed: int, index: int) -> DemoSigner:
    """Return the key of node `index` in the demonstration with this seed; anybody can derive it."""
    require_range("the seed of demo keys", seed, 0, (1 << 64) - 1)
    require_range("the index of a demo key", index, 0, (1 << 32) - 1)
    return DemoSigner(_derive_demo_key(seed, index))


def _derive_demo_key(seed: int, index: int) -> bytes:
    """Return a private key that is a hash of seed and index, reduced to the valid range."""
    digest = keccak(b"ledgerfed demo key" + word(seed) + word(index))
    return word(int.from_bytes(digest, "big") % (_GROUP_ORDER - 1) + 1)


@cache
def _usual_demo_keys() -> frozenset[bytes]:
    return frozenset(
        _derive_demo_key(seed, index) for seed in range(_USUAL_SEEDS) for index in range(_USUAL_NODES)
    )


def signer_of(private_key: bytes) -> LocalSigner:
    """Return the signer of a given private key; a publicly known key works on development chains only.

    Raises:
        InvalidValueError: the bytes are no private key.
    """
    signer = LocalSigner(private_key)
    is_public = signer.address in _PUBLISHED_ADDRESSES or private_key in _usual_demo_keys()
    return DemoSigner(private_key) if is_public else signer


def require_key_fits_chain(signer: Signer, chain_id: int) -> None:
    """Refuse a publicly known key on a chain whose money has value.

    Raises:
        ConfigurationError: the key is public, and the chain is no development chain.
    """
    if isinstance(signer, DemoSigner) and chain_id not in DEMO_CHAIN_IDS:
        raise ConfigurationError(
            f"everybody knows the private key of 0x{signer.address.hex()}; it is for the chain ids "
            f"{' and '.join(map(str, DEMO_CHAIN_IDS))} only, this chain is {chain_id}: make a key of "
            "your own by starting in a new directory (--dir)"
        )


def write_keystore(path: Path, private_key: bytes, password: str, work: int = SCRYPT_WORK) -> bytes:
    """Write a key encrypted to a new file of mode 0600; return its address.

    With the default `work` of scrypt the password must be random: nothing slows down who tries many.

    Raises:
        ConfigurationError: the file exists or cannot be made; a key is never overwritten.
        DiskFullError: there is no room; no file is left.
    """
    address = address_of(private_key)
    account = imported("eth_account").Account
    document = json.dumps(account.encrypt(private_key, password, kdf="scrypt", iterations=work))
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    except FileExistsError as error:
        raise ConfigurationError(f"{path} exists; a key file is never overwritten, choose another") from error
    except OSError as error:
        raise _explain_write_error(path, error) from error
    try:
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(document)
            sync_file(file)
    except OSError as error:
        path.unlink()  # half a key file would stand in the way of the next try
        raise _explain_write_error(path, error) from error
    return address


def _explain_write_error(path: Path, error: OSError) -> LedgerFedError:
    """Return DiskFullError if there is no room, and else a ConfigurationError."""
    return disk_full(error, path) or ConfigurationError(f"cannot write the key file {path}: {error.strerror}")


def read_keystore(path: Path, password: str) -> LocalSigner:
    """Return the signer of an encrypted key file.

    Raises:
        NotFoundError: there is no such file.
        ConfigurationError: the file is no keystore, or other users may read it.
        VerificationError: the password is wrong.
    """
    document = _load_keystore_json(path)
    try:
        return signer_of(private_key_of(document, password))
    except VerificationError as error:
        raise VerificationError(f"the password does not open the key file {path}") from error
    except (AttributeError, KeyError, TypeError, ValueError) as error:  # a field is missing or malformed
        raise ConfigurationError(f"{path} is no keystore of version 3: {error!r}") from error


def _load_keystore_json(path: Path) -> dict[str, Any]:
    """Return the JSON object of a key file, once its permissions and its version are checked."""
    try:
        mode = path.stat().st_mode & 0o777
        text = path.read_text("utf-8")
    except FileNotFoundError as error:
        raise NotFoundError(f"there is no key file {path}") from error
    except (OSError, UnicodeDecodeError) as error:
        raise ConfigurationError(f"cannot read the key file {path}: {error}") from error
    is_open_to_others = mode & 0o077 != 0  # the group, or everybody, has some right
    if os.name == "posix" and is_open_to_others:  # Windows gives every file the same mode
        raise ConfigurationError(
            f"others may read the key file {path} (mode {mode:04o}); run chmod 600 on it"
        )
    try:
        document = json.loads(text)
    except ValueError as error:
        raise ConfigurationError(f"{path} is no keystore of version 3: it is not JSON") from error
    if not isinstance(document, dict) or document.get("version") != 3:
        raise ConfigurationError(
            f"{path} is no keystore of version 3; convert it with the program that made it"
        )
    return document
