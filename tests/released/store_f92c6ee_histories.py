"""Makes audit bundles of release f92c6ee or 55f9e6c, with that commit's own program and generated series.

    PYTHONPATH=CHECKOUT:CHECKOUT/api python -P store_f92c6ee_histories.py CHECKOUT OUTPUT

They hold what its demonstration lacks: a newcomer, a proven fault, and a relayer that loses its turns.
"""

import json
import sys
import tarfile
import tempfile
from dataclasses import replace
from pathlib import Path

checkout, output = (Path(name).resolve() for name in sys.argv[1:])
sys.path[:0] = [str(checkout / "tests" / "node"), str(checkout / "tests")]

import conftest as nodes  # noqa: E402
import test_challenges  # noqa: E402

from chain_devnet import DevnetServer  # noqa: E402
from ledgerfed.audit.bundle import write_bundle  # noqa: E402
from ledgerfed.audit.verify import verify_bundle  # noqa: E402
from ledgerfed.cli.history import read_history  # noqa: E402
from ledgerfed.ledger.rpc import JsonRpc  # noqa: E402
from ledgerfed.node.messages import EVIDENCE  # noqa: E402
from ledgerfed.store import open_store  # noqa: E402


def newcomer(world):
    world.announce(replace(world.config, committee=(1, 2, 3, 4), min_updates=3), {4: nodes.key(4).address})
    world.run(2, until=lambda: world.view().epoch.number == 1)
    world.start(4)
    world.run(5)


def fault_in_a_spoilt_round(world):
    """A validator is convicted, the round is aborted, and the next epoch seats the culprit again."""
    world.run(1, until=lambda: all(agent.node.notebook.sealed for agent in world.agents.values()))
    hostile = (world.view().current.relayers[0] + 1) % 4
    world.transport.publish(EVIDENCE, hostile, test_challenges.second_leaf(world, hostile))
    world.run(1, until=lambda: bool(world.view().removed))
    ledger = world.gateway(world.store(4))
    ledger.wait_for_block(ledger.block_number() + 30)
    ledger.abort(nodes.OWNER, 1)
    world.announce(world.config, {})
    world.run(5)


def plain(entry):
    entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", 0
    return entry


series = tuple(
    nodes.prepare(panel, nodes.split(panel, holdout=40, train=80, test=30), nodes.BASIS)
    for panel in map(nodes.panel, range(5))
)
rich = {f"0x{nodes.key(index).address.hex()}": 10**21 for index in range(7)}
with tempfile.TemporaryDirectory() as scratch, DevnetServer(fund=rich) as chain:
    empty, folder = Path(scratch, "empty"), Path(scratch, "histories")
    open_store(empty).close()
    folder.mkdir()
    for play in (newcomer, fault_in_a_spoilt_round):
        about = Path(scratch, play.__name__), empty, series, nodes.configuration(depth=3)
        world = nodes.World(JsonRpc(chain.url), *about, owner=nodes.OWNER.address).found()
        world.start()
        play(world)
        bundle = folder / f"{play.__name__}.zip"
        write_bundle(read_history(world.gateway(), world.deployed_in, world.agents[0].node.fetch), bundle)
        report = verify_bundle(bundle)
        assert report.passed, report.verdict
        bundle.with_suffix(".json").write_text(json.dumps(report.document()["rounds"]))
        world.close()
    with tarfile.open(output / "histories.tar.xz", "w:xz") as archive:
        archive.add(folder, "histories", filter=plain)
