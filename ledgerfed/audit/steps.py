"""The checks of an audit: one function for each numbered step of `audit.verify`, in that order.

They go through a federation's history, as an audit bundle holds it. `protocol` lists where the terms of a
round are defined, and `audit` those of an audit.

Some steps concern only some federations. One that adds up totals or exchanges messages follows a plan
(`results.study`). A *risk model* is a logistic regression on patients, fitted over several rounds. A *study*
is a federation that members of a consortium have agreed to found, each by its signed approval
(`protocol.charter`).

Rules of a check:
- it stores its results in the `Case` for later steps, and returns a phrase on what it has confirmed;
- it raises VerificationError or InvalidValueError, with round and value, if something is wrong, or if a trust
  input (`audit.trust`) differs or cannot be checked;
- it raises UnprovableError, which skips the step, if the bundle lacks proofs that nobody asked for, or if
  the replay of the decisions, which several steps share, has stopped at another step.

`same(what, actual, expected)` raises unless the values are equal; `in_round` adds a round's number to errors.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import astuple, replace
from functools import cached_property, partial
from itertools import pairwise
from pathlib import Path

from ledgerfed.audit import decisions as replayed
from ledgerfed.audit.bundle import Archive, open_archive, shards_in
from ledgerfed.audit.charter import CharterSummary, check_charter
from ledgerfed.audit.checkpoint import Checkpoint, require_checkpoint
from ledgerfed.audit.contract import contract_code_hash, contract_of, contract_source, unread_state
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.inclusion_proofs import check_places
from ledgerfed.audit.message_checks import check_messages, check_parts
from ledgerfed.audit.message_findings import LackingParts, MessageFindings
from ledgerfed.audit.replay import Replay, replay_events
from ledgerfed.audit.risk_scores import TOLERANCE, RoundScores, check_scores
from ledgerfed.audit.round_checks import (
    RoundDocuments,
    available_shards,
    blob,
    check_openings,
    check_reveals,
    check_roots,
    check_signatures,
    in_round,
    same,
    standing,
    stray_blobs,
    unfold,
)
from ledgerfed.audit.shards import Shards
from ledgerfed.audit.statements import StatementSummary, statement_summaries
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.weights import CertifiedWeights, replay_network
from ledgerfed.consensus import scheme_of, shard_limit
from ledgerfed.consensus.intersection.layout import TABLE
from ledgerfed.consensus.message_parts import read_messages
from ledgerfed.consensus.secure.verification import BoundError, RosterError, TotalError
from ledgerfed.consensus.succession import Succession, require_succession
from ledgerfed.consensus.totals.messages import read_log
from ledgerfed.errors import InvalidValueError, UnprovableError, VerificationError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.messages import PROPOSER
from ledgerfed.protocol.model import GlobalModel, decode_model
from ledgerfed.protocol.opened_sum import OpenedSum
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.certificates import contradiction, is_signed
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.replay.events import Certified, EpochOpened, Genesis, LedgerEvent
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.reputation import Reputation, reputation_tree
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import Contract, rules_of
from ledgerfed.results.risk.descent_progress import agreement_of
from ledgerfed.results.risk.privacy_loss import false_epsilon, given_epsilon

_REPLAY_STEP = 11
"""It reports all that the replay of decisions finds wrong, but for the errors below."""
_STEP_OF: Mapping[type[VerificationError], int] = {BoundError: 14, RosterError: 15, TotalError: 16}
"""The steps that report what the replay finds wrong with a secure sum."""
_WITH_PROOFS = "have the bundle exported from an endpoint that gives proofs"
_OWN_GENESIS = (
    "; each study has a genesis of its own, which is not the consortium's: another member prints it with "
    "`ledgerfed audit hashes --study NAME`"
)
_OTHER_END = (
    "; that value moves on with the chain. To compare with another member, give --checkpoint in its place, "
    "from that member's `{}`"
)


class Case:
    """One bundle during verification: the arguments of `verify_bundle`, and what each step has found.

    An attribute without a default exists only once its step has set it, so a check reads only the results of
    the steps that it needs.

    Attributes:
        archive: the bundle's files (step 1).
        history: its events and blobs, decoded (step 2).
        config: the configuration at genesis (step 2).
        configs: that and those of later epochs, by hash (step 2).
        contract: the version of the contract, which fixes rules of its own (step 2).
        genesis: the event of the deployment (step 2).
        base: the model at genesis (step 2).
        documents: manifest, evidence and model of each certified round, by its number (step 2).
        founded: the contract's state after the deployment (step 4).
        replay: all rounds, and the contract's last state (step 6).
        statements: what members have signed about their purpose and data (step 8).
        weights: a network's weights after the round `weights_of`, or else the last ones (step 11).
        scores: for each round of a risk model, which scores follow from the updates (step 17).
        anchored: the last round whose copy on a second chain was compared (step 12).
        charter: who has agreed to a consortium's study (step 19).
        lacking_parts: the parts of messages that the bundle lacks, and may lack (step 8).
        messages: what a plan's messages show (step 20).
    """

    archive: Archive
    history: FederationHistory
    config: FederationConfig
    configs: dict[bytes, FederationConfig]
    contract: Contract
    genesis: Genesis
    base: GlobalModel
    documents: dict[int, RoundDocuments]
    founded: FederationState
    replay: Replay
    statements: tuple[StatementSummary, ...]
    weights: CertifiedWeights | None = None
    scores: tuple[RoundScores, ...] = ()
    anchored: int | None = None
    charter: CharterSummary | None = None
    lacking_parts: tuple[LackingParts, ...] = ()
    messages: MessageFindings | None = None

    def __init__(
        self,
        path: Path,
        trust: TrustInputs,
        workers: int = 1,
        progress: replayed.Progress | None = None,
        weights_of: int | None = None,
        row_progress: replayed.Progress | None = None,
    ) -> None:
        self.path = path
        self.trust = trust
        self.workers = workers
        self.progress = progress
        self.weights_of = weights_of
        self.row_progress = row_progress

    def newest_config(self) -> FederationConfig:
        """Return the newest configuration in the bundle, which may lack those of epochs without a round."""
        hashes = (epoch.config_hash for epoch in reversed(self.replay.state.epochs))
        return next(self.configs[digest] for digest in hashes if digest in self.configs)

    def last_model(self) -> GlobalModel:
        """Return the model of the last certified round, or that of genesis."""
        model = self.base
        for _, _, documents in self.certified():
            model = documents.model
        return model

    def certified(self) -> Iterator[tuple[FederationConfig, RoundTrace, RoundDocuments]]:
        """Yield the validly certified rounds in order, each as its configuration, events and documents."""
        for trace in self.replay.rounds:
            if isinstance(trace.ended, Certified):
                yield self.configs[trace.epoch.config_hash], trace, self.documents[trace.number]

    def reputations(self) -> tuple[Reputation, ...]:
        """Return the reputations at genesis, in registry order."""
        return self.config.genesis_reputations(self.founded.founders)

    def decisions(self) -> Iterator[replayed.Decision]:
        """Yield the decisions of the certified rounds, each with its inputs."""
        return replayed.decisions(
            tuple(self.certified()),
            base=self.base,
            reputations=self.reputations(),
            blobs=self.history.blobs,
            contract=self.contract,
            batch_of=self.replay.state.batch_of,  # which of the secure sums a round is to open
        )

    @cached_property
    def failure(self) -> VerificationError | None:
        """The first thing that the replay of all decisions finds wrong; reading it runs that replay, once.

        A decision verifies its secure sum, so steps 11 and 14 to 16 share one replay.
        """
        count, is_hidden = len(tuple(self.certified())), self.config.privacy is not None
        to_replay = self.decisions()
        try:
            if (network := self.config.network) is None:
                replayed.replay_all(to_replay, count, self.workers, self.progress, of_sums=is_hidden)
            else:
                # The bundle has only a network's first weights, so each round needs the one before it.
                read_shard = self.archive.shards.read
                first = CertifiedWeights(0, network, self.base, Shards(self.base.shards, read_shard))
                self.weights = replay_network(
                    to_replay, count, first, read_shard, self.weights_of, self.progress
                )
        except VerificationError as error:
            return error
        return None


def archive(case: Case) -> str:
    """Step 1: check that the archive is complete and canonical, and each file has its listed digest."""
    opened = open_archive(case.path)
    # A network's old shards may have been moved into earlier bundles, which the auditor names.
    earlier = tuple(shards_in(path) for path in case.trust.earlier)
    case.archive = replace(opened, shards=replace(opened.shards, earlier=earlier))

    files, shards = case.archive.files, case.archive.shards
    summary = f"{len(files)} files, {sum(map(len, files.values()))} bytes, as SHA-256 says"
    if shards.places:
        summary += f"; {len(shards.places)} shards, {sum(map(shards.size, shards.places))} bytes, as named"
    return summary


def documents(case: Case) -> str:
    """Step 2: check that every document is there and canonical, with known keys and integers only."""
    case.history = history = case.archive.history()
    case.config = FederationConfig.from_bytes(history.config)
    if (case.config.charter is None) != (history.answers is None):
        raise VerificationError("a bundle has the format of a study if, and only if, it names a charter")
    case.contract = contract_of(case.config, history.code_hash)

    genesis_events = [event for event in history.events if isinstance(event, Genesis)]
    same("the number of Genesis events", len(genesis_events), 1)
    case.genesis = genesis_events[0]
    case.base = decode_model(blob("the genesis model", case.genesis.model, history.blobs))

    certificates = standing(history.events)  # those that no dispute has overturned
    case.configs = {case.config.hash(): case.config}
    for event in _select_epochs(history, certificates):
        document = blob(f"the configuration of epoch {event.epoch}", event.config_hash, history.blobs)
        case.configs[event.config_hash] = FederationConfig.from_bytes(document)

    case.documents = {}
    for certificate in certificates:
        with in_round(certificate.round):
            case.documents[certificate.round] = unfold(certificate, history.blobs)

    configurations = f"{len(case.configs)} configurations" if len(case.configs) > 1 else "configuration"
    return f"{configurations}, {len(history.events)} events, {len(case.documents)} certified rounds"


def _select_epochs(history: FederationHistory, certificates: Sequence[Certified]) -> Iterator[EpochOpened]:
    """Yield the later epochs whose configuration is in the bundle, or must be since they certified a round.

    An epoch whose configuration nobody has produces no certified round, and the federation goes on with the
    next one.
    """
    epoch: EpochOpened | None = None
    for event in history.events:
        if isinstance(event, EpochOpened):
            epoch = event
            if event.config_hash in history.blobs:
                yield event
        elif epoch is not None and epoch.config_hash not in history.blobs and event in certificates:
            yield epoch


def contract(case: Case) -> str:
    """Step 3: check that the contract runs a released code, and was deployed with this configuration."""
    config, event, trust = case.config, case.genesis, case.trust
    # The contract enforces these values by itself: who signs, the depth of its Merkle trees, the blocks that
    # each phase may last, the fewest updates of a round, and whether it gets every leaf or only their root.
    same("the configuration hash of Genesis", event.config_hash, config.hash())
    same("the committee of Genesis", event.committee, config.committee)
    same("the depth of Genesis", event.depth, config.depth)
    same("the windows of Genesis", event.windows, astuple(config.windows))
    same("min_updates of Genesis", event.min_updates, config.min_updates)
    same("leaves_on_chain of Genesis", event.leaves_on_chain, config.leaves_on_chain)
    _compare_with_trusted("the configuration hash", config.hash(), trust.config_hash)

    # The code must be the one that the auditor names, or else one that ledgerfed has released.
    code_hash = case.history.code_hash
    if trust.contract_code_hash is not None and not case.history.proofs:
        raise VerificationError(
            "the contract's code cannot be checked: the bundle has no proofs, so it only asserts its code; "
            f"leave --code-hash out, or {_WITH_PROOFS}"
        )
    _compare_with_trusted("the contract code", code_hash, trust.contract_code_hash)
    released_hash = contract_code_hash(config, case.contract)
    if trust.contract_code_hash is None and code_hash != released_hash:
        raise VerificationError(
            f"the hash of the contract's code is {to_hex(code_hash)}, expected {to_hex(released_hash)} or "
            "that of an earlier release; if a later release deployed it, upgrade ledgerfed"
        )
    code = f"contract version {case.contract.version}, code of {contract_source(case.contract)}"
    return f"configuration {to_hex(config.hash())}, {code}"


def registry(case: Case) -> str:
    """Step 4: check that one transaction registered every founder once, at its index, and set the owner."""
    state = FederationState(case.history.federation, contract=case.contract)
    events = case.history.events
    for event in events[: _count_deployment_events(events)]:
        state = apply(state, event)  # raises if the contract cannot have emitted it
    if not state.owned:
        raise VerificationError("the deployment does not say who owns the federation")
    case.founded = state
    if case.trust.members is not None:
        _compare_with_trusted(
            "the members", _join_addresses(state.members), _join_addresses(case.trust.members)
        )

    owner = f"owner {to_hex(state.owner)}" if any(state.owner) else "no owner"  # the zero address is nobody
    committee = f"{', '.join(map(str, case.config.committee))}, quorum {case.config.quorum}"
    return f"{len(state.members)} members, committee {committee}, {owner}"


def _count_deployment_events(events: Sequence[LedgerEvent]) -> int:
    """Return how many events the deployment emitted: one for each member, Genesis, and one for the owner."""
    before_genesis = next(place for place, event in enumerate(events) if isinstance(event, Genesis))
    return before_genesis + 2


def _join_addresses(members: Sequence[bytes]) -> str:
    return ", ".join(to_hex(member) for member in members)


def genesis(case: Case) -> str:
    """Step 5: check that the federation started from the first model and reputations of its configuration.

    Those that it took over are compared with its predecessor's bundle, if that is given.
    """
    config, event = case.config, case.genesis
    same("the genesis model", event.model, config.genesis_model().hash())
    root = reputation_tree(case.reputations(), config.depth).root
    same("the reputation root of Genesis", event.reputations, root)
    remedy = _OWN_GENESIS if config.charter is not None else ""
    _compare_with_trusted("the genesis transcript", event.transcript, case.trust.genesis_transcript, remedy)
    return to_hex(event.transcript) + _check_predecessor(case)


def _check_predecessor(case: Case) -> str:
    """Check what was taken over from the federation that this one continues; return a clause on it, or ""."""
    link, path = case.config.predecessor, case.trust.predecessor
    if link is None:
        if path is not None:
            raise VerificationError(f"this federation has no predecessor, so {path} is not its bundle")
        return ""
    clause = f"; continues {to_hex(link.federation.contract)} from its transcript {to_hex(link.transcript)}"
    if path is None:
        return f"{clause}; give that federation's bundle with --predecessor to check what was taken over"

    predecessor = open_archive(path).history()
    blobs = {keccak(predecessor.config): predecessor.config, **predecessor.blobs}
    # The predecessor's events are replayed, to compare what it had at the move with what this one began with.
    succession = Succession(case.config, case.founded.members, case.founded.owner)
    move_block = case.genesis.at.block_number
    if predecessor.federation == link.federation and predecessor.head.number < move_block:
        raise VerificationError(
            f"{path} ends with block {predecessor.head.number}, before the move in block {move_block}; "
            "export it again"
        )
    fetch = partial(blob, "the document", blobs=blobs)
    before_any_event = unread_state(predecessor)
    require_succession(succession, move_block, before_any_event, predecessor.events, fetch)
    return f"{clause}, with its members, model and reputations"


def rounds(case: Case) -> str:
    """Step 6: check that phases, blocks, senders and quorums are legal, and transcripts and roots correct."""
    history = case.history
    case.replay = replay_events(case.founded, history.events[_count_deployment_events(history.events) :])
    configured = (epoch for epoch in case.replay.state.epochs if epoch.config_hash in case.configs)
    for before, after in pairwise(configured):
        _check_configuration(case, before, after)
    for config, trace, round_documents in case.certified():
        with in_round(trace.number):
            check_roots(history.federation, config, trace, round_documents)
    return _describe_replay(case.replay)


def _check_configuration(case: Case, before: Epoch, after: Epoch) -> None:
    """Check that an epoch's configuration may follow the last one and matches what the contract enforces."""
    config, label = case.configs[after.config_hash], f"epoch {after.number}"
    try:
        case.configs[before.config_hash].require_successor(config, case.contract)
    except InvalidValueError as error:
        raise VerificationError(f"{label}: {error}") from error
    same(f"{label}: the committee of its configuration", config.committee, after.committee)
    same(f"{label}: min_updates of its configuration", config.min_updates, after.min_updates)


