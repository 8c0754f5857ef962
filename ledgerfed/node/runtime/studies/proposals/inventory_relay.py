"""Says who gets a node's inventory of studies in a crowd, where one to all after each approval is too many.

Rules:
- a member tells the committee and the proposers of open proposals when it has signed something;
- a validator tells all of a proposal, a start, and any answer but a first approval, which waits for its
  repeat;
- a node that starts is answered by the validators. If it has an open proposal it asks all, and all answer: it
  may have been restored, and must know whether the study has started.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Sequence
from math import inf
from typing import Final

from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.protocol.charter import Stance
from ledgerfed.transport import InProcessTransport
from ledgerfed.transport.node_transport import NodeTransport

REPEAT_SECONDS: Final = 60.0
"""Times the crowd's factor; the first validator repeats four times as often."""


class InventoryRelay:
    """Sends the inventories of the member `index` on a topic."""

    def __init__(self, transport: InProcessTransport, topic: str, index: int) -> None:
        self._transport, self._topic, self._index = transport, topic, index
        self._news: object = None
        self._judged: object = None
        self._said_at = -inf

    def say(self, inventory: bytes, records: Sequence[StudyRecord], committee: Collection[int]) -> None:
        """Send the inventory of these studies to those who need it, if it has news for them or is due."""
        transport, now, is_validator = self._transport, time.monotonic(), self._index in committee
        assert isinstance(transport, NodeTransport)
        addresses = [peer.address for peer in transport.peers]
        own = addresses[self._index]
        is_first = self._index == min(committee, default=None)
        is_due = now - self._said_at >= REPEAT_SECONDS * transport.crowd_factor / (4 if is_first else 1)
        if (inventory, is_validator) == self._judged and not is_due:
            return
        self._judged = inventory, is_validator
        news = [_public_news(one) for one in records if is_validator]
        news += filter(None, (_own_news(one, own) for one in records))
        if news == self._news and not is_due:
            return
        proposers = {one.proposal.author for one in records if one.stage is Stage.PROPOSED}
        asks_all = self._news is None and own in proposers
        self._news, self._said_at = news, now
        if is_validator or asks_all:
            transport.publish(self._topic, self._index, inventory)
        else:
            collectors = (index for index, address in enumerate(addresses) if address in proposers)
            transport.publish_to(self._topic, self._index, {*committee, *collectors}, inventory)

    def welcome(
        self, member: int, inventory: bytes, committee: Collection[int], *, has_studies: bool
    ) -> None:
        """Answer the first inventory of a member's run."""
        if has_studies or self._index in committee or member in committee:
            self._transport.send(self._topic, self._index, member, inventory)


def _own_news(record: StudyRecord, member: bytes) -> object:
    has_started_it = record.start is not None and record.start.author(record.proposal) == member
    answers = sum(one.answer.author == member for one in record.answers)
    return (record.name, answers, has_started_it) if answers else None


def _public_news(record: StudyRecord) -> object:
    others = [
        one for one in record.answers if one.answer.stance is not Stance.APPROVE or one.answer.number > 1
    ]
    return record.proposal.hash(), record.stage, len(others)
