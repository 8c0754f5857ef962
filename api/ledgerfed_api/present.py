"""Turns the indexed record of a federation into the REST API's answers: rounds, updates, scores and models.

Each public function is named after what it returns, mostly a model of `schemas`, and changes nothing. Its
`view` is one snapshot of the index that this server keeps of the contract's events.

The chain has only the hashes of a round's manifest and evidence, and these two documents may reach this
server later. A dispute can void a certificate, which has then *fallen*. Round 0 stands for genesis.
`ledgerfed.protocol` lists where the terms of a round are defined.

Rules of an answer:
- hashes and addresses are in hex, and times in UTC;
- a `node` is an index in the contract's registry, and the `member` beside it is its name, if one is known;
- the protocol's fractions are integers in Q16, where `ONE`, 65536, stands for 1. Scores, weights and
  reputations come as those integers, which can be checked against the hashes, and as real numbers in the
  fields that end in `_value`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import asdict
from datetime import UTC, datetime
from math import ldexp
from typing import Any, Final

from ledgerfed.audit.networks import layout_of
from ledgerfed.consensus import scheme_of
from ledgerfed.membership.message_plan import MESSAGES
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Verdict
from ledgerfed.protocol.model import GlobalModel, decode_model
from ledgerfed.protocol.network.basis import NETWORK, NetworkBasis
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.quorum import quorum_among
from ledgerfed.protocol.replay.events import Genesis
from ledgerfed.protocol.replay.rounds import CertifiedRound
from ledgerfed.protocol.reputation import Evidence
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.protocol.task import CONSORTIUM, FORECAST, LINKED, RISK, STATISTICS, TRANSFORMER
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.update import Exchange
from ledgerfed.results.conduct import conduct_of
from ledgerfed.results.updates import UpdateRow, verdict_of
from ledgerfed.store.records import ReputationRecord, RoundRecord, TrailRecord
from ledgerfed_api import present_epochs as epochs
from ledgerfed_api import schemas
from ledgerfed_api.sum_figures import sum_of
from ledgerfed_api.view import Named, View

TASKS: Final = {
    FORECAST: FORECAST,
    RISK: RISK,
    NETWORK: NETWORK,
    TRANSFORMER: NETWORK,
    STATISTICS: STATISTICS,
    LINKED: LINKED,
    CONSORTIUM: CONSORTIUM,
}
"""The value of the field `task` for each built-in task; a Transformer is shown as a network."""
_TIME: Final = "%Y-%m-%dT%H:%M:%SZ"
_DECISION_FIELDS: Final = (
    "admitted",
    "admitted_members",
    "rejected",
    "drift",
    "stabilised",
    "aggregation",
    "scorers",
    "fit",
    "sum",
)
"""The fields of a round that come from its manifest; without one, they are null."""
_SENTINELS: Final[Mapping[int, schemas.Sentinel]] = {NOT_HELD: "NOT_HELD", GATED: "GATED"}
"""What a validator signs in place of a score: it did not get the update, or the update failed a check."""


def federation(view: View) -> schemas.Federation:
    """Return a federation; what depends on its genesis or its configuration is null until that is indexed."""
    state, contract = view.state, to_hex(view.record.federation.contract)
    start = state.genesis
    return schemas.Federation(
        id=contract,
        chain_id=view.record.federation.chain_id,
        contract=contract,
        first_block=view.record.first_block,
        name=view.title,
        task=_name_task(view),
        task_version=None if view.plug_in is None else view.plug_in.version,
        privacy=_name_privacy_mode(view),
        genesis=None if start is None else _present_genesis(view, start),
        epoch=None if start is None else epochs.epoch(view, state.epoch),
        proposal=epochs.proposal(state, view.name),
        owner=epochs.owner(state).owner,
        nodes=len(state.members),
        round=None if start is None else state.round,
        transcript=None if start is None else to_hex(state.transcript),
    )


def _name_privacy_mode(view: View) -> schemas.Mode | None:
    """Return how updates travel: in the open, under secure aggregation, or as the messages of a plan."""
    if view.config is None:
        return None
    if view.has_messages:
        return MESSAGES
    return SECURE_SUM if view.is_hidden else OPEN


def _name_task(view: View) -> str | None:
    if view.config is None:
        return None
    return TASKS[view.config.task_name] if view.plug_in is None else view.plug_in.name


def round_summary(view: View, found: RoundRecord) -> schemas.RoundSummary:
    """Return what the chain alone says of a round, without its documents."""
    return schemas.RoundSummary(**_round_fields(view, found))


def round_detail(view: View, found: RoundRecord) -> schemas.Round:
    """Return a round with what it decided; that part is null while this server has no manifest of it."""
    void_certificates = [
        _present_void_certificate(view, dispute, void) for dispute, void in fallen(view, found)
    ]
    manifest = view.decided(found)
    if manifest is None:
        undecided: dict[str, Any] = dict.fromkeys(_DECISION_FIELDS)
        return schemas.Round(**_round_fields(view, found), **undecided, fallen=void_certificates)

    secure_sum = sum_of(view, found)
    # A risk model's fit and a secure sum have fields of their own, in place of drift and aggregation rule.
    shows_aggregation = not (manifest.fit or manifest.sums)
    has_drift = view.config is None or scheme_of(view.config).has_drift
    admitted = [verdict.index for verdict in manifest.verdicts if verdict.admitted]
    left_out = [verdict for verdict in manifest.verdicts if verdict.is_left_out]
    return schemas.Round(
        **_round_fields(view, found),
        admitted=admitted,
        admitted_members=[view.name(node) for node in admitted],
        rejected=[_present_rejection(verdict, view.name(verdict.index)) for verdict in left_out],
        drift=schemas.Drift(**manifest.drift.document()) if shows_aggregation and has_drift else None,
        stabilised=manifest.stabilised,
        aggregation=_present_aggregation(manifest.aggregation.document()) if shows_aggregation else None,
        scorers=[
            schemas.Scorer(**scorer.document(), member=view.name(scorer.index)) for scorer in manifest.scorers
        ],
        fallen=void_certificates,
        fit=_present_fit(manifest.fit.document()) if manifest.fit else None,
        sum=hidden_sum(view, asdict(secure_sum)) if secure_sum else None,
    )


def hidden_sum(view: View, opened: Mapping[str, Any]) -> schemas.Sum:
    """Return a sum of secure aggregation, with the names of its members."""
    fields = view.named(opened, "roster", "holders", "signers")
    fields["faults"] = [view.named(fault) for fault in opened["faults"]]
    if opened["descent"]:  # a risk model that is fitted by gradient descent tests the members' directions
        fields["descent"] = view.named(opened["descent"], "rejected", "opposed")
    return schemas.Sum(**fields)


def _present_rejection(verdict: Verdict, member: str | None) -> schemas.Rejection:
    reason = verdict.reason
    return schemas.Rejection(
        node=verdict.index,
        member=member,
        reason=reason,
        verdict=verdict_of(reason),
        standing=conduct_of(reason),
    )


def _present_aggregation(document: dict[str, Any]) -> schemas.Aggregation:
    """Return a round's robust aggregation; the manifest spells `byzantine` as `hostile`."""
    return schemas.Aggregation(
        rule=document["rule"], byzantine=document["hostile"], mixing=document["mixing"]
    )


