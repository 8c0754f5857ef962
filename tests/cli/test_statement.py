"""A person fills in its answers, signs them as the member, and others see whose they are."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS
from support.harness.node_processes import called

from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.runtime.storage.directory import KEY, own_signer
from ledgerfed.node.runtime.storage.member_record import signed_statement
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.statement import MemberStatement
from ledgerfed.report.provenance import signed
from ledgerfed.transport import Peer
from ledgerfed.transport.tls import TlsKey

MEMBERS = ("North", "South", "East", "West")


@pytest.fixture
def homes(tmp_path: Path) -> list[Path]:
    """The directories of the members of a federation."""
    homes = [tmp_path / name for name in MEMBERS]
    members = tuple(Peer(own_signer(home).address, name=home.name) for home in homes)
    place = Federation(31337, b"\x07" * 20)
    file = FederationFile(place, 3, b"\x01" * 32, DECISIONS.configuration(4, 1.0), members)
    for home in homes:
        write_federation_file(home / FOUNDED, file)
    return homes


def filled_in(directory: Path, encoding: str = "utf-8") -> Path:
    """Answer every question of the template but the optional ones, as an editor saves it."""
    template = called("statement", "template").out
    assert template.count(' = ""') == 9
    file = directory / "statement.toml"
    text = template.replace(' = ""', ' = """Für  die\nPlanung"""', 7)
    file.write_text(text, encoding)
    return file


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_what_is_filled_in_is_signed_for_the_node_and_checked_by_others(
    homes: list[Path], tmp_path: Path, encoding: str
) -> None:
    signed = called("statement", "sign", str(filled_in(tmp_path, encoding)), "--dir", str(homes[1]), "--json")
    assert (signed.code, signed.document["member"]) == (0, 1), signed.err
    assert MemberStatement.from_bytes(signed_statement(homes[1])).answers["purpose"] == "Für die Planung"
    checked = called("statement", "check", signed.document["statement"], "--dir", str(homes[2]))
    assert checked.code == 0, checked.err
    assert checked.out.startswith("signed with the key of South\n")
    assert checked.out.count("Für die Planung") == 7


def test_who_has_no_node_checks_a_statement_with_the_members_addresses(
    homes: list[Path], tmp_path: Path
) -> None:
    signed = called("statement", "sign", str(filled_in(tmp_path)), "--dir", str(homes[1]), "--json")
    check = ("statement", "check", signed.document["statement"], "--dir", str(tmp_path / "none"))
    without = called(*check)
    assert (without.code, "or the members' addresses with --members" in without.err) == (4, True)
    addresses = [to_hex(own_signer(home).address) for home in homes]
    checked = called(*check, "--members", ",".join(addresses))
    assert checked.code == 0, checked.err
    assert checked.out.startswith(
        f"signed with the key of {addresses[1]}\n"
        f"for the federation with the contract 0x{'07' * 20} on chain 31337\n"
    )
    assert called(*check, "--members", ",".join(reversed(addresses))).code == 3
    as_shown_by_wallets = ",".join(f"0x{address[2:].upper()}" for address in addresses)
    document = called(*check, "--members", as_shown_by_wallets, "--json").document
    assert document["federation"] == {"chain_id": 31337, "contract": f"0x{'07' * 20}"}
    alone = called(*check, "--members", addresses[1])
    assert (alone.code, "of member 1, counted from 0, and --members has 1:" in alone.err) == (
        3,
        True,
    )


def test_a_statement_that_its_member_has_not_signed_is_refused(homes: list[Path], tmp_path: Path) -> None:
    called("statement", "sign", str(filled_in(tmp_path)), "--dir", str(homes[1]))
    statement = MemberStatement.from_bytes(signed_statement(homes[1]))
    forged = tmp_path / "forged.json"
    forged.write_bytes(replace(statement, answers=dict(statement.answers) | {"limits": "none"}).to_bytes())
    ended = called("statement", "check", str(forged), "--dir", str(homes[2]))
    assert (ended.code, ended.out) == (3, "")
    assert "the statement of member 1: signed by" in ended.err


def test_other_members_see_who_signed_where_a_model_comes_from(homes: list[Path], tmp_path: Path) -> None:
    model = {"name": "model of round 3", "digest": {"sha256": "5eed"}}
    file = tmp_path / "model.intoto.jsonl"
    for home, (code, told) in ((homes[1], (0, "signed with the key of South\n")), (tmp_path, (3, ""))):
        file.write_bytes(signed(json.dumps({"subject": [model]}).encode(), TlsKey(own_signer(home))))
        ended = called("statement", "check", str(file), "--dir", str(homes[2]))
        assert (ended.code, ended.out[: len(told)]) == (code, told), ended.err
    assert "the key of no member" in ended.err


def test_an_answer_that_is_missing_is_named_and_no_key_is_made(homes: list[Path], tmp_path: Path) -> None:
    empty = tmp_path / "empty.toml"
    empty.write_text(called("statement", "template").out, "utf-8")
    ended = called("statement", "sign", str(empty), "--dir", str(homes[0]))
    assert (ended.code, signed_statement(homes[0])) == (2, b"")
    assert "organisation: an answer is missing" in ended.err
    elsewhere = tmp_path / "elsewhere"
    ended = called("statement", "sign", str(filled_in(tmp_path)), "--dir", str(elsewhere))
    assert ended.code == 4
    assert "--dir" in ended.err
    assert not (elsewhere / KEY).exists()
