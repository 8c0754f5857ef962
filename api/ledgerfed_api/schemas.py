"""What the API answers with. Hashes and addresses are lower-case 0x hex, blocks are numbers, Q16: 65536 is 1.

A score, weight or reputation in Q16 has a twin that ends in `_value`, which is the real number.
Numbers beyond 2^53 (the 64-bit values of a model) are decimal strings, because JSON readers lose digits.
"""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from ledgerfed.results.conduct import Conduct
from ledgerfed.results.risk.descent_progress import SumKind
from ledgerfed.results.sums import FaultKind
from ledgerfed.results.updates import MemberVerdict, RowVerdict

Hash = Annotated[str, Field(pattern="^0x[0-9a-f]{64}$", examples=["0x" + "5e" * 32])]
Address = Annotated[str, Field(pattern="^0x[0-9a-f]{40}$", examples=["0x" + "5f" * 20])]
Signature = Annotated[str, Field(pattern="^0x[0-9a-f]{130}$", examples=["0x" + "a1" * 64 + "1b"])]
Q16 = Annotated[int, Field(description="65536 is 1", examples=[49152])]
Share = Annotated[float, Field(ge=0, le=1, examples=[0.75])]
Score = Annotated[float, Field(ge=-1, le=1, examples=[0.015625])]
Decimal = Annotated[str, Field(pattern="^-?[0-9]+$", description="An integer", examples=["-1099511627776"])]
Sentinel = Literal["NOT_HELD", "GATED"]
Phase = Literal["GENESIS", "OPEN", "SEALED", "SCORED", "CERTIFIED", "ABORTED", "DISPUTED"]
Task = Literal["forecast", "risk", "network", "statistics"]
Mode = Literal["open", "secure-sum", "messages"]
Verdict = MemberVerdict
_SCALED = "`score` on a scale from 0 to 1; below 0.5, the update does harm"
_VERDICT = (
    "rejected: it failed a check, or a fault is proven; missing: no update came, or too few of its shares, "
    "as after a crash; not-drawn: no update was due"
)
_STANDING = "As `verdict`, but a rejected update is `breach` if a fault is proven, and else `refused`"
Name = Annotated[str | None, Field(description="The member's name; null where nobody has told it here")]
Names = Annotated[list[Name], Field(description="Their names, in the same order")]


class Schema(BaseModel):
    """Values that do not change and hold nothing unnamed."""

    model_config = ConfigDict(frozen=True, extra="forbid")


class Meta(Schema):
    """How firm an answer is: the block that it stands at, and whether that block is final."""

    finalized: bool = Field(description="No fork that the index follows can change this answer any more")
    block_number: int = Field(
        description="The block that the answer stands at; -1 before the first", examples=[42]
    )
    block_hash: Hash | None
    syncing: bool = Field(
        description="The chain has blocks, or rounds have documents, that are not indexed yet"
    )


class Paged(Schema):
    """One page of a list. `next` is the path of the page after it, null on the last."""

    next_cursor: str | None = Field(examples=[None])
    next: str | None = Field(examples=[None])


class Page(Paged):
    """One page of a list that is read from the chain."""

    meta: Meta


class Windows(Schema):
    """Lengths of the windows of a round, in blocks."""

    commit: int
    force: int
    score: int
    certify: int
    challenge: int


class Genesis(Schema):
    """What a federation started from, and the terms that never change."""

    config_hash: Hash
    registry_hash: Hash
    model: Hash
    reputation_root: Hash
    transcript: Hash
    committee: list[int] = Field(description="Registry indices of the committee members of epoch 0, by seat")
    committee_members: Names = []
    quorum: int = Field(description="How many committee members must sign an outcome in epoch 0")
    depth: int = Field(description="Depth of the Merkle trees; no epoch changes it")
    min_updates: int = Field(description="Fewest leaves that a round may be sealed with in epoch 0")
    windows: Windows = Field(description="No epoch changes them")
    leaves_on_chain: bool = Field(description="Whether a seal carries all leaves as calldata, for ever")
    block: int


