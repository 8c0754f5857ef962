"""Computes each certified round's decision again, independently, so that processes can share the work.

A round is decided from the model, the reputations and the evidence of the certified rounds before it. The
bundle holds all of these, bound by the hashes on the ledger. So if every round follows from the recorded
results of the rounds before it, all of them follow from genesis.
"""

from __future__ import annotations

import os
import signal
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from multiprocessing import get_context, parent_process
from threading import Thread

from ledgerfed.audit.round_checks import RoundDocuments, in_round
from ledgerfed.consensus.decide import decide
from ledgerfed.consensus.gates import RoundInput
from ledgerfed.consensus.history import authors_of_copies, held_openings, past_updates
from ledgerfed.errors import RoundAbortedError, VerificationError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.reputation import NEWCOMER, Reputation
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract
from ledgerfed.replay.rounds import RoundTrace

CHUNK = 50
"""Rounds per task of a process; a second process starts only for two tasks or more."""

Certificate = tuple[FederationConfig, RoundTrace, RoundDocuments]


@dataclass(frozen=True, slots=True)
class Decision:
    """A certified round and the inputs of its decision.

    `base`, `earlier` and `reputations` are the results of the rounds before, `before` the rounds whose
    updates are compared with this one's, `blobs` the payloads of all these.
    """

    certificate: Certificate
    base: GlobalModel
    earlier: tuple[bytes, ...]
    reputations: tuple[Reputation, ...]
    before: tuple[Certificate, ...]
    blobs: Mapping[bytes, bytes]
    contract: Contract = NEWEST_CONTRACT

    def replay(self) -> None:
        """Decide the round again; VerificationError: the result is another manifest.

        The manifest holds the hash of the model and the root of the reputations, so these are checked too.
        """
        config, trace, documents = self.certificate
        rounds = [(rules, done.evidence) for rules, _, done in self.before]
        copies = {before.number: authors_of_copies(done.manifest.verdicts) for _, before, done in self.before}
        joined = len(trace.epoch.members) - len(self.reputations)
        reputations = (*self.reputations, *(NEWCOMER,) * joined)
        evidence = documents.evidence
        opened = {opening.update_hash for opening in evidence.openings}
        payloads = {digest: payload for digest, payload in self.blobs.items() if digest in opened}
        with in_round(trace.number):
            past = past_updates(config, rounds, self.blobs, trace.number, copies)
            standing = (
                self.base,
                reputations,
                documents.evidence,
                payloads,
                past,
                trace.faulted,
                self.earlier,
                self.contract,
            )
            try:
                manifest = decide(RoundInput(config, *standing)).manifest()
            except RoundAbortedError as error:
                raise VerificationError(f"certified, but the replay aborts: {error}") from error
            if manifest.hash() != documents.event.manifest:
                raise VerificationError(_difference(manifest, documents.manifest))


def _difference(replayed: Manifest, certified: Manifest) -> str:
    """Return the first value in which two manifests differ."""
    for ours, theirs in zip(replayed.verdicts, certified.verdicts, strict=False):
        if ours != theirs:
            return f"the verdict on node {ours.index} replays as {ours}, the manifest says {theirs}"
    here, there = replayed.document(), certified.document()
    key = next(key for key in sorted(here | there) if here.get(key) != there.get(key))
    return f"{key} replays as {here.get(key)}, the manifest says {there.get(key)}"


def decisions(
    certified: Sequence[Certificate],
    base: GlobalModel,
    reputations: tuple[Reputation, ...],
    blobs: Mapping[bytes, bytes],
    contract: Contract = NEWEST_CONTRACT,
) -> Iterator[Decision]:
    """Yield the decisions of a history in order, starting from the model and reputations at genesis."""
    models = [base.hash()]
    for place, certificate in enumerate(certified):
        config, _, documents = certificate
        before = tuple(certified[max(0, place - config.gates.copy_memory) : place])
        openings = list(documents.evidence.openings)
        openings += [o for rules, _, done in before for o in held_openings(rules, done.evidence)]
        payloads = {o.update_hash: blobs[o.update_hash] for o in openings if o.update_hash in blobs}
        earlier = tuple(models[-2 : -2 - config.gates.stale_rounds : -1])
        yield Decision(certificate, base, earlier, reputations, before, payloads, contract)
        base, reputations = documents.model, documents.manifest.reputations
        models.append(base.hash())


def replay_all(found: Iterable[Decision], count: int, workers: int) -> None:
    """Replay `count` decisions, in up to `workers` processes if there are enough.

    Raises:
        VerificationError: a decision differs; the first one is reported.
    """
    workers = min(workers, count // CHUNK)
    if workers < 2:
        for decision in found:
            decision.replay()
        return
    with ProcessPoolExecutor(workers, get_context("spawn"), _begin) as pool:
        for _ in pool.map(Decision.replay, found, chunksize=CHUNK):
            pass


def _begin() -> None:
    """Make a worker end with its parent process, and ignore interrupts, which the parent handles."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    Thread(target=_end_with_parent, daemon=True).start()


def _end_with_parent() -> None:
    parent = parent_process()
    if parent is not None:
        parent.join()
        os._exit(1)
