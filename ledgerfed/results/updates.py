"""The table of updates: what each member sent in each round, the verdict, and where the ledger has both.

The demo, the dashboard, REST, the report and `updates.csv` all show these rows.

A row's verdict, weight and reputation come from the round's manifest, and its commitment and opening from the
evidence. One transaction seals the round, after which a member that was left out can force its leaf onto the
chain (`protocol.transition`). A second records the certificate, or aborts the round. Members are numbered by
their index in the registry.

Rules:
- a certified round has a row for each registry index, from the certificate that stands;
- an aborted round has one row without a member: the ledger has the root of its commitments, and no verdict;
- so has a certified round whose documents a server lacks, with the verdict `unknown`; no bundle has one;
- an idle pause and a round under way have none;
- a row holds only what the chain and the certified documents hold. Under secure aggregation the update hash
  is that of the member's public entry, its commitments and proofs, and its weight is 1 or 0.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final, Literal

from ledgerfed.consensus.information.regret import share
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest, Reason, Verdict
from ledgerfed.protocol.replay.events import Aborted, Certified, Forced, LedgerEvent, Place, Sealed
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.reputation import NEWCOMER, Reputation
from ledgerfed.protocol.score import ONE
from ledgerfed.results.conduct import Conduct, conduct_of
from ledgerfed.results.network.checks import harm_in_words
from ledgerfed.results.network.credit import was_excused, why_unearned

MemberVerdict = Literal["admitted", "rejected", "missing", "not-drawn"]
"""What became of an update. `missing`: none arrived, or too few of its shares. `not-drawn`: none was due."""
RowVerdict = Literal[MemberVerdict, "aborted", "unknown"]
"""The same, or what the one row of a whole round says."""
Documents = tuple[Manifest, RoundEvidence]

PASSED: Final = "passed the checks"
"""The reason of an admitted update about which there is nothing more to say."""
ON_HIDDEN: Final = (
    "Updates are hidden by secure aggregation. An update hash is that of the member's public commitments "
    "and proofs, and every admitted update has the weight 1."
)
COLUMNS: Final = (
    "round",
    "member",
    "update_hash",
    "verdict",
    "reason_words",
    "weight_value",
    "reputation_before_value",
    "reputation_after_value",
    "transaction",
    "block_number",
    "time_utc",
    "commit_transaction",
    "node",
    "reason",
)
"""The columns of a file, named like the fields of REST."""
_VERDICTS: Final[Mapping[Conduct, MemberVerdict]] = {
    "admitted": "admitted",
    "refused": "rejected",
    "breach": "rejected",
    "missing": "missing",
    "not-drawn": "not-drawn",
}
"""The table does not tell an update that failed a check from a proven `breach` of the protocol."""
_ALMOST_NONE: Final = ONE // 20
"""An update with less than this weight hardly moves the model."""
_NEARLY_FULL: Final = ONE - ONE // 10
"""Many honest updates lose a little weight, so only one below this gets an explanation."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdateRow:
    """One member's update in one round. The row of a whole round has None from `node` on.

    Weights and reputations are integers in Q16, where 65536 stands for 1.

    Attributes:
        round: the round's number.
        verdict: what became of the update, or of the whole round.
        words: the reason, as a phrase that follows the member's name.
        decided: block and transaction that ended the round.
        committed: block and transaction that put the commitment on the ledger; None if there was none.
        node: the member's registry index.
        update_hash: the hash of the update; None unless the member opened its commitment.
        reason: the manifest's code for the verdict, such as the check that failed.
        weight: the update's weight in the aggregation.
        reputation_before: the member's reputation as a trainer before the round; None if it is not known.
        reputation_after: the same after the round.
    """

    round: int
    verdict: RowVerdict
    words: str
    decided: Place
    committed: Place | None
    node: int | None = None
    update_hash: bytes | None = None
    reason: Reason | None = None
    weight: int | None = None
    reputation_before: int | None = None
    reputation_after: int | None = None

    def values(self, names: Callable[[int], str | None]) -> dict[str, Any]:
        """Return the row by `COLUMNS`, with hashes in hex and real numbers; what it lacks is None."""
        time_utc = datetime.fromtimestamp(self.decided.timestamp, UTC)
        return {
            "round": self.round,
            "member": None if self.node is None else names(self.node),
            "update_hash": None if self.update_hash is None else to_hex(self.update_hash),
            "verdict": self.verdict,
            "reason_words": self.words,
            "weight_value": _q16_to_float(self.weight),
            "reputation_before_value": _q16_to_float(self.reputation_before),
            "reputation_after_value": _q16_to_float(self.reputation_after),
            "transaction": to_hex(self.decided.tx_hash),
            "block_number": self.decided.block_number,
            "time_utc": time_utc.replace(tzinfo=None),  # Excel has no time zones
            "commit_transaction": None if self.committed is None else to_hex(self.committed.tx_hash),
            "node": self.node,
            "reason": None if self.reason is None else self.reason.value,
        }


def verdict_of(reason: Reason) -> MemberVerdict:
    """Return what became of an update with this reason."""
    return _VERDICTS[conduct_of(reason)]