class Entry(Schema):
    """What an epoch changes about one registry index."""

    node: int
    member: Name = None
    address: Address | None = Field(description="The new key; null lets the node leave")
    effect: Literal["joins", "leaves", "new key"]


class Change(Schema):
    """What the owner announced for an epoch; `change_hash` is the hash of its ABI encoding `encoded`."""

    change_hash: Hash
    encoded: str = Field(pattern="^0x[0-9a-f]+$", description="As in the EpochProposed event")
    config_hash: Hash
    committee: list[int]
    committee_members: Names = []
    min_updates: int
    entries: list[Entry]


class Epoch(Schema):
    """An epoch: its committee by seat, its configuration, and who was removed in it."""

    number: int
    first_round: int
    block: int
    config_hash: Hash
    committee: list[int] = Field(description="Registry indices of the committee members, by seat")
    committee_members: Names = []
    quorum: int = Field(description="How many committee members must sign an outcome")
    min_updates: int = Field(description="Fewest leaves that a round may be sealed with")
    removed: list[int] = Field(description="Committee members that a challenge removed until the next epoch")
    removed_members: Names = []
    transcript: Hash = Field(description="The transcript after the epoch was opened")
    change: Change | None = Field(description="Null for epoch 0")
    finalized: bool = Field(description="The block that opened it is final")


class Proposal(Schema):
    """What is announced for the next epoch. `due`: it can be opened, and nobody can seal before."""

    epoch: int
    block: int
    due: bool
    change: Change


class EpochList(Page):
    """Epochs, newest first, and what is announced for the next one."""

    items: list[Epoch]
    proposal: Proposal | None


class EpochAnswer(Schema):
    epoch: Epoch
    meta: Meta


class Owner(Schema):
    """Who may propose epochs, and nothing else; null: nobody."""

    owner: Address | None
    successor: Address | None = Field(description="Who may take over")
    block: int | None = Field(description="The block of the last change")


class OwnerAnswer(Schema):
    owner: Owner
    meta: Meta


FaultName = Literal[
    "TWO_LEAVES",
    "TWO_RECEIPTS",
    "TWO_COMMITMENTS",
    "TWO_CERTIFICATES",
    "BROKEN_RECEIPT",
    "DOUBLED_INDEX",
    "WRONG_MEDIAN",
]


class Dispute(Schema):
    """A fault that somebody proved on chain (docs/protocol.md, "Challenges")."""

    number: int
    block: int
    epoch: int
    round: int = Field(description="The round that the fault belongs to")
    fault: FaultName
    nodes: list[int] = Field(description="Registry indices of the culprits")
    members: Names = []
    proof: Hash = Field(description="What the transcript binds of the proof")
    contested: bool = Field(description="The certificate of the round fell with it")
    aborted: bool = Field(description="Too few members were left, and the round ended")
    transcript: Hash
    finalized: bool = Field(description="Its block is final")


class DisputeList(Page):
    """Disputes, oldest first."""

    items: list[Dispute]


class Federation(Schema):
    """One contract on one chain."""

    id: Address = Field(description="The contract's address, which names the federation in every path")
    chain_id: int = Field(examples=[31337])
    contract: Address
    first_block: int = Field(description="The block that the contract was deployed in")
    name: str | None = Field(description="From the configuration; null until that document is here")
    task: Task | str | None = Field(description="What the members train, or a plug-in task; null as the name")
    task_version: str | None = Field(None, description="The version of a plug-in task; null for any other")
    privacy: Mode | None = Field(
        description="secure-sum: only sums of updates are opened; messages: each role sends its own; null as "
        "the name"
    )
    genesis: Genesis | None = Field(description="Null until the Genesis event was indexed")
    epoch: Epoch | None = Field(description="The present epoch; null until the Genesis event was indexed")
    proposal: Proposal | None = Field(description="What is announced for the next epoch")
    owner: Address | None = Field(description="Who may propose epochs; null: nobody, for ever")
    nodes: int = Field(description="Registry indices that were given out, those of nodes that left included")
    round: int | None = Field(description="The current round")
    transcript: Hash | None = Field(description="The transcript at the indexed head")


