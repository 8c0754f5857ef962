"""Runs two rounds of four agents on a development chain, checks the last one, and forecasts."""

from contextlib import ExitStack
from dataclasses import dataclass, replace

import numpy as np

from chain_devnet import DevnetServer
from ledgerfed import (
    LedgerGateway,
    NodeAgent,
    Ports,
    RoundInput,
    authenticate,
    decide,
    load_family,
    open_store,
    run_rounds,
    split,
)
from ledgerfed.network import InProcessTransport
from ledgerfed.node import honest_update
from ledgerfed.node.walk import Workbench, forecast, prepare
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.series import TARGET

from .chain import KEYS, found, fund
from .common import BASIS, configuration, refusal, shop


@dataclass(frozen=True)
class Ridge:
    """A family from another package."""

    name: str = "ridge"
    exchange_weight: float = 1.0

    def fit(self, design):
        assert design.present.all()
        assert design.basis.at_horizon(1) == design.basis
        X, y = design.sample()
        return FittedRidge(self.name, tuple(np.linalg.solve(X.T @ X + np.eye(X.shape[1]), X.T @ y)))


@dataclass(frozen=True)
class FittedRidge:
    family: str
    parameters: tuple

    def one_step(self, design):
        return design.X @ self.parameters


class Only:
    """A port of the program's own, with the methods that the release asks of it."""

    def __init__(self, port, *methods):
        vars(self).update({name: getattr(port, name) for name in methods})


def decided(agent, config):
    """Return the outcome of the first round, computed from its documents."""
    evidence = RoundEvidence.from_bytes(agent.fetch(agent.manifests()[0].evidence))
    payloads = {opening.update_hash: agent.fetch(opening.update_hash) for opening in evidence.openings}
    reputations = (config.genesis_reputation,) * len(KEYS)
    given = RoundInput(config, config.genesis_model(), reputations, evidence, payloads, (), frozenset(), ())
    return decide(given)


def run(folder, last_family=None):
    config, contexts, steps = configuration(), [], set()
    benches = [prepare(panel, split(panel, 40, 120, 60), BASIS) for panel in map(shop, range(4))]
    families = [Ridge(), load_family("arx"), load_family("varx"), last_family or load_family("arx")]

    def watched(context):
        contexts.append([context.round, context.bench is benches[0]])
        return honest_update(replace(context, bench=benches[0]))

    with DevnetServer() as devnet, ExitStack() as stores:
        fund(devnet.url)
        deployment = found(devnet.url, config)
        contract, block = deployment.federation.contract, deployment.transaction.block_number
        network, ports = InProcessTransport(lambda message, receiver: (0, 0)), []
        for index, key in enumerate(KEYS):
            store = stores.enter_context(open_store(folder / str(index)))
            ledger = LedgerGateway.connect(devnet.url, contract, store.outbox, mine_on_demand=True)
            ports.append(Ports(key, ledger, network, store.journal, store.blobs))
        transport = Only(network, "subscribe", "publish", "receive", "serve", "request")
        ports[3] = replace(ports[3], transport=transport, journal=Only(store.journal, "record", "recall"))
        agents = [
            NodeAgent(
                config, 0, ports[0], benches[0], families[0], block, watched, lambda p: steps.add(p.step)
            ),
            NodeAgent(config, 1, ports[1], bench=benches[1], family=families[1], deployed_in=block),
            *(NodeAgent(config, i, ports[i], benches[i], families[i], block) for i in (2, 3)),
        ]
        run_rounds(agents, ledger, 2)
        first, bench = agents[0], benches[0]
        manifest, done = first.manifests()[-1], first.view.certified[-1]
        evidence = RoundEvidence.from_bytes(first.fetch(manifest.evidence))
        events = ledger.read_events(block, ledger.block_number())
        seal, scores = ([e for e in events if type(e).__name__ == kind][-1] for kind in ("Sealed", "Scored"))
        given = (config, ledger.members(), evidence, seal.at.block_number)
        rows = bench.whole.within(split(shop(0), 40, 120, 60).test)
        errors = forecast(rows, first.personal_model()) - rows.sample()[1]
        elsewhere = ports[0].blobs.put(b"only at the first node")
        return {
            "certified": [[done.round for done in agent.view.certified] for agent in agents],
            "admitted": [[verdict.reason.name for verdict in one.verdicts] for one in first.manifests()],
            "one model": [
                len({agent.base_model().hash() for agent in agents}),
                first.base_model().contributors,
            ],
            "state": [ledger.state().round, ledger.state().n, ledger.state().signers.bit_count() >= 3],
            "updates": [contexts, "fit" in steps, isinstance(bench, Workbench)],
            "decided again": decided(first, config).manifest() == first.manifests()[0],
            "configuration": first.config_of(done) == config,
            "fetched": [agents[3].fetch(elsewhere), refusal(agents[3].fetch, bytes(32)), first.receipts()],
            "authentic": authenticate(*given, removed=frozenset()) == scores.transcript,
            "removed": refusal(authenticate, *given, removed=frozenset({0, 1, 2})),
            "beats the mean": bool(np.mean(errors**2) < 0.7 * np.var(rows.sample()[1])),
            "in kg": round(float(bench.scale.invert(TARGET, forecast(rows, first.personal_model())).mean())),
        }
