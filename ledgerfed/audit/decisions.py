"""Step 11 of an audit: decides each certified round again, and compares the result with the certified one.

Validators decide a round with one pure function in integer arithmetic, `consensus.decide`: it checks the
updates, weights them by the validators' scores and aggregates them. A quorum signs the hash of the resulting
manifest. An auditor calls the same function on the same evidence, and must get the same hash.

A round is decided from the model, the reputations and the evidence of the certified rounds before it. The
audit bundle holds all of these, bound by the hashes on the ledger. So if every round follows from the
recorded results of the rounds before it, all of them follow from genesis, and processes can share the rounds.
Only the weights of a neural network are not in the bundle; `audit.weights` replays its rounds in order.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from ledgerfed.audit.round_checks import RoundDocuments, in_round
from ledgerfed.consensus.decide import decide
from ledgerfed.consensus.history import authors_of_copies, held_openings, past_updates
from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.errors import RoundAbortedError, VerificationError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import TOTALS, GlobalModel
from ledgerfed.protocol.network.vector import ReadShard, no_shards
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.reputation import NEWCOMER, Reputation
from ledgerfed.protocol.totals import progress_of
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract
from ledgerfed.worker_pool import WorkerPool

CHUNK = 50
"""Rounds per task of a process; a second process starts only for two tasks or more."""
CHUNK_OF_SUMS = 8
"""The same where updates are hidden: a round's proofs take up to a second."""
_QUOTED_CHARACTERS = 200
"""An error quotes so much of a secure sum's state, which has thousands of numbers."""

Certificate = tuple[FederationConfig, RoundTrace, RoundDocuments]
"""A certified round: the configuration in force, the contract's events, and the documents that they name."""
Progress = Callable[[int, int], None]
"""Is told how many rounds have been replayed, and of how many."""


@dataclass(frozen=True, slots=True)
class Decision:
    """A certified round with all the inputs of its decision, so that another process can replay it.

    Attributes:
        certificate: the round.
        base: the global model that it started from.
        earlier: the hashes of the models before that, newest first, from which a stale update may come.
        reputations: the members' reputations before the round, by registry index.
        before: the last certified rounds, whose updates are compared with this one's to find copies.
        blobs: the bytes of the updates of this round and of those `before`, by hash.
        contract: the version of the federation's contract.
        batch: where rounds add updates up, the number of this round's sum; otherwise 1.
        last: the manifest of the certified round before, None for the first.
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
        """Decide the round again; return the new shards of a network's weights, which `shard` reads by hash.

        The manifest holds the hash of the model and the root of the reputations, so these are checked too.
        Under secure aggregation, the decision verifies the proofs, the list of summands and the sum.

        Raises:
            VerificationError: the replay gives another manifest; the message names the first difference.
        """
        _, trace, documents = self.certificate
        with in_round(trace.number):
            try:
                outcome = decide(self.given(shard))
            except RoundAbortedError as error:
                raise VerificationError(f"certified, but the replay aborts: {error}") from error
            manifest = outcome.manifest()
            if manifest.hash() != documents.event.manifest:
                difference = _compare_totals(outcome.model, documents.model)
                raise VerificationError(difference or _compare_manifests(manifest, documents.manifest))
        return outcome.shards

    def given(self, shard: ReadShard = no_shards) -> RoundInput:
        """Return the input from which the validators decided; InvalidValueError: the evidence is invalid."""
        config, trace, documents = self.certificate
        past_evidence = []
        copied_authors = {}
        for past_config, past_trace, past_documents in self.before:
            past_evidence.append((past_config, past_documents.evidence))
            # For each member whose update that round rejected as a copy, the author of the original.
            copied_authors[past_trace.number] = authors_of_copies(past_documents.manifest.verdicts)
        # Members that have joined since the last certified round start with a newcomer's reputation.
        newcomers = [NEWCOMER for _ in trace.epoch.members[len(self.reputations) :]]
        opened = {opening.update_hash for opening in documents.evidence.openings}
        return RoundInput(
            config=config,
            base=self.base,
            reputations=(*self.reputations, *newcomers),
            evidence=documents.evidence,
            payloads={digest: payload for digest, payload in self.blobs.items() if digest in opened},
            history=past_updates(config, past_evidence, self.blobs, trace.number, copied_authors),
            faulted=trace.faulted,  # the members with a fault that was proved to the contract
            earlier=self.earlier,
            contract=self.contract,
            batch=self.batch,
            holders=trace.epoch.holders,
            last=self.last,
            shard=shard,
        )


def _compare_totals(replayed: GlobalModel, certified: GlobalModel) -> str | None:
    """Name the first part in which two models differ that hold a plan's totals, as those of statistics do.

    Return None if no part differs, or if they are models of another kind.
    """
    if not replayed.kind == certified.kind == TOTALS:
        return None
    ours, theirs = progress_of(replayed), progress_of(certified)
    if ours.sizes != theirs.sizes:
        return "the model is false: its sizes are not the roster's"
    if ours.sums != theirs.sums:
        return "the model is false: its totals are not those that were summed"
    if ours.asks != theirs.asks:  # the questions of the next sum
        return "the model is false: its next step does not follow from the totals"
    if ours.tables != theirs.tables:
        return "the model is false: its tables do not follow from the totals"
    return None


def _compare_manifests(replayed: Manifest, certified: Manifest) -> str:
    """Name the first value in which two different manifests differ; a member's verdict goes first."""
    for our_verdict, their_verdict in zip(replayed.verdicts, certified.verdicts, strict=False):
        if our_verdict != their_verdict:
            return (
                f"the verdict on node {our_verdict.index} replays as {our_verdict}, "
                f"the manifest says {their_verdict}"
            )
    ours, theirs = replayed.document(), certified.document()
    key = next(key for key in sorted(ours | theirs) if ours.get(key) != theirs.get(key))
    our_value, their_value = ours.get(key), theirs.get(key)
    if key == "sums" and our_value and their_value:
        part = next(part for part in our_value if our_value[part] != their_value[part])
        our_text = str(our_value[part])[:_QUOTED_CHARACTERS]
        their_text = str(their_value[part])[:_QUOTED_CHARACTERS]
        return f"sums.{part} replays as {our_text}, the manifest says {their_text}"
    return f"{key} replays as {our_value}, the manifest says {their_value}"