def _present_fit(document: dict[str, Any]) -> schemas.Fit:
    return schemas.Fit(**{name: document[name] for name in schemas.Fit.model_fields if name in document})


def fallen(view: View, found: RoundRecord) -> list[tuple[int, CertifiedRound]]:
    """Return the certificates of a round that disputes voided, as pairs of the dispute's number and it."""
    return [
        (number, dispute.fell)
        for number, dispute in enumerate(view.state.disputes, 1)
        if dispute.fell and dispute.fell.round == found.number
    ]


def _present_void_certificate(view: View, dispute: int, void: CertifiedRound) -> schemas.Fallen:
    manifest = view.manifest(void.manifest)
    return schemas.Fallen(
        attempt=void.attempt,
        dispute=dispute,
        certified_block=void.block,
        manifest=to_hex(void.manifest),
        evidence=None if manifest is None else to_hex(manifest.evidence),
        model=to_hex(void.model),
        reputation_root=to_hex(void.reputations),
        transcript=to_hex(void.transcript),
    )


def challenge_window(view: View, found: RoundRecord) -> schemas.ChallengeWindow | None:
    """Return the last block in which a dispute can void a round's certificate; None if it has none."""
    last_block = view.changes_until(found)
    if last_block is None or found.phase != Phase.CERTIFIED or found.number == 0:
        return None
    is_open = view.reached is not None and view.reached.number < last_block  # `reached`: the index's newest
    return schemas.ChallengeWindow(until=last_block, open=is_open)