def _describe_replay(replay: Replay) -> str:
    """Return a sentence with the numbers of rounds, disputes and epochs, and what quorums decided."""
    # An idle round ended before any commitment was recorded. `fell` has certificates that disputes voided.
    phases = ["idle" if trace.idle else trace.phase.name.lower() for trace in replay.rounds]
    by_phase = ", ".join(f"{phases.count(phase)} {phase}" for phase in sorted(set(phases)))
    clauses = [f"{len(phases)} rounds ({by_phase})" if phases else "no rounds"]
    rare_events = {
        "disputes": len(replay.state.disputes),
        "void certificates": sum(len(trace.fell) for trace in replay.rounds),
        "later epochs": len(replay.state.epochs) - 1,
        "owners chosen by a quorum": replay.state.owner_nonce,
    }
    clauses += [f"{label}: {count}" for label, count in rare_events.items() if count]
    for epoch in replay.state.epochs:
        if epoch.signers:
            signers = ", ".join(map(str, epoch.signers))
            clauses.append(f"epoch {epoch.number} was decided by a quorum ({signers}), not the owner")
    return "; ".join(clauses)


def scores(case: Case) -> str:
    """Step 7: check that every validator's revealed scores match its commitment, and that enough did."""
    reveals = 0
    for config, trace, round_documents in case.certified():
        with in_round(trace.number):
            reveals += check_reveals(config, round_documents)
    # Where rounds add updates up, nobody scores them: a validator's vector only says which it has received.
    return f"{reveals} vectors of receipts" if case.config.has_sums else f"{reveals} score vectors"