def decisions(
    certified: Sequence[Certificate],
    base: GlobalModel,
    reputations: tuple[Reputation, ...],
    blobs: Mapping[bytes, bytes],
    contract: Contract = NEWEST_CONTRACT,
    batch_of: Callable[[int], int] = lambda _: 1,
) -> Iterator[Decision]:
    """Yield the decisions of a history in order, each with the recorded results of the rounds before it.

    Args:
        certified: the certified rounds, oldest first.
        base: the model at genesis.
        reputations: those at genesis.
        blobs: the bundle's documents and updates, by hash.
        contract: the version of the federation's contract.
        batch_of: gives the number of a round's sum for the number of the round.
    """
    model_hashes = [base.hash()]
    last_manifest = None
    for place, certificate in enumerate(certified):
        config, trace, documents = certificate
        if config.has_sums:  # summands are not compared with earlier ones
            copy_memory, batch = 0, batch_of(trace.number)
        else:
            copy_memory, batch = config.gates.copy_memory, 1
        before = tuple(certified[max(0, place - copy_memory) : place])

        # A decision may be sent to another process, so it takes only the updates that it reads.
        openings = list(documents.evidence.openings)
        for past_config, _, past_documents in before:
            openings += held_openings(past_config, past_documents.evidence)
        update_hashes = (opening.update_hash for opening in openings)
        payloads = {digest: blobs[digest] for digest in update_hashes if digest in blobs}

        # The last hash is that of `base`; up to `stale_rounds` before it follow, newest first.
        earlier = tuple(model_hashes[-2 : -2 - config.gates.stale_rounds : -1])
        yield Decision(
            certificate=certificate,
            base=base,
            earlier=earlier,
            reputations=reputations,
            before=before,
            blobs=payloads,
            contract=contract,
            batch=batch,
            last=last_manifest,
        )
        base, last_manifest = documents.model, documents.manifest
        reputations = last_manifest.reputations
        model_hashes.append(base.hash())


def replay_all(
    found: Iterable[Decision],
    count: int,
    workers: int,
    progress: Progress | None = None,
    *,
    of_sums: bool = False,
) -> None:
    """Replay decisions, in several processes if there are enough of them.

    Args:
        found: the decisions.
        count: how many they are.
        workers: the greatest number of processes.
        progress: is called after each decision.
        of_sums: whether the updates are hidden by secure aggregation, whose proofs are slow to verify.

    Raises:
        VerificationError: a decision differs; the first one is reported.
    """
    chunk = CHUNK_OF_SUMS if of_sums else CHUNK
    processes = min(workers, count // chunk)
    for done, _ in enumerate(_replay_in_order(found, processes, chunk), 1):
        if progress is not None:
            progress(done, count)


def _replay_in_order(to_replay: Iterable[Decision], processes: int, chunk: int) -> Iterator[object]:
    """Yield once for each decision that holds, in the order of the rounds, whichever process had it."""
    if processes < 2:
        yield from map(Decision.replay, to_replay)
        return
    decisions = [*to_replay]
    chunks = [decisions[first : first + chunk] for first in range(0, len(decisions), chunk)]
    with WorkerPool(processes) as pool:
        for replayed in pool.map(_replay_chunk, chunks):
            yield from replayed


def _replay_chunk(decisions: Sequence[Decision]) -> list[object]:
    return [decision.replay() for decision in decisions]
