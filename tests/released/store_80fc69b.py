"""Makes the stored files of release 80fc69b, with that commit's own program and generated series.

    python store_80fc69b.py CHECKOUT OUTPUT

`python` is that of an environment in which CHECKOUT, the tree of the commit, is installed with pytest.
`histories.tar.xz` has an audit bundle for each way in which its rules differ from today's, with what its own
verifier reported. `plants.tar.xz` has a federation of four node processes after two rounds, with its chain.
"""

import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from dataclasses import replace
from pathlib import Path

checkout, output = (Path(name).resolve() for name in sys.argv[1:])
sys.path[:0] = [str(checkout / "tests" / "node")]

import conftest as nodes  # noqa: E402
import test_challenges  # noqa: E402

from chain_devnet import DevnetServer  # noqa: E402
from ledgerfed.audit import verify_bundle, write_bundle  # noqa: E402
from ledgerfed.cli.history import read_history  # noqa: E402
from ledgerfed.evaluation.attacks import SignFlip  # noqa: E402
from ledgerfed.exchange.distillation import make_probe  # noqa: E402
from ledgerfed.node.messages import EVIDENCE  # noqa: E402
from ledgerfed.protocol.rule import DECLARATIONS, Aggregation, Rule  # noqa: E402
from ledgerfed.protocol.update import Exchange  # noqa: E402
from ledgerfed.store import open_store  # noqa: E402

PROGRAM = str(Path(sys.executable).with_name("ledgerfed"))


def bench(index):
    panel = nodes.panel(index)
    return nodes.prepare(panel, nodes.split(panel, holdout=40, train=80, test=30), nodes.BASIS)


def newcomer(found):
    """A fifth member joins and gains influence; later another one leaves."""
    world = found(depth=3)
    world.announce(replace(world.config, committee=(1, 2, 3, 4), min_updates=3), {4: nodes.key(4).address})
    world.run(2, until=lambda: world.view().epoch == 1)
    world.start(4)
    world.run(4)
    world.announce(replace(world.config, committee=(1, 2, 3, 4), min_updates=3), {0: bytes(20)})
    world.run(5, until=lambda: world.view().round > 5)
    world.stop(0)
    world.run(6)
    return world


def convicted(world):
    """Let a validator sign two leaves, and give the round up before an outcome can charge it."""
    hostile, number = (world.relayer() + 1) % 4, world.view().round or 1
    world.run(number, until=lambda: all(a._desk.notebook.sealed for a in world.agents.values()))
    lie = test_challenges.second_leaf(world, hostile)
    world.agents[hostile]._desk.ports.transport.publish(EVIDENCE, hostile, lie)
    world.run(number, until=lambda: bool(world.view().removed))
    ledger = world.gateway(world.store(4))
    return hostile, number, ledger


def give_up(world, ledger, number):
    ledger.wait_for_block(ledger.block_number() + 30)
    ledger.abort(nodes.OWNER, number)
    world.transport = nodes.InProcessTransport()
    world.start()


def fault_heard_again(found):
    """A convicted validator is seated again, and scores before an outcome has charged it."""
    world = found()
    hostile, number, ledger = convicted(world)
    world.announce(world.config, {})
    give_up(world, ledger, number)
    world.run(number + 2)
    first = world.agents[0].manifests()[0]
    evidence = world.agents[0]._desk.archive.evidence(first.hash())
    assert hostile in {reveal.index for reveal in evidence.reveals}
    assert world.reasons(first.round)[hostile] == "V1:proven-fault"
    return world


def fault_not_charged(found):
    """The history ends with a conviction that no outcome has charged."""
    world = found()
    world.run(1)
    _, number, ledger = convicted(world)
    give_up(world, ledger, number)
    return world


def spoilt_round(found):
    """A sealed round is aborted, and its relayer relays again."""
    world = found()
    world.run(1, until=lambda: world.phase() is nodes.Phase.SEALED)
    give_up(world, world.gateway(world.store(4)), 1)
    world.run(5)
    return world


def long_force_window(found):
    world = found(windows=replace(nodes.WINDOWS, force=300))
    world.run(1, until=lambda: all(a._desk.notebook.sealed for a in world.agents.values()))
    world.gateway().wait_for_block(world.gateway().state().end - 1)
    world.run(1)
    return world