def openings(case: Case) -> str:
    """Step 8: check that every opening hashes to its leaf, and that the bundle holds what the leaves bind.

    Those are the payloads, the members' statements, the parts of messages and a network's shards. The bundle
    may hold nothing else, so that nobody can pass off a file as a part of the verified history.
    """
    blobs = case.history.blobs
    opening_count = 0
    for config, trace, round_documents in case.certified():
        with in_round(trace.number):
            opening_count += check_openings(config, round_documents, blobs)

    # Each enclosed statement must be signed by its member and bound by that member's leaf.
    certified = ((trace, round_documents) for _, trace, round_documents in case.certified())
    case.statements = statement_summaries(case.history.federation, certified, blobs)
    parts = _check_message_parts(case)

    # Besides the rounds' own documents, only these blobs have a place in the bundle.
    expected = {case.genesis.model, *parts}
    expected.update(epoch.config_hash for epoch in case.replay.state.epochs[1:])
    if case.config.charter:
        expected.add(case.config.charter)
    for statement in case.statements:  # a member binds one to a round by the salt of its leaf
        expected.update((statement.digest, *statement.salts))
    if stray := stray_blobs(expected, case.documents.values(), blobs):
        raise VerificationError(
            f"the blob {to_hex(stray[0])} belongs to no certified round and no epoch, and is no statement "
            "that a member has signed and bound"
        )
    shard_count = _check_shards(case)

    summary = f"{opening_count} openings"
    if shard_count:
        summary += f", {shard_count} shards"
    if from_earlier := shard_count - len(case.archive.shards.places):
        summary += f" ({from_earlier} of them from earlier bundles)"
    if case.config.message_plan is not None:
        summary += f", {len(parts)} parts of messages"
    if case.statements:
        summary += f", {len(case.statements)} statements of members"
    return summary


