"""Computes each certified round's decision again, independently, so that processes can share the work.

A round is decided from the model, the reputations and the evidence of the certified rounds before it. The
bundle holds all of these, bound by the hashes on the ledger. So if every round follows from the recorded
results of the rounds before it, all of them follow from genesis. Only the weights of a network
are not in the bundle (`audit.weights`).
"""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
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
from ledgerfed.protocol.model import TOTALS, GlobalModel
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.reputation import NEWCOMER, Reputation
from ledgerfed.protocol.totals import progress_of
from ledgerfed.protocol.vector import ReadShard, no_shards
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract

CHUNK = 50
"""Rounds per task of a process; a second process starts only for two tasks or more."""
CHUNK_OF_SUMS = 8
"""The same where updates are hidden: a round's proofs take up to a second."""

Certificate = tuple[FederationConfig, RoundTrace, RoundDocuments]
Progress = Callable[[int, int], None]
"""Is told how many rounds have been replayed, and of how many."""


@dataclass(frozen=True, slots=True)
class Decision:
    """A certified round and the inputs of its decision.

    `base`, `earlier` and `reputations` are the results of the rounds before, `before` the rounds whose
    updates are compared with this one's, `blobs` the payloads of all these. A sum needs the number of
    its `batch` and the `last` manifest before it.
    """

    certificate: Certificate
    base: GlobalModel
    earlier: tuple[bytes, ...]
    reputations: tuple[Reputation, ...]
    before: tuple[Certificate, ...]
    blobs: Mapping[bytes, bytes]
    contract: Contract = NEWEST_CONTRACT
    batch: int = 1
    last: Manifest | None = None

    def replay(self, shard: ReadShard = no_shards) -> tuple[bytes, ...]:
        """Decide the round again, and return its model's shards; VerificationError: it has another manifest.

        The manifest holds the hash of the model and the root of the reputations, so these are checked too.
        Of hidden updates, the decision verifies the proofs, the roster and the sum
        (`consensus.secure.verification`).
        """
        _, trace, documents = self.certificate
        with in_round(trace.number):
            try:
                outcome = decide(self.given(shard))
            except RoundAbortedError as error:
                raise VerificationError(f"certified, but the replay aborts: {error}") from error
            if (manifest := outcome.manifest()).hash() != documents.event.manifest:
                of_plan = _difference_of_plans(outcome.model, documents.model)
                raise VerificationError(of_plan or _difference(manifest, documents.manifest))
        return outcome.shards

    def given(self, shard: ReadShard = no_shards) -> RoundInput:
        """Return the input from which the validators decided; InvalidValueError: the evidence is none."""
        config, trace, documents = self.certificate
        rounds = [(rules, done.evidence) for rules, _, done in self.before]
        copies = {before.number: authors_of_copies(done.manifest.verdicts) for _, before, done in self.before}
        joined = len(trace.epoch.members) - len(self.reputations)
        opened = {opening.update_hash for opening in documents.evidence.openings}
        return RoundInput(
            config=config,
            base=self.base,
            reputations=(*self.reputations, *(NEWCOMER,) * joined),
            evidence=documents.evidence,
            payloads={digest: payload for digest, payload in self.blobs.items() if digest in opened},
            history=past_updates(config, rounds, self.blobs, trace.number, copies),
            faulted=trace.faulted,
            earlier=self.earlier,
            contract=self.contract,
            batch=self.batch,
            holders=trace.epoch.holders,
            last=self.last,
            shard=shard,
        )


def _difference_of_plans(replayed: GlobalModel, certified: GlobalModel) -> str | None:
    """Return the first part in which two models of the scheme `sum` differ; None for any others."""
    if not replayed.kind == certified.kind == TOTALS:
        return None
    ours, theirs = progress_of(replayed), progress_of(certified)
    parts = {
        "its sizes are not the roster's": ours.sizes == theirs.sizes,
        "its totals are not those that were summed": ours.sums == theirs.sums,
        "its next step does not follow from the totals": ours.asks == theirs.asks,
        "its tables do not follow from the totals": ours.tables == theirs.tables,
    }
    return next((f"the model is false: {what}" for what, is_same in parts.items() if not is_same), None)


def _difference(replayed: Manifest, certified: Manifest) -> str:
    """Return the first value in which two manifests differ."""
    for ours, theirs in zip(replayed.verdicts, certified.verdicts, strict=False):
        if ours != theirs:
            return f"the verdict on node {ours.index} replays as {ours}, the manifest says {theirs}"
    here, there = replayed.document(), certified.document()
    key = next(key for key in sorted(here | there) if here.get(key) != there.get(key))
    found, told = here.get(key), there.get(key)
    if key == "sums" and found and told:  # its state has thousands of numbers
        part = next(part for part in found if found[part] != told[part])
        key, found, told = f"sums.{part}", f"{found[part]!s:.200}", f"{told[part]!s:.200}"
    return f"{key} replays as {found}, the manifest says {told}"


def decisions(
    certified: Sequence[Certificate],
    base: GlobalModel,
    reputations: tuple[Reputation, ...],
    blobs: Mapping[bytes, bytes],
    contract: Contract = NEWEST_CONTRACT,
    batch_of: Callable[[int], int] = lambda _: 1,
) -> Iterator[Decision]:
    """Yield the decisions of a history in order, starting from the model and reputations at genesis."""
    models, last = [base.hash()], None
    for place, certificate in enumerate(certified):
        config, trace, documents = certificate
        memory, batch = (0, batch_of(trace.number)) if config.has_sums else (config.gates.copy_memory, 1)
        before = tuple(certified[max(0, place - memory) : place])
        openings = list(documents.evidence.openings)
        openings += [o for rules, _, done in before for o in held_openings(rules, done.evidence)]
        payloads = {o.update_hash: blobs[o.update_hash] for o in openings if o.update_hash in blobs}
        earlier = tuple(models[-2 : -2 - config.gates.stale_rounds : -1])
        yield Decision(certificate, base, earlier, reputations, before, payloads, contract, batch, last)
        base, reputations, last = documents.model, documents.manifest.reputations, documents.manifest
        models.append(base.hash())


def replay_all(
    found: Iterable[Decision],
    count: int,
    workers: int,
    progress: Progress | None = None,
    *,
    of_sums: bool = False,
) -> None:
    """Replay `count` decisions, in up to `workers` processes if there are enough.

    Raises:
        VerificationError: a decision differs; the first one is reported.
    """
    chunk = CHUNK_OF_SUMS if of_sums else CHUNK
    for done, _ in enumerate(_replayed(found, min(workers, count // chunk), chunk), 1):
        if progress is not None:
            progress(done, count)


def _replayed(found: Iterable[Decision], workers: int, chunk: int) -> Iterator[object]:
    if workers < 2:
        yield from map(Decision.replay, found)
        return
    with ProcessPoolExecutor(workers, get_context("spawn"), _begin) as pool:
        yield from pool.map(Decision.replay, found, chunksize=chunk)


def _begin() -> None:
    """Make a worker end with its parent process, and ignore interrupts, which the parent handles."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    Thread(target=_end_with_parent, daemon=True).start()


def _end_with_parent() -> None:
    parent = parent_process()
    if parent is not None:
        parent.join()
        os._exit(1)