class FederationAnswer(Schema):
    federation: Federation
    meta: Meta


class FederationList(Paged):
    items: list[Federation]


class Blocks(Schema):
    """When a round reached its phases; null where it has not."""

    opened: int
    sealed: int | None
    scored: int | None
    ended: int | None


class Deadlines(Schema):
    """What may happen next, by block number; null where the phase does not have it."""

    seal_from: int | None = Field(description="First block in which the relayer may seal")
    seal_by_anyone_from: int | None = Field(description="First block in which any committee member may")
    seal_until: int | None = Field(description="End of the commit window; contract 3 takes a later seal, too")
    force_until: int | None
    scores_from: int | None
    scores_by_anyone_from: int | None
    scores_until: int | None
    certify_until: int | None
    open_epoch_from: int | None = Field(
        description="First block in which anyone may open the epoch that is due; no seal is accepted before"
    )
    abort_from: int | None = Field(description="First block in which anyone may give the round up")


class ChallengeWindow(Schema):
    """While it is open, a proven fault of the round takes its certificate back."""

    until: int = Field(description="Last block in which the certificate can fall")
    open: bool


class Fallen(Schema):
    """A certificate that a dispute voided."""

    attempt: int
    dispute: int = Field(description="Number of the dispute")
    certified_block: int
    manifest: Hash
    evidence: Hash | None = Field(description="Null until the manifest is here")
    model: Hash
    reputation_root: Hash
    transcript: Hash


class RoundSummary(Schema):
    """A round as the chain tells it."""

    number: int = Field(examples=[3])
    phase: Phase
    epoch: int
    attempt: int = Field(description="How many disputes gave it a new certify window")
    base_model: Hash = Field(description="The model that the round started from")
    model: Hash | None = Field(description="The model that it left")
    leaf_root: Hash | None
    leaves: int | None = Field(description="Leaves under the root")
    forced: int = Field(description="Leaves that nodes put in themselves, after the seal")
    score_root: Hash | None
    manifest: Hash | None
    evidence: Hash | None = Field(description="Null until the manifest is here")
    reputation_root: Hash | None
    opened_at: Hash = Field(description="The transcript as the seal finds it")
    transcript: Hash = Field(description="The transcript after the round's last event")
    aborted_in: Phase | None
    idle: bool = Field(description="It ended with nothing sealed: a pause, and no failed round")
    batch: int | None = Field(description="The batch whose sum it is to open; null if updates are open")
    blocks: Blocks
    deadlines: Deadlines
    challenge: ChallengeWindow | None = Field(description="Null while there is no certificate")
    documents: bool = Field(description="Manifest and evidence are here, so verdicts are known")
    finalized: bool = Field(description="Neither a dispute nor a fork can change it any more")


class RoundList(Page):
    """Rounds, newest first. `first_round`, `last_round` and `count` let a reader see that none is hidden."""

    items: list[RoundSummary]
    first_round: int
    last_round: int
    count: int
    transcript: Hash | None = Field(description="The transcript at the indexed head")


class Rejection(Schema):
    node: int
    member: Name
    reason: str = Field(examples=["V7:outlier"])
    verdict: Verdict = Field(description=_VERDICT)
    standing: Conduct = Field(description=_STANDING)


class Drift(Schema):
    """What the admitted updates said about drift: nodes whose detector fired, and what follows."""

    flagged: int = Field(description="Admitted updates that carry the flag")
    of: int = Field(description="Admitted updates")
    declared: bool = Field(description="Enough of them for a drift of the federation")


class Aggregation(Schema):
    """The robust rule of a round, and how many Byzantine updates it tolerates."""

    rule: str
    byzantine: int
    mixing: bool = Field(description="Every update was first averaged with its nearest neighbours")


class Scorer(Schema):
    """What a round found about one committee member's scores, or its receipts if updates are hidden."""

    index: int
    member: Name
    conduct: Literal["heard", "absent", "unrevealed", "outlier", "collusion", "proven-fault"]
    voice: int = Field(description="How often each of its scores stands among those heard")
    deviation: int | None = Field(description="Q16 distance from the medians; null where nothing was scored")