def _check_message_parts(case: Case) -> set[bytes]:
    """Check that the bundle has the parts of messages that it must; return the hashes of all that it has.

    Some studies exchange messages in place of updates, and cut a long one into parts. Others have none.
    """
    blobs = case.history.blobs
    messages_by_round = [
        read_messages(config, round_documents.evidence, blobs.__getitem__)
        for config, _, round_documents in case.certified()
    ]
    case.lacking_parts = check_parts(case.newest_config(), messages_by_round, blobs)
    held_parts: set[bytes] = set()
    for by_member in messages_by_round:
        for message in by_member.values():
            held_parts.update(part for part in message.parts if part in blobs)
    return held_parts


def _check_shards(case: Case) -> int:
    """Check that the bundle has the shards that the replay reads, and no others; return how many."""
    # What each needed shard is a part of, by its hash, for the errors below.
    needed = dict.fromkeys(case.base.shards, "the genesis model")
    for config, trace, round_documents in case.certified():
        for index, digest in available_shards(config, round_documents.evidence, case.history.blobs):
            needed.setdefault(digest, f"the update of node {index} in round {trace.number}")

    own_shards, limit = case.archive.shards, shard_limit(case.config)
    for digest, whose in needed.items():
        if (holder := own_shards.holder(digest)) is None:
            raise VerificationError(
                f"the shard {to_hex(digest)} of {whose} is not in the bundle; if it continues bundles of "
                "moved rounds, name each with --earlier"
            )
        if own_shards.size(digest) > limit:
            raise VerificationError(
                f"the shard {to_hex(digest)} of {whose} has {own_shards.size(digest)} bytes, and no "
                f"committee member holds one of more than {limit}"
            )
        if holder is not own_shards:
            holder.read(digest)  # checks its hash, which step 1 has done only for this bundle's
    if stray := own_shards.places.keys() - needed:
        raise VerificationError(
            f"the shard {to_hex(min(stray))} belongs neither to the genesis model nor to an available update"
        )
    return len(needed)