def round_updates(
    config: FederationConfig | None,
    *,
    members: Sequence[bytes],
    events: Sequence[LedgerEvent],
    documents: Documents | None,
    before: Sequence[Reputation] | None,
) -> list[UpdateRow]:
    """Return the rows of a round that has ended, in registry order.

    Args:
        config: that of any epoch, since none changes the scheme or the privacy mode; None if none is here.
        members: the addresses in the round's epoch.
        events: the round's, in chain order.
        documents: those of the certificate that stands; None if they are not here.
        before: the reputations of the certified round before, or of genesis; None if they are not known.
    """
    ended = next(event for event in reversed(events) if isinstance(event, Certified | Aborted))
    sealed = next((event for event in reversed(events) if isinstance(event, Sealed)), None)
    if sealed is None:  # an idle pause
        return []
    whole_round = partial(UpdateRow, round=ended.round, decided=ended.at, committed=sealed.at)
    if isinstance(ended, Aborted):
        words = f"the round was aborted with {sealed.n} commitments sealed; no update counted"
        return [whole_round(verdict="aborted", words=words)]
    if documents is None or config is None:
        words = "the round is certified, but its documents are missing or damaged here"
        return [whole_round(verdict="unknown", words=words)]

    manifest, evidence = documents
    committed_at = {leaf.index: sealed.at for leaf in evidence.leaves}
    committed_at |= {event.index: event.at for event in events if isinstance(event, Forced)}
    update_hashes = {opening.index: opening.update_hash for opening in evidence.openings}
    rows = []
    for node, verdict in enumerate(manifest.verdicts):
        if before is None:
            reputation_before = None
        elif node < len(before):
            reputation_before = before[node].trainer.value
        else:  # it has joined since the last certified round
            reputation_before = NEWCOMER.trainer.value
        rows.append(
            UpdateRow(
                round=manifest.round,
                node=node,
                update_hash=update_hashes.get(node),
                verdict=verdict_of(verdict.reason),
                reason=verdict.reason,
                words=_explain_verdict(config, verdict, has_left=members[node] == VACANT),
                weight=verdict.weight,
                reputation_before=reputation_before,
                reputation_after=manifest.reputations[node].trainer.value,
                committed=committed_at.get(node),
                decided=ended.at,
            )
        )
    return rows


def history_updates(
    config: FederationConfig,
    rounds: Iterable[RoundTrace],
    documents: Mapping[int, Documents],
    at_genesis: Sequence[Reputation],
) -> Iterator[UpdateRow]:
    """Yield the rows of all rounds from the first.

    Args:
        config: that of any epoch.
        rounds: the events of each round, in order.
        documents: those of the certified rounds, by number.
        at_genesis: the members' reputations before the first round.
    """
    reputations = at_genesis
    for trace in rounds:
        if trace.sealed is None or trace.ended is None:
            continue
        round_documents = documents.get(trace.number)
        yield from round_updates(
            config,
            members=trace.epoch.members,
            events=(trace.sealed, *trace.steps, trace.ended),
            documents=round_documents,
            before=reputations,
        )
        if round_documents is not None:  # an aborted round changes no reputation
            manifest, _ = round_documents
            reputations = manifest.reputations


def update_columns(rows: Iterable[UpdateRow], names: Names) -> dict[str, list[Any]]:
    """Return the table by `COLUMNS`, for `tables.formats.write`, which keeps names from being formulas."""
    columns: dict[str, list[Any]] = {name: [] for name in COLUMNS}
    for row in rows:
        for name, value in row.values(names).items():
            columns[name].append(value)
    return columns


def _explain_verdict(config: FederationConfig, verdict: Verdict, *, has_left: bool) -> str:
    """Return the reason for a verdict as a phrase that follows the member's name; the first that fits."""
    if has_left and verdict.reason in (Reason.ABSENT, Reason.NOT_DRAWN):
        return "has left the federation"
    if harm := harm_in_words(verdict):  # a network's update that raised the other members' loss
        return harm
    if not verdict.admitted:
        return verdict.reason.words

    # Messages and summands are not scored, so there is only their admission to tell.
    if config.message_plan is not None:
        return "has the form of a message"
    if config.has_sums:
        return "is in the sum" if config.privacy is None else "proved its bounds, and is in the sum"

    if shortcoming := why_unearned(verdict):
        return f"took part, and earned no reputation: its update had {shortcoming}"
    if was_excused(verdict):
        return "was admitted as a member with unlike data, although its update disagrees with the others"
    if cause := _explain_low_weight(config, verdict):
        weight = "almost no weight" if verdict.weight < _ALMOST_NONE else "a reduced weight"
        return f"passed the checks, but has {weight}: {cause}"
    return PASSED if verdict.weight else "passed the checks, and got no weight"


def _explain_low_weight(config: FederationConfig, verdict: Verdict) -> str | None:
    """Return why an admitted update of a forecast or a risk model has clearly less than the full weight."""
    # A network's weight also counts its member's examples, so a small one is no finding.
    if config.network is not None or verdict.weight >= _NEARLY_FULL:
        return None

    # A forecast's regret is the share by which its error on the validators' rows exceeds the median one.
    regret = dict(verdict.measures).get("regret", 0)
    if regret and share(regret, config.gates.regret_scale) < _NEARLY_FULL:
        return (
            f"its squared error on the committee's held-out rows is {100 * regret / ONE:.0f} % above the "
            "median update's"
        )

    # A risk model's score is the share of its weight that an update keeps.
    if config.risk is not None and verdict.score is not None and verdict.score < _NEARLY_FULL:
        return "its member is large, or its data differ from the others'"

    # The verdict does not say which of the remaining factors has lowered the weight.
    return "its member has little reputation, or is late, large or unusual"


def _q16_to_float(q16: int | None) -> float | None:
    return None if q16 is None else q16 / ONE