def predictions(found):
    probe = make_probe(bench(99).train, burn=8)
    world = found(basis=probe.to_bytes(), width=probe.width, exchange=Exchange.PREDICTIONS)
    world.families, world.updates = ("arma", "local_level", "ar", "arx"), {1: SignFlip()}
    world.benches = tuple(replace(each, probe=probe) for each in world.benches)
    world.start()
    world.run(2)
    return world


def weighed_by(rule, mixing):
    def play(found):
        hostile = int(rule not in (Rule.MEAN, Rule.KRUM, Rule.MULTI_KRUM))
        world = found(aggregation=Aggregation(rule, hostile, mixing), min_updates=3)
        world.run(1)
        return world

    return play


def histories():
    plays = (newcomer, fault_heard_again, fault_not_charged, spoilt_round, long_force_window, predictions)
    named = {play.__name__: play for play in plays}
    others = [rule for rule in Rule if DECLARATIONS[rule].weighs and rule is not Rule.REDESCENDING]
    named |= {f"rule_{rule}": weighed_by(rule, False) for rule in others}
    named["rule_geometric-median_mixed"] = weighed_by(Rule.GEOMETRIC_MEDIAN, True)
    benches, rich = tuple(map(bench, range(5))), {f"0x{nodes.key(i).address.hex()}": 10**21 for i in range(7)}
    open_store(Path("empty")).close()
    Path("histories").mkdir()
    with DevnetServer(fund=rich) as chain:
        for name, play in named.items():

            def found(name=name, **changes):
                config, owner = nodes.configuration(**changes), nodes.OWNER.address
                world = nodes.World(
                    chain.url, Path(name), Path("empty"), benches, config, owner=owner
                ).found()
                if config.exchange is Exchange.INFORMATION:
                    world.start()
                return world

            world, bundle = play(found), Path("histories", f"{name}.zip")
            fetch = next(iter(world.agents.values()))._desk.fetch
            write_bundle(read_history(world.gateway(), world.rpc, world.deployed_in, fetch), bundle)
            report = verify_bundle(bundle)
            assert report.passed, report.verdict
            bundle.with_suffix(".json").write_text(json.dumps(report.document()["rounds"]))
            world.close()
            print(name, report.verdict)  # noqa: T201
    pack("histories")


def plants():
    """Four `ledgerfed node` processes; their keys are 1 to 4, written as 32 bytes."""
    keys = [{**os.environ, "LEDGERFED_PRIVATE_KEY": f"{index + 1:064x}"} for index in range(4)]
    Path("plants").mkdir()
    os.chdir("plants")
    config = nodes.configuration(nodes.Windows(240, 2, 120, 120, 2), name="plants", depth=3)
    Path("config.json").write_bytes(config.to_bytes())
    with DevnetServer(Path("chain"), block_time=1) as chain:
        rpc, members = ("--rpc", chain.url), []
        for index, key in enumerate(keys):
            panel = nodes.panel(index)
            rows = (f"{time},{value:.3f}\n" for time, value in zip(panel.times, panel.target, strict=True))
            Path(f"plant-{index}.csv").write_text("time,load\n" + "".join(rows))
            address = subprocess.check_output([PROGRAM, "key", "show"], env=key, text=True).strip()
            members += ["--member", f"{address}=http://127.0.0.1:{19300 + index}"]
        founding = ["deploy", *rpc, *members, "--config", "config.json", "--owner", address, "--fund"]
        subprocess.run([PROGRAM, *founding], env=keys[0], check=True)
        node = [PROGRAM, "node", *rpc, "--rows", "40,80,1", "--rounds", "2", "--poll", "0.1"]
        running = [
            subprocess.Popen([*node, "--panel", f"plant-{index}.csv", "--dir", f"node-{index}"], env=key)
            for index, key in enumerate(keys)
        ]
        assert [process.wait() for process in running] == [0] * 4
        subprocess.run([PROGRAM, "audit", "export", *rpc, "--dir", "node-0", "-o", "bundle.zip"], check=True)
    assert [entry.phase for entry in verify_bundle(Path("bundle.zip")).rounds] == ["certified"] * 2
    os.chdir("..")
    pack("plants")


def pack(name):
    def plain(entry):
        entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", 0
        return entry

    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:xz", preset=9) as archive:
        archive.add(name, filter=plain)
    (output / f"{name}.tar.xz").write_bytes(data.getvalue())


output.mkdir(parents=True, exist_ok=True)
with tempfile.TemporaryDirectory() as scratch:
    os.chdir(scratch)
    for make in (histories, plants):
        if not (output / f"{make.__name__}.tar.xz").exists():
            make()
