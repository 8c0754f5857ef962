import errno
import json
import os
import stat

import pytest
from eth_account import Account

from chain_devnet.accounts import dev_accounts
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError, VerificationError
from ledgerfed.files import DiskFullError
from ledgerfed.ledger.keys import (
    DemoSigner,
    LocalSigner,
    demo_key,
    read_keystore,
    require_key_fits_chain,
    signer_of,
    write_keystore,
)
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.signature import recover_address

KEY = keccak(b"a private key")
CHEAP = 4096


def transaction(chain_id):
    fields = {"chainId": chain_id, "nonce": 3, "to": bytes([7]) * 20, "value": 1, "gas": 21_000}
    return fields | {"type": 2, "maxFeePerGas": 10**9, "maxPriorityFeePerGas": 1}


def test_a_local_signer_signs_digests_and_transactions_as_its_address():
    signer = LocalSigner(KEY)
    assert signer.address == bytes.fromhex(Account.from_key(KEY).address[2:])
    digest = keccak(b"digest")
    signature = signer.sign_digest(digest)
    assert len(signature) == 65
    assert signature[64] in (27, 28)
    assert recover_address(digest, signature) == signer.address
    raw = signer.sign_transaction(transaction(1))
    assert bytes.fromhex(Account.recover_transaction(raw)[2:]) == signer.address


def test_a_private_key_shows_nowhere():
    for signer in (LocalSigner(KEY), demo_key(1, 0)):
        secret = signer.private_key
        for text in (repr(signer), str(signer)):
            assert secret.hex() not in text
            assert repr(secret) not in text
    with pytest.raises(InvalidValueError) as caught:
        LocalSigner(b"\xff" * 32)
    assert "ff" * 8 not in str(caught.value)


def test_demo_keys_are_the_same_for_everybody_and_differ_by_seed_and_index():
    keys = {demo_key(seed, index).address for seed in range(3) for index in range(5)}
    assert len(keys) == 15
    assert demo_key(1, 2) == demo_key(1, 2)
    assert demo_key(0, 0).address.hex() == "6cbb7faa20f1b9c612128c52ad8560f20dc4913a"
    for seed, index in ((-1, 0), (0, -1), (1 << 64, 0)):
        with pytest.raises(InvalidValueError):
            demo_key(seed, index)


@pytest.mark.parametrize("chain_id", [1, 5, 31336, 10])
def test_demo_keys_sign_for_development_chains_only(chain_id):
    key = demo_key(1, 0)
    with pytest.raises(ConfigurationError, match=f"31337 and 1337 only, this chain is {chain_id}"):
        key.sign_transaction(transaction(chain_id))
    with pytest.raises(ConfigurationError, match="make a key of your own"):
        require_key_fits_chain(key, chain_id)
    require_key_fits_chain(LocalSigner(KEY), chain_id)
    for development in (31337, 1337):
        require_key_fits_chain(key, development)
        assert key.sign_transaction(transaction(development))


@pytest.mark.threat("S1")
def test_s1_keys_that_everybody_knows_are_recognised_however_they_come_in(tmp_path):
    """Those of the demonstration, and those that anvil and hardhat unlock."""
    known = [account.key for account in dev_accounts()]
    known += [demo_key(seed, index).private_key for seed in (0, 7) for index in range(8)]
    for private_key in known:
        signer = signer_of(private_key)
        assert isinstance(signer, DemoSigner)
        with pytest.raises(
            ConfigurationError, match=f"everybody knows the private key of 0x{signer.address.hex()}"
        ):
            signer.sign_transaction(transaction(1))
        assert signer.sign_transaction(transaction(31337))
    assert signer_of(KEY) == LocalSigner(KEY)
    write_keystore(tmp_path / "key.json", known[0], "password")
    assert read_keystore(tmp_path / "key.json", "password") == signer_of(known[0])


def test_a_keystore_holds_the_key_for_its_owner_only(tmp_path):
    path = tmp_path / "node.json"
    address = write_keystore(path, KEY, "correct horse")
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    document = json.loads(path.read_text())
    assert document["version"] == 3
    assert document["crypto"]["kdf"] == "scrypt"
    assert KEY.hex() not in path.read_text()
    assert read_keystore(path, "correct horse") == LocalSigner(KEY)
    assert address == LocalSigner(KEY).address
    with pytest.raises(VerificationError, match="password does not open"):
        read_keystore(path, "wrong")


def test_a_key_file_is_never_overwritten(tmp_path):
    path = tmp_path / "node.json"
    write_keystore(path, KEY, "one")
    before = path.read_bytes()
    with pytest.raises(ConfigurationError, match="never overwritten"):
        write_keystore(path, keccak(b"another"), "two")
    assert path.read_bytes() == before
    with pytest.raises(ConfigurationError, match="cannot write the key file"):
        write_keystore(tmp_path / "missing" / "node.json", KEY, "one")


def test_a_full_disk_leaves_no_half_key_file(tmp_path, monkeypatch):
    def full(_descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(DiskFullError):
        write_keystore(tmp_path / "node.json", KEY, "one")
    assert not list(tmp_path.iterdir())


def test_a_key_file_that_others_may_read_is_refused(tmp_path):
    path = tmp_path / "node.json"
    write_keystore(path, KEY, "one")
    path.chmod(0o644)
    with pytest.raises(ConfigurationError, match=r"mode 0644\); run chmod 600"):
        read_keystore(path, "one")


def test_where_modes_say_nothing_every_key_file_is_read(tmp_path, monkeypatch):
    path = tmp_path / "node.json"
    write_keystore(path, KEY, "one")
    path.chmod(0o666)  # as Windows shows every file
    with monkeypatch.context() as windows:
        windows.setattr(os, "name", "nt")
        signer = read_keystore(path, "one")
    assert signer == LocalSigner(KEY)


def test_what_is_no_keystore_says_so(tmp_path):
    with pytest.raises(NotFoundError, match="no key file"):
        read_keystore(tmp_path / "missing.json", "one")
    path = tmp_path / "broken.json"
    path.touch(0o600)
    for content in (b"", b"not json", b"[]", b"{}", b'{"version": 3}', b'{"version": 1}', b"\xff\xfe"):
        path.write_bytes(content)
        with pytest.raises(ConfigurationError, match="key"):
            read_keystore(path, "one")


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(("kdf", "work"), [("pbkdf2", 1000), ("scrypt", CHEAP), ("scrypt", None)])
def test_a_key_file_of_another_program_is_opened(tmp_path, kdf, work):
    path = tmp_path / "geth.json"
    path.touch(0o600)
    path.write_text(json.dumps(Account.encrypt(KEY, "müde Pferde", kdf=kdf, iterations=work)))
    assert read_keystore(path, "müde Pferde") == LocalSigner(KEY)
    with pytest.raises(VerificationError, match="password does not open"):
        read_keystore(path, "muede Pferde")


@pytest.mark.parametrize(("field", "value"), [("cipher", "aes-128-cbc"), ("kdf", "argon2"), ("mac", "xy")])
def test_a_key_file_with_an_unknown_method_is_refused(tmp_path, field, value):
    path = tmp_path / "node.json"
    write_keystore(path, KEY, "one")
    document = json.loads(path.read_text())
    document["crypto"][field] = value
    path.write_text(json.dumps(document))
    with pytest.raises(ConfigurationError, match="no keystore of version 3"):
        read_keystore(path, "one")
