"""Moves a contract through a round by hand, with a gateway."""

from itertools import count

from chain_devnet import DevnetServer
from ledgerfed import LedgerGateway, open_store
from ledgerfed.ledger import LedgerState
from ledgerfed.ledger.rpc import JsonRpc

from .chain import KEYS, found, fund
from .common import configuration, refusal

ROOT, LEAF = b"r" * 32, b"l" * 32


def run(folder):
    with DevnetServer() as devnet, open_store(folder) as store:
        url, config = devnet.url, configuration()
        fund(url)
        results = {"other chain": refusal(found, url, config, chain_id=5)}
        federation = found(url, config, chain_id=31337, receipt_timeout=5.0).federation
        ledger = LedgerGateway.connect(url, federation.contract, store.outbox, mine_on_demand=True)
        results |= by_root(ledger)
        reader = LedgerGateway(JsonRpc(url), federation, ledger.terms, clock=count().__next__, sleep=abs)
        results["timeout"] = [
            refusal(reader.wait_for_block, 10_000, 3),
            reader.wait_for_block(1, timeout=3) > 1,
        ]
        results["same state"] = [reader.state() == ledger.state(), isinstance(reader.state(), LedgerState)]
        contract = found(url, configuration(True)).federation.contract
        results |= by_leaves(LedgerGateway.connect(url, contract, store.outbox, mine_on_demand=True))
        JsonRpc(url).call("evm_setAutomine", False)
        results["never mined"] = refusal(
            found, url, config, receipt_timeout=2, clock=count().__next__, sleep=abs
        )
        return results


def counts(state):
    return [state.round, state.phase, state.n, state.forced, state.signers, state.quorum, state.committee]


def relayer(ledger):
    return next(key for key in KEYS if key.address == ledger.relayer())


def by_root(ledger):
    states, first = [counts(ledger.state())], relayer(ledger)
    early = [refusal(ledger.seal, first, 2, ROOT, 3), refusal(ledger.force, KEYS[3], 1, LEAF)]
    sealed = ledger.seal(first, 1, ROOT, 3)
    forced = ledger.force(KEYS[3], round_number=1, leaf=LEAF)
    states += [counts(ledger.state()), counts(ledger.state(sealed.block_number))]
    ledger.wait_for_block(ledger.state().end + 1, 60)
    second = relayer(ledger)
    scored = ledger.scores(second, 1, root=ROOT)
    states.append(counts(ledger.state()))
    again = [ledger.seal(first, 1, ROOT, 3), ledger.force(KEYS[3], 1, LEAF), ledger.scores(second, 1, ROOT)]
    ledger.wait_for_block(ledger.state().end + 1)
    ledger.abort(first, 1)
    states.append(counts(ledger.state()))
    ledger.wait_for_block(ledger.state().end + 1)
    late = refusal(ledger.seal, next(key for key in KEYS if key is not first), 1, ROOT, 3)
    ledger.seal(relayer(ledger), 2, ROOT, 4)
    return {
        "terms": ledger.terms,
        "wrong rounds": [*early, late],
        "states": [*states, counts(ledger.state())],
        "sent once": again == [sealed, forced, scored],
        "events": [[type(e).__name__, e.round, e.n] for e in ledger.read_events_of(sealed.block_hash)],
        "no leaves": refusal(ledger.sealed_leaves, sealed.hash),
    }


def by_leaves(ledger):
    sealed = ledger.seal_leaves(relayer(ledger), 1, {0: LEAF, 1: ROOT, 3: LEAF})
    return {"leaves": ledger.sealed_leaves(sealed.hash), "on chain": ledger.terms.leaves_on_chain}