class Fit(Schema):
    """How far the Newton steps of a risk federation have come, as the manifest has it."""

    ridge: list[int] = Field(description="The penalty of each group of columns, Q16")
    step: int = Field(
        description="Mean square of the coefficients' moves in standard errors, Q16; 0 of a descent"
    )
    converged: bool = Field(
        description="No round is due until there are new outcomes; in one pass, all planned sums are in"
    )
    cases: int = Field(
        description="As the updates with weight declare; with secure aggregation all so far, 0 with noise"
    )
    events: int
    patients: int | None = Field(
        None, description="The subjects of those cases; only a descent has this total, from rules 13 on"
    )
    early_events: int | None = Field(
        None, description="Those with the event; for survival times, within the horizon from their entry"
    )
    design_effect: int = Field(description="By how much cases of one unit inflate variances, Q16")


class FitProgress(Schema):
    """The place of a sum in a fit by descent. Only its last step changes the model."""

    fit: int = Field(description="The number of the fit, from 1")
    sum: SumKind = Field(description="A test after which the fit goes on is also its first step")
    steps: int = Field(description="So many are done after this sum")
    planned: int
    rejected: list[int] = Field(description="Left out of this fit by the test; a statistical finding")
    rejected_members: Names = []
    opposed: list[int] = Field(description="They failed the test, and stay since a sum needs them")
    opposed_members: Names = []
    is_whitened: bool = Field(False, description="Whether the fit opens a sketch of its correlated columns")


class ProvenFault(Schema):
    """A fault that the member's signature in the round's evidence proves."""

    node: int
    member: Name = None
    fault: FaultKind


class Sum(Schema):
    """The sum of hidden updates that a certified round opened. The round's evidence has its numbers."""

    round: int
    batch: int
    roster: list[int] = Field(description="The members whose updates are in it, each proved to be bounded")
    roster_members: Names = []
    holders: list[int] = Field(description="The committee, which held the shares")
    holders_members: Names = []
    signers: list[int] = Field(description="The holders that signed the roster")
    signers_members: Names = []
    cases: int | None = Field(description="As declared; null under differential privacy, or with a plan")
    numbers: int = Field(description="How many numbers an update has")
    of_units: bool = Field(description="It standardised the columns, and fitted no model")
    faults: list[ProvenFault]
    descent: FitProgress | None = Field(None, description="Null unless it belongs to a fit by descent")
    agreement: list[float] = Field(
        [], description="In a test: what each member of the roster proved, in about standard errors"
    )


class GivenUp(Schema):
    """A batch whose round was aborted after the receipts were anchored; its sum entered no model."""

    round: int
    batch: int


class Budget(Schema):
    """The budget of differential privacy for each subject, as decimal texts."""

    epsilon: str = Field(examples=["3"])
    delta: str = Field(examples=["1e-6"])
    spent_epsilon: str
    spent_delta: str
    honest: int = Field(description="So many members on a roster must add their noise")
    faults: int = Field(description="So many more on the smallest roster may add none")


class SumList(Page):
    """Certified sums whose documents are here, newest first."""

    items: list[Sum]
    given_up: list[GivenUp] = Field(description="All of them, oldest first")
    differential_privacy: Budget | None = Field(description="Null: there is none")
    notes: list[str] = Field(description="What is hidden from whom, and what verified and reputation mean")


class Round(RoundSummary):
    """A round with what it decided."""

    admitted: list[int] | None = Field(
        description="Indices of the nodes whose update was admitted; null until the documents are here"
    )
    admitted_members: list[Name] | None = Field(description="Their names, in the same order")
    rejected: list[Rejection] | None
    drift: Drift | None = Field(
        description="Null until the documents are here, for risks and networks, and if updates are hidden"
    )
    stabilised: int | None = Field(
        description="Q16 factor by which the roots of the model were contracted; null if they lay inside"
    )
    aggregation: Aggregation | None = Field(
        description="Null until the documents are here, if the task is risk, and if updates are hidden"
    )
    scorers: list[Scorer] | None = Field(description="One line a committee member, by ascending index")
    fallen: list[Fallen] = Field(description="Certificates of the round that disputes voided")
    fit: Fit | None = Field(
        description="Null until the documents are here, and unless a risk model was fitted"
    )
    sum: Sum | None = Field(description="Null until the documents are here, and if updates are open")