def signatures(case: Case) -> str:
    """Step 9: check that every leaf and score commitment is signed by its member."""
    count = 0
    for config, trace, round_documents in case.certified():
        with in_round(trace.number):
            count += check_signatures(config, trace, round_documents, case.contract)
    return f"{count} signatures"


def models(case: Case) -> str:
    """Step 10: check that each round starts from the model of the last certified one."""
    model_hash = case.genesis.model
    for _, trace, round_documents in case.certified():
        with in_round(trace.number):
            same("the base model", round_documents.manifest.base_model, model_hash)
        model_hash = round_documents.event.model
    return f"from {to_hex(case.genesis.model)} to {to_hex(model_hash)}"


def decisions(case: Case) -> str:
    """Step 11: check that every decision, replayed, gives the same manifest, model and reputations."""
    _require_replay(case, _REPLAY_STEP)
    versions = sorted({rules_of(config, case.contract).version for config in case.configs.values()})
    # "Rules 10" is version 10 of the logic that decides rounds; an epoch may bring a newer one.
    summary = f"{len(case.documents)} decisions under rules {' and '.join(map(str, versions))}"
    if scheme_of(case.config).has_shards:
        summary += " with every shard of their models"
    if case.config.message_plan is not None:
        summary += " with every step of the plan"
    elif case.config.plan is not None:
        summary += " with every total, step and table of the plan"
    return f"{summary}, bit for bit"