def update(evidence: RoundEvidence, verdict: Verdict, name: Named = lambda _: None) -> schemas.Update:
    """Return one member's commitment, opening and verdict; `name` gives a member's name for its index."""
    node = verdict.index
    sealed = next((leaf for leaf in evidence.leaves if leaf.index == node), None)
    forced = next((leaf for leaf in evidence.forced if leaf.index == node), None)
    leaf = forced or sealed  # a forced leaf is the one that counts
    return schemas.Update(
        node=node,
        member=name(node),
        leaf=None if leaf is None else to_hex(leaf.leaf),
        forced=forced is not None,
        deadline=None if sealed is None else sealed.deadline,
        signature=None if sealed is None else to_hex(sealed.signature),
        opening=_present_opening(evidence, node),
        admitted=verdict.admitted,
        reason=verdict.reason,
        verdict=verdict_of(verdict.reason),
        standing=conduct_of(verdict.reason),
        **score_fields(verdict),
        weight=verdict.weight,
        weight_value=verdict.weight / ONE,
        measures=dict(verdict.measures),
    )


def update_row(view: View, row: UpdateRow) -> schemas.UpdateRow:
    """Return a row of the table of updates."""
    values = row.values(view.name)
    time = values.pop("time_utc").strftime(_TIME)
    return schemas.UpdateRow(
        **values,
        time=time,
        weight=row.weight,
        reputation_before=row.reputation_before,
        reputation_after=row.reputation_after,
    )


def score_fields(verdict: Verdict | None) -> dict[str, Any]:
    """Return an update's score and the validators' single ones (`heard`); genesis has no `verdict`."""
    score = None if verdict is None else verdict.score
    heard = [] if verdict is None else list(verdict.heard)
    return {
        "score": score,
        "heard": heard,
        "score_value": None if score is None else score / ONE,  # from -1 to 1
        "score_scaled": None if score is None else (score + ONE) / (2 * ONE),  # from 0 to 1
        "heard_values": [single / ONE for single in heard],
    }


def score_vectors(evidence: RoundEvidence, name: Named = lambda _: None) -> list[schemas.ScoreVector]:
    """Return each validator's commitment to its scores and, if it revealed them, the scores by member."""
    reveals = {reveal.index: reveal for reveal in evidence.reveals}
    vectors = []
    for signed in evidence.commitments:
        salt: str | None = None
        scores: list[int | schemas.Sentinel] | None = None
        score_values: list[float | None] | None = None
        if (reveal := reveals.get(signed.index)) is not None:
            salt = to_hex(reveal.salt)
            scores = [_SENTINELS.get(score, score) for score in reveal.scores]
            score_values = [None if score in _SENTINELS else score / ONE for score in reveal.scores]
        vectors.append(
            schemas.ScoreVector(
                validator=signed.index,
                member=name(signed.index),
                commitment=to_hex(signed.commitment),
                signature=to_hex(signed.signature),
                salt=salt,
                scores=scores,
                score_values=score_values,
            )
        )
    return vectors


def reputation(record: ReputationRecord) -> schemas.Reputation:
    """Return a member's reputations as a trainer and as a validator, with the integers behind them.

    `a` and `b` are the evidence for and against it as a trainer, `va` and `vb` the same as a validator.
    """
    trainer = Evidence(record.a, record.b).value
    validator = Evidence(record.va, record.vb).value
    return schemas.Reputation(
        round=record.round,
        a=record.a,
        b=record.b,
        va=record.va,
        vb=record.vb,
        quarantined_until=record.quarantined_until,
        trainer=trainer,
        validator=validator,
        trainer_value=trainer / ONE,
        validator_value=validator / ONE,
    )