class RoundAnswer(Schema):
    round: Round
    meta: Meta


class Opening(Schema):
    """The preimage of a leaf."""

    base_model: Hash
    update_hash: Hash = Field(description="keccak-256 of the payload; the payload itself is not served")
    n_samples: int
    schema_hash: Hash = Field(description="Hash of the basis document")
    salt: Hash


class Update(Schema):
    """One node in one round: what it committed to, what came of it, and why."""

    node: int
    member: Name
    leaf: Hash | None = Field(description="Null when the node committed to nothing")
    forced: bool
    deadline: int | None = Field(description="Block after which the signed leaf was void")
    signature: Signature | None
    opening: Opening | None = Field(description="Null when the opening did not arrive in time")
    admitted: bool
    reason: str = Field(examples=["admitted"])
    verdict: Verdict = Field(description=_VERDICT)
    standing: Conduct = Field(description=_STANDING)
    score: Q16 | None = Field(
        description="Lower median of the scores heard, Q16; null if hidden or not scored"
    )
    heard: list[int] = Field(description="The committee's scores that counted, Q16", examples=[[998, 1042]])
    weight: Q16 = Field(description="Factor on the node's information, Q16")
    score_value: Score | None = Field(
        description="`score` as a number up to 1; below 0, the update does harm"
    )
    heard_values: list[Score] = Field(description="`heard` as such numbers")
    score_scaled: Share | None = Field(description=_SCALED)
    weight_value: float = Field(description="`weight` as a real number")
    measures: dict[str, int] = Field(
        description="The integers that the gates looked at; a network's `harm` is a running mean, Q16",
        examples=[{"distance": 1734}],
    )


class UpdateRow(Schema):
    """One member's update in one round. In the row of a whole round, all that is a member's is null."""

    round: int
    member: Name
    update_hash: Hash | None = Field(description="Null unless the member opened a commitment")
    verdict: RowVerdict = Field(
        description=f"{_VERDICT}. Of a whole round: aborted, or unknown if its documents are not here"
    )
    reason: str | None = Field(description="The reason's code, for programs", examples=["V7:outlier"])
    reason_words: str = Field(description="The reason for people; its wording may change")
    weight_value: float | None = Field(description="The factor on the update; for a network, its share")
    reputation_before_value: Share | None = Field(
        description="As a trainer; null while the documents of the round before are not here"
    )
    reputation_after_value: Share | None
    transaction: Hash = Field(description="The transaction that certified or aborted the round")
    block_number: int = Field(description="The block of `transaction`")
    time: str = Field(description="The time of that block, in UTC", examples=["2026-01-01T00:00:00Z"])
    commit_transaction: Hash | None = Field(
        description="The transaction that sealed the commitment, or forced it in; null without a commitment"
    )
    node: int | None = Field(description="The member's registry index")
    weight: Q16 | None
    reputation_before: Q16 | None
    reputation_after: Q16 | None


class UpdateTable(Page):
    """Updates, oldest round first."""

    items: list[UpdateRow]
    notes: list[str] = Field(description="What the rows mean under secure aggregation")


class ContractAbi(Schema):
    """What a client needs to call a federation's contract, and to read its events."""

    chain_id: int
    address: str = Field(
        pattern="^0x[0-9a-fA-F]{40}$", description="With the checksum of EIP-55, which web3.py demands"
    )
    contract_version: int
    first_block: int = Field(description="The contract has no event before this block")
    abi: list[dict[str, Any]] = Field(description="The JSON ABI of this version of the contract")


class UpdateList(Page):
    round: int
    items: list[Update]


class UpdateAnswer(Schema):
    round: int
    update: Update
    meta: Meta


