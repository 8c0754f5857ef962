"""`ledgerfed chain`: the files of a Besu chain, and the checks of an endpoint."""

import json
import tomllib
from pathlib import Path

import pytest
import rlp
from eth_account import Account
from support.chain.anvil_process import running_anvil
from support.chain.provider_proxy import BESU, HOSTED, provider
from support.harness.node_processes import called, write_tables
from support.harness.ports import reserved_port
from support.transport.rewriting_proxy import rewritten

from ledgerfed.errors import WaitTimeoutError
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.besu import Place, extra_data
from ledgerfed.node.runtime import founding
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.store.validator_note import ValidatorNote, read_validator_note

NAMES = ("north", "south", "east", "west", "late")


@pytest.fixture(scope="module")
def members(tmp_path_factory):
    """The folder of five members, and the line of each."""
    root = tmp_path_factory.mktemp("members")
    made = [
        called(
            "chain",
            "key",
            f"192.0.2.{n}",
            "-o",
            str(root / name / "besu"),
            "--dir",
            str(root / name / "node"),
        )
        for n, name in enumerate(NAMES, 1)
    ]
    return root, [one.out.strip() for one in made]


def _files(folder):
    return {path.name: path.read_text() for path in folder.iterdir() if path.is_file()}


def test_extra_data_is_what_besus_own_encoder_gives():
    """The expected value of Besu's test of `besu rlp encode --type QBFT_EXTRA_DATA`."""
    one, other = "be068f726a13c8d46c44be6ce9d275600e1735a4", "5ff6f4b66a46a2b2310a6f3a93aaddc0d9a1c193"
    made = extra_data([bytes.fromhex(one), bytes.fromhex(other)])
    assert made.hex() == f"f84fa0{'00' * 32}ea94{one}94{other}c080c0"


def test_the_files_name_each_members_keys_and_are_the_same_for_all(members, tmp_path):
    root, lines = members
    assert called("chain", "init", *lines[:4], "-o", str(tmp_path / "a")).code == 0
    assert called("chain", "init", *lines[3::-1], "-o", str(tmp_path / "b")).code == 0
    files = _files(tmp_path / "a")
    assert files == _files(tmp_path / "b")
    keys = [(root / name / "besu" / "validator.key").read_text() for name in NAMES[:4]]
    sealers = sorted(bytes.fromhex(Account.from_key(key).address[2:]) for key in keys)
    genesis, allowed = json.loads(files["genesis.json"]), tomllib.loads(files["permissions.toml"])
    assert rlp.decode(bytes.fromhex(genesis["extraData"][2:]))[1] == sealers
    accounts = {f"0x{own_signer(root / name / 'node').address.hex()}" for name in NAMES[:4]}
    assert set(allowed["accounts-allowlist"]) == accounts
    assert allowed["nodes-allowlist"] == json.loads(files["static-nodes.json"])
    assert {node.rpartition("@")[2] for node in allowed["nodes-allowlist"]} == {
        f"192.0.2.{n}:30303" for n in range(1, 5)
    }
    assert tomllib.loads(files["config.toml"])["min-gas-price"] == 0
    assert not any(key[2:] in text for key in keys for text in (*files.values(), *lines))
    assert (root / "north" / "besu" / "validator.key").stat().st_mode & 0o077 == 0


def test_a_later_member_changes_the_allowlists_and_never_the_genesis(members, tmp_path):
    lines, folder = members[1], ("-o", str(tmp_path))
    called("chain", "init", *lines[:4], *folder)
    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "blocks").touch()
    before, refused = _files(tmp_path), called("chain", "init", *lines, *folder)
    assert (refused.code, _files(tmp_path)) == (5, before)
    assert "--later" in refused.err
    assert called("chain", "init", *lines[:4], "--later", lines[4], *folder).code == 0
    after = _files(tmp_path)
    assert after["genesis.json"] == before["genesis.json"]
    assert lines[4][:42] in after["permissions.toml"]


def test_a_validators_key_is_kept_and_never_silently_replaced(members, tmp_path):
    node = ("--dir", str(members[0] / "north" / "node"))
    command = ("chain", "key", "[2001:db8::1]:30400", "-o", str(tmp_path), *node)
    first = called(*command)
    assert first.out.endswith("@[2001:db8::1]:30400\n")
    assert called(*command).out == first.out
    (tmp_path / "data" / "blocks").touch()
    (tmp_path / "validator.key").unlink()
    assert "bring the key back" in called(*command).err


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (lambda lines: ["init", *lines[:3]], "4 or more"),
        (lambda lines: ["init", *lines[:3], lines[3][:42]], "4 or more"),
        (lambda lines: ["init", *lines[:4], lines[4][:41]], "copy all"),
        (lambda lines: ["init", *lines[:4], lines[4][:43]], "copy all"),
        (lambda _: ["key", ""], "no IP address"),
        (lambda lines: ["init", *lines[:3], lines[0]], "each member's line once"),
        (lambda lines: ["init", *lines[:3], lines[3][:100]], "copy all"),
        (lambda _: ["key", "north.example"], "no IP address"),
        (lambda _: ["key", "0.0.0.0"], "nobody can dial"),
        (lambda _: ["key", "192.0.2.1:70000"], "70000"),
    ],
)
def test_bad_input_gets_one_line_and_writes_nothing(members, tmp_path, monkeypatch, arguments, words):
    monkeypatch.chdir(tmp_path)
    ended = called("chain", *arguments(members[1]))
    assert (ended.code, ended.err.count("\n"), list(tmp_path.iterdir())) == (2, 1, [])
    assert words in ended.err