def _require_replay(case: Case, step: int) -> None:
    """Raise what the shared replay found if it is this step's to report, else say where it stopped."""
    error = case.failure
    if error is None:
        return
    failed_step = _STEP_OF.get(type(error), _REPLAY_STEP)
    if failed_step == step:
        raise error
    raise UnprovableError(f"the replay stopped at step {failed_step}")


def final_transcript(case: Case) -> str:
    """Step 12: check that the events lead to the contract's last transcript, and to those from outside.

    From outside may come the last transcript itself, another member's checkpoint of the last certified round,
    and anchors on a second chain (`ledger.anchors`).
    """
    transcript, head, trust = case.replay.state.transcript, case.history.head, case.trust
    same("the last transcript", transcript, head.transcript)
    _compare_with_trusted(
        "the last transcript", transcript, trust.final_transcript, _suggest_checkpoint(case)
    )
    if trust.checkpoint is not None:
        require_checkpoint(case.history.events, case.config, trust.checkpoint)
    return f"{to_hex(transcript)} at block {head.number}{_check_anchors(case)}"


def _check_anchors(case: Case) -> str:
    """Check the anchors that a quorum has signed, and return a clause on them; "" if none was asked for."""
    state, entries = case.replay.state, case.trust.anchors
    if not (entries or case.trust.expects_anchors):
        return ""
    anchors = [anchor for anchor in entries if is_signed(state, anchor)]
    if not anchors:
        raise VerificationError(
            f"the anchors cannot be checked: a quorum of this history signed none of the {len(entries)} "
            "entries on the second chain; if nothing has been anchored yet, leave --anchors out"
        )
    for anchor in anchors:
        if difference := contradiction(state, anchor):
            raise VerificationError(difference)
    case.anchored = max(anchor.round for anchor in anchors)

    clause = f"; anchored up to round {case.anchored}"
    if unsigned := len(entries) - len(anchors):
        clause = f"; entries that no quorum of this history signed: {unsigned}{clause}"
    return clause