class ScoreVector(Schema):
    """A committee member's commitment and, when it was revealed, its scores by registry position."""

    validator: int
    member: Name
    commitment: Hash
    signature: Signature
    salt: Hash | None
    scores: list[int | Sentinel] | None = Field(
        description="Q16; NOT_HELD: the update did not reach it in time; GATED: rejected unscored",
        examples=[[1042, "GATED", "NOT_HELD", 998]],
    )
    score_values: list[Score | None] | None = Field(
        description="`scores` as numbers from -1 to 1; null for NOT_HELD and GATED"
    )


class ScoreList(Page):
    round: int
    score_root: Hash | None
    receipts: bool = Field(
        description="Updates are summed, not scored: 65536 says that this member holds it, or its share"
    )
    items: list[ScoreVector]


class Signed(Schema):
    validator: int
    member: Name
    address: Address
    signature: Signature


class Certificate(Schema):
    """The signatures under the outcome of a round, over the EIP-712 Certificate of (round, transcript)."""

    round: int
    attempt: int
    void: bool = Field(description="A dispute took it back")
    dispute: int | None = Field(description="Number of that dispute")
    challenge: ChallengeWindow | None = Field(description="Null for a void one")
    finalized: bool = Field(description="Neither a dispute nor a fork can change it any more")
    transcript: Hash
    manifest: Hash
    model: Hash
    reputation_root: Hash
    digest: Hash = Field(description="The EIP-712 digest that was signed")
    quorum: int
    signatures: list[Signed]


class CertificateAnswer(Schema):
    certificate: Certificate
    meta: Meta


class CertificateList(Page):
    """Every certificate that a round had, oldest first; at most the last one stands."""

    items: list[Certificate]


class Coefficient(Schema):
    """How much a standardised column counts: for the standardised target, or in log odds of a risk."""

    column: str = Field(description="As the basis names it: riders@7 is the value seven rows before")
    value: float


class Tensor(Schema):
    """One array of a network."""

    name: str
    shape: list[int]
    dtype: str
    trained: bool = Field(description="False if it is not floating-point: it keeps the founder's values")
    statistic: Literal["mean", "variance"] | None = Field(
        default=None, description="Of a running statistic, such as batch norm keeps"
    )


class Layout(Schema):
    """The tensors, each in row-major order, make one vector of integers, which is cut into shards."""

    tensors: list[Tensor]
    scale: int = Field(description="A weight is its integer times 2^-scale")
    shard_size: int = Field(description="The values in each shard but the last")


class ShardedModel(Layout):
    """A network's model; rounds/{round_id}/weights has its values."""

    shards: list[Hash] = Field(
        description="The keccak-256 of each shard: the weights in order, then a server optimiser's state and "
        "samples of the last steps, if the federation keeps them"
    )


class Network(Layout):
    """What a network federation trains, and the settings in force."""

    size: int = Field(description="The values in all tensors")
    public: Hash | None = Field(description="With distillation, the SHA-256 of the public data set")
    builtin: str | None = Field(description="The built-in Transformer as JSON text; null for own clients")
    rule: str
    top_k: Q16 = Field(description="The share of its values that an update has; 65536 is all")
    bits: int = Field(description="Of each value in an update")
    gossip_steps: int = Field(description="Averagings with neighbours before a certified round; not audited")
    stale_rounds: int = Field(description="By how many models an update's base may be older than its round's")
    stale_discount: Q16 = Field(description="The factor that discounts it for each of them; 65536 is 1")
    sizes: list[int] = Field(default=[], description="The members' agreed sizes by registry index; 0: none")
    rounds: int = Field(default=0, description="It is finished after so many certified rounds; 0: never")
    patience: int = Field(default=0, description="Or when most losses have not fallen for so many; 0: never")
    fraction: Q16 = Field(
        default=65536, description="The share of members that trains in a round; 65536 is all"
    )
    optimizer: dict[str, str] | None = Field(
        default=None, description="The server optimiser's `name`, and its numbers as text; null for FedAvg"
    )
    proximal_mu: str = Field(default="0", description="The weight of FedProx's term, as decimal text")
    pinned: Hash | None = Field(default=None, description="The SHA-256 of frozen weights that do not travel")
    scoring_loss: str = Field(
        default="plain", description="The loss by which the committee scores: refitted or plain"
    )
    exempt: list[int] = Field(default=[], description="The registry indices of the members exempted by name")
    classes: list[str] | None = Field(
        default=None, description="The classes' names in their order, if stated"
    )
    covered: str = Field(description="What an audit checks")
    not_covered: list[str] = Field(description="What no audit can check")