def model(view: View, left_by: RoundRecord, digest: bytes) -> schemas.Model:
    """Return the global model with the hash `digest`, which the round `left_by` has left.

    Its coefficients `theta` and their `precision` are integers, to be divided by 2 to the power of their
    scale. They are sent as texts, so that no JSON parser rounds them. A neural network's weights are not in
    the answer, but the hashes of their pieces, the shards.
    """
    certified = decode_model(view.store.blobs.get(digest))
    config = FederationConfig.from_bytes(view.store.blobs.get(view.epoch_of(left_by).config_hash))
    theta, precision = certified.theta, certified.precision
    columns = COLUMN_NAMES[config.exchange](config)
    return schemas.Model(
        hash=to_hex(certified.hash()),
        schema_hash=to_hex(certified.schema),
        exchange=config.exchange.value,
        contributors=certified.contributors,
        width=certified.width,
        coefficients=[
            schemas.Coefficient(column=column, value=round(ldexp(value, -theta.scale), 6))
            for column, value in zip(columns, theta.values, strict=True)
        ],
        theta=[str(value) for value in theta.values],
        theta_scale=theta.scale,
        precision=[str(value) for value in precision.values],
        precision_scale=precision.scale,
        network=None if config.network is None else _present_network(config.network, certified),
    )


def _present_network(basis: NetworkBasis, model: GlobalModel) -> schemas.ShardedModel:
    return schemas.ShardedModel(**layout_of(basis), shards=[*map(to_hex, model.shards)])


def _regressor_names(config: FederationConfig) -> list[str]:
    """Return the names in a forecast's basis; another task's basis need not have any."""
    if config.task_name != FORECAST:
        return [f"column {k}" for k in range(config.width)]
    from ledgerfed.data.regression.basis import Basis

    return [*Basis.from_bytes(config.basis).names]


def _feature_names(config: FederationConfig) -> list[str]:
    basis = read_risk_basis(config.basis)
    return [*(f"{column.modality}: {column.label}" for column in basis.columns), *basis.intercept_names]


COLUMN_NAMES: Final[Mapping[Exchange, Callable[[FederationConfig], list[str]]]] = {
    Exchange.INFORMATION: _regressor_names,
    Exchange.PREDICTIONS: lambda config: [f"prediction {k}" for k in range(config.width)],
    Exchange.NEWTON: _feature_names,
    Exchange.VECTOR: lambda _: [],
    Exchange.SUM: lambda _: [],
}
"""For each scheme, what returns the names of a model's coefficients."""


def trail_entry(view: View, record: TrailRecord) -> schemas.TrailEntry:
    """Return one event of the contract; it is `canonical` unless a fork of the chain took it back."""
    final = -1 if view.reached is None else view.reached.finalized  # the newest block that no fork can undo
    time = datetime.fromtimestamp(record.timestamp, UTC)
    return schemas.TrailEntry(
        block_number=record.block_number,
        block_hash=to_hex(record.block_hash),
        timestamp=record.timestamp,
        time=time.strftime(_TIME),
        transaction=to_hex(record.tx_hash),
        log_index=record.log_index,
        kind=record.kind,
        round=record.round,
        arguments=dict(record.arguments),
        canonical=record.canonical,
        finalized=record.canonical and record.block_number <= final,
    )


def is_idle(found: RoundRecord) -> bool:
    """Return whether a round ended with nothing sealed: a pause, and no failed round."""
    return found.aborted_in == Phase.OPEN