def places(case: Case) -> str:
    """Step 13: check by block hashes that the chain has these events, and held the last transcript."""
    head, trust = case.history.head, case.trust
    # `trust.blocks` are block hashes from an endpoint, by number. A hash that was typed in may be of
    # another block than the bundle's last, which a checkpoint avoids.
    remedy = _suggest_checkpoint(case) if trust.blocks is None else ""
    _compare_with_trusted("the hash of the head block", head.hash, trust.block_hash, remedy)
    if trust.blocks is not None:
        # They need only be those of blocks with events, so the head is compared only if it is among them.
        _compare_with_trusted("the hash of the head block", head.hash, trust.blocks.get(head.number))
        for event in case.history.events:
            number = event.at.block_number
            trusted_hash = trust.blocks.get(number, b"")  # a block that the chain lacks differs, too
            _compare_with_trusted(f"the hash of block {number}", event.at.block_hash, trusted_hash)

    if not case.history.proofs:
        if trust.block_hash is not None or trust.blocks is not None:
            raise VerificationError(
                "the block hash cannot be checked: the bundle has no proofs, so any history can name it; "
                f"give --transcript or --rpc in place of --block, or {_WITH_PROOFS}"
            )
        raise UnprovableError("the archive has no proofs; the exporter's chain or endpoint provided none")
    block_count = check_places(case.history)
    return f"{block_count} blocks with events, head {to_hex(head.hash)}"


def bounds(case: Case) -> str:
    """Step 14: check that every member in a secure sum has proved the bounds of its hidden update.

    Where a risk model's fit looks for reversed outcomes, each has also proved how far the direction of its
    gradient agrees with the others'.
    """
    _require_replay(case, _STEP_OF[BoundError])
    update_count = sum(len(opened.roster) for opened in _list_opened_sums(case))
    agreement_proofs = 0
    for _, _, round_documents in case.certified():
        verdicts = round_documents.manifest.verdicts
        agreement_proofs += sum(agreement_of(verdict) is not None for verdict in verdicts)
    summary = f"{update_count} hidden updates, each proved to be bounded"
    if agreement_proofs:
        summary += f"; {agreement_proofs} proofs of a level of agreement"
    return summary


def rosters(case: Case) -> str:
    """Step 15: check that every roster has enough members, their receipts, and a quorum's signatures.

    A roster lists the members in a secure sum. The validators hold Shamir shares of the updates, and confirm
    each share by a receipt.
    """
    _require_replay(case, _STEP_OF[RosterError])
    sizes = [len(opened.roster) for opened in _list_opened_sums(case)]
    smallest = f", the smallest of {min(sizes)} members" if sizes else ""
    return f"{len(sizes)} rosters{smallest}, each signed by a quorum of holders"


def sums(case: Case) -> str:
    """Step 16: check that every total opens the sum of its roster's Pedersen commitments."""
    _require_replay(case, _STEP_OF[TotalError])
    return f"{len(_list_opened_sums(case))} totals, each the sum of what its roster has committed to"


def _list_opened_sums(case: Case) -> list[OpenedSum]:
    """Return the secure sum of each certified round that has one."""
    evidences = (round_documents.evidence for round_documents in case.documents.values())
    return [evidence.opened for evidence in evidences if evidence.opened]