class NetworkFinish(Schema):
    """Why a training has ended; an epoch with more `rounds` or `patience` resumes it."""

    round: int = Field(description="The last certified round")
    best_round: int | None = Field(description="After an early stop, that of the median member's lowest loss")
    reason: str


class HarmWarning(Schema):
    """A member whose recent updates have raised the other members' loss."""

    node: int
    member: Name
    harm: float = Field(description="The measured harm as a share of the loss; 0 if there was none")
    rounds: list[int] = Field(description="The rounds that count against the member")
    text: str = Field(description="The warning for people, with what to check; its wording may change")


class Exemption(Schema):
    """A member whose updates can count even if its labels are wrong."""

    node: int
    member: Name
    first_epoch: int
    last_epoch: int | None = Field(description="Null while the exemption holds")
    by_owner: bool = Field(description="The owner granted it without a vote")


class NetworkAnswer(Schema):
    network: Network
    finish: NetworkFinish | None = Field(default=None, description="Null while rounds follow each other")
    warnings: list[HarmWarning] = Field(default=[], description="The greatest harm first; from rules 10 on")
    cautions: list[str] = Field(default=[], description="Sentences on the gaps in the check of harm")
    exemptions: list[Exemption] = Field(default=[], description="Those of all epochs so far")
    meta: Meta


class Model(Schema):
    """Coefficients on the shared basis, or predictions on the shared probe: theta[i] * 2^-theta_scale.

    The model of a network has `width` values in shards, and its lists of coefficients are empty. So are
    those of the exchange sum, whose tables are under results.
    """

    hash: Hash
    schema_hash: Hash
    exchange: Literal["information", "predictions", "newton", "vector", "sum"] = Field(
        description="What the members' updates hold"
    )
    contributors: int
    width: int
    coefficients: list[Coefficient] = Field(description="theta as real numbers, rounded, with their columns")
    theta: list[Decimal]
    theta_scale: int
    precision: list[Decimal] = Field(
        description="Upper triangle of the precision by rows; one number for predictions. After a fit by "
        "descent it is the founding prior, and says nothing of the coefficients"
    )
    precision_scale: int
    network: ShardedModel | None = Field(description="Null unless the exchange is vector")


class ModelAnswer(Schema):
    model: Model
    notes: list[str] = Field([], description="What weights, masks, limits and the ridge did to a risk model")
    meta: Meta


class ModelSummary(Schema):
    """A model and the round that left it; round 0 is genesis."""

    hash: Hash
    round: int
    base_model: Hash | None
    finalized: bool = Field(description="Neither a dispute nor a fork can take it back any more")


class ModelList(Page):
    items: list[ModelSummary]


class Reputation(Schema):
    """The certified integers of a node after a round, and the values they stand for."""

    round: int
    a: int
    b: int
    va: int
    vb: int
    quarantined_until: int
    trainer: Q16 = Field(description="Reputation as a trainer, Q16")
    validator: Q16 = Field(description="Reputation as a committee member, Q16")
    trainer_value: Share = Field(description="`trainer` as a number from 0 to 1")
    validator_value: Share = Field(description="`validator` as a number from 0 to 1")


class ReputationList(Page):
    node: int
    member: Name
    items: list[Reputation]


class Key(Schema):
    epoch: int
    address: Address


class Node(Schema):
    """A registry index and who holds it."""

    index: int
    name: str | None = Field(description="What people call it, as far as this server knows")
    address: Address = Field(description="The present key, or the last one")
    joined: int = Field(description="The epoch that it joined in")
    left: int | None = Field(description="The epoch that it left in")
    seat: int | None = Field(description="Its seat on the committee of the present epoch")
    removed: bool = Field(description="A challenge took its part away")
    keys: list[Key] = Field(description="Every key it had, with the epoch from which on")
    reputation: Reputation | None
    family: str | None = Field(
        description="The model family that its newest admitted forecast update states, such as arma, mixed "
        "or other; nobody verifies it. Null if none is stated"
    )
    family_words: str | None = Field(description="The same in the field's words, such as ARMA")
    modalities: list[str] | None = Field(
        description="The kinds of data in its newest admitted update of a forecast or a risk model, or null"
    )