@pytest.mark.parametrize(
    ("address", "url"),
    [
        ("192.0.2.7", "wss://192.0.2.7:31303"),
        ("[2001:DB8::1]:64535", "wss://[2001:db8::1]:65535"),
        ("192.0.2.7:64536", "wss://192.0.2.7:63536"),
    ],
)
def test_the_node_learns_its_validator_and_where_to_listen(members, tmp_path, address, url):
    node = members[0] / "late" / "node"
    command = ("chain", "key", address, "-o", str(tmp_path), "--dir", str(node))
    ended = called(*command)
    sealer = bytes.fromhex(Account.from_key((tmp_path / "validator.key").read_text()).address[2:])
    assert read_validator_note(node) == ValidatorNote(sealer, url)
    assert url in ended.err
    told = json.loads(called(*command, "--json").out)
    assert (f"{told['line']}\n", told["node_url"]) == (ended.out, url)


def test_a_member_without_a_validator_prints_its_account_and_deletes_nothing(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    node, command = tmp_path / "node", ("chain", "key", "--dir", "node")
    ended = called(*command)
    assert ended.out == f"0x{own_signer(node).address.hex()}\n"
    assert (list(tmp_path.iterdir()), read_validator_note(node)) == ([node], None)
    called(*command, "192.0.2.7")
    before = sorted(tmp_path.rglob("*"))
    assert (called(*command).out, sorted(tmp_path.rglob("*"))) == (ended.out, before)


def test_an_ipv6_address_needs_no_brackets_without_a_port():
    assert str(Place.from_text("2001:db8::1")) == "[2001:db8::1]:30303"


@pytest.fixture(scope="module")
def anvil():
    with running_anvil("--block-time", "0.2", "--number", "3000") as url:
        yield url


def _checked(url, *options):
    ended = called("chain", "check", url, "--json", *options)
    return ended.code, {
        one["check"]: (one["grade"], one["detail"]) for one in json.loads(ended.out)["checks"]
    }


def _failed(found):
    return [name for name, (grade, _) in found.items() if grade == "failed"]


@pytest.mark.integration
@pytest.mark.parametrize("habits", [BESU, HOSTED])
def test_real_chains_pass_and_nothing_is_sent(anvil, habits):
    with provider(anvil, habits, lag_every=0) as proxy:
        code, found = _checked(proxy.url)
        assert proxy.calls()["eth_sendTransaction"] == 0
    assert (code, _failed(found)) == (0, [])
    assert found["accounts"][0] == found["proofs"][0] == "ok"
    assert ("500 blocks" if habits.log_range else "2,000 blocks") in found["logs"][1]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("options", "failed", "words"),
    [
        (("--hardfork", "shanghai"), ["rules", "deployment"], "rules of Cancun"),
        (("--gas-limit", "4700000"), ["deployment"], "4,700,000"),
    ],
)
def test_an_unfit_chain_is_named_with_its_cause(options, failed, words):
    with running_anvil(*options) as url:
        code, found = _checked(url)
    assert (code, _failed(found)) == (2, failed)
    assert words in found[failed[0]][1]


@pytest.mark.integration
def test_a_check_that_fails_by_an_earlier_one_gives_no_advice(anvil):
    with running_anvil("--hardfork", "shanghai") as url:
        old = _checked(url)[1]
    with provider(anvil, without=("eth_estimateGas",)) as proxy:
        without_estimates = _checked(proxy.url)[1]
    for found, advice in ((old, "rules of Cancun"), (without_estimates, "enable eth_estimateGas")):
        assert advice in found["rules"][1]
        assert found["deployment"] == ("failed", "it depends on the check 'rules' above")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("chain_id", "words"),
    [("1337", "needs a block time$"), ("1234567890", "has stopped.*two thirds.*ledgerfed status.*QBFT")],
)
def test_a_founder_gets_the_advice_for_its_kind_of_chain_if_no_blocks_come(monkeypatch, chain_id, words):
    monkeypatch.setattr(founding, "STILL_SECONDS", 0.0)
    with running_anvil("--chain-id", chain_id) as url, pytest.raises(WaitTimeoutError, match=words):
        founding.measured_block_seconds(JsonRpc(url), lambda _: None)


@pytest.mark.integration
def test_missing_methods_fail_only_if_rounds_need_them(anvil):
    with provider(anvil, without=("eth_getProof",)) as proxy:
        code, found = _checked(proxy.url)
        assert (code, found["proofs"][0]) == (0, "warning")
        proxy.switch(without=("eth_sendRawTransaction",))
        code, found = _checked(proxy.url)
    assert (code, _failed(found)) == (2, ["transactions"])


@pytest.mark.integration
def test_a_founder_refuses_a_chain_whose_contracts_count_other_blocks(anvil, tmp_path: Path, monkeypatch):
    def as_arbitrum(method, params, forward):
        if method == "eth_call" and params[0]["data"].startswith("0x43"):
            return {"result": f"0x{21_000_000:064x}"}
        return forward()

    monkeypatch.chdir(tmp_path)
    write_tables(tmp_path, ["north"])
    assert called("init", "north.csv", "--target", "riders", "--privacy", "open").code == 0
    with rewritten(anvil, as_arbitrum) as url:
        ended = called("up", "--rpc", url)
    assert ended.code == 2
    assert "contracts see block 21000000" in ended.err


@pytest.mark.slow
def test_an_endpoint_that_is_away_is_said_so():
    ended = called("chain", "check", f"http://127.0.0.1:{reserved_port()}")
    assert (ended.code, ended.err.count("\n")) == (6, 1)