def risk_scores(case: Case) -> str:
    """Step 17: check that the scores of a risk model's updates, its Newton steps, follow from those updates.

    A validator's scores are confirmed, false, or only signed if the bundle cannot tell. False ones fail the
    step only if more validators lied than the rules tolerate, and that moved an update's median score.
    """
    by_round = []
    for decision in case.decisions():
        _, trace, round_documents = decision.certificate
        with in_round(trace.number):
            by_round.append(check_scores(decision.given(), round_documents.manifest.verdicts))
    case.scores = tuple(by_round)

    confirmed = sum(len(round_scores.confirmed) for round_scores in by_round)
    summary = f"{confirmed} score vectors follow from the updates, to within {TOLERANCE} of {ONE}"
    if false := sum(len(round_scores.false) for round_scores in by_round):
        summary += f"; {false} false"
    if only_signed := sum(len(round_scores.only_signed) for round_scores in by_round):
        summary += f"; {only_signed} only signed"
    return summary


def epsilon(case: Case) -> str:
    """Step 18: check that the scale of the noise gives the epsilon that the configuration states."""
    assert case.config.privacy is not None  # the step is taken only with noise, which no epoch changes
    noise = case.config.privacy.noise
    assert noise is not None
    if objection := false_epsilon(noise):
        raise VerificationError(f"{objection}; do not rely on the stated epsilon")
    return (
        f"noise of scale {noise.scale} gives epsilon {given_epsilon(noise):.4g} at delta {noise.delta}; "
        f"{noise.epsilon} is stated"
    )


def charter(case: Case) -> str:
    """Step 19: check a study's charter, its signed proposal with the approval of every founding member.

    No member owns a study's contract: it is its own owner, so only a quorum can change it.
    """
    case.charter = agreement = check_charter(case.history, case.config, case.founded)
    summary = (
        f"{to_hex(agreement.charter.hash())}, signed by all {len(agreement.charter.members)} founding "
        "members; the contract began as its own owner"
    )
    if agreement.later:  # such as a member's leaving
        summary += f"; {len(agreement.later)} later answers"
    if agreement.unsigned:
        summary += f"; {len(agreement.unsigned)} later keys have not signed it"
    return summary


def messages(case: Case) -> str:
    """Step 20: check the messages of a plan, and their content if the audit knows their protocol.

    It knows that of the task `linked`, an intersection sum. The proposer is a service that has its users'
    signals, and sends them as an encrypted table with proofs. Hospitals have the outcomes, and reply with
    encrypted totals. The properties `on_…` of the findings are clauses for the summary, or empty.
    """
    history = case.history
    fetch = history.blobs.__getitem__
    log = read_log(case.newest_config(), history.federation, case.last_model(), fetch, case.config)
    case.messages = findings = check_messages(log, case.lacking_parts, case.replay.rounds, case.row_progress)

    clauses = [f"{findings.messages} messages in {findings.steps} steps, one of each member in each"]
    if (intersection := findings.intersection) is not None:
        for message in findings.lacking:
            if (message.step, message.member) == (TABLE, PROPOSER):
                raise UnprovableError(
                    f"the bundle lacks {message.lacking} of {message.parts} parts of the service's table, so "
                    "its proofs were not checked"
                )
        if intersection.rows is not None:
            clauses.append(f"the proofs of a table of {intersection.rows} rows hold")
        if intersection.replied is not None:
            clauses.append(f"hospitals with one certified reply: {len(intersection.replied)}")
    clauses += [findings.on_protocol, findings.on_findings, findings.on_lacking]
    return "; ".join(clause for clause in clauses if clause)


def _suggest_checkpoint(case: Case) -> str:
    """Return the remedy for a last transcript or block that differs, perhaps because the chain went on."""
    return _OTHER_END.format(Checkpoint.of(case.history.events).request(case.config))


def _compare_with_trusted(what: str, actual: object, trusted: object, remedy: str = "") -> None:
    """Raise VerificationError, ending in `remedy`, if the auditor gave a value and the bundle has another."""
    if trusted is None:
        return
    try:
        same(f"{what} (against what you trust)", actual, trusted)
    except VerificationError as error:
        raise VerificationError(f"{error}{remedy}") from None
