"""Real nodes whose host's chain takes a challenge that proves nothing."""

import re
import sys
from random import Random

import pytest
from support.faults import dishonest_host
from support.faults.faults import await_invalid_block, lying_host
from support.faults.sites import consortium_in
from support.faults.studies import NETWORK
from support.faults.trial import Trial
from support.harness.waiting import PATIENCE, until

from ledgerfed.store.chain_place import OWN_CHAIN

pytestmark = [
    pytest.mark.slow,
    pytest.mark.threat("C9"),
    pytest.mark.skipif(sys.platform != "linux", reason="nodes are forked from a preloaded process"),
]
RECORDING = """
def record_executions():
    from shutil import copyfile

    from chain_devnet import Chain
    from ledgerfed.node.runtime.chain import recovery

    make_again, bring_back = Chain._make_again, recovery.bring_back

    def recorded(chain, header, transactions):
        with open("executed", "a") as numbers:
            print(header.number, file=numbers)
        make_again(chain, header, transactions)

    def before_serving(home, *more, **named):
        copyfile(home / "chain.url", "read-before-serving")
        bring_back(home, *more, **named)

    Chain._make_again, recovery.bring_back = recorded, before_serving
"""
"""A patch: the node lists the blocks that it executes, and where its readers look once it is the host."""


def test_members_name_the_host_keep_their_rounds_and_move_without_executing_a_block_again(tmp_path):
    with consortium_in(tmp_path, has_disks=False, has_clocks=False, has_certificate=False) as consortium:
        trial, liar, partners = Trial(consortium, PATIENCE), consortium.host, consortium.partners
        heir = partners[0]
        consortium.found()
        trial.studies.start_network()
        seen = {site: len(site.events) for site in partners}
        with (
            trial.distrusting(liar),
            lying_host(trial, dishonest_host.CHALLENGE, partners, Random(1)) as told,
        ):
            # Status, health, export and the API's rounds.
            await_invalid_block(trial, partners, seen)
            invalid = int(re.search(r"in block (\d+)", told)[1])
            named = f"The host s0 has handed out an invalid block {invalid}"
            assert named in heir.page().text

            # A restart forgets nothing.
            (tmp_path / "recording.py").write_text(RECORDING)
            heir.kill()
            heir.patch, seen = (str(tmp_path / "recording.py"), "record_executions"), {heir: len(heir.events)}
            heir.start()
            heir.patch = None
            await_invalid_block(trial, [heir], seen)

            trial.operator.move_chain(heir)
            heir.wait("moved")
            for site in partners:
                until(lambda site=site: site.reported("certified", NETWORK, after=moved_at(site)))
                assert named not in site.page().text
            trial.check_bundles(partners[:2], [NETWORK])

        assert f":{heir.port}" in (heir.folder / "read-before-serving").read_text()
        assert min(map(int, (heir.folder / "executed").read_text().split())) == invalid
        assert [path.parent.name for path in heir.directory.rglob("chain.sqlite")] == [OWN_CHAIN]


def moved_at(site):
    """Return how many events a site had before it followed the new host; all, if it does not yet."""
    events = [line["event"] for line in site.events]
    return events.index("moved") if "moved" in events else len(events)
