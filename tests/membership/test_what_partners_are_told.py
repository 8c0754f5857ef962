"""Partners learn no URL of the founder that may hold a key, and hear when its release is a later one."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from support.chain.keyed_endpoint import answering
from support.federations.founding_settings import DECISIONS
from support.harness.node_processes import called

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, NewerVersionError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.invitation import Invitation, write_answer, write_question
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.membership.join_client import ask
from ledgerfed.membership.join_server import Host
from ledgerfed.membership.settings_file import read_founder, write_founder

pytestmark = pytest.mark.integration
FOUNDER, SECRET, KEY = demo_key(8, 0), bytes(16), "s3cretK3y"
ANCHORED = replace(DECISIONS, anchor_every=2, anchor_chain=f"https://anchors.example/{KEY}")


@pytest.fixture
def host(tmp_path: Path) -> Host:
    book = Invitees(tmp_path)
    book.change("south", lambda _: Invitee(SECRET))
    return Host(FOUNDER, book, ANCHORED, "", lambda: None)


@contextmanager
def _invited(answer) -> Iterator[Invitation]:
    with answering(lambda _, question: (200, json.loads(answer(question)))) as url:
        yield Invitation("south", url, FOUNDER.address, SECRET)


def test_an_answer_without_urls_has_the_form_that_released_partners_demand(host: Host) -> None:
    answer = host.answer(write_question(Invitation("south", "", FOUNDER.address, SECRET), {}))
    said = json.loads(answer)["body"]
    assert b".example" not in answer
    assert said.keys() == {"state", "decisions", "chain", "federation"}
    assert said["decisions"] == ANCHORED.document() | {"anchor_chain": "http://"}


def test_partners_are_told_the_public_urls(host: Host) -> None:
    public = replace(host, chain_url="https://a.example/eth", public_anchor_chain="https://b.example/eth")
    with _invited(public.answer) as invitation:
        welcome = ask(invitation)
    assert (welcome.chain_url, welcome.anchor_url) == ("https://a.example/eth", "https://b.example/eth")


@pytest.mark.parametrize(
    ("given", "lacking"),
    [
        ((), "--rpc URL --anchor-chain URL"),
        (("--rpc", "http://127.0.0.1:1"), "--anchor-chain URL"),
        (("--anchor-chain", "http://127.0.0.1:1"), "--rpc URL"),
    ],
)
def test_a_partner_without_an_endpoint_hears_so_before_it_asks_to_join(
    host, tmp_path, given, lacking
) -> None:
    home = tmp_path / "south"
    with _invited(host.answer) as invitation:
        ended = called("join", invitation.to_text(), "--data", "south.csv", "--dir", str(home), *given)
    assert (ended.code, ended.err.count("\n")) == (2, 1)
    assert f"give your own with {lacking}, or ask the founder" in ended.err
    assert host.book.read()["south"].node is None
    assert not (home / "key.json").exists()


def test_the_public_urls_stand_in_the_founders_file(tmp_path: Path) -> None:
    path, source = tmp_path / "federation.toml", Source(f"postgresql://me:{KEY}@db.example/rows", "visits")
    write_founder(path, Founder(ANCHORED, "north", source, "h", 9100, (), "ar", "", "https://b.example/eth"))
    founder = read_founder(path)
    assert (founder.public_rpc, founder.public_anchor_chain) == ("", "https://b.example/eth")
    assert path.stat().st_mode & 0o077 == 0
    path.write_text(path.read_text().replace("https://b.example", "b.example"))
    with pytest.raises(ConfigurationError, match=r"public_anchor_chain is a URL .* got 'b\.example'"):
        read_founder(path)
    path.write_text("colour = 1\n" + path.read_text())
    with pytest.raises(ConfigurationError, match=r"\['colour'\].*upgrade ledgerfed if a later release"):
        read_founder(path)


def test_an_invitation_of_a_later_release_says_to_upgrade() -> None:
    with pytest.raises(NewerVersionError, match="upgrade ledgerfed"):
        Invitation.from_text("south:lf2.AAAA")


@pytest.mark.parametrize("later", [{"colour": 1}, {"decisions": DECISIONS.document() | {"colour": 1}}])
def test_an_answer_of_a_later_release_says_to_upgrade(host: Host, later: dict) -> None:
    def answer(question: bytes) -> bytes:
        return write_answer(FOUNDER, question, json.loads(host.answer(question))["body"] | later)

    with _invited(answer) as invitation, pytest.raises(NewerVersionError, match="colour; upgrade ledgerfed"):
        ask(invitation)
