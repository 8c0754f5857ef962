"""Real nodes found a consortium without a study, and agree on one."""

from dataclasses import replace
from pathlib import Path

import pytest
from support.federations import consortium
from support.harness.waiting import until

from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.protocol.charter import Stance
from ledgerfed.store.chain_place import remembered_chain

pytestmark = [pytest.mark.integration, pytest.mark.slow]
TABLES = Path(__file__).parents[4] / "docs" / "tutorial"


def without_urls(file):
    """Each node adds to its file where the others listen, whenever it learns that."""
    return replace(file, members=tuple(replace(peer, url=None) for peer in file.members))


def test_a_partner_proposes_and_those_who_approve_get_a_contract_that_owns_itself(tmp_path):
    with consortium.running(tmp_path, (*consortium.NAMES, "coast")) as sites:
        sites.nodes["west"].end()
        sites.propose("south", "visits", TABLES / "south.csv", target="visits")
        for name in ("north", "east", "coast"):
            sites.hear(name, "proposed", "visits")
        answer_study(sites.home("coast"), "visits", Stance.DECLINE, "no staff")
        sites.approve("north", "visits", TABLES / "north.csv")
        sites.approve("east", "visits", TABLES / "east.csv")
        sites.start("west")
        sites.hear("west", "proposed", "visits")
        sites.approve("west", "visits", TABLES / "west.csv")

        assert sites.hear("coast", "study started", "visits")["members"] == ["south", "north", "east", "west"]
        folders = [sites.record(name, "visits").folder for name in consortium.NAMES]
        until(lambda: all(map(founded, folders)), lambda: sites.nodes["west"].last_words())
        (file,) = {without_urls(founded(folder)) for folder in folders}
        study = file.federation
        ledger = LedgerGateway.connect(remembered_chain(folders[0]), study.contract, chain_id=study.chain_id)
        assert ledger.owner() == study.contract
        assert file.config.charter == sites.record("coast", "visits").charter.hash()
        assert founded(sites.record("coast", "visits").folder) is None
        assert not [line for node in sites.nodes.values() for line in node.said if line["event"] == "trouble"]
