"""Members send each other only the answers that the other lacks."""

from unittest.mock import Mock

import pytest
from support.federations.consortium import copied
from support.histories.chartered import ADDRESSES, PROPOSAL, answer, signed_proposal

from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.studies.proposals import agreement, exchange
from ledgerfed.protocol.charter import Stance
from ledgerfed.transport import InProcessTransport


def test_only_the_missing_answer_travels(founded_on_paper, tmp_path, monkeypatch):
    monkeypatch.setattr("ledgerfed.node.runtime.repeating.FIRST_PAUSE", 0)
    sites, transport, sent = copied(founded_on_paper, tmp_path), InProcessTransport(), []
    books = [StudyBook(sites.home(name)) for name in ("north", "south")]
    giver, taker = (
        exchange.StudyExchange(
            book, transport, consortium=PROPOSAL.federation, index=index, on_refused=pytest.fail
        )
        for index, book in enumerate(books)
    )

    def serve(sender, question):
        sent.append(giver._serve(sender, question))
        return sent[-1]

    transport.serve(0, exchange.DOSSIER, serve)
    with books[0].draft() as draft:
        record = books[0].add_proposal(signed_proposal(), draft, answer(0), answer(2))
    for later in (answer(3), answer(2, Stance.DECLINE)):
        giver.look(ADDRESSES)
        taker.look(ADDRESSES)
        books[0].add_answer(record, later)
    (given,), (taken,) = giver.look(ADDRESSES), taker.look(ADDRESSES)

    assert taken.answers == given.answers
    assert [data.count(b'"stance"') for data in sent if data] == [2, 1, 1]


def test_a_node_that_knows_no_members_yet_pauses_although_its_inventory_is_due():
    starting = Mock(_is_under_way=False, _retries={}, _exchange=Mock(is_fetching=False, pause=lambda: 0.0))
    assert agreement._Agreement._pause(starting) == agreement.SOON