class NodeList(Page):
    items: list[Node]


class NodeAnswer(Schema):
    node: Node
    meta: Meta


class Answers(Schema):
    """What a member answers about its part in the federation; nobody can prove it."""

    organisation: str
    responsible: str = Field(description="Who answers for the statement")
    purpose: str = Field(description="What the forecasts are for")
    data: str = Field(description="Where the data come from")
    people: str = Field(description="Whether the data are about people")
    limits: str = Field(description="What the forecasts must not be used for")
    oversight: str = Field(description="Who checks the forecasts")
    accuracy: str = Field("", description="How good the forecasts were; may be empty")
    documents: str = Field(description="Further documents; may be empty")


class Statement(Schema):
    """What a member says and has signed; its leaf of `round` binds it."""

    round: int
    answers: Answers
    signature: Signature


class StatementAnswer(Schema):
    node: int
    member: Name = None
    statement: Statement | None = Field(description="Null while the ledger binds none")
    meta: Meta


class LeafProof(Schema):
    """A path in the positional Merkle tree of sealed leaves; an EMPTY leaf makes it a proof of exclusion."""

    kind: Literal["inclusion", "exclusion"]
    round: int
    node: int
    leaf: Hash
    depth: int
    siblings: list[Hash] = Field(description="Lowest level first")
    root: Hash = Field(description="As sealed on chain")
    transcript: Hash
    verify_with: str
    meta: Meta


class ReputationProof(Schema):
    """The reputation of a node under the certified root; the leaf is the hash of the values."""

    kind: Literal["reputation"]
    round: int
    node: int
    reputation: Reputation
    score: Q16 | None = Field(description="What the round scored the node's update with")
    heard: list[int] = Field(description="The scores that it is the lower median of")
    score_value: Score | None = Field(description="`score` as a number from -1 to 1")
    heard_values: list[Score] = Field(description="`heard` as such numbers")
    score_scaled: Share | None = Field(description=_SCALED)
    result: Hash = Field(description="Binds score and heard; EMPTY without a score")
    leaf: Hash
    depth: int
    siblings: list[Hash] = Field(description="Lowest level first")
    root: Hash = Field(description="As certified on chain")
    transcript: Hash
    verify_with: str
    meta: Meta


class TrailEntry(Schema):
    """One event of the contract. Not `canonical`: a fork took it back; it is kept as evidence."""

    block_number: int
    block_hash: Hash
    timestamp: int = Field(description="Unix time of the block, seconds", examples=[1795430000])
    time: str = Field(description="The same in ISO 8601, UTC", examples=["2026-11-23T10:33:20Z"])
    transaction: Hash
    log_index: int
    kind: str = Field(examples=["Sealed"])
    round: int
    arguments: dict[str, bool | int | str | list[int] | list[str]]
    canonical: bool
    finalized: bool = Field(description="No fork that the index follows can take it back any more")


class Trail(Page):
    """Events, oldest first."""

    items: list[TrailEntry]


class Check(Schema):
    name: str = Field(examples=["database"])
    ok: bool
    detail: str = Field(examples=["reachable"])
    remedy: str | None = Field(default=None, description="What to do, if something is wrong or waits")


class Health(Schema):
    """Whether the server lives, is ready to be asked, and has caught up."""

    status: Literal["ok", "ready", "syncing", "failing"]
    checks: list[Check]


class NodeHealth(Health):
    """The same, with a consortium's studies."""

    studies: list[Check] = Field(
        description="Those that the reader may know, and a count of all; none changes the status"
    )


class ProblemKind(Schema):
    """What a problem code means and what to do about it."""

    code: str = Field(examples=["not-found"])
    status: int = Field(examples=[404])
    title: str
    remedy: str
