"""The demo's members, in one process, send each other the messages that real nodes send."""

from collections import defaultdict

import pytest

from ledgerfed.cli.evaluation.demo import NODES, TRANSIT, demo_members
from ledgerfed.node.rounds.messages import (
    EVIDENCE,
    PAYLOAD,
    PROPOSAL,
    RECEIPT,
    SETTLED,
    SIGNATURE,
    STATEMENT,
    Statement,
)
from ledgerfed.node.runtime.chain.devnet import own_chain
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.simulation.nodes import simulated_nodes
from ledgerfed.transport import InProcessTransport

pytestmark = pytest.mark.integration
SEATS, ROUNDS = 4, 2


class RecordingTransport(InProcessTransport):
    """Keeps the messages that each member has read."""

    def __init__(self):
        super().__init__()
        self.read_by = defaultdict(list)

    def receive(self, topic, receiver):
        messages = super().receive(topic, receiver)
        self.read_by[receiver] += messages
        return messages


def test_members_outside_the_committee_get_only_a_light_members_messages_and_end_with_the_model(tmp_path):
    config = configuration(TRANSIT.name, TRANSIT.basis, NODES, TRANSIT.limits, committee=SEATS)
    members, transport = demo_members(3), RecordingTransport()
    with (
        own_chain(tmp_path) as url,
        simulated_nodes(
            tmp_path, url, config, members, TRANSIT.basis, TRANSIT.windows, transport=transport
        ) as federation,
    ):
        federation.run(ROUNDS)
        certified = federation.agents[0].view.certified
        assert len(certified) == ROUNDS
        assert {agent.base_model().hash() for agent in federation.agents} == {certified[-1].model}
        for manifest in federation.agents[0].manifests():
            admitted = [verdict.index for verdict in manifest.verdicts if verdict.admitted]
            assert admitted == [index for index, member in enumerate(members) if member.attack is None]

    for validator in range(SEATS):
        assert {message.topic for message in transport.read_by[validator]} >= {PAYLOAD, SIGNATURE}
    assert PROPOSAL in {message.topic for seat in range(SEATS) for message in transport.read_by[seat]}
    for light_member in range(SEATS, NODES):
        messages = transport.read_by[light_member]
        assert {message.topic for message in messages} <= {EVIDENCE, RECEIPT, SETTLED, STATEMENT}
        receipts = [Statement.from_bytes(message.data) for message in messages if message.topic == RECEIPT]
        assert {receipt.index for receipt in receipts} == {light_member}
        for message in messages:
            if message.topic == EVIDENCE:
                fragment = RoundEvidence.from_bytes(message.data)
                assert message.sender < SEATS
                assert fragment.openings == fragment.commitments == fragment.reveals == (), "only leaves"
