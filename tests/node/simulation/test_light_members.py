"""The demo's members, in one process, send each other the messages that real nodes send."""

from collections import defaultdict

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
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
from ledgerfed.node.runtime.storage.directory import require_founded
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


@pytest.mark.slow
def test_a_secure_sum_with_light_members_gives_the_fit_of_the_run_in_memory(tmp_path):
    rng, sites = np.random.default_rng(0), 9
    rows = pd.DataFrame(rng.normal(size=(60 * sites, 2)).round(2), columns=["x", "y"])
    rows["member"] = [f"site {row % sites}" for row in rows.index]
    on_chain = lf.simulate_statistics(rows, workspace=tmp_path / "study").glm("y ~ x")
    assert len(require_founded(on_chain.workspace).config.committee) < sites
    assert on_chain.params.equals(lf.simulate_statistics(rows).glm("y ~ x").params)