def deadlines(start: Genesis, found: RoundRecord, *, due: bool) -> schemas.Deadlines:
    """Return the blocks from and until which a round's next transactions can be sent; the others are null.

    The windows' lengths are in `start`, the event of the deployment. In the first half of a window, only the
    committee member whose turn it is may send (docs/protocol.md, "State machine on chain"). `due` says that
    a change of members or rules waits; nobody can seal before its epoch is opened.
    """
    end = found.window_end  # the block from which the next window counts
    commit_window, _, score_window, _, _ = start.windows
    is_open = found.number > 0 and found.phase == Phase.OPEN
    blocks: dict[str, int] = {}
    if is_open and due:
        blocks = {"open_epoch_from": end + 1, "abort_from": end + commit_window + 1}
    elif is_open:
        blocks = {
            "seal_from": end + 1,
            "seal_by_anyone_from": end + commit_window // 2 + 1,
            "seal_until": end + commit_window,  # contract 3 also takes a later seal
        }
    elif found.phase == Phase.SEALED:
        blocks = {
            "force_until": end,
            "scores_from": end + 1,
            "scores_by_anyone_from": end + score_window // 2 + 1,
            "scores_until": end + score_window,
        }
    elif found.phase == Phase.SCORED:
        blocks = {"certify_until": end}
    if blocks:  # a round can be aborted once its last deadline has passed
        blocks.setdefault("abort_from", max(blocks.values()) + 1)
    return schemas.Deadlines(**dict.fromkeys(schemas.Deadlines.model_fields, None) | blocks)


def _round_fields(view: View, record: RoundRecord) -> dict[str, Any]:
    """Return the fields that a round's summary and its detail share."""
    return {
        "number": record.number,
        "phase": Phase(record.phase).name if record.number else "GENESIS",
        "epoch": record.epoch,
        "attempt": record.attempt,
        "base_model": to_hex(record.base_model),
        "model": _hex_or_none(record.model),
        "leaf_root": _hex_or_none(record.root),
        "leaves": record.n,
        "forced": record.forced,
        "score_root": _hex_or_none(record.score_root),
        "manifest": _hex_or_none(record.manifest),
        "evidence": _hex_or_none(record.evidence),
        "reputation_root": _hex_or_none(record.reputation_root),
        "opened_at": to_hex(record.opened_at),
        "transcript": to_hex(record.transcript),
        "aborted_in": None if record.aborted_in is None else Phase(record.aborted_in).name,
        "idle": is_idle(record),
        "batch": view.state.batch_of(record.number) if view.has_sums and record.number else None,
        "blocks": schemas.Blocks(
            opened=record.opened_block,
            sealed=record.sealed_block,
            scored=record.scored_block,
            ended=record.ended_block,
        ),
        "deadlines": deadlines(view.begun(), record, due=view.state.due),
        "challenge": challenge_window(view, record),
        "documents": record.unfolded,
        "finalized": view.is_final(record),
    }


def _present_opening(evidence: RoundEvidence, node: int) -> schemas.Opening | None:
    """Return what a member revealed of its leaf; None if the evidence has no opening of it."""
    for opening in evidence.openings:
        if opening.index == node:
            return schemas.Opening(
                base_model=to_hex(opening.base_model),
                update_hash=to_hex(opening.update_hash),
                n_samples=opening.n_samples,
                schema_hash=to_hex(opening.schema),
                salt=to_hex(opening.salt),
            )
    return None


def _present_genesis(view: View, start: Genesis) -> schemas.Genesis:
    return schemas.Genesis(
        config_hash=to_hex(start.config_hash),
        registry_hash=to_hex(start.registry_hash),
        model=to_hex(start.model),
        reputation_root=to_hex(start.reputations),
        transcript=to_hex(start.transcript),
        committee=list(start.committee),
        committee_members=[*map(view.name, start.committee)],
        quorum=quorum_among(len(start.committee)),
        depth=start.depth,
        min_updates=start.min_updates,
        windows=_present_windows(start.windows),
        leaves_on_chain=start.leaves_on_chain,
        block=start.at.block_number,
    )


def _present_windows(windows: tuple[int, int, int, int, int]) -> schemas.Windows:
    commit, force, score, certify, challenge = windows
    return schemas.Windows(commit=commit, force=force, score=score, certify=certify, challenge=challenge)


def _hex_or_none(value: bytes | None) -> str | None:
    return None if value is None else to_hex(value)
